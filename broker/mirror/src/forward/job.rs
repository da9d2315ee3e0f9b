//! One batch on its way to the source, and the bound on all such batches.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use broker_partition::mirror::Screen;
use broker_partition::{MirrorAnswer, MirrorWrite};
use bytes::Bytes;
use model::TopicPartition;
use model::batch::Header;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::gaps::Position;
use super::verdict::{self, Target};
use super::{Forwarder, answer};

/// The batches of all links on one broker. The Kafka front's own limits slow producers down first, but they do not count
/// the batches of a connection that has closed.
const LOAD_BYTES_MAX: usize = 128 << 20;
/// A batch counts for its bytes and for this much.
const JOB_BYTES: usize = 512;
/// Connections to one broker of the source, which serves one request of each connection at a time.
const LANES: u64 = 4;

#[derive(Default)]
pub(super) struct Load {
    batches: HashMap<TopicPartition, usize>,
    bytes: usize,
}

impl Load {
    pub(super) fn of(&self, partition: TopicPartition) -> usize {
        self.batches.get(&partition).copied().unwrap_or_default()
    }

    /// False if there is no room.
    pub(super) fn add(&mut self, partition: TopicPartition, bytes: usize) -> bool {
        if self.bytes >= LOAD_BYTES_MAX {
            return false;
        }
        self.bytes += bytes + JOB_BYTES;
        *self.batches.entry(partition).or_default() += 1;
        true
    }

    fn remove(&mut self, partition: TopicPartition, bytes: usize) {
        self.bytes = self.bytes.saturating_sub(bytes + JOB_BYTES);
        match self.of(partition) {
            0 | 1 => self.batches.remove(&partition),
            count => self.batches.insert(partition, count - 1),
        };
    }
}

/// It counts in the [`Load`] until it is dropped. It is sent even if its producer has left, as one with `acks=0` does.
pub(super) struct Job {
    pub(super) partition: TopicPartition,
    pub(super) target: Target,
    pub(super) batch: Bytes,
    /// All batches of one producer have the same lane.
    pub(super) lane: u64,
    /// The size in the [`Load`]. The checks may change that of `batch`.
    counted_bytes: usize,
    screen: Option<Screen>,
    forwarder: Forwarder,
    position: Option<Position>,
    deadline: Instant,
    answer: Option<oneshot::Sender<MirrorAnswer>>,
}

impl Job {
    pub(super) fn new(
        forwarder: Forwarder,
        target: Target,
        write: &MirrorWrite,
        header: &Header,
        deadline: Instant,
    ) -> (Self, oneshot::Receiver<MirrorAnswer>) {
        let mut hasher = DefaultHasher::new();
        match header.is_idempotent() {
            true => header.producer_id.hash(&mut hasher),
            false => write.connection.hash(&mut hasher),
        }
        let (answer, answered) = oneshot::channel();
        let job = Self {
            partition: write.partition,
            target,
            batch: write.batch.clone(),
            lane: hasher.finish() % LANES,
            counted_bytes: write.batch.len(),
            screen: write.screen.clone(),
            forwarder,
            position: Position::of(write.partition, header),
            deadline,
            answer: Some(answer),
        };
        (job, answered)
    }

    /// The job, if its records pass this cluster's checks. Otherwise it is answered.
    pub(super) async fn screened(mut self) -> Option<Self> {
        let Some(screen) = self.screen.take() else {
            return Some(self);
        };
        let batch = self.batch.clone();
        match screen.pass(batch).await {
            Ok(Some(batch)) => {
                self.batch = batch;
                return Some(self);
            }
            Ok(None) => self.finish(answer::again("the records cannot be checked now")),
            Err(error) => self.finish(answer::of_screen(&error)),
        }
        None
    }

    /// The job, if it may be sent now. Otherwise it is answered.
    pub(super) fn admit(self) -> Option<Self> {
        if self.deadline <= Instant::now() || !self.is_copied() {
            self.finish(answer::again(
                "the link's source did not take the batch in time",
            ));
        } else if !self.forwarder.is_next(self.position) {
            self.finish(answer::behind_gap());
        } else {
            return Some(self);
        }
        None
    }

    pub(super) fn finish(mut self, answer: MirrorAnswer) {
        // After a fail-over the producer has had its answer, and may have written the batch here.
        if answer::is_retriable(&answer) && self.is_copied() {
            self.forwarder.note_gap(self.position);
        }
        if let Some(producer) = self.answer.take() {
            drop(producer.send(answer));
        }
    }

    fn is_copied(&self) -> bool {
        verdict::is_copied(&self.forwarder.0.metadata.image(), self.partition)
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        let load = &mut self.forwarder.0.state.lock().load;
        load.remove(self.partition, self.counted_bytes);
    }
}
