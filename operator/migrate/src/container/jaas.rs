//! The users of the JAAS file that `KAFKA_OPTS` names.

use std::path::Path;

use super::Reading;

const VARIABLE: &str = "KAFKA_OPTS";
const OPTION: &str = "-Djava.security.auth.login.config=";

pub(super) fn read(reading: &mut Reading<'_>, options: &str, has_sasl: bool) {
    let words = options
        .split_whitespace()
        .map(|word| word.trim_matches(['"', '\'']));
    let path = words
        .filter_map(|word| word.strip_prefix(OPTION))
        .next_back();
    let Some(path) = path.filter(|_| has_sasl) else {
        return reading.ignore(VARIABLE, "the broker runs no JVM");
    };
    let Some(text) = reading.required_text(VARIABLE, Path::new(path.trim_start_matches('=')))
    else {
        return;
    };
    for (section, module) in modules(&text) {
        // A section LISTENER.KafkaServer holds for that listener alone.
        let key = match section.strip_suffix("KafkaServer") {
            Some("") => "sasl.jaas.config".to_owned(),
            Some(listener) => format!("listener.name.{listener}sasl.jaas.config"),
            None => continue,
        };
        let class = module.split_whitespace().next().unwrap_or_default();
        if class.ends_with("PlainLoginModule") {
            reading.default(&key, module);
        } else if !class.ends_with("ScramLoginModule") && !class.ends_with("OAuthBearerLoginModule")
        {
            reading.refuse(VARIABLE, "its JAAS file has a login module that is not provided; use PlainLoginModule or ScramLoginModule");
        }
    }
}

/// Each login module as one line, with the name of its section.
fn modules(text: &str) -> Vec<(String, String)> {
    let (mut found, mut section, mut pending) = (Vec::new(), String::new(), String::new());
    let (mut chars, mut is_quoted) = (text.chars().peekable(), false);
    while let Some(c) = chars.next() {
        match c {
            '\\' if is_quoted => pending.extend([c].into_iter().chain(chars.next())),
            '"' => {
                is_quoted = !is_quoted;
                pending.push(c);
            }
            _ if is_quoted => pending.push(c),
            '/' if chars.next_if_eq(&'/').is_some() => {
                while chars.next_if(|c| *c != '\n').is_some() {}
            }
            '/' if chars.next_if_eq(&'*').is_some() => {
                while chars
                    .next()
                    .is_some_and(|c| c != '*' || chars.next_if_eq(&'/').is_none())
                {}
            }
            '{' => std::mem::take(&mut pending).trim().clone_into(&mut section),
            ';' if !pending.trim().is_empty() => {
                found.push((
                    section.clone(),
                    format!("{};", std::mem::take(&mut pending).trim()),
                ));
            }
            ';' | '}' => pending.clear(),
            _ => pending.push(if c.is_whitespace() { ' ' } else { c }),
        }
    }
    found
}
