//! The metadata quorum as the operator sees it: which brokers may vote, and whether one lost disk loses the metadata.
//!
//! The operator only names the candidates in `controller.quorum.voters`. The brokers make them voters.

use std::collections::BTreeMap;

use api::admin;
use crds::argument::Argument;
use crds::condition::Finding;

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

/// The condition [`METADATA_REPLICATED`]; unknown while no broker answers.
pub(super) fn finding(seen: Option<&admin::Cluster>) -> Finding {
    let (holds, reason, message) = match seen.map(|seen| seen.voters.len()) {
        None => (None, "BrokersUnreachable", "no broker answers".to_owned()),
        Some(voters @ ..3) => (
            Some(false),
            "TooFewVoters",
            format!(
                "one lost disk loses the metadata, and with it every topic and queue: the quorum has {voters} of the 3 voters that it needs; run at least 3 brokers"
            ),
        ),
        Some(voters) => (
            Some(true),
            "Replicated",
            format!("{voters} voters hold the metadata"),
        ),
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

    #[test]
    fn the_metadata_is_replicated_from_three_voters_on() {
        let holds = |voters: &[i32]| {
            let seen = admin::Cluster {
                cluster_id: String::new(),
                index: 0,
                answered_by: 0,
                controller: Some(0),
                cut_off: None,
                voters: voters.to_vec(),
                growing: Vec::new(),
                brokers: Vec::new(),
                partitions: admin::PartitionCounts::default(),
            };
            finding(Some(&seen)).holds
        };
        assert_eq!(holds(&[0]), Some(false));
        assert_eq!(holds(&[0, 1]), Some(false));
        assert_eq!(holds(&[0, 1, 2]), Some(true));
        assert_eq!(finding(None).holds, None);
    }
}
