//! Reports the damage that readers have met, and reads it again to learn when it is mended.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use archive::Error;
use machine::metadata::image::Image;
use machine::metadata::tier::Tier;
use model::archive::ManifestRef;
use model::{Offset, TopicPartition};

use super::Remote;
use super::damage::{Damage, Failure};
use crate::{Handle, Roster};

impl Roster {
    /// As [`Remote::damage`], with a fix that keeps the records of this broker's replica.
    pub fn damage(&self, image: &Image) -> Option<String> {
        self.remote()
            .describe(image, |partition| self.get(partition))
    }

    /// The partitions of which this broker, as a follower, has records that the store and the leader have lost.
    pub fn only_copies(&self, image: &Image) -> BTreeSet<TopicPartition> {
        let damages: Vec<_> = self.remote().damages.lock().all().cloned().collect();
        let only_copy = |damage: Damage| {
            let start = image.archive.tier(damage.partition)?.start;
            let Handle(replica) = self.get(damage.partition)?;
            let (local, leader) = (
                replica.reader.start_offset(),
                replica.pins.checks.leader_start(),
            );
            damage
                .needs_follower(start, local, leader)
                .then_some(damage.partition)
        };
        damages.into_iter().filter_map(only_copy).collect()
    }
}

impl Remote {
    /// The first tiered records that this broker cannot read, with the cause. An outage does not count.
    pub fn damage(&self, image: &Image) -> Option<String> {
        self.describe(image, |_| None)
    }

    /// Keeps a failed read of these offsets for the status and for the uploader, unless only a request has failed.
    pub fn note_unreadable(
        &self,
        partition: TopicPartition,
        offsets: Range<Offset>,
        error: &Error,
    ) {
        let failure = Failure::of(error, offsets.start.0, offsets.end.0);
        self.damages.lock().note(partition, &failure);
    }

    /// The noted ranges of a partition whose objects are missing or damaged, in order.
    pub fn unreadable(&self, partition: TopicPartition) -> Vec<Range<Offset>> {
        self.damages.lock().of(partition)
    }

    /// The range with this end can be read again.
    pub fn forget_unreadable(&self, partition: TopicPartition, end: Offset) {
        self.damages.lock().forget_ending(partition, end);
    }

    fn describe(
        &self,
        image: &Image,
        replica: impl Fn(TopicPartition) -> Option<Handle>,
    ) -> Option<String> {
        let damage = self.damages.lock().first(|of| image.archive.tier(of))?;
        let topic = &image.topics.get(&damage.partition.topic)?.name;
        let (number, start) = (
            damage.partition.partition,
            image.archive.tier(damage.partition)?.start,
        );
        let why = match replica(damage.partition) {
            Some(Handle(of)) => damage.advice(
                start,
                of.reader.start_offset(),
                of.pins.checks.leader_start(),
            ),
            None => damage.why.clone(),
        };
        let loss = damage.lost_producers.map_or_else(String::new, |below| {
            format!("; a new replica does not know the producers that last wrote before offset {below}, and stores their retries twice")
        });
        Some(format!(
            "partition {number} of the topic '{topic}' has records that cannot be read; {why}{loss}"
        ))
    }

    /// Reads the damaged ranges in order, and forgets the mended ones. It stops at the first that still fails, which is
    /// the one that [`Self::damage`] reports.
    pub async fn recheck(
        self: &Arc<Self>,
        tier_of: impl Fn(TopicPartition) -> Option<Tier>,
        is_below_local: impl Fn(TopicPartition, Offset) -> bool,
    ) {
        loop {
            let first = self.damages.lock().first(&tier_of);
            let Some(damage) = first else { return };
            let Some(tier) = tier_of(damage.partition) else {
                return;
            };
            let offset = damage.offsets.start.max(tier.start);
            let failure = match tier.manifest.filter(|_| offset < tier.end()) {
                Some(manifest) => self.probe(&manifest, offset).await.err(),
                // The hole between the manifest and the local log is still there.
                None if is_below_local(damage.partition, offset) => return,
                None => None,
            };
            let mut damages = self.damages.lock();
            let Some(failure) = failure else {
                damages.forget(&damage);
                continue;
            };
            if failure.is_damage() {
                damages.revise(&damage, &failure);
            }
            return;
        }
    }

    /// Downloads and checks the block that has `offset`. It takes no room from the readers.
    async fn probe(self: &Arc<Self>, of: &ManifestRef, offset: Offset) -> Result<(), Failure> {
        let place = self.locate(of, offset).await?;
        self.download(place).await.map(drop)
    }
}
