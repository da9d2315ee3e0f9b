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
    pub dry_run: bool,
}
