//! Putting one answer together: what there is to say of each partition, within the bound of an answer.

use std::{sync::Arc, time::Duration};

use broker_peer::Part;
use broker_runtime::background::STEP_BYTES;
use model::{BrokerId, Offset, TopicPartition};
use replica::{Answer, Looked, Source, Standing};
use tokio::time::Instant;

use super::{Sessions, files::Files};
use crate::Handle;
use crate::settings::Limit;

/// A partition to look at, as its follower stood then.
pub(super) struct Look {
    pub(super) partition: TopicPartition,
    pub(super) standing: Standing,
    /// Watermark that the follower was told last.
    pub(super) told: Offset,
    pub(super) handle: Handle,
    pub(super) follower: BrokerId,
    /// The rate that holds for it while it is not in sync.
    pub(super) limit: Option<Limit>,
    /// Set if the answer may have file ranges.
    pub(super) files: Option<Arc<Files>>,
}

/// What there is to say to a follower that stands there.
pub(super) struct Found {
    pub(super) partition: TopicPartition,
    pub(super) standing: Standing,
    pub(super) answer: Answer,
    /// Batches that come before those of the answer.
    pub(super) files: Vec<Part>,
}

impl Found {
    fn size_bytes(&self) -> usize {
        self.answer.size_bytes() + self.files.iter().map(Part::size_bytes).sum::<usize>()
    }
}

/// An answer that is being put together.
pub(super) struct Draft {
    bytes_left: usize,
    /// Room for moves while they yield. In-sync followers share the connection.
    step_left: usize,
    pub(super) found: Vec<Found>,
    pub(super) cold: Vec<TopicPartition>,
    pub(super) unreadable: Vec<TopicPartition>,
    /// For the next answer.
    pub(super) beyond: Vec<TopicPartition>,
    /// Held up by the throttle, for so long.
    pub(super) paused: Vec<TopicPartition>,
    pub(super) pause: Duration,
}

impl Draft {
    pub(super) fn new(sessions: &Sessions, found: Vec<Found>) -> Self {
        let taken: usize = found.iter().map(Found::size_bytes).sum();
        Self {
            bytes_left: sessions.0.response_bytes_max.saturating_sub(taken),
            step_left: STEP_BYTES.saturating_sub(taken),
            found,
            cold: Vec::new(),
            unreadable: Vec::new(),
            beyond: Vec::new(),
            paused: Vec::new(),
            pause: Duration::ZERO,
        }
    }

    pub(super) fn take(&mut self, sessions: &Sessions, look: Look, source: Source) {
        if self.bytes_left == 0 {
            self.beyond.push(look.partition);
            return;
        }
        let (throttles, replica) = (&sessions.0.throttles, (look.partition, look.follower));
        let throttle = look.limit.map(|limit| throttles.sending(limit, replica));
        if let Some(throttle) = throttle
            // A follower at the watermark is joining the ISR, and producers already wait for it.
            && look.standing.position.next < look.handle.0.snapshot.read().high_watermark
            && let Some(pause) = throttle.pause(Instant::now())
        {
            self.paused.push(look.partition);
            if self.pause.is_zero() || pause < self.pause {
                self.pause = pause;
            }
            return;
        }
        let mut bytes_max = self.bytes_left.min(sessions.0.partition_bytes_max);
        let is_step = throttle.is_some_and(|throttle| throttle.takes_steps());
        if is_step {
            if self.step_left == 0 {
                self.beyond.push(look.partition);
                return;
            }
            bytes_max = bytes_max.min(self.step_left);
        }
        let shared = &look.handle.0;
        let (reader, standing) = (&shared.reader, &look.standing);
        let high_watermark = || shared.snapshot.read().high_watermark;
        let mut ranges = Vec::new();
        let looked = match look.files.as_ref().filter(|_| source == Source::Disk) {
            Some(files) => {
                let read = |from: Offset, _end: Offset| {
                    let read = files.read(reader, from, high_watermark(), bytes_max);
                    read.map(|(parts, batches)| {
                        ranges = parts;
                        Some(batches)
                    })
                };
                replica::look_by(reader, standing, read, high_watermark)
            }
            None if source == Source::Disk => {
                let read = |from, end| {
                    crate::large_read::read_blocking(reader, from, end, bytes_max).map(Some)
                };
                replica::look_by(reader, standing, read, high_watermark)
            }
            None => replica::look(reader, standing, bytes_max, source, high_watermark),
        };
        match looked {
            Looked::Nothing => self.tell_ends(look),
            Looked::Answer(answer) => {
                let found = Found {
                    partition: look.partition,
                    standing: look.standing,
                    answer,
                    files: ranges,
                };
                let bytes = found.size_bytes();
                self.bytes_left = self.bytes_left.saturating_sub(bytes);
                if let Some(throttle) = throttle {
                    throttle.count(&found.answer, bytes);
                }
                if is_step {
                    self.step_left = self.step_left.saturating_sub(bytes);
                }
                self.found.push(found);
            }
            Looked::Cold => self.cold.push(look.partition),
            Looked::Unreadable(error) => {
                tracing::error!(
                    partition = %look.partition,
                    error = &error as &dyn std::error::Error,
                    "records cannot be read for a follower"
                );
                if let commitlog::Error::Corrupt { offset, .. } = error {
                    look.handle.suspect(offset);
                }
                self.unreadable.push(look.partition);
            }
        }
    }

    /// A follower that has everything is told at once what was deleted, and of the watermark if consumers read from it.
    fn tell_ends(&mut self, look: Look) {
        let high_watermark = look.handle.0.snapshot.read().high_watermark;
        let log_start = look.handle.0.reader.start_offset();
        let deleted = log_start.min(high_watermark);
        let keeps_deleted = look.standing.start.is_some_and(|start| start < deleted);
        let awaits_watermark = look.standing.is_read && high_watermark > look.told;
        // A partial copy of a compacted log learns only from an answer that it has to start over.
        let position = look.standing.position;
        let may_be_partial = look.told == Offset::UNKNOWN && position.held < position.next;
        if !keeps_deleted && !awaits_watermark && !may_be_partial {
            return;
        }
        self.found.push(Found {
            partition: look.partition,
            standing: look.standing,
            answer: Answer::without_batches(
                &look.handle.0.reader,
                look.standing.position.next,
                high_watermark,
            ),
            files: Vec::new(),
        });
    }
}
