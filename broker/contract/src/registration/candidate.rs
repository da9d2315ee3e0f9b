//! The schema of a request: parsed, given its identity, and compared with a subject's versions.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use machine::metadata::registry::{Reference, Refusal, Registry, Schema};
use md5::Md5;
use model::schema::Format;
use schema::Rules;
use serde::Deserialize;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use uuid::Uuid;

use super::limits::{REFERENCES_MAX, REQUEST_TIMEOUT, SUBJECT_BYTES_MAX};
use super::{Limits, Refused};
use crate::imports::{Imports, parse_stored};

/// The body of a request to register, to look up or to compare.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Given {
    schema: Option<String>,
    schema_type: Option<String>,
    references: Option<Vec<Reference>>,
    metadata: Value,
    rule_set: Value,
    pub id: Option<i32>,
    pub version: Option<i32>,
    pub guid: Option<String>,
}

pub struct Candidate {
    parsed: schema::Schema,
    format: Format,
    references: Vec<Reference>,
    metadata: Option<String>,
    normalizes: bool,
}

impl Given {
    pub(super) fn of(format: Format, text: &str, references: Vec<Reference>) -> Self {
        let schema_type = serde_json::to_value(format)
            .ok()
            .and_then(|name| Some(name.as_str()?.to_owned()));
        Self {
            schema: Some(text.to_owned()),
            schema_type,
            references: Some(references),
            ..Self::default()
        }
    }

    pub fn references(&self) -> &[Reference] {
        self.references.as_deref().unwrap_or_default()
    }

    /// The checks that do not need the registry's state.
    pub fn check(&self, limits: Limits) -> Result<(), Refused> {
        limits.check_schema(self.schema.as_ref().map_or(0, String::len))?;
        if !is_blank(&self.rule_set) {
            return Err(Refused::new(
                42210,
                "Invalid ruleset: rules are not supported; leave out ruleSet",
            ));
        }
        if !matches!(self.metadata, Value::Null | Value::Object(_)) {
            return Err(Refused::invalid_schema("metadata is not an object"));
        }
        let references = self.references();
        let is_named = |name: &String| (1..=SUBJECT_BYTES_MAX).contains(&name.len());
        let names: BTreeSet<&String> = references.iter().map(|reference| &reference.name).collect();
        if references.len() > REFERENCES_MAX || names.len() < references.len() {
            return Err(Refused::invalid_schema(format!(
                "it has more than {REFERENCES_MAX} references, or two with one name"
            )));
        }
        if !references
            .iter()
            .all(|reference| is_named(&reference.name) && is_named(&reference.subject))
        {
            return Err(Refused::invalid_schema(format!(
                "a reference needs a name and a subject of at most {SUBJECT_BYTES_MAX} bytes"
            )));
        }
        Ok(())
    }

    fn format(&self) -> Result<Format, Refused> {
        let Some(name) = self.schema_type.as_deref().filter(|name| !name.is_empty()) else {
            return Ok(Format::Avro);
        };
        let format = serde_json::from_value(name.to_ascii_uppercase().into());
        format.map_err(|_| Refused::invalid_schema("schemaType is not AVRO, PROTOBUF or JSON"))
    }

    /// Without the parts that clients send empty, so that every client has the same identity for it.
    fn metadata_text(&self) -> Option<String> {
        let mut members = self.metadata.as_object()?.clone();
        members.retain(|_, value| ![Value::Null, json!({}), json!([])].contains(value));
        (!members.is_empty()).then(|| Value::Object(members).to_string())
    }

    /// Version -1 of a reference stands for the latest.
    fn pinned_references(
        &self,
        registry: &Registry,
        subject: &str,
    ) -> Result<Vec<Reference>, Refusal> {
        let mut references = self.references().to_vec();
        for reference in references
            .iter_mut()
            .filter(|reference| reference.version == -1)
        {
            let (referred, _) = reference.place(subject);
            let latest = registry.numbers(&referred, false).next_back();
            reference.version =
                latest.ok_or_else(|| Refusal::UnknownReference(referred.to_string(), -1))?;
        }
        Ok(references)
    }
}

