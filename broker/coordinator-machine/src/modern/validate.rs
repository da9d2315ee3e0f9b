//! Checks of a heartbeat that need no group, in Kafka's order.

use super::request::{AWAY_EPOCH, JOIN_EPOCH, LEAVE_EPOCH};
use super::{Fault, GroupKind, MemberHeartbeat, ModernConfig};
use crate::Error;

pub(super) fn heartbeat(
    config: &ModernConfig,
    group: &str,
    heartbeat: &MemberHeartbeat,
) -> Result<(), Error> {
    let texts = [
        ("member id", Some(&*heartbeat.member_id)),
        ("group id", Some(group)),
        ("instance id", heartbeat.instance_id.as_deref()),
        ("rack id", heartbeat.rack.as_deref()),
    ];
    for (field, text) in texts {
        if text.is_some_and(|text| text.trim().is_empty()) {
            return Err(Fault::InvalidRequest.because(format!("The {field} is empty.")));
        }
    }
    if let Some(problem) = epoch_problem(heartbeat) {
        return Err(Fault::InvalidRequest.because(problem));
    }
    match &heartbeat.assignor {
        Some(name) if config.assignor(name).is_none() => {
            let known: Vec<_> = config.assignors.iter().map(|a| a.name()).collect();
            Err(Fault::UnsupportedAssignor.because(format!(
                "The broker has no assignor '{name}'. It has: {}.",
                known.join(", ")
            )))
        }
        _ => Ok(()),
    }
}

fn epoch_problem(heartbeat: &MemberHeartbeat) -> Option<&'static str> {
    let is_share = heartbeat.kind == GroupKind::Share;
    match heartbeat.epoch {
        JOIN_EPOCH if is_share => {
            let has_topics = heartbeat.topics.as_ref().is_some_and(|t| !t.is_empty());
            (!has_topics).then_some("A member that joins must subscribe to a topic.")
        }
        JOIN_EPOCH if heartbeat.rebalance_timeout_ms.is_none() => {
            Some("A member that joins must give its rebalance timeout.")
        }
        JOIN_EPOCH if heartbeat.owned.as_ref().is_none_or(|p| !p.is_empty()) => {
            Some("A member that joins must give an empty list of owned partitions.")
        }
        JOIN_EPOCH if heartbeat.topics.is_none() && heartbeat.pattern.is_none() => {
            Some("A member that joins must give topic names or a regular expression.")
        }
        AWAY_EPOCH if !is_share => heartbeat
            .instance_id
            .is_none()
            .then_some("Member epoch -2 needs an instance id."),
        epoch if epoch < LEAVE_EPOCH => Some("The member epoch is invalid."),
        _ => None,
    }
}
