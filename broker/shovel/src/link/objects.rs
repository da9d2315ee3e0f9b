//! Splits definitions into objects that can be compared. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::{Map, Value, json};

use super::finding::Vhosts;
use crate::parameter::{PAUSED, SHOVEL, UPSTREAM};

/// RabbitMQ admits this user only from its own host. Here its well-known password would work from anywhere.
pub(super) const GUEST: &str = "guest";

/// No export has their passwords, so the link compares only their names.
const MOVING: [&str; 2] = [SHOVEL, UPSTREAM];

/// One list of a definitions document.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Kind {
    pub(super) list: &'static str,
    noun: &'static str,
    /// The fields that name an object. An import's report has the first.
    names: &'static [&'static str],
    compared: &'static [&'static str],
}

const fn kind(
    (list, noun): (&'static str, &'static str),
    names: &'static [&'static str],
    compared: &'static [&'static str],
) -> Kind {
    Kind {
        list,
        noun,
        names,
        compared,
    }
}

/// The users come first.
static KINDS: [Kind; 9] = [
    kind(
        ("users", "user"),
        &["name"],
        &["password_hash", "tags", "limits"],
    ),
    kind(("vhosts", "virtual host"), &["name"], &[]),
    kind(
        ("permissions", "permission of"),
        &["user"],
        &["configure", "write", "read"],
    ),
    kind(
        ("topic_permissions", "topic permission of"),
        &["user", "exchange"],
        &["write", "read"],
    ),
    kind(
        ("parameters", "parameter"),
        &["name", "component"],
        &["value"],
    ),
    kind(
        ("policies", "policy"),
        &["name"],
        &["pattern", "apply-to", "priority", "definition"],
    ),
    kind(
        ("exchanges", "exchange"),
        &["name"],
        &["type", "durable", "auto_delete", "internal", "arguments"],
    ),
    kind(
        ("queues", "queue"),
        &["name"],
        &["durable", "auto_delete", "arguments"],
    ),
    kind(
        ("bindings", "binding"),
        &[
            "source",
            "destination_type",
            "destination",
            "routing_key",
            "arguments",
        ],
        &[],
    ),
];

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) kind: &'static Kind,
    pub(super) vhost: Option<Arc<str>>,
    names: Vec<String>,
}

pub(super) struct Object {
    pub(super) whole: Value,
    /// The compared fields, in a form that both products share.
    pub(super) content: Map<String, Value>,
}

pub(super) type Objects = BTreeMap<Key, Object>;

impl Key {
    pub(super) fn name(&self) -> &str {
        self.part(0)
    }

    fn part(&self, index: usize) -> &str {
        self.names.get(index).map_or("", String::as_str)
    }

    /// Whether messages are routed by it.
    pub(super) fn is_topology(&self) -> bool {
        matches!(
            self.kind.list,
            "vhosts" | "exchanges" | "queues" | "bindings"
        )
    }

    /// The user whom a permission or a topic permission is for.
    pub(super) fn grantee(&self) -> Option<Self> {
        matches!(self.kind.list, "permissions" | "topic_permissions").then(|| Self {
            kind: &KINDS[0],
            vhost: None,
            names: vec![self.name().to_owned()],
        })
    }

    pub(super) fn is_moving(&self) -> bool {
        self.kind.list == "parameters" && MOVING.contains(&self.part(1))
    }

    pub(super) fn subject(&self) -> String {
        let (noun, name) = (self.kind.noun, self.name());
        let object = match self.kind.list {
            "users" | "vhosts" => return format!("{noun} '{name}'"),
            "parameters" => format!("{} '{name}'", self.part(1)),
            "bindings" => format!(
                "{noun} of '{name}' to '{}' by '{}'",
                self.part(2),
                self.part(3)
            ),
            _ => format!("{noun} '{name}'"),
        };
        format!(
            "{object} in '{}'",
            self.vhost.as_deref().unwrap_or_default()
        )
    }
}

pub(super) fn text<'a>(object: &'a Value, field: &str) -> &'a str {
    object
        .get(field)
        .and_then(Value::as_str)
        .unwrap_or_default()
}

/// Every object of a document.
pub(super) fn of(mut document: Value) -> Objects {
    let mut objects = Objects::new();
    for kind in &KINDS {
        if let Some(Value::Array(list)) = document.get_mut(kind.list).map(Value::take) {
            objects.extend(list.into_iter().map(|whole| object(kind, whole)));
        }
    }
    objects
}

fn object(kind: &'static Kind, whole: Value) -> (Key, Object) {
    let vhost = match kind.list {
        "users" => None,
        "vhosts" => Some(text(&whole, "name").into()),
        _ => Some(text(&whole, "vhost").into()),
    };
    let name = |field: &&str| match normal(field, whole.get(field)) {
        Value::String(name) => name,
        Value::Null => String::new(),
        mut other => {
            other.sort_all_objects();
            other.to_string()
        }
    };
    let names = kind.names.iter().map(name).collect();
    let key = Key { kind, vhost, names };
    let compared = kind.compared.iter().filter(|_| !key.is_moving());
    let content = compared.map(|field| ((*field).to_owned(), normal(field, whole.get(field))));
    let content = content.collect();
    (key, Object { whole, content })
}

