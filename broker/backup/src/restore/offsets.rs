//! Gives the consumer groups their offsets in a topic that is restored under its old name.
//!
//! The offsets are committed before the topic is created, so a consumer that waits for the topic never finds it without them.
//! The coordinators forget them if the job does not create the topic.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use archive::{Catalog, Store};
use broker_coordinator::{Existing, OFFSETS_TOPIC, StoredOffsets};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use machine::metadata::image::Image;
use machine::metadata::restore::job::{Job, NewTopic};
use model::archive::LogKey;
use model::{TopicPartition, batch};

use super::contents;
use super::jobs::Worker;
use super::trouble::Trouble;
use crate::source::partitions;

const COMMITS_AT_ONCE: usize = 64;

/// By group and partition.
pub(super) type Offsets = BTreeMap<(Arc<str>, i32), i64>;

/// The offsets at the point. `stored` is its image. None is beyond the restored end of its partition.
pub(super) async fn read(
    store: &Store,
    (catalog, stored): (&Arc<Catalog>, &Image),
    topic: &NewTopic,
) -> Result<Offsets, Trouble> {
    let Some(own) = stored.topic_names.get(OFFSETS_TOPIC).copied() else {
        return Ok(Offsets::new());
    };
    let key = |topic, partition| LogKey::Partition(TopicPartition { topic, partition });
    let logs = catalog.heads.range(key(own, 0)..=key(own, i32::MAX));
    let logs: BTreeSet<LogKey> = logs.map(|(log, _)| *log).collect();
    let timeline = store.timeline(catalog.summary.timeline);
    let (mut chunks, mut loaded) = (timeline.replay(Arc::clone(catalog), logs), BTreeMap::new());
    while let Some((log, chunk, _)) = chunks.try_next().await? {
        let new = || {
            (
                StoredOffsets::new(topic.name.as_str().into(), topic.from),
                0,
            )
        };
        let (offsets, covered) = loaded.entry(log).or_insert_with(new);
        let batches = batch::split(chunk.bytes);
        let batches =
            batches.map_err(|why| Trouble::Damage(format!("{log} cannot be read: {why}")))?;
        // Pieces may repeat the end of the slabs.
        for batch in batches
            .iter()
            .filter(|of| of.header.next_offset().0 > *covered)
        {
            offsets.load(batch);
        }
        *covered = chunk.to.max(*covered);
    }
    let commits = partitions::commits(&timeline, Arc::clone(catalog), stored).await?;
    let mut all = Offsets::new();
    for (log, (offsets, _)) in loaded {
        if let LogKey::Partition(TopicPartition { partition, .. }) = log {
            let place = (OFFSETS_TOPIC.into(), partition);
            all.extend(offsets.finish(|producer| commits.has(producer, &place)));
        }
    }
    for ((_, partition), offset) in &mut all {
        let head = catalog.heads.get(&key(topic.from, *partition));
        *offset = head.map_or(0, |head| head.end).min(*offset);
    }
    Ok(all)
}

pub(super) fn count_groups(offsets: &Offsets) -> u64 {
    let groups: BTreeSet<_> = offsets.keys().map(|(group, _)| group).collect();
    groups.len() as u64
}

impl Worker {
    /// Only the first replica of the first partition commits. A repeated call changes nothing.
    pub(super) async fn commit_offsets(&self, job: &Job, topic: &NewTopic) -> Result<(), Trouble> {
        let has_groups = job.original.as_ref().is_some_and(|of| of.groups > 0);
        if !has_groups || topic.replicas.iter().flatten().next() != Some(&self.restores.this()) {
            return Ok(());
        }
        // With its name taken, the job fails at its next step.
        let image = self.restores.0.metadata.image();
        if !image.awaited_topics().any(|of| of.1 == topic.id) {
            return Ok(());
        }
        drop(image);
        let timeline = self.store.timeline(job.source.timeline);
        let catalog = Arc::new(timeline.catalog(job.source.point.number).await?);
        let stored = contents::image(&self.store, &catalog).await?;
        let offsets = read(&self.store, (&catalog, &stored), topic).await?;
        drop(stored);
        let commits: Vec<_> = (offsets.into_iter())
            .map(|((group, partition), offset)| {
                let topic = topic.id;
                self.commit(group, TopicPartition { topic, partition }, offset)
            })
            .collect();
        let commits = stream::iter(commits).buffer_unordered(COMMITS_AT_ONCE);
        commits.try_collect().await
    }

    async fn commit(
        &self,
        group: Arc<str>,
        place: TopicPartition,
        offset: i64,
    ) -> Result<(), Trouble> {
        match self
            .coordinators
            .commit_for(&group, place, offset, Existing::Keep)
            .await
        {
            true => Ok(()),
            false => Err(Trouble::Passing(format!(
                "the coordinator of group '{group}' has not stored its offsets; see `millrace cluster health`"
            ))),
        }
    }
}
