//! Whether a group can commit, and whether it can read its topics. Pure.

use api::admin::{self, Named, PartitionName};

use crate::declared::{Cause, Health};
use crate::topic::min_in_sync;

/// `offsets` is absent until the first client looks for a coordinator.
pub(super) fn of(group: &str, offsets: Option<&admin::Topic>, topics: &[admin::Topic]) -> Health {
    if let Some(offsets) = offsets
        && let Some(partition) = offsets
            .partitions
            .get(partition_of(group, offsets.partitions.len()))
    {
        let name = format!("{}-{}", offsets.name, partition.partition);
        if partition.leader.is_none() {
            let message = format!("the group has no coordinator: partition {name} is offline");
            return Health::down(Cause::new("CoordinatorOffline", message));
        }
        if partition.isr.len() < min_in_sync(offsets).min(partition.replicas.len()) {
            let message = format!("commits fail: partition {name} has too few in-sync replicas");
            return Health::down(Cause::new("UnderMinInSync", message));
        }
    }
    let mut offline = Named::default();
    for topic in topics {
        for partition in topic.partitions.iter().filter(|p| p.leader.is_none()) {
            offline.add(|| PartitionName {
                topic: topic.name.clone(),
                partition: partition.partition,
            });
        }
    }
    if offline.count > 0 {
        let message = format!("the group cannot read these offline partitions: {offline}");
        return Health::degraded(Cause::new("PartitionsOffline", message));
    }
    Health::sound("the group can commit and read")
}

/// The coordinator's partition has a leader, which is loading its groups or cannot be reached.
pub(super) fn unanswered() -> Health {
    let message = "the group's coordinator does not answer; the status shows its last answer";
    Health::new(None, None, Cause::new("CoordinatorUnanswered", message))
}

/// Kafka's choice of a group's partition: Java's hash of the id, without its sign.
fn partition_of(group: &str, partitions: usize) -> usize {
    let step = |hash: i32, unit: u16| hash.wrapping_mul(31).wrapping_add(unit.into());
    let hash = group.encode_utf16().fold(0, step).checked_abs();
    usize::try_from(hash.unwrap_or(0)).unwrap_or(0) % partitions.max(1)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn topic(name: &str, offline: i32) -> admin::Topic {
        let partition = |n: i32| {
            let leader = (n != offline).then_some(0);
            json!({ "partition": n, "replicas": [0], "isr": [0], "leader": leader, "leader_epoch": 0 })
        };
        serde_json::from_value(json!({
            "name": name, "id": "1", "internal": false, "configs": {}, "min_insync_replicas": 2,
            "partitions": (0..50).map(partition).collect::<Vec<_>>(),
        }))
        .unwrap()
    }

    #[test]
    fn only_its_own_offsets_partition_takes_a_group_down() {
        // Java's hash of "ab" is 3105.
        let down = of("ab", Some(&topic("offsets", 5)), &[]);
        assert_eq!(down.available, Some(false));
        assert!(down.cause.message.contains("offsets-5"));
        let reading = of("ab", Some(&topic("offsets", 6)), &[topic("orders", 2)]);
        assert_eq!(
            (reading.available, reading.degraded),
            (Some(true), Some(true))
        );
        assert!(reading.cause.message.ends_with("orders-2"));
    }
}
