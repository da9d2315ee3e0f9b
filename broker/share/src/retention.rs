//! Lets retention delete records of a guarded topic once no group has a failed record among them.
//!
//! The partition keeps the records meanwhile ([`Handle::retention_due`]), so their dead letters are whole.

use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::Duration;

use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::NAME_BYTES_MAX;
use broker_partition::{Handle, Role};
use futures::StreamExt;
use machine::metadata::failure::{guards, named};
use model::{Offset, TopicPartition};
use tokio::time::{sleep, timeout};

use crate::{Error, Inner, Shares};

const INTERVAL: Duration = Duration::from_secs(1);
/// One group's time in one round. Its dead letters are still written afterwards.
const WAIT_MAX: Duration = Duration::from_secs(30);
const PARTITIONS_AT_ONCE: usize = 64;

pub(crate) async fn supervise(inner: Weak<Inner>) {
    let Some(mut images) = inner.upgrade().map(|inner| inner.metadata.watch()) else {
        return;
    };
    while images
        .wait_for(|image| !image.failure_policies.is_empty())
        .await
        .is_ok()
    {
        let Some(shares) = inner.upgrade().map(Shares) else {
            return;
        };
        futures::stream::iter(due(&shares))
            .for_each_concurrent(PARTITIONS_AT_ONCE, |due| release(&shares, due))
            .await;
        drop(shares);
        sleep(INTERVAL).await;
    }
}

/// A partition that this broker leads, and whose retention waits.
struct Due {
    replica: Handle,
    below: Offset,
    groups: Vec<GroupId>,
}

fn due(shares: &Shares) -> Vec<Due> {
    let image = shares.0.metadata.image();
    let mut groups_by_topic: BTreeMap<&str, Vec<GroupId>> = BTreeMap::new();
    for (group, topic) in guards(&image) {
        groups_by_topic
            .entry(topic)
            .or_default()
            .push(group.clone());
    }
    let mut all = Vec::new();
    for (name, groups) in groups_by_topic {
        let Some(topic) = named(&image, name) else {
            continue;
        };
        for (partition, _) in (0..).zip(&topic.partitions) {
            let topic = topic.id;
            if let Some(replica) = shares.0.roster.get(TopicPartition { topic, partition })
                && let Some(below) = replica.retention_due()
                && replica.status().role == Role::Leader
            {
                let groups = groups.clone();
                all.push(Due {
                    replica,
                    below,
                    groups,
                });
            }
        }
    }
    all
}

async fn release(
    shares: &Shares,
    Due {
        replica,
        below,
        groups,
    }: Due,
) {
    for group in &groups {
        match timeout(WAIT_MAX, prepare(shares, group, &replica, below.0)).await {
            // A group without state in the partition has no failed record there.
            Ok(Ok(()) | Err(Error::NoMembers)) => {}
            Ok(Err(error)) => {
                return tracing::debug!(?group, partition = %replica.partition(), %error, "retention waits for a group");
            }
            Err(_) => {
                return tracing::warn!(?group, partition = %replica.partition(), "retention waits until the group's failed records are in its dead-letter topic");
            }
        }
    }
    replica.release_retention(below);
}

/// Returns when the group's stored state has no unfinished record below `end`.
async fn prepare(
    shares: &Shares,
    group: &GroupId,
    replica: &Handle,
    end: i64,
) -> Result<(), Error> {
    let hosted = shares.loaded(group, replica).await?;
    let mut changes = hosted.changes.subscribe();
    let mut names = BTreeMap::new();
    loop {
        let rules = shares.settings(group).rules;
        let prepared = hosted.change(|partition| {
            let is_ready = partition.prepare_deletion(end, &names, &rules);
            (
                is_ready,
                partition.version(),
                partition.names_needed(end, &rules),
            )
        });
        let (is_ready, version, needed) = prepared.ok_or(Error::Unloaded)?;
        if is_ready {
            return hosted.written(version).await;
        }
        if needed.is_empty() {
            changes.changed().await.map_err(|_| Error::Unloaded)?;
            continue;
        }
        // Compaction may have removed a record, and its key is then unknown.
        names = needed.iter().map(|offset| (*offset, Vec::new())).collect();
        let name = |key: Option<&[u8]>| {
            let key = key.unwrap_or_default();
            key[..key.len().min(NAME_BYTES_MAX)].to_vec()
        };
        names.extend(
            shares
                .keys(replica, needed, name)
                .await
                .ok_or(Error::NotLeader)?,
        );
    }
}
