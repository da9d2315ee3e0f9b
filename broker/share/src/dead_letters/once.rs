//! Has each dead letter written once, whichever leader changes.
//!
//! - The leader of the dead-letter topic: each batch has a producer sequence, and an unanswered one is sent again as it is.
//! - The leader of the source: it stores the topic's end as a mark before it sends a batch. The next leader reads the
//!   topic from that mark, and its first batch fences the earlier producer.

use std::time::Duration;

use broker_coordinator_machine::letter::Facts;
use broker_partition::leaders::{Gone, Refused};
use bytes::Bytes;
use model::{Offset, TopicPartition};
use tokio::time::{Instant, sleep};

use super::Undeliverable;
use crate::Shares;
use crate::hosted::Hosted;
use crate::marks::Marks;

const READ_BYTES: usize = 1 << 20;
/// Records that stay unreadable for this long are delayed, or are behind an open transaction.
const UNREADABLE_MAX: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(50);

/// The producer of one share partition's dead letters.
pub(super) struct Sender {
    /// The id and the epoch.
    producer: (i64, i16),
    sequence: i32,
    unanswered: Option<Outgoing>,
}

pub(super) struct Outgoing {
    pub(super) target: TopicPartition,
    pub(super) batch: Bytes,
    /// In the source.
    pub(super) offsets: Vec<i64>,
}

impl Sender {
    pub(super) fn new(producer: (i64, i16)) -> Self {
        Self {
            producer,
            sequence: 0,
            unanswered: None,
        }
    }

    /// The id, the epoch and the sequence of the next batch.
    pub(super) fn next(&self) -> (i64, i16, i32) {
        (self.producer.0, self.producer.1, self.sequence)
    }

    /// Whether a batch for `target` may have been written. [`Self::send`] then comes before any other.
    pub(super) fn awaits(&self, target: TopicPartition) -> bool {
        self.unanswered
            .as_ref()
            .is_some_and(|batch| batch.target == target)
    }

    /// Forgets the unanswered batch.
    pub(super) fn give_up(&mut self) {
        self.unanswered = None;
    }

    /// Stores the mark for a batch that was built with [`Self::next`].
    pub(super) async fn prepare(
        &mut self,
        shares: &Shares,
        hosted: &Hosted,
        outgoing: Outgoing,
    ) -> Result<(), Undeliverable> {
        if shares.stores_marks() {
            let end = shares.0.leaders.log_end(outgoing.target).await;
            let place = (outgoing.target, end.map_err(Refused::from)?.0);
            let version = hosted.change(|partition| {
                Marks::change(partition, |marks| marks.letters_from = Some(place));
                partition.version()
            });
            hosted
                .written(version.ok_or(Undeliverable::SourceClosed)?)
                .await?;
        }
        self.sequence = self.sequence.wrapping_add(outgoing.offsets.len() as i32) & i32::MAX;
        self.unanswered = Some(outgoing);
        Ok(())
    }

    /// Sends the prepared batch, and returns its offsets in the source. The batch stays if the call is dropped.
    pub(super) async fn send(&mut self, shares: &Shares) -> Result<Vec<i64>, Refused> {
        let Some(Outgoing { target, batch, .. }) = &self.unanswered else {
            return Ok(Vec::new());
        };
        let appended = shares.0.leaders.append(*target, batch.clone()).await;
        let outgoing = self.unanswered.take();
        if appended == Err(Refused::Sequence) {
            *self = Self::new((shares.0.leaders.producer_id().await, 0));
        }
        appended.map(|()| outgoing.map_or_else(Vec::new, |outgoing| outgoing.offsets))
    }
}

/// Finishes the records whose dead letters an earlier leader has written.
pub(super) async fn take_over(shares: &Shares, hosted: &Hosted) {
    let Some((target, from)) = hosted.look(Marks::of).and_then(|marks| marks.letters_from) else {
        return;
    };
    // A deleted topic has no letters.
    let written = written_since(shares, hosted, target, Offset(from)).await;
    finish(hosted, &written.unwrap_or_default());
}

/// The records at these offsets have their dead letters, and no other batch is under way.
pub(super) fn finish(hosted: &Hosted, offsets: &[i64]) {
    hosted.change(|partition| {
        for offset in offsets {
            partition.dead_letters_written(*offset..offset + 1);
        }
        Marks::change(partition, |marks| marks.letters_from = None);
    });
}

/// The source offsets of this share partition's letters in `target`.
async fn written_since(
    shares: &Shares,
    hosted: &Hosted,
    target: TopicPartition,
    mut next: Offset,
) -> Result<Vec<i64>, Gone> {
    let (leaders, image) = (&shares.0.leaders, shares.0.metadata.image());
    let source = image.topics.get(&hosted.partition.topic).ok_or(Gone)?;
    let (end, mut offsets) = (leaders.log_end(target).await?, Vec::new());
    let mut read_at = Instant::now();
    while next < end && read_at.elapsed() < UNREADABLE_MAX {
        let run = leaders.read(target, next, READ_BYTES).await?;
        if run.is_at_end() {
            sleep(PAUSE).await;
        } else {
            read_at = Instant::now();
        }
        next = next.max(run.next_offset());
        for facts in run.map(|letter| Facts::of(&letter)) {
            let is_own_group = facts.group.as_deref() == Some(&*hosted.group);
            let origin = facts.origin.filter(|origin| {
                *origin.topic == *source.name && origin.partition == hosted.partition.partition
            });
            offsets.extend(origin.filter(|_| is_own_group).map(|origin| origin.offset));
        }
    }
    Ok(offsets)
}
