//! Where a partition's log stands relative to an offset: answered by the partition's leader.

use std::collections::HashMap;

use broker_partition::{Handle, Limit, Read, Role, Roster};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use model::{
    BrokerId, Offset, TopicId, TopicPartition,
    batch::{self, Header, txn::Committed},
};
use parking_lot::Mutex;
use uuid::Uuid;

/// Where is the log relative to this offset?
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Ask {
    pub place: TopicPartition,
    pub offset: Offset,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    /// The first offset that the log still has. `None` from a leader of an older build.
    pub start: Option<Offset>,
    /// The last stable offset. It is the asked offset if only markers and aborted records follow that.
    pub end: Offset,
    pub held_back: Option<HeldBack>,
    pub retention: Retention,
    /// When the first record at or after the offset was written, or could be read where the topic delays
    /// delivery, in milliseconds since 1970; `None` at the end of the log and for records without a time.
    pub(crate) written_ms: Option<i64>,
}

/// `None` is no limit, or a leader of an older build.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Retention {
    pub ms: Option<i64>,
    /// The offsets that `retention.bytes` holds, at the log's average size of an offset.
    pub records: Option<i64>,
}

/// The open transaction at the last stable offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct HeldBack {
    pub producer_id: i64,
    pub first_offset: Offset,
    /// The offsets that consumers could read without it.
    pub records: i64,
}

/// Batches that are searched for the first record that a consumer would get.
const EMPTY_MAX: usize = 64;

/// Answers from the logs led here. Remembers the times it had to read a batch for: a group that does
/// not move is asked about every interval.
pub(crate) struct Positions {
    roster: Roster,
    /// By asking broker: what its last question needed, so bounded by one question each.
    known: Mutex<HashMap<BrokerId, HashMap<Ask, i64>>>,
}

impl Positions {
    pub(crate) fn new(roster: Roster) -> Self {
        Self {
            roster,
            known: Mutex::default(),
        }
    }

    /// One answer per question, `None` for partitions that are not led here. Blocks on the disk.
    pub(crate) fn answer(&self, from: BrokerId, asks: &[Ask]) -> Vec<Option<Position>> {
        let known = self.known.lock().remove(&from).unwrap_or_default();
        let mut used = HashMap::new();
        let answers = asks
            .iter()
            .map(|ask| {
                let handle = self.roster.get(ask.place)?;
                let position = position(&handle, *ask, known.get(ask).copied())?;
                if let Some(written_ms) = position.written_ms {
                    used.insert(*ask, written_ms);
                }
                // Nobody is late before a record can be read.
                let delay_ms = handle.delivery_delay_ms();
                let readable_ms = position.written_ms.map(|ms| ms.saturating_add(delay_ms));
                Some(Position {
                    written_ms: readable_ms,
                    ..position
                })
            })
            .collect();
        self.known.lock().insert(from, used);
        answers
    }
}

fn position(handle: &Handle, ask: Ask, known: Option<i64>) -> Option<Position> {
    let status = handle.status();
    if status.role != Role::Leader {
        return None;
    }
    let end = status.last_stable_offset;
    let undecided = status.undecided.filter(|_| end < status.readable_end);
    let (ms, bytes) = handle.retention();
    let offsets = u128::try_from(status.log_end.0 - status.local_start.0).unwrap_or(0);
    let records =
        bytes.and_then(|bytes| (u128::from(bytes) * offsets).checked_div(status.size_bytes.into()));
    let mut position = Position {
        start: Some(status.log_start),
        retention: Retention {
            ms,
            records: records.and_then(|records| records.try_into().ok()),
        },
        end,
        held_back: undecided.map(|open| HeldBack {
            producer_id: open.producer.id,
            first_offset: open.first_offset,
            records: status.readable_end.0 - end.0,
        }),
        written_ms: None,
    };
    // What retention has removed cannot be read any more: the oldest that is left counts.
    let offset = ask.offset.max(status.log_start);
    if offset >= end {
        return Some(position);
    }
    match known.filter(|_| offset == ask.offset).map_or_else(
        || first_unread(handle, offset, end),
        |ms| Unread::Written(Some(ms)),
    ) {
        Unread::Written(written_ms) => position.written_ms = written_ms,
        Unread::Nothing => position.end = offset,
    }
    Some(position)
}

/// The first record that a consumer would get.
enum Unread {
    Nothing,
    /// Its time, if that is known.
    Written(Option<i64>),
}

/// A consumer commits the offset after its last record, which in a transactional topic is that of a marker. Neither
/// markers nor aborted, waiting or compacted records are lag.
fn first_unread(handle: &Handle, mut offset: Offset, end: Offset) -> Unread {
    for _ in 0..EMPTY_MAX {
        if offset >= end {
            return Unread::Nothing;
        }
        // A measurement must not download records.
        if handle.is_below_local(offset) {
            return Unread::Written(handle.estimate_time(offset));
        }
        let read = Read {
            offset,
            max_bytes: 1,
            limit: Limit::LastStable,
            leader_epoch: None,
            last_fetched_epoch: None,
        };
        let Ok(data) = handle.read(read) else {
            break;
        };
        let Some((run, Ok(header))) = data.batches.first().map(|run| (run, Header::parse(run)))
        else {
            break;
        };
        if header.record_count > 0 && Committed::new(data.aborted).shows(&header) {
            return Unread::Written(written_at(run, offset));
        }
        offset = header.next_offset();
    }
    Unread::Written(None)
}