impl Candidate {
    pub fn parse(
        registry: &Registry,
        subject: &str,
        given: &Given,
        asks_normalized: bool,
    ) -> Result<Self, Refused> {
        let (format, references) = (given.format()?, given.pinned_references(registry, subject)?);
        let imports = Imports::of(registry, subject, format, &references)?;
        let parsed = imports.parse_given(given.schema.as_deref().unwrap_or_default())?;
        Ok(Self {
            parsed,
            format,
            references,
            metadata: given.metadata_text(),
            // An import keeps its text.
            normalizes: asks_normalized
                || (given.id.is_none_or(|id| id <= 0)
                    && registry.config(subject).normalize == Some(true)),
        })
    }

    /// Applies the rules that a stored or imported schema is spared.
    pub fn check_new(&self, registry: &Registry, subject: &str) -> Result<(), Refused> {
        let imports = Imports::of(registry, subject, self.format, &self.references)?;
        imports
            .parse(&self.parsed.canonical(), Rules::New)
            .map(drop)
    }

    /// A version without metadata of its own takes that of the subject's latest.
    pub fn inherit(&mut self, registry: &Registry, subject: &str) {
        let latest = registry.numbers(subject, false).next_back();
        let latest = latest.and_then(|number| registry.schema_at(subject, number));
        self.metadata = self.metadata.take().or_else(|| latest?.metadata.clone());
    }

    /// The version of the subject that has this schema, in normalized form or as it was given.
    pub fn find(&self, registry: &Registry, subject: &str, with_deleted: bool) -> Option<i32> {
        let find =
            |normalizes| registry.find(subject, self.in_form(normalizes).fingerprint, with_deleted);
        find(self.normalizes).or_else(|| self.normalizes.then(|| find(false))?)
    }

    /// `guid` is that of an import.
    pub fn schema(&self, guid: Option<Uuid>) -> Arc<Schema> {
        let schema = self.in_form(self.normalizes);
        Arc::new(Schema {
            guid: guid.unwrap_or(schema.guid),
            ..schema
        })
    }

    fn in_form(&self, normalizes: bool) -> Schema {
        let mut references = self.references.clone();
        if normalizes {
            references.sort();
        }
        let text = if normalizes {
            self.parsed.normalized()
        } else {
            self.parsed.canonical()
        };
        // JSON keeps the parts apart, and SHA-256 keeps a client from making two schemas with one identity.
        let identity = serde_json::to_vec(&(self.format, &text, &references, &self.metadata))
            .unwrap_or_default();
        let mut guid = Md5::new_with_prefix(&text);
        for reference in &references {
            guid.update(
                [
                    reference.name.as_bytes(),
                    reference.subject.as_bytes(),
                    &reference.version.to_be_bytes(),
                ]
                .concat(),
            );
        }
        guid.update(self.metadata.as_deref().unwrap_or_default());
        Schema {
            format: self.format,
            text,
            references,
            metadata: self.metadata.clone(),
            fingerprint: Uuid::from_bytes(
                Sha256::digest(identity)
                    .first_chunk()
                    .copied()
                    .unwrap_or_default(),
            ),
            guid: Uuid::from_bytes(guid.finalize().into()),
        }
    }

    /// The reason why the subject's level refuses this schema. `only` replaces the versions that the level would choose.
    pub fn incompatibility(
        &self,
        registry: &Registry,
        subject: &str,
        only: Option<i32>,
    ) -> Result<Option<String>, Refused> {
        let (config, began) = (registry.config(subject), Instant::now());
        let level = config.compatibility.unwrap_or_default();
        let chosen = registry
            .numbers(subject, false)
            .rev()
            .filter(|number| only.is_none_or(|only| only == *number));
        for number in chosen.take(level.versions_compared()) {
            if began.elapsed() > REQUEST_TIMEOUT {
                return Err(Refused::timed_out());
            }
            let earlier = registry
                .schema_at(subject, number)
                .ok_or(Refusal::UnknownVersion(number))?;
            let earlier = parse_stored(registry, subject, earlier)?;
            if let Err(found) =
                self.parsed
                    .may_follow(&earlier, level, config.policy.unwrap_or_default())
            {
                let level = serde_json::to_value(level).unwrap_or_default();
                let reason = found.describe(&format!("version {number}"));
                return Ok(Some(format!(
                    "{reason} (compatibility {})",
                    level.as_str().unwrap_or_default()
                )));
            }
        }
        Ok(None)
    }
}

/// Whether a field asks for nothing. Clients send the fields that they know, also when these are empty.
pub fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(members) => members.values().all(is_blank),
        Value::Bool(true) | Value::Number(_) => false,
    }
}
