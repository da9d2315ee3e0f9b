//! Visits the partitions whose retention or compaction waits for the groups that keep failed records in them.

use std::collections::{BTreeMap, HashSet};
use std::pin::pin;
use std::sync::Weak;
use std::time::Duration;

use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::{NAME_BYTES_MAX, Rules, SharePartition};
use broker_partition::{Handle, Role};
use futures::StreamExt;
use machine::metadata::failure::{guards, named};
use model::TopicPartition;
use tokio::time::{Instant, sleep, timeout};

use crate::hosted::Hosted;
use crate::{Error, Inner, Shares, compaction, retention};

const INTERVAL: Duration = Duration::from_secs(1);
/// Compaction can be due for days, so the groups are asked only as often as the cleaner looks, or this often.
const COMPACTION_INTERVAL_MAX: Duration = Duration::from_secs(15);
/// One group's time in one round. Its dead letters are still written afterwards.
const WAIT_MAX: Duration = Duration::from_secs(30);
const PARTITIONS_AT_ONCE: usize = 64;

/// The first bytes of keys, by the offset of their record.
pub(crate) type Names = BTreeMap<i64, Vec<u8>>;

/// A partition that this broker leads, with the groups that guard it.
pub(crate) struct Guarded {
    pub(crate) shares: Shares,
    pub(crate) replica: Handle,
    pub(crate) groups: Vec<GroupId>,
}

/// A group is not ready. The next round asks it again.
pub(crate) struct NotReady;

pub(crate) async fn supervise(inner: Weak<Inner>) {
    let Some(mut images) = inner.upgrade().map(|inner| inner.metadata.watch()) else {
        return;
    };
    let mut compaction_at = Instant::now();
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
        let is_for_compaction = Instant::now() >= compaction_at;
        if is_for_compaction {
            let backoff =
                (shares.0.config).millis_or("log.cleaner.backoff.ms", COMPACTION_INTERVAL_MAX);
            compaction_at = Instant::now() + backoff.min(COMPACTION_INTERVAL_MAX);
        }
        futures::stream::iter(due)
            .for_each_concurrent(PARTITIONS_AT_ONCE, |due| due.release(is_for_compaction))
            .await;
        drop(shares);
        sleep(INTERVAL).await;
    }
}

fn due(shares: &Shares) -> Vec<Guarded> {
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
                && (replica.retention_due().is_some() || replica.compaction_due().is_some())
                && replica.status().role == Role::Leader
            {
                all.push(Guarded {
                    shares: shares.clone(),
                    replica,
                    groups: groups.clone(),
                });
            }
        }
    }
    all
}

impl Guarded {
    async fn release(self, is_for_compaction: bool) {
        let is_released = retention::release(&self).await.is_ok()
            && match is_for_compaction {
                true => compaction::release(&self).await.is_ok(),
                false => self.replica.compaction_due().is_none(),
            };
        if is_released {
            let waits = &self.shares.0.metrics.retention_waits;
            waits.lock().remove(&self.replica.partition());
        }
    }

    /// Gives `work` the group's time of one round. `None` for a group without state in the partition.
    pub(crate) async fn wait_for<T>(
        &self,
        group: &GroupId,
        work: impl Future<Output = Result<T, Error>>,
    ) -> Result<Option<T>, NotReady> {
        let (partition, waits) = (
            self.replica.partition(),
            &self.shares.0.metrics.retention_waits,
        );
        let note_wait = || waits.lock().insert(partition, group.clone()).is_none();
        let mut work = pin!(work);
        let mut outcome = timeout(INTERVAL, &mut work).await;
        if outcome.is_err() {
            note_wait();
            outcome = timeout(WAIT_MAX, work).await;
        }
        match outcome {
            Ok(Ok(result)) => Ok(Some(result)),
            Ok(Err(Error::NoMembers)) => Ok(None),
            Ok(Err(error)) => {
                if note_wait() {
                    tracing::warn!(?group, %partition, %error, "retention or compaction waits for a group");
                }
                Err(NotReady)
            }
            Err(_) => {
                tracing::warn!(?group, %partition, "retention or compaction waits until the group's failed records are in its dead-letter topic");
                Err(NotReady)
            }
        }
    }

    /// Repeats `step` until it is complete below `end`. Returns when the group's state is stored.
    pub(crate) async fn complete(
        &self,
        hosted: &Hosted,
        end: i64,
        mut step: impl FnMut(&mut SharePartition, &Names, &Rules) -> bool,
    ) -> Result<(), Error> {
        let mut changes = hosted.changes.subscribe();
        let mut names = Names::new();
        loop {
            let rules = self.shares.settings(&hosted.group).rules;
            let prepared = hosted.change(|partition| {
                let is_ready = step(partition, &names, &rules);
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
            // A parked record that compaction keeps stays in the list.
            if needed.iter().all(|offset| names.contains_key(offset)) {
                changes.changed().await.map_err(|_| Error::Unloaded)?;
                continue;
            }
            // Compaction may have removed a record, and its key is then unknown.
            names = needed.iter().map(|offset| (*offset, Vec::new())).collect();
            let name = |key: Option<&[u8]>| {
                let key = key.unwrap_or_default();
                key[..key.len().min(NAME_BYTES_MAX)].to_vec()
            };
            let found = self.shares.keys(&self.replica, needed, name).await;
            names.extend(found.ok_or(Error::NotLeader)?);
        }
    }
}
