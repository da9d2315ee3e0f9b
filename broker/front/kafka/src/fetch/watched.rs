//! One partition of a fetch: who serves it, and what was read of it last.

use broker_metadata::Leadership;
use broker_partition::{ClientReads, Handle, Limit, Progress, Read, ReadData, ReadError, Source};
use kafka_wire::ErrorCode;
use machine::metadata::image::Image;
use model::{BrokerId, Epoch, Offset};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

use super::nearby::Nearby;
use super::session::Wanted;
use crate::{Front, error_code, replicas};

/// What holds for all partitions of a request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Terms {
    /// Less than this is waited for.
    pub(super) min_bytes: usize,
    /// Exceeded only by the first batch.
    pub(super) max_bytes: usize,
    /// While the consumer is paced: the most that is read of one partition, except for its first batch.
    pub(super) step_bytes: Option<usize>,
    pub(super) patience: Duration,
    pub(super) limit: Limit,
    /// Batches may stay in the page cache until they are sent.
    pub(super) sends_files: bool,
}

/// Why one partition gives nothing.
#[derive(Clone, Copy, Debug)]
pub(super) struct Failed {
    pub(super) code: ErrorCode,
    pub(super) leader: Option<(BrokerId, Epoch)>,
    /// In what epoch this broker led when it found nothing there ([`ReadError::Beyond`]).
    beyond: Option<Epoch>,
    /// The object store has failed. The answer waits as an empty one does, or the client would ask again without a pause.
    is_of_store: bool,
}

/// One partition of the request, and what was read of it.
pub(super) struct Watched {
    pub(super) partition: i32,
    /// Read there instead; nothing is read here.
    pub(super) preferred: Option<BrokerId>,
    /// Followers serve this client.
    followers: bool,
    replica: Option<(Handle, watch::Receiver<Progress>)>,
    reads: Arc<ClientReads>,
    read: Read,
    /// The last read was not from the cache of the newest batches, and ended more than one such read before the readable end.
    is_behind: bool,
    pub(super) outcome: Result<ReadData, Failed>,
}

impl Watched {
    pub(super) fn find(front: &Front, image: &Image, wanted: &Wanted, nearby: Nearby<'_>) -> Self {
        let (key, from) = (&wanted.key, &wanted.from);
        let found = replicas::find(front, image, &key.topic, key.topic_id, key.partition);
        let read = Read {
            offset: Offset(from.fetch_offset),
            max_bytes: usize::try_from(from.partition_max_bytes).unwrap_or_default(),
            limit: Limit::HighWatermark,
            leader_epoch: stated(from.current_leader_epoch),
            last_fetched_epoch: stated(from.last_fetched_epoch),
        };
        let mut preferred = None;
        let (replica, outcome) = match found {
            Ok(replica) => {
                preferred = nearby.preferred(image, &replica, read.offset, read.leader_epoch);
                // Followed from before the first reading, so that nothing is missed after it.
                let progress = replica.progress();
                (Some((replica, progress)), Ok(nothing()))
            }
            Err(missing) => (
                None,
                Err(Failed {
                    code: missing.code,
                    leader: missing.leader,
                    beyond: None,
                    is_of_store: false,
                }),
            ),
        };
        Self {
            partition: key.partition,
            preferred,
            followers: nearby.followers,
            replica,
            reads: front.reads.clone(),
            read,
            is_behind: false,
            outcome,
        }
    }

    /// The client may not read the topic. Drops what was read.
    pub(super) fn deny(&mut self) {
        (self.replica, self.preferred) = (None, None);
        self.outcome = Err(Failed {
            code: ErrorCode::TopicAuthorizationFailed,
            leader: None,
            beyond: None,
            is_of_store: false,
        });
    }

    /// Bytes read.
    pub(super) fn bytes(&self) -> usize {
        match &self.outcome {
            Ok(data) => data.size_bytes(),
            Err(_) => 0,
        }
    }

    /// Bytes read, if they are old records.
    pub(super) fn behind_bytes(&self) -> usize {
        if self.is_behind { self.bytes() } else { 0 }
    }

    /// The client wants no more of it, but for a first batch that is larger.
    pub(super) fn bytes_max(&self) -> usize {
        self.read.max_bytes
    }

    /// Follows the replica.
    pub(super) fn progress(&self) -> Option<watch::Receiver<Progress>> {
        let (_, progress) = self.replica.as_ref()?;
        Some(progress.clone())
    }

