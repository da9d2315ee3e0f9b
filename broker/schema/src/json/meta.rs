//! Checks a new schema against the meta-schema of its draft.

use std::sync::LazyLock;

use jsonschema::Validator;
use referencing::{Draft, meta};
use serde_json::Value;

use super::pattern;
use crate::Invalid;

/// These drafts assert formats. The later ones only annotate with them.
static DRAFT_4: LazyLock<Option<Validator>> = LazyLock::new(|| lenient(&meta::DRAFT4));
static DRAFT_6: LazyLock<Option<Validator>> = LazyLock::new(|| lenient(&meta::DRAFT6));
static DRAFT_7: LazyLock<Option<Validator>> = LazyLock::new(|| lenient(&meta::DRAFT7));

pub(super) fn check(document: &Value, draft: Draft) -> Result<(), Invalid> {
    let by = |validator: &Option<Validator>| match validator {
        Some(validator) => validator.validate(document),
        None => jsonschema::meta::validate(document),
    };
    let checked = match draft {
        Draft::Draft4 => by(&DRAFT_4),
        Draft::Draft6 => by(&DRAFT_6),
        Draft::Draft201909 => jsonschema::draft201909::meta::validate(document),
        Draft::Draft202012 => jsonschema::draft202012::meta::validate(document),
        _ => by(&DRAFT_7),
    };
    checked.map_err(|error| match document.get("type").and_then(Value::as_str) {
        Some("record" | "enum" | "fixed") => Invalid::new(
            "the text looks like an Avro schema; register it with the schemaType AVRO, or with --type avro",
        ),
        _ if error.instance_path().as_str().ends_with("/type") => Invalid::new(format!(
            "at '{}': {error}; a type is object, array, string, number, integer, boolean or null",
            error.instance_path()
        )),
        _ if error.instance_path().as_str().ends_with("/pattern") => Invalid::new(format!(
            "at '{}': {error}; a pattern has the syntax of JavaScript, without flags",
            error.instance_path()
        )),
        _ => Invalid::new(format!("at '{}': {error}", error.instance_path())),
    })
}

/// Takes the patterns of JavaScript, and a `$ref` with unescaped characters. The resolver refuses a `$ref` that it cannot follow.
fn lenient(meta_schema: &Value) -> Option<Validator> {
    let options = jsonschema::options()
        .with_format("regex", pattern::is_valid)
        .with_format("uri-reference", |_: &str| true);
    options.build(meta_schema).ok()
}
