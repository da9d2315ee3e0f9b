//! RabbitMQ's definitions, of a cluster or of one virtual host. They say nothing about deletion, so resources retain.

use api::admin::{self, Arguments};
use crds::deletion::DeletionPolicy;
use serde::Deserialize;
use serde_json::{Value, json};

use super::super::draft::{Entry, Envelope, Scoped, binding_subject};
use super::super::remark::{Origin, in_vhost};
use super::collected::Collected;
use super::resource::Resource;
use super::routing::{self, Declaration};
use super::{fields, remainder, shovels};
use operator_local::manifest::Problem;

const VHOST_BYTES_MAX: usize = 255;
/// Each list with the name of one of its objects. Virtual hosts come before their queues.
const LISTS: [(&str, &str); 10] = [
    ("vhosts", "vhost"),
    ("users", "user"),
    ("global_parameters", "global parameter"),
    ("permissions", "permission"),
    ("topic_permissions", "topic permission"),
    ("parameters", "parameter"),
    ("policies", "policy"),
    ("queues", "queue"),
    ("exchanges", "exchange"),
    ("bindings", "binding"),
];
/// Fields that describe the export.
const ABOUT_FILE: [&str; 9] = [
    "apiVersion",
    "explanation",
    "kind",
    "original_vhost_name",
    "product_name",
    "product_version",
    "rabbit_version",
    "rabbitmq_definition_format",
    "rabbitmq_version",
];
/// Fields of the export of one virtual host that describe that virtual host.
const ABOUT_VHOST: [&str; 5] = [
    "default_queue_type",
    "description",
    "limits",
    "metadata",
    "tags",
];

/// A queue or an exchange.
#[derive(Deserialize)]
struct Declared {
    name: String,
    #[serde(default, rename = "vhost")]
    _vhost: String,
    #[serde(default, rename = "type")]
    kind: String,
    /// `classic` for a queue that Millrace has converted. Its arguments are those of the classic queue.
    #[serde(default)]
    former_type: String,
    #[serde(default, deserialize_with = "fields::flag")]
    durable: bool,
    #[serde(default, deserialize_with = "fields::flag")]
    auto_delete: bool,
    #[serde(default, deserialize_with = "fields::flag")]
    internal: bool,
    #[serde(default, deserialize_with = "fields::table")]
    arguments: Arguments,
}

#[derive(Deserialize)]
struct Binding {
    source: String,
    #[serde(default, rename = "vhost")]
    _vhost: String,
    destination: String,
    #[serde(default)]
    destination_type: DestinationType,
    #[serde(default)]
    routing_key: String,
    #[serde(default, deserialize_with = "fields::table")]
    arguments: Arguments,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum DestinationType {
    #[default]
    Queue,
    Exchange,
}

impl DestinationType {
    pub(super) fn named(self, name: String) -> admin::Destination {
        match self {
            Self::Queue => admin::Destination::Queue(name),
            Self::Exchange => admin::Destination::Exchange(name),
        }
    }
}

pub(super) fn read(all: &mut Collected<'_>, file: &Resource) -> Result<(), Problem> {
    let root = &file.value;
    if LISTS.iter().all(|(list, _)| root.get(list).is_none()) {
        let reason = "neither a resource with apiVersion and kind, nor definitions with a list such as queues";
        return Err(file.origin.problem("", reason));
    }
    let envelope = Envelope {
        deletion: Some(DeletionPolicy::Retain),
        ..all.envelope(None, None, None)
    };
    let implied = all.options.vhost.as_deref();
    let implied = implied.or_else(|| root["original_vhost_name"].as_str());
    // Each object gets a copy.
    if implied.is_some_and(|name| name.len() > VHOST_BYTES_MAX) {
        let reason = format!("the name of a virtual host has at most {VHOST_BYTES_MAX} bytes");
        return Err(file.origin.problem("original_vhost_name", reason));
    }
    about(all, file, &envelope, implied);
    for (list, noun) in LISTS {
        let objects = match &root[list] {
            Value::Null => continue,
            Value::Array(objects) => objects,
            _ => return Err(file.origin.problem(list, "must be a list")),
        };
        for (index, object) in objects.iter().enumerate() {
            let item = Item {
                file,
                envelope: &envelope,
                path: format!("{list}[{index}]"),
                value: object,
            };
            let is_global = matches!(list, "vhosts" | "users" | "global_parameters");
            let vhost = object["vhost"].as_str().and_then(fields::stated);
            let vhost = vhost.or(implied).filter(|_| !is_global);
            let origin = item.origin(subject(noun, object, vhost));
            let taken = if !object.is_object() {
                Err(origin.problem("", "must be a mapping"))
            } else if vhost.is_none() && !is_global {
                let reason = "it names no virtual host; give one with --vhost";
                return Err(origin.problem("vhost", reason));
            } else {
                item.take(all, list, origin, vhost)
            };
            all.problems.extend(taken.err());
        }
    }
    Ok(())
}

/// The fields beside the lists.
fn about(all: &mut Collected<'_>, file: &Resource, envelope: &Envelope, implied: Option<&str>) {
    let mut settings = json!({ "name": implied });
    for (field, value) in file.value.as_object().into_iter().flatten() {
        let field = field.as_str();
        if ABOUT_VHOST.contains(&field) && implied.is_some() {
            settings[field] = value.clone();
        } else if !ABOUT_FILE.contains(&field) && LISTS.iter().all(|(list, _)| *list != field) {
            all.remarks.push(fields::unknown_field(&file.origin, field));
        }
    }
    if let Some(name) = implied.filter(|_| has_settings(&settings)) {
        let origin = Origin::written(format!("vhost '{name}'"), &file.document, String::new());
        add_vhost(all, origin, envelope, name, settings);
    }
}

fn subject(noun: &str, object: &Value, vhost: Option<&str>) -> String {
    let name = ["name", "user", "source"].map(|field| object[field].as_str());
    match (name.into_iter().flatten().next(), vhost) {
        (Some(name), Some(vhost)) => in_vhost(noun, name, vhost),
        (Some(name), None) => format!("{noun} '{name}'"),
        (None, _) => noun.to_owned(),
    }
}

/// One object of a list.
struct Item<'a> {
    file: &'a Resource,
    envelope: &'a Envelope,
    path: String,
    value: &'a Value,
}

