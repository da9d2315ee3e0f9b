//! Delays the retention of a topic until no group has a failed record among the records to delete.
//!
//! The partition keeps the records meanwhile ([`Handle::retention_due`]), so their dead letters are whole.

use std::collections::{BTreeMap, HashSet};
use std::pin::pin;
use std::sync::Weak;
use std::time::Duration;

use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::{NAME_BYTES_MAX, Rules, SharePartition};
use broker_partition::{Handle, Role};
use futures::StreamExt;
use machine::metadata::failure::{guards, named};
use model::{Offset, TopicPartition};
use tokio::time::{sleep, timeout};

use crate::{Cursor, Error, Inner, Shares};

const INTERVAL: Duration = Duration::from_secs(1);
/// One group's time in one round. Its dead letters are still written afterwards.
const WAIT_MAX: Duration = Duration::from_secs(30);
const PARTITIONS_AT_ONCE: usize = 64;

type Step = fn(&mut SharePartition, i64, &BTreeMap<i64, Vec<u8>>, &Rules) -> bool;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Round {
    /// The group's failed records become dead letters.
    Letters,
    /// The group gives up all other records too.
    Deletion,
}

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
        let due = due(&shares);
        let partitions: HashSet<_> = due.iter().map(|due| due.replica.partition()).collect();
        let waits = &shares.0.metrics.retention_waits;
        waits.lock().retain(|known, _| partitions.contains(known));
        futures::stream::iter(due)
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
    let (partition, waits) = (replica.partition(), &shares.0.metrics.retention_waits);
    let note_wait = |group: &GroupId| waits.lock().insert(partition, group.clone()).is_none();
    // Every group goes on reading while one of them makes retention wait.
    let first = (groups.len() > 1).then_some(Round::Letters);
    for round in first.into_iter().chain([Round::Deletion]) {
        for group in &groups {
            let mut preparing = pin!(prepare(shares, group, &replica, below.0, round));
            let mut prepared = timeout(INTERVAL, &mut preparing).await;
            if prepared.is_err() {
                note_wait(group);
                prepared = timeout(WAIT_MAX, preparing).await;
            }
            match prepared {
                // A group without state in the partition has no failed record there.
                Ok(Ok(()) | Err(Error::NoMembers)) => {}
                Ok(Err(error)) => {
                    if note_wait(group) {
                        tracing::warn!(?group, %partition, %error, "retention waits for a group");
                    }
                    return;
                }
                Err(_) => {
                    tracing::warn!(?group, %partition, "retention waits until the group's failed records are in its dead-letter topic");
                    return;
                }
            }
        }
    }
    replica.release_retention(below);
    waits.lock().remove(&partition);
}

async fn prepare(
    shares: &Shares,
    group: &GroupId,
    replica: &Handle,
    end: i64,
    round: Round,
) -> Result<(), Error> {
    let write_letters = || complete(shares, group, replica, end, SharePartition::expire_failed);
    if round == Round::Letters {
        return write_letters().await;
    }
    // A group at its limits, or without members, has not read all records of its stopped keys.
    let hosted = shares.loaded(group, replica).await?;
    let stopped = hosted.change(|partition| partition.stopped_keys());
    if let Some(stopped) = stopped.filter(|stopped| !stopped.is_empty()) {
        let mut cursor = Cursor::pinned(shares.clone(), hosted, replica.clone());
        write_letters().await?;
        while (cursor.expire_unread(&shares.settings(group), end, &stopped)).await? {
            write_letters().await?;
        }
    }
    complete(
        shares,
        group,
        replica,
        end,
        SharePartition::prepare_deletion,
    )
    .await
}

/// Returns when `step` is complete below `end`, and the group's state is stored.
async fn complete(
    shares: &Shares,
    group: &GroupId,
    replica: &Handle,
    end: i64,
    step: Step,
) -> Result<(), Error> {
    let hosted = shares.loaded(group, replica).await?;
    let mut changes = hosted.changes.subscribe();
    let mut names = BTreeMap::new();
    loop {
        let rules = shares.settings(group).rules;
        let prepared = hosted.change(|partition| {
            let is_ready = step(partition, end, &names, &rules);
            (
                is_ready,
                partition.version(),
                partition.keys_needed(end, &rules),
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
