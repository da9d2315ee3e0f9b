//! Quotas of Kafka clients.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Quota {
    /// The keys are `user`, `client-id` and `ip`. `null` is the default for all names without a quota of their own.
    pub entity: BTreeMap<String, Option<String>>,
    pub limits: BTreeMap<String, f64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QuotaChange {
    /// As [`Quota::entity`].
    pub entity: BTreeMap<String, Option<String>>,
    /// `null` removes a limit. Limits that are not named stay.
    pub limits: BTreeMap<String, Option<f64>>,
}