/// The time of the record at `offset`, by the producer's or the broker's clock as the topic has it. In
/// a compressed batch the first record's: records of a batch are milliseconds apart.
pub(super) fn written_at(run: &Bytes, offset: Offset) -> Option<i64> {
    let batches = batch::split(run.clone()).ok()?;
    let batch = batches
        .into_iter()
        .find(|b| b.header.next_offset() > offset)?;
    let header = batch.header;
    let time = if header.is_log_append_time() {
        header.max_timestamp
    } else if header.compression() != 0 {
        header.base_timestamp
    } else {
        batch
            .records()
            .filter_map(Result::ok)
            .find(|record| record.offset >= offset)
            .map_or(header.base_timestamp, |record| record.timestamp)
    };
    (time >= 0).then_some(time)
}

// Between brokers: 28 bytes a question, 17 an answer, in the order asked. The log starts follow the last answer,
// 8 bytes each, then the open transactions, 24 bytes each, and the retentions, 16 bytes each.
// An older build sends none of them, and ignores what follows the answers to its questions.

pub(crate) fn put_asks(out: &mut BytesMut, asks: &[Ask]) {
    for ask in asks {
        out.put_u128(ask.place.topic.0.as_u128());
        out.put_i32(ask.place.partition);
        out.put_i64(ask.offset.0);
    }
}

/// Takes whole questions; a piece of one at the end is left out.
pub(crate) fn get_asks(mut bytes: Bytes) -> Vec<Ask> {
    let mut asks = Vec::with_capacity(bytes.remaining() / 28);
    while let Some(ask) = get_ask(&mut bytes) {
        asks.push(ask);
    }
    asks
}

fn get_ask(bytes: &mut Bytes) -> Option<Ask> {
    let topic = TopicId(Uuid::from_u128(bytes.try_get_u128().ok()?));
    let partition = bytes.try_get_i32().ok()?;
    let offset = Offset(bytes.try_get_i64().ok()?);
    Some(Ask {
        place: TopicPartition { topic, partition },
        offset,
    })
}

pub(crate) fn put_positions(out: &mut BytesMut, positions: &[Option<Position>]) {
    for position in positions {
        out.put_u8(u8::from(position.is_some()));
        out.put_i64(position.map_or(-1, |p| p.end.0));
        out.put_i64(position.and_then(|p| p.written_ms).unwrap_or(-1));
    }
    for position in positions {
        out.put_i64(position.and_then(|p| p.start).map_or(-1, |start| start.0));
    }
    for position in positions {
        let held_back = position.and_then(|p| p.held_back);
        out.put_i64(held_back.map_or(-1, |by| by.producer_id));
        out.put_i64(held_back.map_or(-1, |by| by.first_offset.0));
        out.put_i64(held_back.map_or(0, |by| by.records));
    }
    for position in positions {
        let retention = position.map(|p| p.retention).unwrap_or_default();
        out.put_i64(retention.ms.unwrap_or(-1));
        out.put_i64(retention.records.unwrap_or(-1));
    }
}

pub(crate) fn get_positions(mut bytes: Bytes, asked: usize) -> Vec<Option<Position>> {
    let mut positions: Vec<_> = (0..asked).map_while(|_| get_position(&mut bytes)).collect();
    if positions.len() < asked {
        return positions;
    }
    for position in &mut positions {
        let start = bytes.try_get_i64().ok().filter(|start| *start >= 0);
        if let Some(position) = position {
            position.start = start.map(Offset);
        }
    }
    for position in &mut positions {
        let held_back = get_held_back(&mut bytes).filter(|by| by.producer_id >= 0);
        if let Some(position) = position {
            position.held_back = held_back;
        }
    }
    for position in &mut positions {
        let [ms, records] = [(); 2].map(|()| bytes.try_get_i64().ok().filter(|limit| *limit >= 0));
        if let Some(position) = position {
            position.retention = Retention { ms, records };
        }
    }
    positions
}

fn get_held_back(bytes: &mut Bytes) -> Option<HeldBack> {
    Some(HeldBack {
        producer_id: bytes.try_get_i64().ok()?,
        first_offset: Offset(bytes.try_get_i64().ok()?),
        records: bytes.try_get_i64().ok()?,
    })
}

fn get_position(bytes: &mut Bytes) -> Option<Option<Position>> {
    let known = bytes.try_get_u8().ok()? == 1;
    let end = Offset(bytes.try_get_i64().ok()?);
    let written_ms = bytes.try_get_i64().ok()?;
    Some(known.then_some(Position {
        start: None,
        end,
        held_back: None,
        retention: Retention::default(),
        written_ms: (written_ms >= 0).then_some(written_ms),
    }))
}
