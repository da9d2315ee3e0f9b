//! The conditions Available, Degraded, Progressing and Paused of a declared resource. Pure.

use crds::condition::{AVAILABLE, DEGRADED, Finding, PAUSE, PAUSED, PROGRESSING, Summary};
use crds::topic::PARTITIONS_ADDED;
use kube::ResourceExt;

use crate::status::Kind;

#[cfg(test)]
mod tests;

/// Reason and message of a condition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Cause {
    pub(crate) reason: &'static str,
    pub(crate) message: String,
}

impl Cause {
    pub(crate) fn new(reason: &'static str, message: impl Into<String>) -> Self {
        Self {
            reason,
            message: message.into(),
        }
    }

    pub(crate) fn finding(&self, kind: &'static str, holds: Option<bool>) -> Finding {
        Finding {
            kind,
            holds,
            reason: self.reason.to_owned(),
            message: self.message.clone(),
        }
    }

    pub(crate) fn reconciling(self) -> Summary {
        let Self { reason, message } = self;
        Summary::Reconciling { reason, message }
    }

    pub(crate) fn stalled(self) -> Summary {
        Summary::Stalled {
            reason: self.reason.to_owned(),
            message: self.message,
        }
    }
}

/// Whether clients can use an object, and how safely. `None` is Unknown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Health {
    pub(crate) available: Option<bool>,
    pub(crate) degraded: Option<bool>,
    pub(crate) cause: Cause,
    /// Work of the brokers that the spec did not ask for, such as a rebalance.
    pub(crate) activity: Option<Cause>,
}

impl Health {
    pub(crate) fn sound(message: &str) -> Self {
        Self::new(Some(true), Some(false), Cause::new("Serving", message))
    }

    pub(crate) fn degraded(cause: Cause) -> Self {
        Self::new(Some(true), Some(true), cause)
    }

    pub(crate) fn down(cause: Cause) -> Self {
        Self::new(Some(false), Some(true), cause)
    }

    /// The object or its cluster does not exist, so nothing has failed.
    pub(crate) fn absent(cause: Cause) -> Self {
        Self::new(Some(false), Some(false), cause)
    }

    /// A broker without a controller answers from its last metadata, and takes no write.
    pub(super) fn without_controller(self) -> Self {
        let message =
            "the cluster has no controller; the condition Ready of the BrokerCluster says why";
        match self.available {
            Some(true) => Self::down(Cause::new("NoController", message)),
            _ => self,
        }
    }

    pub(crate) fn unknown() -> Self {
        let message = "the operator has not observed the object; the condition Ready says why";
        Self::new(None, None, Cause::new("NotObserved", message))
    }

    pub(crate) fn new(available: Option<bool>, degraded: Option<bool>, cause: Cause) -> Self {
        Self {
            available,
            degraded,
            cause,
            activity: None,
        }
    }
}

pub fn is_paused(object: &impl ResourceExt) -> bool {
    is_annotated(object, PAUSE)
}

pub(super) fn is_annotated(object: &impl ResourceExt, key: &str) -> bool {
    object.annotations().get(key).is_some_and(|v| v == "true")
}

/// All conditions but those of the summary. `own` are the kind's own.
pub(super) fn findings<K: Kind>(
    object: &K,
    summary: &Summary,
    health: &Health,
    own: Vec<Finding>,
) -> Vec<Finding> {
    let paused = is_paused(object);
    let progressing = match (summary, &health.activity) {
        (Summary::Reconciling { reason, message }, _) if *reason != PAUSED => {
            Cause::new(reason, message).finding(PROGRESSING, Some(true))
        }
        (_, Some(activity)) => activity.finding(PROGRESSING, Some(true)),
        _ => Cause::new("Idle", "no change is under way").finding(PROGRESSING, Some(false)),
    };
    let mut all = vec![
        health.cause.finding(AVAILABLE, health.available),
        health.cause.finding(DEGRADED, health.degraded),
        progressing,
    ];
    if paused {
        let message = format!("the annotation {PAUSE} stops all changes in the brokers");
        all.push(Cause::new(PAUSED, message).finding(PAUSED, Some(true)));
    }
    if own.iter().all(|finding| finding.kind != PARTITIONS_ADDED) {
        all.extend(lasting_warning(object));
    }
    all.extend(own);
    all
}

/// The warning about added partitions stays until the next edit of the spec.
fn lasting_warning<K: Kind>(object: &K) -> Option<Finding> {
    let mut old = K::conditions(object.status()?).iter();
    let generation = object.meta().generation;
    let warning =
        old.find(|c| c.type_ == PARTITIONS_ADDED && c.observed_generation == generation)?;
    Some(Finding::warning(PARTITIONS_ADDED, warning.message.clone()))
}
