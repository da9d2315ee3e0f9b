//! Removes what may be a secret from the JSON of a report. Pure.

use serde_json::Value;

#[cfg(test)]
mod tests;

const REDACTED: &str = "[redacted]";
const SECRET_WORDS: [&str; 6] = [
    "password",
    "secret",
    "token",
    "jaas",
    "credential",
    "keystore.key",
];

pub(super) fn redact(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.remove("managedFields");
            for (name, field) in fields {
                redact_field(name, field);
            }
        }
        Value::Array(items) => items.iter_mut().for_each(redact),
        Value::String(text) if has_login_in_url(text) => *value = REDACTED.into(),
        _ => {}
    }
}

fn redact_field(name: &str, field: &mut Value) {
    match (name, &mut *field) {
        // kubectl's annotation has a copy of the spec, and those of other tools may have anything.
        ("annotations", Value::Object(annotations)) => {
            let foreign = annotations
                .iter_mut()
                .filter(|(key, _)| !key.starts_with("millrace.dev/"));
            foreign.for_each(|(_, text)| *text = REDACTED.into());
        }
        ("env", Value::Array(variables)) => {
            let values = variables
                .iter_mut()
                .filter_map(|variable| variable.get_mut("value"));
            values.for_each(|text| *text = REDACTED.into());
        }
        // The arguments of an injected sidecar may hold a key.
        ("args" | "command", Value::Array(_)) => *field = REDACTED.into(),
        (_, Value::String(_) | Value::Number(_)) if is_secret(name) => *field = REDACTED.into(),
        _ => redact(field),
    }
}

fn is_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    let is_named_so = SECRET_WORDS.iter().any(|word| name.contains(word));
    name == "permit" || (is_named_so && !name.ends_with("secretname"))
}

fn has_login_in_url(text: &str) -> bool {
    let mut authorities = text
        .split("://")
        .skip(1)
        .filter_map(|rest| rest.split(['/', ' ']).next());
    authorities.any(|authority| authority.contains('@'))
}