/// An empty list or table is the same as none. RabbitMQ before 3.9 writes tags as one text.
fn normal(field: &str, value: Option<&Value>) -> Value {
    let mut value = value.cloned().unwrap_or_default();
    match (field, &mut value) {
        ("tags", Value::String(tags)) => {
            let tags = tags.split(',').map(str::trim).filter(|tag| !tag.is_empty());
            value = tags.collect();
        }
        ("arguments", Value::Object(arguments)) => {
            arguments.retain(|name, kind| name != "x-queue-type" || *kind != "classic");
        }
        _ => {}
    }
    match &value {
        Value::Array(list) if list.is_empty() => Value::Null,
        Value::Object(table) if table.is_empty() => Value::Null,
        _ => value,
    }
}

pub(super) fn vhosts(objects: &Objects) -> Vhosts {
    let keys = objects.keys().filter(|key| key.kind.list == "vhosts");
    keys.filter_map(|key| key.vhost.clone()).collect()
}

pub(super) fn has_user(objects: &Objects, name: &str) -> bool {
    (objects.keys()).any(|key| key.kind.list == "users" && key.name() == name)
}

/// The objects that a link imports: those of `vhosts`, and the users with a permission there.
pub(super) fn select(mut objects: Objects, vhosts: &Vhosts) -> Objects {
    objects.retain(|key, object| {
        let is_wanted = match key.kind.list {
            "users" => return key.name() != GUEST,
            "permissions" | "topic_permissions" => key.name() != GUEST,
            "exchanges" => !key.name().is_empty() && !key.name().starts_with("amq."),
            // An auto-delete queue would never be deleted here.
            "queues" => object.whole.get("auto_delete") != Some(&Value::Bool(true)),
            _ => true,
        };
        is_wanted && key.vhost.as_ref().is_some_and(|of| vhosts.contains(of))
    });
    let names = |list: &str| -> BTreeSet<_> {
        let keys = objects.keys().filter(|key| key.kind.list == list);
        keys.map(|key| (key.vhost.clone(), key.name().to_owned()))
            .collect()
    };
    let queues = names("queues");
    let users: BTreeSet<String> = names("permissions")
        .into_iter()
        .map(|(_, user)| user)
        .collect();
    objects.retain(|key, _| match key.kind.list {
        "users" => users.contains(key.name()),
        "topic_permissions" => users.contains(key.name()),
        "bindings" if key.part(1) == "queue" => {
            queues.contains(&(key.vhost.clone(), key.part(2).to_owned()))
        }
        _ => true,
    });
    objects
}

/// A document with the objects of `keys`. Its shovels and upstreams are paused, because they still run at the source.
pub(super) fn document(objects: &Objects, keys: &[Key]) -> Value {
    let mut lists: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
    for (key, object) in keys.iter().filter_map(|key| objects.get_key_value(key)) {
        let mut whole = object.whole.clone();
        if let Some(value) = whole.get_mut("value").filter(|_| key.is_moving()) {
            *value = paused(value.take());
        }
        lists.entry(key.kind.list).or_default().push(whole);
    }
    json!(lists)
}

/// Some releases export a value as a list of pairs. Any other form becomes a value that the import refuses.
fn paused(value: Value) -> Value {
    let pair = |pair: Value| serde_json::from_value::<(String, Value)>(pair).ok();
    let mut table = match value {
        Value::Object(table) => table,
        Value::Array(pairs) => pairs.into_iter().filter_map(pair).collect(),
        _ => Map::new(),
    };
    table.insert(PAUSED.to_owned(), Value::Bool(true));
    Value::Object(table)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_takes_its_virtual_hosts_with_their_users_and_no_auto_delete_queue() {
        let binding = |queue| json!({"vhost": "a", "source": "x", "destination_type": "queue", "destination": queue});
        let permission = |user, vhost| json!({"user": user, "vhost": vhost});
        let all = of(json!({
            "users": [{"name": "in"}, {"name": "out"}, {"name": "guest"}],
            "vhosts": [{"name": "a"}, {"name": "b"}],
            "permissions": [permission("in", "a"), permission("out", "b"), permission("guest", "a")],
            "queues": [
                {"vhost": "a", "name": "kept"},
                {"vhost": "a", "name": "brief", "auto_delete": true},
                {"vhost": "b", "name": "other"},
            ],
            "bindings": [binding("kept"), binding("brief")],
        }));
        let selected = select(all, &["a".into()].into());
        let subjects: Vec<String> = selected.keys().map(Key::subject).collect();
        let expected = [
            "binding of 'x' to 'kept' by '' in 'a'",
            "permission of 'in' in 'a'",
            "queue 'kept' in 'a'",
            "user 'in'",
            "virtual host 'a'",
        ];
        assert_eq!(subjects, expected);
    }

    #[test]
    fn the_forms_of_different_releases_are_equal() {
        let content = |document| {
            of(document)
                .into_values()
                .map(|of| of.content)
                .collect::<Vec<_>>()
        };
        assert_eq!(
            content(
                json!({"users": [{"tags": "a, b"}], "queues": [{"arguments": {"x-queue-type": "classic"}}]})
            ),
            content(
                json!({"users": [{"tags": ["a", "b"], "limits": {}}], "queues": [{"arguments": {}}]})
            ),
        );
    }
}
