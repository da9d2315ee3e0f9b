//! Values of free-form maps: queue arguments, binding headers and configs.
//!
//! A structural schema has no union of types beyond int-or-string, so these values have no type in the schema. The
//! API server leaves a map of untyped values out of the CEL type of its parent, and refuses rules on the map itself.
//! The value is still there at run time, so [`lacks`] and [`unchanged`] reach it from the parent through `dyn`.
//! Neither iterates over the map or compares it directly: the API server cannot estimate that cost.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

/// Levels of lists and tables in one value. Without a bound, one resource could nest deeper than the operator's JSON
/// parser reads, which would fail the list of all resources.
pub const NESTING_MAX: usize = 2;
const TEXT_CHARS_MAX: usize = 1024;

/// A value that keeps its type on the way to the brokers: AMQP tells `10` from `"10"` and `true` from `"true"`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Argument {
    Number(i64),
    Text(String),
    Boolean(bool),
    /// Any other number.
    Fraction(serde_json::Number),
    List(Vec<Argument>),
    Table(BTreeMap<String, Argument>),
    /// Only in a list: the API server drops a null from a map.
    Null,
}

impl Argument {
    /// Whether the API server would store the value as an entry of a map.
    #[must_use]
    pub fn fits_schema(&self) -> bool {
        self.fits(NESTING_MAX) && *self != Self::Null
    }

    fn fits(&self, levels: usize) -> bool {
        match self {
            Self::Text(text) => text.chars().count() <= TEXT_CHARS_MAX,
            Self::List(items) => items.iter().all(|item| levels > 0 && item.fits(levels - 1)),
            Self::Table(entries) => {
                let mut values = entries.values();
                values.all(|value| levels > 0 && *value != Self::Null && value.fits(levels - 1))
            }
            _ => true,
        }
    }
}

/// The text of a config value. Kafka writes a list as `a,b` and a table as `a:1,b:2`.
impl fmt::Display for Argument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(n) => write!(f, "{n}"),
            Self::Text(t) => f.write_str(t),
            Self::Boolean(b) => write!(f, "{b}"),
            Self::Fraction(n) => write!(f, "{n}"),
            Self::List(items) => {
                let items: Vec<String> = items.iter().map(ToString::to_string).collect();
                f.write_str(&items.join(","))
            }
            Self::Table(entries) => {
                let entries: Vec<String> =
                    entries.iter().map(|(k, v)| format!("{k}:{v}")).collect();
                f.write_str(&entries.join(","))
            }
            Self::Null => Ok(()),
        }
    }
}

impl From<&str> for Argument {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl From<i64> for Argument {
    fn from(number: i64) -> Self {
        Self::Number(number)
    }
}

impl JsonSchema for Argument {
    fn schema_name() -> Cow<'static, str> {
        "Argument".into()
    }

    fn inline_schema() -> bool {
        true
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        untyped(NESTING_MAX)
    }
}

/// Each keyword applies only to values of its own type.
fn untyped(levels: usize) -> Schema {
    let mut schema = json_schema!({
        "x-kubernetes-preserve-unknown-fields": true, "maxLength": TEXT_CHARS_MAX,
    });
    if let Some(below) = levels.checked_sub(1) {
        schema.insert("items".into(), untyped(below).into());
        schema.insert("additionalProperties".into(), untyped(below).into());
    } else {
        schema.insert("maxItems".into(), 0.into());
        schema.insert("maxProperties".into(), 0.into());
    }
    schema
}

pub(crate) const ONE_LINE_PATTERN: &str = r"^[^\n]*$";

/// The schema of a value that goes into a properties file.
pub(crate) fn one_line() -> Schema {
    let mut schema = untyped(NESTING_MAX);
    schema.insert("pattern".into(), ONE_LINE_PATTERN.into());
    schema
}

/// Whether a broker config makes exactly one line of a properties file. The schema cannot check the key.
///
/// # Errors
/// The rule that the entry breaks.
pub fn check_property(key: &str, value: &Argument) -> Result<(), &'static str> {
    if key.contains(['\n', '\r', '=']) {
        return Err("a config's name has no line break and no '='");
    }
    if value.to_string().contains(['\n', '\r']) {
        return Err("a config's value is one line");
    }
    Ok(())
}

/// CEL for the parent of the map `field`: the map has none of `keys`.
pub(crate) fn lacks(field: &str, keys: &[&str]) -> String {
    let keys = keys.join("', '");
    format!(
        "!has(dyn(self).{field}) || !['{keys}'].exists(k, optional.of(dyn(self).{field})[k].hasValue())"
    )
}

/// CEL for the parent of the map `field`: an update leaves the map as it is.
pub(crate) fn unchanged(field: &str) -> String {
    let (new, old) = (
        format!("dyn(self).{field}"),
        format!("dyn(oldSelf).{field}"),
    );
    format!("has({new}) == has({old}) && (!has({new}) || [{new}] == [{old}])")
}

/// CEL for the parent of the map `field`: the map has none of `keys` while the CEL condition `typed` holds.
pub(crate) fn lacks_when(typed: &str, field: &str, keys: &[&str]) -> String {
    format!("!({typed}) || {}", lacks(field, keys))
}

/// CEL for the entry `key` of the map `field` of `object`, or `absent`. All but `field` are CEL themselves.
pub(crate) fn entry(object: &str, field: &str, key: &str, absent: &str) -> String {
    let map = format!("dyn({object}).{field}");
    format!("(has({map}) ? optional.of({map})[{key}].orValue(dyn({absent})) : dyn({absent}))")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_value_keeps_its_type_and_has_kafkas_text() {
        for (value, text) in [
            (json!(10), "10"),
            (json!("10"), "10"),
            (json!(false), "false"),
            (json!(0.1), "0.1"),
            (json!(["compact", "delete"]), "compact,delete"),
            (json!({"a": 1, "b": 2}), "a:1,b:2"),
            (json!([null]), ""),
        ] {
            let argument: Argument = serde_json::from_value(value.clone()).unwrap();
            assert_eq!(json!(argument), value);
            assert_eq!(argument.to_string(), text);
        }
    }

    #[test]
    fn a_config_cannot_add_a_line_to_the_properties_file() {
        assert!(check_property("a", &"b=c".into()).is_ok());
        assert!(check_property("a\nnode.id", &7.into()).is_err());
        assert!(check_property("node.id=7 ", &7.into()).is_err());
        let list = Argument::List(vec!["1\nnode.id=7".into()]);
        assert!(check_property("a", &list).is_err());
    }
}
