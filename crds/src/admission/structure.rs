//! The part of OpenAPI v3 that the definitions use, checked as the API server checks it.

use std::collections::{BTreeMap, BTreeSet};

use regex::Regex;
use serde_json::{Map, Value};

use super::{Violation, notation};
use crate::argument::NESTING_MAX;

/// Fields that every object has and that are not the schema's business.
const ENVELOPE: [&str; 3] = ["apiVersion", "kind", "metadata"];
/// Longer than any label, config or AMQP name. The path of each violation below a key holds a copy of the key.
const KEY_BYTES_MAX: usize = 512;

/// The patterns of a schema, compiled.
#[derive(Default)]
pub(super) struct Patterns(BTreeMap<String, Regex>);

impl Patterns {
    pub(super) fn of(schema: &Value) -> Self {
        let mut patterns = Self::default();
        patterns.add(schema);
        patterns
    }

    fn add(&mut self, schema: &Value) {
        if let Some(pattern) = schema.get("pattern").and_then(Value::as_str)
            && let Ok(regex) = Regex::new(pattern)
        {
            self.0.insert(pattern.to_owned(), regex);
        }
        for inner in schema.as_object().into_iter().flat_map(Map::values) {
            self.add(inner);
        }
    }
}

/// The state of one check.
struct Walk<'a> {
    patterns: &'a Patterns,
    violations: Vec<Violation>,
}

pub(super) fn check(schema: &Value, patterns: &Patterns, object: &Value) -> Vec<Violation> {
    let mut out = Walk {
        patterns,
        violations: Vec::new(),
    };
    root(schema, object, &mut out);
    out.violations
}

fn root(schema: &Value, object: &Value, out: &mut Walk<'_>) {
    let Some(root) = object.as_object() else {
        refuse(out, "", "must be an object");
        return;
    };
    let properties = schema.get("properties").and_then(Value::as_object);
    required(schema, root, "", out);
    for (name, value) in root {
        if ENVELOPE.contains(&name.as_str()) {
            continue;
        }
        match properties.and_then(|p| p.get(name)) {
            Some(schema) => node(schema, value, name, out),
            None => refuse(out, name, "unknown field"),
        }
    }
}

fn node(schema: &Value, value: &Value, path: &str, out: &mut Walk<'_>) {
    if schema.get("x-kubernetes-preserve-unknown-fields") == Some(&Value::Bool(true)) {
        return untyped(schema, value, path, out);
    }
    if schema.get("x-kubernetes-int-or-string") == Some(&Value::Bool(true)) {
        match value {
            Value::String(text) => string(schema, text, path, out),
            Value::Number(n) if n.is_i64() => {}
            _ => mistyped(schema, value, "a string or a whole number", path, out),
        }
        return;
    }
    match (schema.get("type").and_then(Value::as_str), value) {
        (Some("object"), Value::Object(map)) => object(schema, map, path, out),
        (Some("array"), Value::Array(list)) => array(schema, list, path, out),
        (Some("string"), Value::String(text)) => string(schema, text, path, out),
        (Some("integer"), Value::Number(n)) if n.is_i64() || n.is_u64() => {
            number(schema, value, path, out);
        }
        (Some("number"), Value::Number(_)) => number(schema, value, path, out),
        (Some("boolean"), Value::Bool(_)) | (None, _) => {}
        (Some(wanted), _) => mistyped(schema, value, &format!("of type {wanted}"), path, out),
    }
}

