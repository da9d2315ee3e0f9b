//! Whether a reconcile may change the object: the pause, the adoption policy and the drift policy. Pure.

use crds::condition::{PAUSE, PAUSED};
use crds::policy::{AdoptionPolicy, DriftPolicy};

use super::{Cause, Gap, Policies};
use crate::plan::Refusal;

#[cfg(test)]
mod tests;

/// What is known of a resource before it acts.
#[derive(Clone, Copy, Debug)]
pub(super) struct Standing {
    pub(super) is_paused: bool,
    /// It has created or adopted the object, or succeeds a resource that had.
    pub(super) manages: bool,
    /// Its present spec was applied before, so each difference is drift.
    pub(super) is_applied: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Mandate {
    Apply,
    /// Paused, and nothing differs.
    Observe,
    /// Paused with changes outstanding.
    Wait(Cause),
    /// The difference is drift, and stays.
    ReportDrift(String),
    Refuse(Cause),
}

pub(super) fn mandate(standing: Standing, policies: Policies, gap: &Gap, noun: &str) -> Mandate {
    let differences = match (gap.is_absent, gap.changes.as_slice()) {
        (true, _) => Some(format!("the {noun} is not in the brokers")),
        (false, []) => None,
        (false, changes) => Some(changes.join(", ")),
    };
    let is_adoption = !gap.is_absent && !standing.manages;
    if is_adoption && policies.adoption == AdoptionPolicy::Fail {
        let message = format!(
            "the {noun} exists already and spec.adoptionPolicy is Fail: choose another name, or set the policy to \
             Adopt or AdoptIfIdentical"
        );
        return Mandate::Refuse(Cause::new("AlreadyExists", message));
    }
    // A new object is made whole or not at all. An existing one that cannot match may be the wrong object.
    if (gap.is_absent || is_adoption)
        && let Some(cause) = refused(&gap.refusals)
    {
        return Mandate::Refuse(cause);
    }
    match differences {
        Some(differences) if is_adoption && policies.adoption != AdoptionPolicy::Adopt => {
            let message = format!(
                "the {noun} exists already and differs ({differences}): make the spec match it, or set \
                 spec.adoptionPolicy to Adopt to change the {noun}"
            );
            Mandate::Refuse(Cause::new("Conflict", message))
        }
        Some(differences)
            if standing.is_applied
                && (standing.is_paused || policies.drift == DriftPolicy::Report) =>
        {
            Mandate::ReportDrift(differences)
        }
        Some(differences) if standing.is_paused => {
            let message = format!("{differences}; remove the annotation {PAUSE} to apply the spec");
            Mandate::Wait(Cause::new(PAUSED, message))
        }
        None if standing.is_paused => Mandate::Observe,
        _ => Mandate::Apply,
    }
}

/// One cause for all refusals, with the reason of the first.
pub(super) fn refused(refusals: &[Refusal]) -> Option<Cause> {
    let messages: Vec<String> = refusals.iter().map(ToString::to_string).collect();
    Some(Cause::new(refusals.first()?.reason, messages.join("; ")))
}
