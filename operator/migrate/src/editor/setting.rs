//! Sets a topic's configs and a queue's arguments in a manifest, each in the place where that manifest states it.

use std::collections::BTreeMap;

use api::admin::{self, Arguments};
use crds::queue::{MAX_PRIORITY, QueueSpec, SINGLE_ACTIVE_CONSUMER};
use crds::schema_check::{ARGUMENTS, CONFIGS};
use crds::tiering;
use crds::topic::{
    AVOIDED_ZONES, CLEANUP_POLICY, COMPACTION_CONFIGS, LEADER_ZONES, REQUIRED_ZONES, TopicSpec,
};
use serde_json::{Value, json};

use crate::spec;
use Use::{Always, Exclusive, Optional};
use operator::plan;

/// When a setting goes into its typed field.
#[derive(Clone, Copy, PartialEq)]
enum Use {
    Always,
    /// If the manifest has the field or its block.
    Optional,
    /// Likewise, and the block forbids all of its settings in the untyped map.
    Exclusive,
}

/// A setting, and the path of its field in the spec.
type Field = (&'static str, &'static [&'static str], Use);

const TOPIC: &[Field] = &[
    ("min.insync.replicas", &["minInSync"], Always),
    ("retention.ms", &["retention", "time"], Always),
    ("retention.bytes", &["retention", "bytes"], Always),
    (CLEANUP_POLICY, &["cleanup"], Optional),
    (COMPACTION_CONFIGS[0], &["compaction", "minLag"], Exclusive),
    (COMPACTION_CONFIGS[1], &["compaction", "maxLag"], Exclusive),
    (
        COMPACTION_CONFIGS[2],
        &["compaction", "deleteRetention"],
        Exclusive,
    ),
    (
        COMPACTION_CONFIGS[3],
        &["compaction", "minDirtyPercent"],
        Exclusive,
    ),
    (REQUIRED_ZONES, &["placement", "requiredZones"], Exclusive),
    (AVOIDED_ZONES, &["placement", "avoidedZones"], Exclusive),
    (LEADER_ZONES, &["placement", "leaderZones"], Exclusive),
    (CONFIGS[0], &["schema", "check"], Exclusive),
    (CONFIGS[1], &["schema", "mode"], Exclusive),
    (CONFIGS[2], &["schema", "subject"], Exclusive),
    (CONFIGS[3], &["schema", "key"], Exclusive),
    (tiering::CONFIGS[0], &["tiering"], Exclusive),
    (tiering::CONFIGS[1], &["tiering", "localTime"], Exclusive),
    (tiering::CONFIGS[2], &["tiering", "localBytes"], Exclusive),
];
const DEAD_LETTER_EXCHANGE: &str = "x-dead-letter-exchange";
const QUEUE: &[Field] = &[
    (DEAD_LETTER_EXCHANGE, &["deadLetter", "exchange"], Always),
    (
        "x-dead-letter-routing-key",
        &["deadLetter", "routingKey"],
        Always,
    ),
    (
        "x-dead-letter-strategy",
        &["deadLetter", "strategy"],
        Optional,
    ),
    ("x-delivery-limit", &["deliveryLimit"], Always),
    ("x-max-length", &["maxLength"], Always),
    ("x-message-ttl", &["messageTtl"], Always),
    ("x-max-length-bytes", &["maxLengthBytes"], Optional),
    ("x-overflow", &["overflow"], Optional),
    ("x-expires", &["expires"], Optional),
    (MAX_PRIORITY, &["maxPriority"], Optional),
    (SINGLE_ACTIVE_CONSUMER, &["singleActiveConsumer"], Optional),
    (ARGUMENTS[0], &["schema", "check"], Exclusive),
    (ARGUMENTS[1], &["schema", "mode"], Exclusive),
    (ARGUMENTS[2], &["schema", "subject"], Exclusive),
    (tiering::ARGUMENTS[0], &["tiering"], Exclusive),
    (tiering::ARGUMENTS[1], &["tiering", "localTime"], Exclusive),
    (tiering::ARGUMENTS[2], &["tiering", "localBytes"], Exclusive),
];

pub(super) fn of_topic(
    spec: &mut Value,
    before: &TopicSpec,
    configs: &BTreeMap<String, Option<String>>,
) {
    let exported = |key: &str, value: &Value| {
        let text = value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned);
        // The limits of tiering have a typed form only beside its switch.
        let mut configs =
            BTreeMap::from([(tiering::CONFIGS[0].to_owned(), Some("true".to_owned()))]);
        configs.insert(key.to_owned(), Some(text));
        spec::topic::of(&admin::TopicSpec {
            partitions: None,
            replication_factor: None,
            configs,
        })
    };
    let values = before.configs().into_iter();
    let settings = Settings {
        spec,
        map: "config",
        fields: TOPIC,
        values: values.map(|(key, text)| (key, config(&text))).collect(),
        exported: &exported,
    };
    let value = |text: &Option<String>| text.as_deref().map(config).unwrap_or_default();
    settings.change(&configs.iter().map(|(k, v)| (k.clone(), value(v))).collect());
}

pub(super) fn of_queue(spec: &mut Value, before: &QueueSpec, arguments: &Arguments) {
    let declared = plan::queue::declaration(before);
    let exported = |key: &str, value: &Value| {
        let mut queue = declared.clone();
        // The strategy has a typed form only beside an exchange.
        queue.arguments = [(DEAD_LETTER_EXCHANGE.to_owned(), json!(""))].into();
        queue
            .arguments
            .insert(tiering::ARGUMENTS[0].to_owned(), json!(true));
        queue.arguments.insert(key.to_owned(), value.clone());
        spec::queue::of("/", &queue)
    };
    let settings = Settings {
        spec,
        map: "arguments",
        fields: QUEUE,
        values: declared.arguments.clone(),
        exported: &exported,
    };
    settings.change(arguments);
}

struct Settings<'a> {
    spec: &'a mut Value,
    /// The field with the untyped settings.
    map: &'static str,
    fields: &'static [Field],
    /// What `spec` declares, in the brokers' terms.
    values: Arguments,
    /// The spec that an export gives for one setting.
    exported: &'a dyn Fn(&str, &Value) -> Value,
}

