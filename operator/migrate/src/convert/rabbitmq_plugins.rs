//! RabbitMQ's enabled plugins as the cluster's listeners for MQTT and STOMP.

use api::listener::Plugin;
use operator_local::manifest::Problem;
use serde_json::json;

use super::super::protection::looks_like_security_setting;
use super::super::rabbitmq_conf::enabled::{self, Enabled};
use super::super::rabbitmq_conf::{Keys, plugins};
use super::super::remark::Origin;
use super::collected::Collected;
use super::installation::Installation;
use super::resource::Resource;

/// Reads a file `enabled_plugins`. It holds for every `rabbitmq.conf` of the input.
pub(super) fn file(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let origin = &resource.origin;
    let text = resource.value["plugins"].as_str().unwrap_or_default();
    let names = enabled::parse(text).ok_or_else(|| origin.problem("", enabled::FORM))?;
    let listed = read(all, origin, "", names.iter().map(String::as_str))?;
    all.plugins.extend(listed);
    Ok(())
}

pub(super) fn read<'a>(
    all: &mut Collected<'_>,
    origin: &Origin,
    field: &str,
    names: impl Iterator<Item = &'a str>,
) -> Result<Enabled, Problem> {
    let mut listed = Enabled::new();
    for name in names {
        let reason = format!("{name} is not provided; remove it");
        match enabled::listeners_of(name) {
            Some(listeners) => listed.extend(listeners),
            None if looks_like_security_setting(name) || name == "rabbitmq_trust_store" => {
                return Err(origin.problem(field, reason));
            }
            None => all.remarks.push(origin.left_out(field, reason)),
        }
    }
    Ok(listed)
}

/// Each plugin gets a listener with TLS, and a port of the plain listener if it had one.
///
/// `may_be_plain` is false with `disableNonTLSListeners`.
pub(super) fn add_listeners(
    all: &mut Collected<'_>,
    new: &mut Installation,
    (keys, listed): (&Keys, &Enabled),
    may_be_plain: bool,
) {
    let has_certificate = !new.spec["security"]["certificate"].is_null();
    for &plugin in listed {
        let addresses = plugins::addresses(keys, plugin);
        if addresses.is_empty() && !has_certificate {
            continue;
        }
        let port = json!({ "port": plugin.port(false) });
        new.spec["listeners"][field(plugin)] = port.clone();
        if may_be_plain && addresses.iter().any(|address| !address.has_tls) {
            let plain = new.plain_amqp.get_or_insert_with(
                || json!({ "name": "amqp", "type": "ClusterIP", "access": "InsecurePlaintext" }),
            );
            plain[field(plugin)] = port;
        }
    }
    if listed.contains(&Plugin::Mqtt) && !keys.contains_key("mqtt.allow_anonymous") {
        all.remarks
            .push(new.origin.note("", plugins::ANONYMOUS_MQTT));
    }
}

/// In `spec.listeners`, and in an external listener.
fn field(plugin: Plugin) -> &'static str {
    match plugin {
        Plugin::Mqtt => "mqtt",
        Plugin::WebMqtt => "webMqtt",
        Plugin::Stomp => "stomp",
        Plugin::WebStomp => "webStomp",
    }
}
