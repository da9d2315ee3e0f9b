//! A `Schema` resource in the words of the admin API.

use api::admin::{SchemaReference, SchemaSpec, SchemaSubject, SchemaVersion};
use crds::schema::{self, Compatibility, CompatibilityPolicy, ConfigMapKeyRef, SchemaType};

/// `read` gets the index of a version and the entry that holds its text.
///
/// # Errors
/// The first error of `read`.
pub fn declaration<E>(
    spec: &schema::SchemaSpec,
    mut read: impl FnMut(usize, &ConfigMapKeyRef) -> Result<String, E>,
) -> Result<SchemaSpec, E> {
    let version = |(index, version): (usize, &schema::Version)| {
        let references = version.references.iter().map(|reference| SchemaReference {
            name: reference.name.clone(),
            subject: reference.subject.clone(),
            version: reference.version,
        });
        let text = match &version.config_map_ref {
            Some(entry) => read(index, entry)?,
            None => version.text.clone().unwrap_or_default(),
        };
        Ok(SchemaVersion {
            text,
            references: references.collect(),
        })
    };
    Ok(SchemaSpec {
        format: format_name(spec.type_).to_owned(),
        compatibility: spec.compatibility.map(|level| level_name(level).to_owned()),
        policy: spec
            .compatibility_policy
            .map(|policy| policy_name(policy).to_owned()),
        versions: spec
            .versions
            .iter()
            .enumerate()
            .map(version)
            .collect::<Result<_, E>>()?,
    })
}

/// What the subject lacks.
#[must_use]
pub fn changes(subject: &SchemaSubject) -> Vec<String> {
    let missing = subject
        .versions
        .iter()
        .enumerate()
        .filter(|(_, registered)| registered.is_none());
    let missing = missing.map(|(index, _)| format!("versions[{index}]: not registered"));
    missing
        .chain((!subject.is_configured).then(|| "compatibility: differs".to_owned()))
        .collect()
}

/// As in "version 1 (id 4), version 2 (id 7)".
#[must_use]
pub fn summary(subject: &SchemaSubject) -> String {
    let registered = subject.versions.iter().flatten();
    registered
        .map(|one| format!("version {} (id {})", one.version, one.id))
        .collect::<Vec<_>>()
        .join(", ")
}

/// Empty for a spec without ConfigMaps.
#[must_use]
pub fn texts_hash(spec: &schema::SchemaSpec, declared: &SchemaSpec) -> String {
    let versions = spec.versions.iter().zip(&declared.versions);
    let texts: Vec<&str> = versions
        .filter(|(version, _)| version.config_map_ref.is_some())
        .map(|(_, declared)| &*declared.text)
        .collect();
    if texts.is_empty() {
        return String::new();
    }
    format!(
        "{:.16}",
        crate::pki::sha256_hex(texts.join("\0").as_bytes())
    )
}

fn format_name(format: SchemaType) -> &'static str {
    match format {
        SchemaType::Avro => "AVRO",
        SchemaType::Protobuf => "PROTOBUF",
        SchemaType::Json => "JSON",
    }
}

fn level_name(level: Compatibility) -> &'static str {
    match level {
        Compatibility::None => "NONE",
        Compatibility::Backward => "BACKWARD",
        Compatibility::BackwardTransitive => "BACKWARD_TRANSITIVE",
        Compatibility::Forward => "FORWARD",
        Compatibility::ForwardTransitive => "FORWARD_TRANSITIVE",
        Compatibility::Full => "FULL",
        Compatibility::FullTransitive => "FULL_TRANSITIVE",
    }
}

fn policy_name(policy: CompatibilityPolicy) -> &'static str {
    match policy {
        CompatibilityPolicy::Strict => "STRICT",
        CompatibilityPolicy::Lenient => "LENIENT",
        CompatibilityPolicy::NoReuse => "NO_REUSE",
    }
}
