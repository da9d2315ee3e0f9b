//! Finds the passwords in a parameter whose keys are unknown: in URIs, and under keys that end in `password`.

use machine::value::Value;

pub fn has_password(value: &Value) -> bool {
    match value {
        Value::String(text) => uri_without_password(text).is_some(),
        Value::Array(items) => items.iter().any(has_password),
        Value::Table(table) => {
            (table.iter()).any(|(key, inner)| is_password(key, inner) || has_password(inner))
        }
        _ => false,
    }
}

pub(super) fn without_passwords(value: &Value) -> Value {
    match value {
        Value::String(text) => {
            Value::String(uri_without_password(text).unwrap_or_else(|| text.clone()))
        }
        Value::Array(items) => Value::Array(items.iter().map(without_passwords).collect()),
        Value::Table(table) => {
            let kept = table.iter().filter(|(key, inner)| !is_password(key, inner));
            let kept = kept.map(|(key, inner)| (key.clone(), without_passwords(inner)));
            Value::Table(kept.collect())
        }
        other => other.clone(),
    }
}

fn is_password(key: &str, value: &Value) -> bool {
    matches!(value, Value::String(text) if !text.is_empty())
        && key.to_ascii_lowercase().ends_with("password")
}

/// `None` if `text` is no URI with a password.
fn uri_without_password(text: &str) -> Option<String> {
    let (scheme, rest) = text.split_once("://")?;
    // An AMQP URI has no other use for an `@`, so a password with an unescaped `/` is found too.
    let is_amqp = scheme.to_ascii_lowercase().starts_with("amqp");
    let end = rest.find(['/', '?', '#']).filter(|_| !is_amqp);
    let (authority, tail) = rest.split_at(end.unwrap_or(rest.len()));
    let (login, address) = authority.rsplit_once('@')?;
    let (user, password) = login.split_once(':')?;
    (!password.is_empty()).then(|| format!("{scheme}://{user}@{address}{tail}"))
}
