//! The `spec` of a resource for an object of the brokers: the reverse of [`operator::plan`].
//!
//! A setting goes into its typed field if that field gives the brokers the very same value. Otherwise it stays under its
//! Kafka or AMQP name. A field with its default value is left out.

use api::admin::Arguments;
use crds::duration::Duration;
use serde_json::{Map, Value};

pub(super) mod exchange;
pub(super) mod queue;
#[cfg(test)]
mod tests;
pub(super) mod topic;

/// The longest duration that a field takes: about 292 years.
pub(super) const DURATION_MS_MAX: i64 = 2_562_047 * 3_600_000;

/// A mapping without nulls and empty collections.
pub(super) fn mapping<const N: usize>(fields: [(&str, Value); N]) -> Value {
    let is_stated = |value: &Value| match value {
        Value::Null => false,
        Value::Array(items) => !items.is_empty(),
        Value::Object(entries) => !entries.is_empty(),
        _ => true,
    };
    let fields = fields.into_iter().filter(|(_, value)| is_stated(value));
    Value::Object(fields.map(|(k, v)| (k.to_owned(), v)).collect())
}

/// Null for the default.
fn unless<T: PartialEq + Into<Value>>(value: T, default: &T) -> Value {
    if value == *default {
        return Value::Null;
    }
    value.into()
}

/// Arguments or configs that no typed field has taken yet.
struct Untyped(Arguments);

impl Untyped {
    /// Takes `key` if `typed` has a form for its value. Null otherwise.
    fn optional(&mut self, key: &str, typed: impl FnOnce(&Value) -> Option<Value>) -> Value {
        let taken = self.0.get(key).and_then(typed);
        if taken.is_some() {
            self.0.remove(key);
        }
        taken.unwrap_or_default()
    }

    /// Takes a key that only a typed field may state. Admission then names the rule that an unfit value breaks.
    fn mandatory(&mut self, key: &str, typed: impl FnOnce(&Value) -> Option<Value>) -> Value {
        let value = self.0.remove(key).unwrap_or_default();
        typed(&value).unwrap_or(value)
    }

    fn verbatim(&mut self, key: &str) -> Value {
        self.mandatory(key, |_| None)
    }

    fn into_value(self) -> Value {
        Value::Object(self.0.into_iter().collect::<Map<_, _>>())
    }
}

/// Takes the switch and the limits of tiering, which `names` has in this order. The field excludes all three from the
/// untyped map, so it is `None` unless it can state each.
fn tiering(untyped: &mut Untyped, names: [&str; 3]) -> Option<Value> {
    let [switch, time, size] = names;
    let mut rest = Untyped(untyped.0.clone());
    rest.0.remove(switch).filter(|value| *value == true)?;
    let field = mapping([
        ("localTime", rest.optional(time, |v| duration(v, 1000))),
        ("localBytes", rest.optional(size, bytes)),
    ]);
    if names.iter().any(|name| rest.0.contains_key(*name)) {
        return None;
    }
    *untyped = rest;
    Some(field)
}

/// An empty `tiering` has a meaning, so [`mapping`] cannot add it.
fn with_tiering(mut spec: Value, tiering: Option<Value>) -> Value {
    if let Some((fields, tiering)) = spec.as_object_mut().zip(tiering) {
        fields.insert("tiering".to_owned(), tiering);
    }
    spec
}

/// The second word of the pair whose first word is `value`.
fn word(pairs: &[(&str, &str)], value: &Value) -> Option<Value> {
    let pair = pairs.iter().find(|(theirs, _)| value == theirs)?;
    Some(pair.1.into())
}

fn duration(value: &Value, ms_min: i64) -> Option<Value> {
    let ms = value.as_i64()?;
    let text = match ms {
        0 => "0s".to_owned(),
        ms => Duration::from_millis(ms).to_string(),
    };
    (ms_min..=DURATION_MS_MAX)
        .contains(&ms)
        .then(|| text.into())
}

/// With the largest suffix that is exact.
fn bytes(value: &Value) -> Option<Value> {
    const SUFFIXES: [(i64, &str); 7] = [
        (1 << 40, "Ti"),
        (1_000_000_000_000, "T"),
        (1 << 30, "Gi"),
        (1_000_000_000, "G"),
        (1 << 20, "Mi"),
        (1_000_000, "M"),
        (1 << 10, "Ki"),
    ];
    let bytes = value.as_i64().filter(|bytes| *bytes > 0)?;
    let exact = SUFFIXES.iter().find(|(unit, _)| bytes % unit == 0);
    Some(match exact {
        Some((unit, suffix)) if bytes / unit < 1_000_000 => {
            format!("{}{suffix}", bytes / unit).into()
        }
        _ => bytes.into(),
    })
}
