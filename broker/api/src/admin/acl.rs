//! ACLs of any principal. Changes need feature level 9.

use serde::{Deserialize, Serialize};

use super::{Acl, AclOperation, AclResource};

/// The most ACLs that one request adds or deletes. They must fit one metadata command.
pub const ACL_CHANGES_MAX: usize = 250;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AclBinding {
    /// Such as `User:ann`.
    pub principal: String,
    pub acl: Acl,
}

/// An absent field matches every value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct AclFilter {
    pub principal: Option<String>,
    pub resource: Option<AclResource>,
    pub name: Option<String>,
    pub pattern: Option<AclPattern>,
    pub operation: Option<AclOperation>,
    pub is_deny: Option<bool>,
    pub host: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AclPattern {
    Literal,
    Prefixed,
    /// Every name, prefix and wildcard that covers the filter's name.
    Match,
}
