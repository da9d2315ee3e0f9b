//! Conditions, as kstatus, Argo CD and Flux read them.
//!
//! `Ready` is normal-true; `Reconciling` and `Stalled` are abnormal-true and absent when they do not
//! hold. A refused resource is `Ready=False` and `Stalled=True` with the same reason.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

pub const READY: &str = "Ready";
pub const RECONCILING: &str = "Reconciling";
pub const STALLED: &str = "Stalled";
/// Clients can use the object. Always present.
pub const AVAILABLE: &str = "Available";
/// The object has less redundancy than it should, or a part of it does not serve. Always present.
pub const DEGRADED: &str = "Degraded";
/// A change is under way. Always present.
pub const PROGRESSING: &str = "Progressing";
/// The annotation [`PAUSE`] holds the operator back. Present only when true.
pub const PAUSED: &str = "Paused";
/// The cluster, or the resource's cluster, is stopped as its spec asks. Present only when true.
pub const STOPPED: &str = "Stopped";
/// The brokers differ from the spec, and the operator only reports it. Present only when true.
pub const DRIFTED: &str = "Drifted";
/// With the value `true`, the operator observes the resource and changes nothing for it.
pub const PAUSE: &str = "millrace.dev/pause-reconciliation";

/// `spec.config` of a BrokerCluster has keys that no broker reads.
pub const CONFIG_IGNORED: &str = "ConfigIgnored";
/// Claims of a BrokerCluster have another size or class than its spec.
pub const VOLUMES_DIFFER: &str = "VolumesDiffer";
/// Volumes of a BrokerCluster are below the size that a broker needs.
pub const VOLUMES_TOO_SMALL: &str = "VolumesTooSmall";
/// One node or one zone of a BrokerCluster has a majority of the voters, of a shard or of a partition.
pub const MAJORITY_COLOCATED: &str = "MajorityColocated";
/// A topic has one replica, although its cluster gives new topics more.
pub const SINGLE_REPLICA: &str = "SingleReplica";
/// A BrokerCluster allows namespaces that are neither trusted nor tenants.
pub const NAMESPACES_UNCONFINED: &str = "NamespacesUnconfined";
/// Abnormal-true conditions that do not change `Ready`.
pub const WARNINGS: [&str; 6] = [
    CONFIG_IGNORED,
    VOLUMES_DIFFER,
    VOLUMES_TOO_SMALL,
    MAJORITY_COLOCATED,
    SINGLE_REPLICA,
    NAMESPACES_UNCONFINED,
];

/// Messages quote the user's input and the API server's answers, which have no small bound.
const MESSAGE_BYTES_MAX: usize = 4096;

/// What one reconcile found out, before it is merged into the conditions that are there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub kind: &'static str,
    /// `None` = Unknown.
    pub holds: Option<bool>,
    /// CamelCase, at most 128 bytes.
    pub reason: String,
    pub message: String,
}

impl Finding {
    /// One of [`WARNINGS`].
    #[must_use]
    pub fn warning(kind: &'static str, message: String) -> Self {
        Self {
            kind,
            holds: Some(true),
            reason: kind.to_owned(),
            message,
        }
    }
}

/// The whole state of a resource in the three conditions that pipelines read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Summary {
    Ready {
        reason: &'static str,
        message: String,
    },
    /// On its way; the controller goes on by itself.
    Reconciling {
        reason: &'static str,
        message: String,
    },
    /// Goes no further until somebody changes something.
    Stalled { reason: String, message: String },
    /// Does not serve, and is not meant to.
    Stopped {
        reason: &'static str,
        message: String,
    },
}

impl Summary {
    #[must_use]
    pub fn findings(&self) -> Vec<Finding> {
        let finding = |kind, holds, reason: &str, message: &str| Finding {
            kind,
            holds: Some(holds),
            reason: reason.to_owned(),
            message: message.to_owned(),
        };
        match self {
            Self::Ready { reason, message } => vec![finding(READY, true, reason, message)],
            Self::Reconciling { reason, message } => vec![
                finding(READY, false, reason, message),
                finding(RECONCILING, true, reason, message),
            ],
            Self::Stalled { reason, message } => vec![
                finding(READY, false, reason, message),
                finding(STALLED, true, reason, message),
            ],
            Self::Stopped { reason, message } => vec![
                finding(READY, false, reason, message),
                finding(STOPPED, true, reason, message),
            ],
        }
    }
}

/// Merges `findings` into `old`: conditions not found any more go, and the transition time changes
/// only with the status. `now` is used for changed ones only, so equal findings give equal output.
#[must_use]
pub fn merge(
    old: &[Condition],
    findings: &[Finding],
    generation: i64,
    now: &Time,
) -> Vec<Condition> {
    findings
        .iter()
        .map(|f| {
            let status = match f.holds {
                Some(true) => "True",
                Some(false) => "False",
                None => "Unknown",
            };
            let since = old
                .iter()
                .find(|c| c.type_ == f.kind && c.status == status)
                .map_or_else(|| now.clone(), |c| c.last_transition_time.clone());
            Condition {
                type_: f.kind.to_owned(),
                status: status.to_owned(),
                reason: f.reason.clone(),
                message: shortened(&f.message, MESSAGE_BYTES_MAX),
                observed_generation: Some(generation),
                last_transition_time: since,
            }
        })
        .collect()
}

/// `text`, cut to at most `bytes_max` bytes with `...` at the end.
#[must_use]
pub fn shortened(text: &str, bytes_max: usize) -> String {
    if text.len() <= bytes_max {
        return text.to_owned();
    }
    let mut boundaries = (0..=bytes_max.saturating_sub(3)).rev();
    let start = boundaries.find_map(|end| text.get(..end));
    format!("{}...", start.unwrap_or_default())
}