/// A value of any type, as [`crate::argument::Argument`] has it.
fn untyped(schema: &Value, value: &Value, path: &str, out: &mut Walk<'_>) {
    let may_nest = schema.get("items").is_some();
    match value {
        Value::String(text) => string(schema, text, path, out),
        Value::Object(map) if may_nest => object(schema, map, path, out),
        Value::Array(list) if may_nest => array(schema, list, path, out),
        Value::Object(map) if map.is_empty() => {}
        Value::Array(list) if list.is_empty() => {}
        Value::Object(_) | Value::Array(_) => {
            let message = format!("lists and tables nest at most {NESTING_MAX} deep in a value");
            refuse(out, path, &message);
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

fn mistyped(schema: &Value, value: &Value, wanted: &str, path: &str, out: &mut Walk<'_>) {
    let fix = match value {
        Value::Number(_) | Value::Bool(_) if wanted.contains("string") => "; put it in quotes",
        Value::String(text) if text.parse::<i64>().is_ok() && wanted.ends_with("integer") => {
            "; remove the quotes"
        }
        Value::String(_) if wanted.ends_with("boolean") => "; write true or false, without quotes",
        _ => "",
    };
    let message =
        notation::advice(schema, value).unwrap_or_else(|| format!("must be {wanted}{fix}"));
    refuse(out, path, &message);
}

fn object(schema: &Value, map: &Map<String, Value>, path: &str, out: &mut Walk<'_>) {
    required(schema, map, path, out);
    bound(schema, "maxProperties", map.len(), path, "entries", out);
    let properties = schema.get("properties").and_then(Value::as_object);
    let additional = schema.get("additionalProperties").filter(|a| a.is_object());
    for (name, value) in map {
        let path = join(path, name);
        match properties.and_then(|p| p.get(name)).or(additional) {
            Some(_) if name.len() > KEY_BYTES_MAX => {
                refuse(
                    out,
                    &path,
                    &format!("a key has at most {KEY_BYTES_MAX} bytes"),
                );
            }
            Some(schema) => node(schema, value, &path, out),
            None => refuse(out, &path, "unknown field"),
        }
    }
}

fn array(schema: &Value, list: &[Value], path: &str, out: &mut Walk<'_>) {
    bound(schema, "maxItems", list.len(), path, "items", out);
    bound(schema, "minItems", list.len(), path, "items", out);
    if let Some(items) = schema.get("items") {
        for (i, item) in list.iter().enumerate() {
            node(items, item, &format!("{path}[{i}]"), out);
        }
    }
    let keys: Vec<&str> = match schema.get("x-kubernetes-list-type").and_then(Value::as_str) {
        Some("map") => schema
            .get("x-kubernetes-list-map-keys")
            .and_then(Value::as_array)
            .into_iter()
            .flatten()
            .filter_map(Value::as_str)
            .collect(),
        Some("set") => Vec::new(),
        _ => return,
    };
    let mut seen = BTreeSet::new();
    for (i, item) in list.iter().enumerate() {
        let identity = if keys.is_empty() {
            item.to_string()
        } else {
            keys.iter()
                .map(|k| item.get(k).unwrap_or(&Value::Null).to_string())
                .collect::<Vec<_>>()
                .join(",")
        };
        if !seen.insert(identity.clone()) {
            refuse(
                out,
                &format!("{path}[{i}]"),
                &format!("duplicate value {identity}"),
            );
        }
    }
}

fn string(schema: &Value, text: &str, path: &str, out: &mut Walk<'_>) {
    let length = text.chars().count();
    bound(schema, "maxLength", length, path, "characters", out);
    bound(schema, "minLength", length, path, "characters", out);
    if let Some(allowed) = schema.get("enum").and_then(Value::as_array)
        && !allowed.iter().any(|v| v.as_str() == Some(text))
    {
        let words: Vec<String> = allowed.iter().map(ToString::to_string).collect();
        refuse(
            out,
            path,
            &format!(
                "unsupported value \"{text}\": supported are {}",
                words.join(", ")
            ),
        );
    }
    if let Some(pattern) = schema.get("pattern").and_then(Value::as_str)
        && out
            .patterns
            .0
            .get(pattern)
            .is_some_and(|r| !r.is_match(text))
    {
        let message = notation::advice(schema, &text.into())
            .unwrap_or_else(|| format!("\"{text}\" does not match {pattern}"));
        refuse(out, path, &message);
    }
}

fn number(schema: &Value, value: &Value, path: &str, out: &mut Walk<'_>) {
    let Some(n) = value.as_f64() else { return };
    if let Some(min) = schema.get("minimum").and_then(Value::as_f64)
        && n < min
    {
        refuse(out, path, &format!("{value} must be at least {min}"));
    }
    if let Some(max) = schema.get("maximum").and_then(Value::as_f64)
        && n > max
    {
        refuse(out, path, &format!("{value} must be at most {max}"));
    }
    let (lowest, highest) = match schema.get("format").and_then(Value::as_str) {
        Some("int32") => (i64::from(i32::MIN), i64::from(i32::MAX)),
        _ => return,
    };
    if value.as_i64().is_none_or(|n| n < lowest || n > highest) {
        refuse(out, path, &format!("{value} does not fit 32 bits"));
    }
}

fn required(schema: &Value, map: &Map<String, Value>, path: &str, out: &mut Walk<'_>) {
    for name in schema
        .get("required")
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
    {
        if !map.contains_key(name) {
            refuse(out, &join(path, name), "required");
        }
    }
}

fn bound(schema: &Value, word: &str, n: usize, path: &str, unit: &str, out: &mut Walk<'_>) {
    let Some(limit) = schema.get(word).and_then(Value::as_u64) else {
        return;
    };
    let n = n as u64;
    if word.starts_with("max") && n > limit {
        refuse(
            out,
            path,
            &format!("has {n} {unit}, at most {limit} are allowed"),
        );
    }
    if word.starts_with("min") && n < limit {
        refuse(
            out,
            path,
            &format!("has {n} {unit}, at least {limit} are needed"),
        );
    }
}

fn join(path: &str, name: &str) -> String {
    if path.is_empty() {
        name.to_owned()
    } else {
        format!("{path}.{name}")
    }
}

fn refuse(out: &mut Walk<'_>, path: &str, message: &str) {
    out.violations.push(Violation {
        path: path.to_owned(),
        message: message.to_owned(),
    });
}
