//! `-o yaml`: the values of `-o json` in block style.
//!
//! Scalars keep JSON's notation, which YAML shares. serde-saphyr cannot be made to quote a key, and a client's header
//! name may need an escape.

use serde_json::Value;

/// YAML limits a key without `?` to 1,024 characters.
const IMPLICIT_KEY_BYTES_MAX: usize = 1_000;
/// YAML 1.1 reads these as booleans or null.
const RESERVED: [&str; 9] = ["y", "n", "yes", "no", "on", "off", "true", "false", "null"];

pub(super) fn document(value: &Value) -> String {
    format!("---\n{}\n", node(value, "\n"))
}

/// `newline` includes the indentation of `value`.
fn node(value: &Value, newline: &str) -> String {
    let deeper = format!("{newline}  ");
    let entry = |(key, value): (&String, &Value)| {
        let mut key = text(key);
        if key.len() > IMPLICIT_KEY_BYTES_MAX {
            key = format!("? {key}{newline}");
        }
        let gap = if is_block(value) { &deeper } else { " " };
        format!("{key}:{gap}{}", node(value, &deeper))
    };
    let lines: Vec<String> = match value {
        Value::Object(entries) if is_block(value) => entries.iter().map(entry).collect(),
        Value::Array(items) if is_block(value) => items
            .iter()
            .map(|item| format!("- {}", node(item, &deeper)))
            .collect(),
        Value::String(string) => return text(string),
        // YAML 1.1 needs a point before an exponent.
        Value::Number(number) if !number.to_string().contains('.') => {
            return number.to_string().replace('e', ".0e");
        }
        scalar => return scalar.to_string(),
    };
    lines.join(newline)
}

fn is_block(value: &Value) -> bool {
    match value {
        Value::Array(items) => !items.is_empty(),
        Value::Object(entries) => !entries.is_empty(),
        _ => false,
    }
}

fn text(text: &str) -> String {
    let is_plain = text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c))
        && !RESERVED.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is_plain {
        return text.to_owned();
    }
    api::escape::line(&Value::from(text).to_string())
        .replace('\u{feff}', "\\ufeff")
        .replace('\u{fffe}', "\\ufffe")
        .replace('\u{ffff}', "\\uffff")
}
