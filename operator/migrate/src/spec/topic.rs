//! The `spec` of a Topic.

use std::collections::BTreeSet;

use api::admin::TopicSpec;
use crds::topic::{
    AVOIDED_ZONES, CLEANUP_POLICY, COMPACTION_CONFIGS, LEADER_ZONES, REQUIRED_ZONES,
};
use serde_json::{Value, json};

use super::{Untyped, bytes, duration, mapping, tiering, with_tiering, word};

const CLEANUPS: [(&str, &str); 3] = [
    ("delete", "Delete"),
    ("compact", "Compact"),
    ("compact,delete", "CompactDelete"),
];

pub(crate) fn of(topic: &TopicSpec) -> Value {
    fields(topic, true)
}

/// The configs of tiering stay in `config`.
pub(crate) fn untiered(topic: &TopicSpec) -> Value {
    fields(topic, false)
}

fn fields(topic: &TopicSpec, may_tier: bool) -> Value {
    let configs = topic.configs.iter();
    let configs = configs.filter_map(|(key, text)| Some((key.clone(), scalar(text.as_ref()?))));
    let mut config = Untyped(configs.collect());
    let unlimited = |value: &Value| (*value == -1).then(|| json!("Unlimited"));
    let time = config.mandatory("retention.ms", |v| unlimited(v).or_else(|| duration(v, 0)));
    let size = config.mandatory("retention.bytes", |v| unlimited(v).or_else(|| bytes(v)));
    let cleanup = config.optional(CLEANUP_POLICY, |value| word(&CLEANUPS, value));
    let compaction = match cleanup.as_str() {
        Some("Delete") => None,
        _ => all_or_none(&mut config, &COMPACTION_CONFIGS, compaction),
    };
    let zones = [REQUIRED_ZONES, AVOIDED_ZONES, LEADER_ZONES];
    let placement = all_or_none(&mut config, &zones, placement);
    let tiering = match may_tier {
        true => tiering(&mut config, crds::tiering::CONFIGS),
        false => None,
    };
    let mut spec = mapping([
        ("partitions", json!(topic.partitions)),
        ("replicationFactor", json!(topic.replication_factor)),
        ("minInSync", config.verbatim("min.insync.replicas")),
        ("retention", mapping([("time", time), ("bytes", size)])),
        ("cleanup", cleanup),
        ("compaction", compaction.unwrap_or_default()),
        ("placement", placement.unwrap_or_default()),
        ("config", config.into_value()),
    ]);
    // Helm and other tools read a number as a float, which rounds one above 2^53.
    let untyped = spec.get_mut("config").and_then(Value::as_object_mut);
    for value in untyped.into_iter().flat_map(|config| config.values_mut()) {
        if value.as_i64().is_some_and(|n| n.unsigned_abs() > 1 << 53) {
            *value = value.to_string().into();
        }
    }
    with_tiering(spec, tiering)
}

/// A number or a boolean, if Kafka's text of that is `text`.
pub(crate) fn scalar(text: &str) -> Value {
    match (text, text.parse::<i64>()) {
        (_, Ok(number)) if number.to_string() == text => number.into(),
        ("true" | "false", _) => (text == "true").into(),
        _ => text.into(),
    }
}

/// A field that stands for several configs excludes all of them from `config`.
fn all_or_none(
    config: &mut Untyped,
    keys: &[&str],
    typed: fn(&mut Untyped) -> Value,
) -> Option<Value> {
    let mut rest = Untyped(config.0.clone());
    let field = typed(&mut rest);
    if keys.iter().any(|key| rest.0.contains_key(*key)) {
        return None;
    }
    *config = rest;
    Some(field)
}

fn compaction(config: &mut Untyped) -> Value {
    let [min_lag, max_lag, delete_retention, dirty_ratio] = COMPACTION_CONFIGS;
    let percent = |value: &Value| {
        let text = value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned);
        let percent = (0..=100).find(|p| (f64::from(*p) / 100.0).to_string() == text);
        percent.map(Value::from)
    };
    let millis = |key| config.0.get(key).and_then(Value::as_i64);
    let max_lag_min = millis(min_lag).unwrap_or(0).max(1);
    mapping([
        ("minLag", config.optional(min_lag, |v| duration(v, 0))),
        (
            "maxLag",
            config.optional(max_lag, |v| duration(v, max_lag_min)),
        ),
        (
            "deleteRetention",
            config.optional(delete_retention, |v| duration(v, 0)),
        ),
        ("minDirtyPercent", config.optional(dirty_ratio, percent)),
    ])
}

fn placement(config: &mut Untyped) -> Value {
    mapping([
        ("requiredZones", config.optional(REQUIRED_ZONES, zones)),
        ("avoidedZones", config.optional(AVOIDED_ZONES, zones)),
        ("leaderZones", config.optional(LEADER_ZONES, zones)),
    ])
}

/// A set of label values.
fn zones(value: &Value) -> Option<Value> {
    let text = value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned);
    let zones: Vec<&str> = text.split(',').collect();
    let is_label = |zone: &&str| {
        let edge = |c: char| c.is_ascii_alphanumeric();
        let is_inner = |c: char| edge(c) || matches!(c, '.' | '_' | '-');
        zone.starts_with(edge) && zone.ends_with(edge) && zone.chars().all(is_inner)
    };
    let distinct: BTreeSet<&&str> = zones.iter().filter(|zone| is_label(zone)).collect();
    (distinct.len() == zones.len()).then(|| json!(zones))
}
