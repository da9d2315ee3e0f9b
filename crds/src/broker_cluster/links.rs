//! The addresses to which the brokers may connect.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// Settings of all links and shovels.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct Links {
    /// Host names, *.suffix, IP addresses and networks, each with an optional port. The list must also cover the
    /// addresses that a source advertises. A change needs no restart.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 128),
        inner(length(max = 300), pattern(r"^[\[\]A-Za-z0-9*._:/-]+$"))
    )]
    pub allow: Vec<String>,
}