    /// Must be answered without waiting.
    pub(super) fn is_urgent(&self) -> bool {
        match &self.outcome {
            Ok(data) => data.diverging.is_some() || self.preferred.is_some() || self.has_tiered(),
            Err(failed) => !failed.is_of_store,
        }
    }

    /// A read of tiered records ends with its block, so waiting for `min_bytes` would bring no more.
    fn has_tiered(&self) -> bool {
        let replica = self.replica.as_ref();
        replica.is_some_and(|(replica, _)| replica.is_below_local(self.read.offset))
            && self.bytes() > 0
    }

    /// Drops the batches, and still tells how far the partition has come.
    fn show_status(&mut self, limit: Limit) {
        if let (Some((replica, _)), Ok(data)) = (&self.replica, &mut self.outcome) {
            let status = replica.status();
            data.clear();
            data.high_watermark = match limit {
                Limit::Stored => status.high_watermark,
                _ => status.readable_end,
            };
            data.last_stable_offset = status.last_stable_offset;
            data.log_start = status.log_start;
        }
    }

    /// Reads at most `room` bytes; more only when `first`, for one batch larger than that. False, and
    /// nothing is changed, when that takes the disk and `source` does not.
    pub(super) fn read(&mut self, terms: &Terms, room: usize, first: bool, source: Source) -> bool {
        let Some((replica, _)) = &self.replica else {
            return true;
        };
        if (room == 0 && !first) || self.preferred.is_some() {
            self.show_status(terms.limit);
            return true;
        }
        let max_bytes = (self.read.max_bytes.min(room)).min(terms.step_bytes.unwrap_or(usize::MAX));
        let asked = Read {
            max_bytes,
            limit: terms.limit,
            ..self.read
        };
        let served = replica.check_serves(self.followers, asked.leader_epoch);
        let read = match (served, source) {
            (Err(error), _) => Err(error),
            (Ok(()), Source::Memory) => match replica.read_cached(asked) {
                Ok(None) => return false,
                Ok(Some(data)) => Ok(data),
                Err(error) => Err(error),
            },
            (Ok(()), Source::Disk) => self.reads.read(replica, asked, terms.sends_files),
        };
        if matches!(read, Err(ReadError::Loading)) {
            // The replica's progress wakes the poll when the block has arrived.
            self.show_status(terms.limit);
            return true;
        }
        self.is_behind = matches!(source, Source::Disk)
            && read.as_ref().is_ok_and(|data| is_behind(data, &asked));
        self.outcome = read.map_err(|error| Failed {
            code: error_code::read(&error),
            leader: match error {
                ReadError::NotLeader { leader, epoch } => leader.map(|id| (id, epoch)),
                _ => None,
            },
            beyond: match error {
                ReadError::Beyond { epoch, .. } => Some(epoch),
                _ => None,
            },
            is_of_store: matches!(error, ReadError::Store(_)),
        });
        if !first {
            self.bound(room);
        }
        true
    }

    /// Whether the client would be told that there is no such offset because this log has none.
    pub(super) fn is_beyond(&self) -> bool {
        matches!(&self.outcome, Err(failed) if failed.beyond.is_some())
    }

    /// Sends the client to look for another leader unless this broker still was the one that could tell.
    pub(super) fn confirm(&mut self, leadership: &Leadership) {
        if let (Some((replica, _)), Err(failed)) = (&self.replica, &mut self.outcome)
            && let Some(epoch) = failed.beyond.take()
            && !leadership.covers(replica.partition(), epoch)
        {
            failed.code = ErrorCode::NotLeaderOrFollower;
        }
    }

    /// Drops what was read if that is more than `room` bytes, or than the client wants.
    pub(super) fn bound(&mut self, room: usize) {
        if self.bytes() > self.read.max_bytes.min(room)
            && let Ok(data) = &mut self.outcome
        {
            data.clear();
        }
    }
}

/// Whether more records follow than this read has returned.
fn is_behind(data: &ReadData, asked: &Read) -> bool {
    let end = match asked.limit {
        Limit::LastStable => data.last_stable_offset,
        _ => data.high_watermark,
    };
    data.next_offset()
        .is_some_and(|next| end.0 - next.0 > next.0 - asked.offset.0)
}

/// -1 states nothing.
fn stated(epoch: i32) -> Option<Epoch> {
    (epoch >= 0).then_some(Epoch(epoch))
}

fn nothing() -> ReadData {
    ReadData {
        files: Vec::new(),
        batches: Vec::new(),
        aborted: Vec::new(),
        high_watermark: Offset::UNKNOWN,
        last_stable_offset: Offset::UNKNOWN,
        log_start: Offset::UNKNOWN,
        diverging: None,
    }
}
