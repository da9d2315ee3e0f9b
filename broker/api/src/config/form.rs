//! Values whose form no rule of the tables can state.

use super::rule::items;

/// The length of an AMQP short string.
const NAME_BYTES_MAX: usize = 255;

/// Other keys pass.
pub(super) fn check(key: &str, value: &str) -> Result<(), String> {
    match key {
        "millrace.mqtt.exchange" | "millrace.mqtt.vhost" | "millrace.stomp.vhost"
            if value.trim().len() > NAME_BYTES_MAX =>
        {
            Err(format!("A name has at most {NAME_BYTES_MAX} bytes"))
        }
        "millrace.websocket.allowed.origins" => match items(value).find(|item| !is_origin(item)) {
            Some(item) => Err(format!(
                "'{item}' is no origin; write it like https://app.example.com or http://localhost:8080, without a path or a wildcard"
            )),
            None => Ok(()),
        },
        _ => Ok(()),
    }
}

/// As a browser sends it in the header `Origin`.
fn is_origin(text: &str) -> bool {
    let is_of = |part: &str, signs: &str| {
        let is_allowed = |sign: char| sign.is_ascii_alphanumeric() || signs.contains(sign);
        !part.is_empty() && part.chars().all(is_allowed)
    };
    text.split_once("://")
        .is_some_and(|(scheme, host)| is_of(scheme, "+-.") && is_of(host, "-._:[]"))
}