impl Settings<'_> {
    /// A value that stays the same keeps its notation.
    fn change(mut self, changes: &Arguments) {
        let before = self.spec.clone();
        for (key, value) in changes {
            let old = self.values.insert(key.clone(), value.clone());
            if old.unwrap_or_default() != *value {
                self.set(key, value);
            }
        }
        if let Some(fields) = self.spec.as_object_mut() {
            // An empty `tiering` still tiers.
            fields.retain(|name, field| {
                *field != json!({}) || before[name] == *field || name == "tiering"
            });
        }
    }

    fn set(&mut self, key: &str, value: &Value) {
        let is_untyped = !self.spec[self.map][key].is_null();
        let field = self.fields.iter().find(|(name, path, usage)| {
            *name == key && (*usage == Always || !(is_untyped || self.spec[path[0]].is_null()))
        });
        let Some(&(_, path, usage)) = field else {
            return put(self.spec, &[self.map, key], value.clone());
        };
        if let Some(typed) = self.typed(key, path, value) {
            return put(self.spec, path, typed);
        }
        // The field has no form for the value, such as a dirty ratio of 0.555.
        let moved = if usage == Exclusive { &path[..1] } else { path };
        put(self.spec, moved, Value::Null);
        for (key, ..) in self.fields.iter().filter(|f| f.1.starts_with(moved)) {
            let value = self.values.get(*key).cloned().unwrap_or_default();
            put(self.spec, &[self.map, key], value);
        }
    }

    fn typed(&self, key: &str, path: &[&str], value: &Value) -> Option<Value> {
        match (path, value) {
            (_, Value::Null) | (["schema", "key"], _) => Some(value.clone()),
            (["schema", "subject"], _) => value.as_str().map(Value::from),
            (["schema", _], _) => {
                let (first, rest) = value.as_str()?.split_at_checked(1)?;
                Some(format!("{}{rest}", first.to_uppercase()).into())
            }
            _ => {
                let pointer = format!("/{}", path.join("/"));
                (self.exported)(key, value).pointer(&pointer).cloned()
            }
        }
    }
}

/// Helm and other tools round a number above 2^53, so it stays text.
fn config(text: &str) -> Value {
    let value = spec::topic::scalar(text);
    match value.as_i64() {
        Some(number) if number.unsigned_abs() > 1 << 53 => text.into(),
        _ => value,
    }
}

/// Null removes the field.
fn put(parent: &mut Value, path: &[&str], value: Value) {
    if parent.is_null() {
        *parent = json!({});
    }
    match (parent.as_object_mut(), path) {
        (Some(fields), [name]) if value.is_null() => drop(fields.remove(*name)),
        (Some(fields), [name]) => drop(fields.insert((*name).to_owned(), value)),
        (Some(fields), [name, rest @ ..]) => {
            put(fields.entry(*name).or_insert(Value::Null), rest, value)
        }
        _ => {}
    }
}
