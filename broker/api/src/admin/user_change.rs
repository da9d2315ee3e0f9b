//! A change of some parts of a user.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Permission;
use crate::secret::Secret;

/// Creates the user if it does not exist. Everything that is not named stays as it is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct UserChange {
    pub password: Option<Secret>,
    pub add_tags: Vec<String>,
    pub remove_tags: Vec<String>,
    /// By virtual host. `null` removes the permission.
    pub permissions: BTreeMap<String, Option<Permission>>,
    /// As in [`Grants`](super::Grants).
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub quotas: BTreeMap<String, f64>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub limits: BTreeMap<String, i64>,
    pub dry_run: bool,
}
