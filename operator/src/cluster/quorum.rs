//! The metadata quorum as the operator sees it: which brokers may vote, and whether one lost disk loses the metadata.
//!
//! The operator only names the candidates in `controller.quorum.voters`. The brokers make them voters.

use std::collections::BTreeMap;

use api::admin;
use crds::argument::Argument;
use crds::broker_cluster::{BrokerClusterStatus, RollPhase};
use crds::condition::Finding;

use super::pods;

/// `True` while the metadata survives the loss of any one disk.
const METADATA_REPLICATED: &str = "MetadataReplicated";
const SIZE: &str = "millrace.quorum.size";
const SIZE_DEFAULT: i32 = 3;
/// More voters make every write slower and none safer.
const VOTERS_MAX: i32 = 5;

/// 1, 3 or 5: an even number survives no more failures than one fewer.
pub(super) fn voters(replicas: i32) -> i32 {
    let n = replicas.clamp(1, VOTERS_MAX);
    n - i32::from(n % 2 == 0)
}

/// Brokers 0..n may vote. The number never falls below `before`: a voter that does not find itself in its
/// configuration would vote with an empty log after losing its disk.
pub(super) fn candidates(replicas: i32, config: &BTreeMap<String, Argument>, before: i32) -> i32 {
    let asked = config.get(SIZE).map(ToString::to_string);
    let size = asked.and_then(|size| size.trim().parse().ok());
    voters(replicas.min(size.unwrap_or(SIZE_DEFAULT))).max(before)
}

/// The candidates that are left of `before`. After a scale-in they fall to what `replicas` brokers allow,
/// once the quorum has no other voter.
pub(super) fn remaining(before: i32, replicas: i32, voting: &[i32]) -> i32 {
    let most = voters(replicas);
    let has_shrunk = !voting.is_empty() && voting.iter().all(|id| *id < most);
    if has_shrunk { before.min(most) } else { before }
}

/// The next step for a cluster whose voters are no majority.
pub(super) const NO_MAJORITY: &str = "the metadata quorum has no majority: start the missing brokers, or see spec.recovery if their disks are lost for good";

/// The voters that are not known to have the log. A broker is ready and unfenced only with it, and a roll keeps the disk.
fn missing(seen: &admin::Cluster, status: &BrokerClusterStatus) -> Vec<i32> {
    let roll = status
        .roll
        .as_ref()
        .filter(|roll| roll.phase == RollPhase::Rolling);
    let restarting = roll.and_then(|roll| pods::ordinal_of(&roll.current.as_ref()?.pod));
    let has_log = |id: i32| {
        let pod = status.brokers.iter().find(|broker| broker.id == id);
        let is_unfenced = seen
            .brokers
            .iter()
            .any(|broker| broker.id == id && !broker.fenced);
        let is_restarted = restarting == Some(id) && seen.cut_off.is_none();
        pod.is_some_and(|pod| {
            pod.lost_since.is_none() && (is_restarted || (pod.ready && is_unfenced))
        })
    };
    seen.voters
        .iter()
        .copied()
        .filter(|id| !has_log(*id))
        .collect()
}

/// The condition [`METADATA_REPLICATED`]; unknown while no broker answers.
pub(super) fn finding(seen: Option<&admin::Cluster>, status: &BrokerClusterStatus) -> Finding {
    let counted = seen.map(|seen| (seen.voters.len(), missing(seen, status)));
    let (holds, reason, message) = match counted {
        None => (None, "BrokersUnreachable", "no broker answers".to_owned()),
        Some((voters @ ..3, _)) => (
            Some(false),
            "TooFewVoters",
            format!(
                "one lost disk loses the metadata, and with it every topic and queue: the quorum has {voters} of the 3 voters that it needs; run at least 3 brokers"
            ),
        ),
        Some((voters, missing)) => match voters - missing.len() {
            holding @ ..3 => (
                Some(false),
                "VotersMissing",
                format!(
                    "the metadata is known to be on {holding} of {voters} voters, and not on the brokers {missing:?}; see the condition Ready"
                ),
            ),
            holding => (
                Some(true),
                "Replicated",
                format!("{holding} voters hold the metadata"),
            ),
        },
    };
    Finding {
        kind: METADATA_REPLICATED,
        holds,
        reason: reason.to_owned(),
        message,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn candidates_follow_the_replicas_up_to_three_or_as_asked_and_never_fall() {
        assert_eq!([1, 2, 3, 4, 5, 6, 100].map(voters), [1, 1, 3, 3, 5, 5, 5]);
        let plain = BTreeMap::new();
        let five = serde_json::from_value(json!({ SIZE: 5 })).unwrap();
        let grown = |config| [1, 2, 3, 4, 5, 9].map(|replicas| candidates(replicas, config, 1));
        assert_eq!(grown(&plain), [1, 1, 3, 3, 3, 3]);
        assert_eq!(grown(&five), [1, 1, 3, 3, 5, 5]);
        assert_eq!(candidates(5, &plain, 5), 5);
    }

    #[test]
    fn candidates_fall_only_when_the_brokers_above_them_no_longer_vote() {
        assert_eq!(remaining(3, 6, &[0, 1, 2]), 3);
        assert_eq!(remaining(5, 5, &[0, 1, 2]), 5);
        assert_eq!(remaining(5, 4, &[0, 1, 2, 3]), 5);
        assert_eq!(remaining(5, 4, &[0, 1, 2]), 3);
        assert_eq!(remaining(3, 2, &[0]), 1);
        assert_eq!(remaining(3, 2, &[]), 3);
    }

    /// Each voter is a character: `y` serves, `n` is not ready, `f` is fenced, and `r` is being restarted by a roll.
    fn judged(voters: &str) -> (Option<bool>, String) {
        let voters = || (0..).zip(voters.chars());
        let broker = |(id, state): (i32, char)| json!({ "id": id, "epoch": 1, "incarnation": "", "endpoints": [], "fenced": state == 'f', "draining": false, "leaders": 0, "replicas": 0 });
        let pod = |(id, state): (i32, char)| json!({ "id": id, "pod": format!("main-{id}"), "ready": matches!(state, 'y' | 'f') });
        let roll = voters().find(|(_, state)| *state == 'r').map(|(id, _)| {
            json!({ "target": "t", "phase": "Rolling", "done": 0, "total": 3, "current": { "pod": format!("main-{id}"), "uid": "u" } })
        });
        let seen = json!({
            "cluster_id": "", "index": 1, "answered_by": 0, "controller": 0,
            "voters": Vec::from_iter(voters().map(|(id, _)| id)), "brokers": Vec::from_iter(voters().map(broker)),
            "partitions": admin::PartitionCounts::default(),
        });
        let status = json!({ "brokers": Vec::from_iter(voters().map(pod)), "roll": roll });
        let seen = serde_json::from_value(seen).unwrap();
        let found = finding(Some(&seen), &serde_json::from_value(status).unwrap());
        (found.holds, found.reason)
    }

    #[test]
    fn the_metadata_is_replicated_while_three_voters_have_their_log() {
        for (voters, holds, reason) in [
            ("y", false, "TooFewVoters"),
            ("yy", false, "TooFewVoters"),
            ("yyy", true, "Replicated"),
            ("yry", true, "Replicated"),
            ("yyynn", true, "Replicated"),
            ("ynn", false, "VotersMissing"),
            ("yyf", false, "VotersMissing"),
            ("yrn", false, "VotersMissing"),
        ] {
            assert_eq!(judged(voters), (Some(holds), reason.to_owned()), "{voters}");
        }
        assert_eq!(finding(None, &BrokerClusterStatus::default()).holds, None);
    }
}
