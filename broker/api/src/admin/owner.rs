//! Which resource manages a topic, a queue, an exchange or a group.
//!
//! A record is independent of its object: it can be made before the object, and it stays when the object is deleted.
//! The brokers only store records. They refuse no client because of one.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Owned {
    pub kind: OwnedKind,
    /// Empty for a topic, a group or a user.
    #[serde(default)]
    pub vhost: String,
    pub name: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OwnedKind {
    Topic,
    Queue,
    Exchange,
    Group,
    User,
    Schema,
    Contract,
}

/// A Kubernetes resource. Each text has at most 255 bytes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Owner {
    /// Tells Kubernetes clusters apart.
    pub installation: String,
    pub namespace: String,
    pub name: String,
    pub uid: String,
    /// The resource created the object.
    #[serde(default)]
    pub created: bool,
}

impl Owner {
    /// The installation of `millrace local`.
    pub const LOCAL: &str = "local";
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ownership {
    pub object: Owned,
    pub owner: Owner,
}

/// Sets the owner of `object` to `owner` if it is `expected` now. The answer is the owner afterwards, in both cases.
/// Nothing is written when the owner is `owner` already.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OwnerSwap {
    pub object: Owned,
    pub expected: Option<Owner>,
    /// `None` removes the record.
    pub owner: Option<Owner>,
}

/// The manifest that an owner last applied. It is removed with the owner's record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AppliedManifest {
    pub object: Owned,
    /// Of the owner. A request with another uid changes nothing.
    pub uid: String,
    /// A JSON object with `apiVersion`, `kind`, `metadata` and `spec`. `None` removes it.
    pub manifest: Option<String>,
}

impl AppliedManifest {
    pub const BYTES_MAX: usize = 64 << 10;
}
