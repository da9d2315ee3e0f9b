//! Subjects of the schema registry, as a `Schema` resource declares them.

use serde::{Deserialize, Serialize};

/// The words are those of the registry's REST API, such as `JSON`, `FULL_TRANSITIVE` and `LENIENT`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SchemaSpec {
    pub format: String,
    #[serde(default)]
    pub compatibility: Option<String>,
    #[serde(default)]
    pub policy: Option<String>,
    /// Oldest first. Versions that the subject has beside these stay.
    pub versions: Vec<SchemaVersion>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SchemaVersion {
    pub text: String,
    #[serde(default)]
    pub references: Vec<SchemaReference>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SchemaReference {
    pub name: String,
    pub subject: String,
    pub version: i32,
}

/// How a subject stands to a [`SchemaSpec`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SchemaSubject {
    /// The subject has a live version.
    pub exists: bool,
    /// Its config is that of the spec.
    pub is_configured: bool,
    /// One for each version of the spec; `None` where the subject lacks it.
    pub versions: Vec<Option<RegisteredVersion>>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RegisteredVersion {
    pub version: i32,
    pub id: i32,
}
