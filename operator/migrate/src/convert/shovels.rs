//! Shovels and federation upstreams, which stay parameters in the definitions file. No remark quotes a URI.

use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::super::draft::Cluster;
use super::super::remark::Origin;
use super::collected::Collected;
use super::resource::Resource;
use super::{fields, remainder, topology};
use operator_local::manifest::Problem;

/// The keys of a `uriSecret`, with the parameter's key for each.
pub(super) const SECRET_KEYS: [(&str, &str); 3] = [
    ("srcUri", "src-uri"),
    ("destUri", "dest-uri"),
    ("uri", "uri"),
];

/// The fields of the topology operator's `Shovel` and `Federation` that differ from their key by more than the spelling.
const RENAMED: [(&str, &str); 2] = [
    ("messageTTL", "message-ttl"),
    ("trustUserId", "trust-user-id"),
];

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Spec {
    name: String,
    #[serde(default)]
    vhost: String,
    uri_secret: Named,
    #[serde(default)]
    rabbitmq_cluster_reference: Value,
    /// The import judges these.
    #[serde(flatten)]
    settings: Map<String, Value>,
}

#[derive(Deserialize)]
struct Named {
    name: String,
}

/// A `Shovel` or a `Federation`. Its URIs are in a Secret, with commas between them.
pub(super) fn resource(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let origin = resource.origin.clone();
    let spec: Spec = fields::read(&origin, "spec", &resource.value["spec"], &mut Vec::new())?;
    let cluster = topology::envelope(all, resource, &spec.rabbitmq_cluster_reference)?.cluster;
    let (component, uri_keys) = match resource.kind().1 {
        "Shovel" => ("shovel", &SECRET_KEYS[..2]),
        _ => ("federation-upstream", &SECRET_KEYS[2..]),
    };
    let mut value: Map<String, Value> = spec.settings.into_iter().filter_map(setting).collect();
    let secret = resource.key(all, &spec.uri_secret.name);
    for (secret_key, key) in uri_keys {
        let Some(uris) = all.uris.get(&(secret.clone(), *secret_key)) else {
            let reason = format!(
                "its URIs are not in the input; add the Secret {} with the key {secret_key}",
                spec.uri_secret.name
            );
            all.remarks.push(origin.left_out("", reason));
            return Ok(());
        };
        value.insert((*key).to_owned(), uris.split(',').map(str::trim).collect());
    }
    let vhost = fields::stated(&spec.vhost).unwrap_or("/");
    let parameter =
        json!({ "vhost": vhost, "component": component, "name": spec.name, "value": value });
    add(all, origin, cluster, parameter);
    Ok(())
}

/// A field of the spec as a key of the parameter. The operator leaves empty fields out, and has a number in a text.
fn setting((field, value): (String, Value)) -> Option<(String, Value)> {
    if field == "deletionPolicy" || value == "" || value == 0 || value == false {
        return None;
    }
    let dashed = |letter: char| {
        let dash = letter.is_ascii_uppercase().then_some('-');
        dash.into_iter().chain([letter.to_ascii_lowercase()])
    };
    let key: String = match RENAMED.iter().find(|(own, _)| *own == field) {
        Some((_, key)) => (*key).to_owned(),
        None => field.chars().flat_map(dashed).collect(),
    };
    let count = value.as_str().and_then(|text| text.parse::<u64>().ok());
    let count = count.filter(|_| key.ends_with("delete-after"));
    Some((key, count.map_or(value, Value::from)))
}

/// Adds a parameter `shovel` or `federation-upstream`, unless its import is certain to be refused.
pub(super) fn add(all: &mut Collected<'_>, origin: Origin, cluster: Cluster, parameter: Value) {
    let value = &parameter["value"];
    if value["src-protocol"] == "amqp10" || value["dest-protocol"] == "amqp10" {
        let reason = "AMQP 1.0 is not supported; run this shovel on a RabbitMQ";
        return all.remarks.push(origin.left_out("", reason));
    }
    let text = "it runs once it is imported; allow its hosts in spec.links.allow, and remove it from the old cluster";
    all.remarks.push(origin.note("", text));
    remainder::add(all, origin, cluster, "parameters", parameter);
}
