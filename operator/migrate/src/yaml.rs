//! Resources as YAML that every reader takes for the same values, and that is safe on a terminal.

use serde::ser::Error as _;
use serde::{Serialize, Serializer};
use serde_json::Value;
use serde_saphyr::{DoubleQuoted, SerializeError, ser_options};

#[cfg(test)]
mod tests;

/// One document with its `---`. Keys are sorted.
pub(super) fn document(resource: &Value) -> Result<String, SerializeError> {
    let options = ser_options! { prefer_block_scalars: false, compact_list_indent: false };
    let body = serde_saphyr::to_string_with_options(&Node(resource), options)?;
    // Each character that this escapes is inside double quotes, where YAML has the same notation.
    Ok(format!("---\n{}", api::escape::lines(&body)))
}

struct Node<'a>(&'a Value);

impl Serialize for Node<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::String(text) => Text(text).serialize(serializer),
            Value::Array(items) => serializer.collect_seq(items.iter().map(Node)),
            Value::Object(entries) => {
                if let Some(key) = entries.keys().find(|key| key.contains(is_invisible)) {
                    let reason = format!("the key '{key}' has an invisible character");
                    return Err(S::Error::custom(reason));
                }
                serializer.collect_map(entries.iter().map(|(key, value)| (key, Node(value))))
            }
            scalar => scalar.serialize(serializer),
        }
    }
}

/// These need an escape, and the library cannot be made to quote a key.
fn is_invisible(c: char) -> bool {
    matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

/// The library quotes what a reader of YAML 1.1 or 1.2 could take for another type.
struct Text<'a>(&'a str);

impl Serialize for Text<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.0.bytes().all(|b| b.is_ascii_graphic()) {
            return serializer.serialize_str(self.0);
        }
        DoubleQuoted(self.0).serialize(serializer)
    }
}
