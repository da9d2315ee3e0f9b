//! A `Schema` resource in the words of the admin API.

use api::admin::{SchemaReference, SchemaSpec, SchemaSubject, SchemaVersion};
use crds::schema::{self, ConfigMapKeyRef};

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
        format: word(spec.type_),
        compatibility: spec.compatibility.map(word),
        policy: spec.compatibility_policy.map(word),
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

/// `FullTransitive` is `FULL_TRANSITIVE` in the registry.
fn word(variant: impl std::fmt::Debug) -> String {
    format!("{variant:?}")
        .replace("Transitive", "_Transitive")
        .to_uppercase()
}