impl Item<'_> {
    fn origin(&self, subject: String) -> Origin {
        Origin::written(subject, &self.file.document, self.path.clone())
    }

    fn take(
        &self,
        all: &mut Collected<'_>,
        list: &'static str,
        origin: Origin,
        vhost: Option<&str>,
    ) -> Result<(), Problem> {
        let scoped = |name| Scoped {
            vhost: vhost.unwrap_or_default().to_owned(),
            name,
        };
        let envelope = self.envelope.clone();
        match list {
            "queues" | "exchanges" => {
                let mut of: Declared = fields::read(&origin, "", self.value, &mut all.remarks)?;
                if of.former_type == "classic" {
                    routing::stand_for_classic(&mut of.arguments);
                }
                let declaration = Declaration {
                    at: scoped(of.name),
                    kind: of.kind,
                    durable: of.durable,
                    auto_delete: of.auto_delete,
                    arguments: of.arguments,
                };
                match list {
                    "queues" => routing::add_queue(all, origin, envelope, declaration),
                    _ => routing::add_exchange(all, origin, envelope, declaration, of.internal),
                }
            }
            "bindings" => {
                let of: Binding = fields::read(&origin, "", self.value, &mut all.remarks)?;
                let source = scoped(of.source);
                let binding = admin::Binding {
                    destination: of.destination_type.named(of.destination),
                    routing_key: of.routing_key,
                    arguments: of.arguments,
                };
                let entry = Entry {
                    origin: self.origin(binding_subject(&source, &binding)),
                    name: None,
                    binding,
                };
                all.bindings.push((envelope, source, entry));
            }
            "vhosts" => {
                let name = self.value["name"].as_str();
                let name = name.ok_or_else(|| origin.problem("name", "must be a string"))?;
                add_vhost(all, origin, &envelope, name, self.value.clone());
            }
            _ => self.pass_on(all, list, origin, vhost),
        }
        Ok(())
    }

    /// The import judges these objects, so they stay as they are.
    fn pass_on(
        &self,
        all: &mut Collected<'_>,
        list: &'static str,
        origin: Origin,
        vhost: Option<&str>,
    ) {
        let text = |field| self.value[field].as_str().unwrap_or_default();
        match (list, text("component")) {
            ("global_parameters", _) if text("name") == "internal_cluster_id" => {
                let text = "it identifies the old cluster, and is not needed here";
                return all.remarks.push(origin.note("", text));
            }
            ("policies", _) => {
                let definition = fields::table(&self.value["definition"]).unwrap_or_default();
                remainder::check_policy(all, &origin, "definition", &definition, false);
            }
            _ => {}
        }
        let mut value = self.value.clone();
        if let Some(vhost) = vhost {
            value["vhost"] = vhost.into();
        }
        let cluster = self.envelope.cluster.clone();
        match (list, text("component")) {
            ("parameters", "shovel" | "federation-upstream") => {
                shovels::add(all, origin, cluster, value);
            }
            _ => remainder::add(all, origin, cluster, list, value),
        }
    }
}

/// `definition` is an entry of the list `vhosts`.
pub(super) fn add_vhost(
    all: &mut Collected<'_>,
    origin: Origin,
    envelope: &Envelope,
    name: &str,
    definition: Value,
) {
    let cluster = envelope.cluster.clone();
    let stated = [&definition, &definition["metadata"]].map(|of| &of["default_queue_type"]);
    let kinds = stated.map(|kind| routing::queue_kind(kind.as_str()?));
    if let Some(kind) = kinds.into_iter().flatten().next() {
        let vhost = (cluster.clone(), name.to_owned());
        all.default_queue_types.insert(vhost, kind);
    }
    if has_settings(&definition) {
        remainder::add(all, origin, cluster, "vhosts", definition);
    } else {
        all.plain_vhosts.push((origin, cluster, name.to_owned()));
    }
}

/// Whether a virtual host differs from one that the operator creates.
fn has_settings(definition: &Value) -> bool {
    let mut fields = definition.as_object().into_iter().flatten();
    fields.any(|(field, value)| match (field.as_str(), value) {
        ("name", _) | (_, Value::Null | Value::Bool(false)) => false,
        ("metadata", _) => has_settings(value),
        ("default_queue_type", Value::String(kind)) => {
            !matches!(kind.as_str(), "" | "undefined" | "classic")
        }
        (_, Value::String(text)) => !matches!(text.as_str(), "" | "Default virtual host"),
        (_, Value::Array(items)) => !items.is_empty(),
        (_, Value::Object(entries)) => !entries.is_empty(),
        _ => true,
    })
}
