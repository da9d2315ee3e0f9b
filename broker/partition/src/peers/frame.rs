//! Bytes of the sessions between brokers.

mod gaps;

use broker_peer::Part;
use bytes::{Buf, BufMut, Bytes, BytesMut, TryGetError};
use machine::replica::Position;
use model::{Epoch, Offset, TopicId, TopicPartition};
use replica::{Answer, Gaps, Standing};
use uuid::Uuid;

/// Bytes that a partition takes at least, for bounding what a count may reserve.
const CHANGE_BYTES: usize = 20 + 4 + 8 + 8 + 4;
/// What follows behind all of them: once, and for each.
const LIFE_BYTES: usize = 8;
const CHANGE_MORE_BYTES: usize = 8 + 1;
/// What follows behind those, for each.
const CHANGE_KNOWN_BYTES: usize = 4;
const PARTITION_BYTES: usize = 20;
/// A response takes over the memory of a run of this size. Each follower would otherwise cost its leader two copies of it.
const LARGE_RUN_BYTES: usize = 8 << 20;
/// In a response of parts, a run of this size is a part of its own. A smaller one is cheaper to copy.
const PART_BYTES_MIN: usize = 4 << 10;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Request {
    /// Drawn by the follower; a new number with `full` begins a session and ends the one before.
    pub session: u64,
    pub full: bool,
    pub changed: Vec<(TopicPartition, Standing)>,
    pub removed: Vec<TopicPartition>,
    /// Broker epoch of the follower; an older build does not say.
    pub life: Option<i64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Response {
    UnknownSession,
    Partitions(Vec<(TopicPartition, Epoch, Answer)>),
}

/// An answer for one partition, and the file ranges that come before its batches.
pub(super) type Outgoing = (TopicPartition, Epoch, Answer, Vec<Part>);

/// Bytes that are no request or answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("malformed replication frame")]
pub(super) struct Malformed;

impl From<TryGetError> for Malformed {
    fn from(_: TryGetError) -> Self {
        Self
    }
}

// === impl Request ===

impl Request {
    pub(super) fn encode(&self) -> Bytes {
        let changes = self.changed.len() * (CHANGE_BYTES + CHANGE_MORE_BYTES + CHANGE_KNOWN_BYTES);
        let mut out = BytesMut::with_capacity(
            17 + LIFE_BYTES + changes + self.removed.len() * PARTITION_BYTES,
        );
        out.put_u64(self.session);
        out.put_u8(u8::from(self.full));
        put_count(&mut out, self.changed.len());
        for (partition, s) in &self.changed {
            put_partition(&mut out, *partition);
            out.put_i32(s.epoch.0);
            out.put_i64(s.position.next.0);
            out.put_i64(s.position.held.0);
            out.put_i32(s.last_epoch.unwrap_or(Epoch::UNKNOWN).0);
        }
        put_count(&mut out, self.removed.len());
        for partition in &self.removed {
            put_partition(&mut out, *partition);
        }
        // Behind everything that an older build reads.
        out.put_i64(self.life.unwrap_or(-1));
        for (_, s) in &self.changed {
            out.put_i64(s.start.unwrap_or(Offset::UNKNOWN).0);
            out.put_u8(u8::from(s.is_read));
        }
        for (_, s) in &self.changed {
            out.put_i32(s.partition_epoch.unwrap_or(-1));
        }
        out.freeze()
    }

    pub(super) fn decode(mut b: Bytes) -> Result<Self, Malformed> {
        let session = b.try_get_u64()?;
        let full = b.try_get_u8()? != 0;
        let count = get_count(&mut b, CHANGE_BYTES)?;
        let mut changed = Vec::with_capacity(count);
        for _ in 0..count {
            let partition = get_partition(&mut b)?;
            let standing = Standing {
                epoch: Epoch(b.try_get_i32()?),
                partition_epoch: None,
                position: Position {
                    next: Offset(b.try_get_i64()?),
                    held: Offset(b.try_get_i64()?),
                },
                last_epoch: Some(Epoch(b.try_get_i32()?)).filter(|e| *e >= Epoch(0)),
                start: None,
                is_read: false,
            };
            changed.push((partition, standing));
        }
        let count = get_count(&mut b, PARTITION_BYTES)?;
        let mut removed = Vec::with_capacity(count);
        for _ in 0..count {
            removed.push(get_partition(&mut b)?);
        }
        let mut life = None;
        if b.has_remaining() {
            life = Some(b.try_get_i64()?).filter(|life| *life >= 0);
            for (_, standing) in &mut changed {
                standing.start = Some(Offset(b.try_get_i64()?)).filter(|s| *s >= Offset(0));
                standing.is_read = b.try_get_u8()? != 0;
            }
        }
        if b.has_remaining() {
            for (_, standing) in &mut changed {
                standing.partition_epoch = Some(b.try_get_i32()?).filter(|e| *e >= 0);
            }
        }
        Ok(Self {
            session,
            full,
            changed,
            removed,
            life,
        })
    }
}

// === impl Response ===

impl Response {
    pub(super) fn encode(self) -> Bytes {
        let Self::Partitions(partitions) = self else {
            return Bytes::from_static(&[1]);
        };
        let size: usize = partitions
            .iter()
            .map(|(_, _, answer)| 64 + copied_bytes(answer, LARGE_RUN_BYTES))
            .sum();
        let trailer = gaps::encode(partitions.iter().map(|(_, _, answer)| answer));
        let mut out = Vec::with_capacity(8 + size + trailer.len());
        out.put_u8(0);
        put_count(&mut out, partitions.len());
        for (partition, epoch, answer) in partitions {
            put_partition(&mut out, partition);
            out.put_i32(epoch.0);
            for run in put_answer(&mut out, answer, 0) {
                put_run(&mut out, run);
            }
        }
        out.extend(trailer);
        out.into()
    }

    /// The bytes that [`Self::encode`] would give if the file ranges were among the batches. Copies only small runs.
    pub(super) fn encode_with_files(partitions: Vec<Outgoing>) -> Vec<Part> {
        let size: usize = partitions
            .iter()
            .map(|(_, _, answer, _)| 64 + copied_bytes(answer, PART_BYTES_MIN))
            .sum();
        let mut parts = Vec::new();
        let trailer = gaps::encode(partitions.iter().map(|(_, _, answer, _)| answer));
        let mut out = BytesMut::with_capacity(8 + size + trailer.len());
        out.put_u8(0);
        put_count(&mut out, partitions.len());
        for (partition, epoch, answer, files) in partitions {
            put_partition(&mut out, partition);
            out.put_i32(epoch.0);
            let file_bytes = files.iter().map(Part::size_bytes).sum();
            let runs = put_answer(&mut out, answer, file_bytes);
            for file in files {
                push_part(&mut parts, &mut out, file);
            }
            for run in runs {
                if run.len() < PART_BYTES_MIN {
                    out.put_slice(&run);
                } else {
                    push_part(&mut parts, &mut out, Part::Bytes(run));
                }
            }
        }
        out.put_slice(&trailer);
        parts.push(Part::Bytes(out.freeze()));
        parts
    }

    pub(super) fn decode(mut b: Bytes) -> Result<Self, Malformed> {
        if b.try_get_u8()? != 0 {
            return Ok(Self::UnknownSession);
        }
        let count = get_count(&mut b, PARTITION_BYTES)?;
        let mut partitions = Vec::with_capacity(count);
        for _ in 0..count {
            let partition = get_partition(&mut b)?;
            let epoch = Epoch(b.try_get_i32()?);
            partitions.push((partition, epoch, get_answer(&mut b)?));
        }
        gaps::decode(b, &mut partitions)?;
        Ok(Self::Partitions(partitions))
    }
}

/// Adds `part` after the bytes that `out` has gathered.
fn push_part(parts: &mut Vec<Part>, out: &mut BytesMut, part: Part) {
    if !out.is_empty() {
        parts.push(Part::Bytes(out.split().freeze()));
    }
    parts.push(part);
}

/// The bytes in runs that are smaller than `below`.
fn copied_bytes(answer: &Answer, below: usize) -> usize {
    let Answer::Records { batches, .. } = answer else {
        return 0;
    };
    let sizes = batches.iter().map(Bytes::len);
    sizes.filter(|size| *size < below).sum()
}

fn put_run(out: &mut Vec<u8>, run: Bytes) {
    if run.len() < LARGE_RUN_BYTES {
        return out.put_slice(&run);
    }
    let mut grown = Vec::from(run);
    grown.reserve_exact(out.capacity());
    grown.splice(..0, out.drain(..));
    *out = grown;
}

/// Puts all but the batches, and returns those. `file_bytes` of other batches go between.
fn put_answer(out: &mut impl BufMut, answer: Answer, file_bytes: usize) -> Vec<Bytes> {
    let size_bytes = file_bytes + answer.size_bytes();
    match answer {
        Answer::Records {
            from,
            high_watermark,
            log_start,
            batches,
            gaps: _,
        } => {
            out.put_u8(0);
            out.put_i64(from.0);
            out.put_i64(high_watermark.0);
            out.put_i64(log_start.0);
            put_count(out, size_bytes);
            return batches;
        }
        Answer::Diverging { from, known } => {
            out.put_u8(1);
            out.put_i64(from.0);
            out.put_i32(known.0.0);
            out.put_i64(known.1.0);
        }
        Answer::Reset { from, start } => {
            out.put_u8(2);
            out.put_i64(from.0);
            out.put_i64(start.0);
        }
    }
    Vec::new()
}

fn get_answer(b: &mut Bytes) -> Result<Answer, Malformed> {
    let kind = b.try_get_u8()?;
    let from = Offset(b.try_get_i64()?);
    Ok(match kind {
        0 => {
            let high_watermark = Offset(b.try_get_i64()?);
            let log_start = Offset(b.try_get_i64()?);
            let length = get_count(b, 1)?;
            let run = b.split_to(length);
            Answer::Records {
                from,
                high_watermark,
                log_start,
                batches: if run.is_empty() {
                    Vec::new()
                } else {
                    vec![run]
                },
                gaps: Gaps::default(),
            }
        }
        1 => Answer::Diverging {
            from,
            known: (Epoch(b.try_get_i32()?), Offset(b.try_get_i64()?)),
        },
        2 => Answer::Reset {
            from,
            start: Offset(b.try_get_i64()?),
        },
        _ => return Err(Malformed),
    })
}

fn put_count(out: &mut impl BufMut, count: usize) {
    out.put_u32(u32::try_from(count).unwrap_or(u32::MAX));
}

/// A count of things that take at least `each` bytes: never more than what is left can hold.
fn get_count(b: &mut Bytes, each: usize) -> Result<usize, Malformed> {
    let count = b.try_get_u32()? as usize;
    if count > b.remaining() / each {
        return Err(Malformed);
    }
    Ok(count)
}

fn put_partition(out: &mut impl BufMut, partition: TopicPartition) {
    out.put_u128(partition.topic.0.as_u128());
    out.put_i32(partition.partition);
}

fn get_partition(b: &mut Bytes) -> Result<TopicPartition, Malformed> {
    Ok(TopicPartition {
        topic: TopicId(Uuid::from_u128(b.try_get_u128()?)),
        partition: b.try_get_i32()?,
    })
}

#[cfg(test)]
#[allow(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]
mod tests {
    use super::*;

    fn partition(n: i32) -> TopicPartition {
        TopicPartition {
            topic: TopicId(Uuid::from_u128(7)),
            partition: n,
        }
    }

    #[test]
    fn frames_are_read_as_written_and_a_cut_one_is_refused() {
        let request = Request {
            session: 5,
            full: true,
            changed: vec![(
                partition(3),
                Standing {
                    epoch: Epoch(2),
                    partition_epoch: Some(3),
                    position: Position {
                        next: Offset(9),
                        held: Offset(8),
                    },
                    last_epoch: None,
                    start: Some(Offset(4)),
                    is_read: true,
                },
            )],
            removed: vec![partition(1)],
            life: Some(6),
        };
        let bytes = request.encode();
        assert_eq!(Request::decode(bytes.clone()), Ok(request));
        // Up to here older builds write it.
        let old = bytes.len() - CHANGE_KNOWN_BYTES;
        let older = old - CHANGE_MORE_BYTES - LIFE_BYTES;
        let read = Request::decode(bytes.slice(..older)).unwrap();
        let standing = read.changed[0].1;
        assert_eq!(
            (standing.start, standing.is_read, read.life),
            (None, false, None)
        );
        let standing = Request::decode(bytes.slice(..old)).unwrap().changed[0].1;
        assert_eq!(
            (standing.start, standing.partition_epoch),
            (Some(Offset(4)), None)
        );
        for cut in (0..bytes.len()).filter(|cut| ![old, older].contains(cut)) {
            assert_eq!(Request::decode(bytes.slice(..cut)), Err(Malformed));
        }
        let response = Response::Partitions(vec![
            (
                partition(3),
                Epoch(2),
                Answer::Records {
                    from: Offset(9),
                    high_watermark: Offset(8),
                    log_start: Offset(0),
                    batches: vec![Bytes::from_static(b"batches")],
                    gaps: Default::default(),
                },
            ),
            (
                partition(4),
                Epoch(1),
                Answer::Diverging {
                    from: Offset(3),
                    known: (Epoch(0), Offset(1)),
                },
            ),
            (
                partition(5),
                Epoch(1),
                Answer::Reset {
                    from: Offset(3),
                    start: Offset(10),
                },
            ),
        ]);
        let bytes = response.clone().encode();
        assert_eq!(Response::decode(bytes.clone()), Ok(response));
        for cut in 1..bytes.len() {
            assert_eq!(Response::decode(bytes.slice(..cut)), Err(Malformed));
        }
    }

    #[test]
    fn file_ranges_do_not_change_the_bytes_of_a_response() {
        let records = |runs: &[&'static str]| Answer::Records {
            from: Offset(9),
            high_watermark: Offset(8),
            log_start: Offset(0),
            batches: runs.iter().map(|run| Bytes::from(*run)).collect(),
            gaps: Default::default(),
        };
        let file = |content: &'static str| Part::Bytes(Bytes::from(content));
        let parts = Response::encode_with_files(vec![
            (
                partition(1),
                Epoch(2),
                records(&["c"]),
                vec![file("a"), file("b")],
            ),
            (partition(2), Epoch(2), records(&["d"]), Vec::new()),
            (partition(3), Epoch(2), records(&[]), vec![file("e")]),
        ]);
        let mut joined = Vec::new();
        for part in parts {
            if let Part::Bytes(bytes) = part {
                joined.extend_from_slice(&bytes);
            }
        }
        let copied = Response::Partitions(vec![
            (partition(1), Epoch(2), records(&["abc"])),
            (partition(2), Epoch(2), records(&["d"])),
            (partition(3), Epoch(2), records(&["e"])),
        ]);
        assert_eq!(Bytes::from(joined), copied.encode());
    }

    #[test]
    fn a_response_of_parts_copies_only_small_runs() {
        let sizes = [PART_BYTES_MIN, 5, 16_000, 16_000, PART_BYTES_MIN - 1];
        let runs: Vec<Bytes> = (1_u8..)
            .zip(sizes)
            .map(|(n, size)| Bytes::from(vec![n; size]))
            .collect();
        let answer = || Answer::Records {
            from: Offset(9),
            high_watermark: Offset(8),
            log_start: Offset(0),
            batches: runs.clone(),
            gaps: Gaps::default(),
        };
        let outgoing = [1, 2].map(|n| (partition(n), Epoch(2), answer(), Vec::new()));
        let (mut joined, mut shared) = (Vec::new(), 0);
        for part in Response::encode_with_files(outgoing.into()) {
            if let Part::Bytes(bytes) = part {
                shared += usize::from(runs.iter().any(|run| run.as_ptr() == bytes.as_ptr()));
                joined.extend_from_slice(&bytes);
            }
        }
        assert_eq!(shared, 6);
        let answers = [1, 2].map(|n| (partition(n), Epoch(2), answer()));
        assert!(Response::Partitions(answers.into()).encode() == joined);
    }

    #[test]
    fn a_large_run_keeps_its_place_between_small_ones() {
        let response = || {
            let records = |(n, size)| Answer::Records {
                from: Offset(9),
                high_watermark: Offset(8),
                log_start: Offset(0),
                batches: vec![Bytes::from(vec![n; size + 2]).slice(1..=size)],
                gaps: Default::default(),
            };
            let answers = (1..).zip([5, LARGE_RUN_BYTES, 7]).map(records);
            Response::Partitions(answers.map(|one| (partition(3), Epoch(2), one)).collect())
        };
        assert!(Response::decode(response().encode()) == Ok(response()));
    }
}
