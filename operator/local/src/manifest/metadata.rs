//! The API server's checks of `metadata`, which is not part of a resource's schema.

use serde_json::Value;

use super::{Document, Problem};

const FIELDS: [&str; 15] = [
    "annotations",
    "creationTimestamp",
    "deletionGracePeriodSeconds",
    "deletionTimestamp",
    "finalizers",
    "generateName",
    "generation",
    "labels",
    "managedFields",
    "name",
    "namespace",
    "ownerReferences",
    "resourceVersion",
    "selfLink",
    "uid",
];

pub(super) fn check(document: &Document, metadata: &Value) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut refuse = |field: &str, reason: &str| {
        problems.push(document.problem(&format!("metadata.{field}"), reason));
    };
    match &metadata["name"] {
        Value::Null => refuse("name", "missing"),
        Value::String(name) if !is_subdomain(name) => refuse(
            "name",
            "must be lower case letters, digits, '-' and '.', at most 253 of them (RFC 1123)",
        ),
        _ => {}
    }
    for (field, value) in metadata.as_object().into_iter().flatten() {
        match (field.as_str(), value) {
            ("name" | "namespace", _) if !is_text(value) => refuse(field, UNQUOTED),
            ("labels" | "annotations", Value::Object(entries)) => {
                for (key, _) in entries.iter().filter(|(_, value)| !is_text(value)) {
                    refuse(&format!("{field}.{key}"), UNQUOTED);
                }
            }
            (known, _) if FIELDS.contains(&known) => {}
            _ => refuse(field, "unknown field"),
        }
    }
    problems
}

const UNQUOTED: &str = "must be a string; put it in quotes";

fn is_text(value: &Value) -> bool {
    value.is_string() || value.is_null()
}

/// RFC 1123 subdomain.
fn is_subdomain(name: &str) -> bool {
    let label = |l: &str| {
        let edge = |c: Option<char>| c.is_some_and(|c| c.is_ascii_alphanumeric());
        edge(l.chars().next())
            && edge(l.chars().next_back())
            && l.chars()
                .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
    };
    name.len() <= 253 && name.split('.').all(label)
}
