//! The principals that may do one operation on one object.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::AclOperation;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AccessQuery {
    pub kind: AccessKind,
    /// The object need not exist.
    pub name: String,
    /// Of a queue or an exchange. Absent: `/`.
    pub vhost: Option<String>,
    pub operation: AclOperation,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AccessKind {
    Topic,
    Group,
    Queue,
    Exchange,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AccessReport {
    /// By principal. A principal that is not listed has the right of `User:*`, or none.
    pub rights: Vec<AccessRight>,
    /// Sentences about the ways to the object that the list does not show.
    pub notes: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AccessRight {
    pub principal: String,
    pub verdict: AccessVerdict,
    /// The rules that lead to the verdict, in words.
    pub reasons: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AccessVerdict {
    Allowed,
    /// The client's address decides.
    FromSomeHosts,
    Denied,
}

impl fmt::Display for AccessVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Allowed => "allowed",
            Self::FromSomeHosts => "from some hosts",
            Self::Denied => "denied",
        })
    }
}
