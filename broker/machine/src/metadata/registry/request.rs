//! The registry's requests and answers. Subjects are qualified.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Config, Mode, Schema, Settings};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Request {
    Register(Box<Registration>),
    /// Without a version: the whole subject.
    Delete {
        subject: String,
        version: Option<i32>,
        is_permanent: bool,
    },
    /// Sets the fields that are given. `None` removes the scope's config.
    Configure {
        scope: String,
        config: Option<Config>,
    },
    /// `None` removes the scope's mode.
    SetMode {
        scope: String,
        mode: Option<Mode>,
        is_forced: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Registration {
    pub subject: String,
    pub schema: Arc<Schema>,
    /// Only an import chooses the id.
    pub id: Option<i32>,
    pub version: Option<i32>,
    /// See [`super::Registry::revision`].
    pub revision: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Outcome {
    Registered {
        id: i32,
        version: i32,
    },
    Deleted(Vec<i32>),
    /// The scope's own settings before the request.
    Replaced(Settings),
}

/// Clients match on some of these texts, so those are the ones of Confluent's registry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    #[error("the subject has changed meanwhile")]
    Stale,
    #[error("Subject '{0}' not found.")]
    UnknownSubject(String),
    #[error("Version {0} not found.")]
    UnknownVersion(i32),
    #[error("Subject '{0}' was soft deleted. Set permanent=true to delete permanently")]
    SubjectIsDeleted(String),
    #[error("Subject '{0}' was not deleted first before being permanently deleted")]
    SubjectIsLive(String),
    #[error("Subject '{0}' Version {1} was soft deleted. Set permanent=true to delete permanently")]
    VersionIsDeleted(String, i32),
    #[error("Subject '{0}' Version {1} was not deleted first before being permanently deleted")]
    VersionIsLive(String, i32),
    #[error(
        "One or more references exist to version {1} of subject '{0}'; delete the versions that refer to it first"
    )]
    Referenced(String, i32),
    #[error("the reference to version {1} of subject '{0}' names no live version")]
    UnknownReference(String, i32),
    #[error("the version must be {0}, the next one of the subject; leave it out")]
    NotNextVersion(i32),
    #[error("Subject '{0}' is in read-only mode")]
    ReadOnly(String),
    #[error("Subject '{0}' is not in import mode; leave out the id")]
    NotImporting(String),
    #[error("Subject '{0}' is not in read-write mode; an import needs an id")]
    Importing(String),
    #[error("Overwrite new schema with id {0} is not permitted.")]
    IdIsTaken(i32),
    #[error("version {1} of subject '{0}' exists with another id, or is soft deleted")]
    VersionIsTaken(String, i32),
    #[error("Cannot import since found existing subjects; set force=true to import beside them")]
    NotEmpty,
    #[error("the highest id or version number is in use")]
    NumbersUsedUp,
}
