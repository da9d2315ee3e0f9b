//! What brokers ask the leader of a partition, and what it answers, as bytes on the mesh. All numbers are
//! big-endian; the last field takes the rest.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use commitlog::Purged;
use model::{Offset, TopicId, TopicPartition};
use uuid::Uuid;

use super::Ends;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Question {
    /// One batch of an idempotent producer.
    Append(Bytes),
    Read {
        from: Offset,
        bytes_max: usize,
        /// A topic-fed queue reads. An older release ignores this.
        is_feed: bool,
    },
    Ends,
    /// Milliseconds since 1970.
    Time(i64),
    /// Deletes the records before the offset. Of level 9.
    Trim(Offset),
    /// As `Append`, answered with the batch's offset. Of level 9.
    Place(Bytes),
    /// The end of the log. Of level 9.
    Written,
    /// As `Trim`, answered when the in-sync replicas have deleted too, or with the failure. Of level 9.
    Delete(Offset),
    /// As `Time`, but a tiered record is found only as exactly as its block. Needs feature level 10.
    Near(i64),
    /// The offsets of the log, once the leader obeys this seal. Needs feature level 11.
    Sealed(Uuid),
    /// Needs feature level 11.
    Purged,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// Another leads, or this one cannot answer now.
    Again,
    Appended,
    Purged(Purged),
    /// The sequence does not go on.
    Broken,
    /// The batch can never be taken.
    Refused(String),
    /// Whole batches.
    Read(Vec<Bytes>),
    /// Also where a read was out of range.
    Ends(Ends),
    Found(Offset),
    /// As `Again`, because the object store did not give tiered records. Needs feature level 10.
    StoreFailed(String),
}

/// One-way messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Notice {
    /// To the leader: tell when consumers can read beyond this offset.
    Waiting {
        partition: TopicPartition,
        beyond: Offset,
    },
    /// From the leader.
    Moved { partition: TopicPartition },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("bytes of another broker about a partition are malformed")]
pub(super) struct Malformed;

impl From<bytes::TryGetError> for Malformed {
    fn from(_: bytes::TryGetError) -> Self {
        Self
    }
}

const APPEND: u8 = 1;
const READ: u8 = 2;
const ENDS: u8 = 3;
const TIME: u8 = 4;
const TRIM: u8 = 5;
const PLACE: u8 = 6;
const WRITTEN: u8 = 7;
const DELETE: u8 = 8;
const NEAR: u8 = 9;
const SEALED: u8 = 10;
const PURGED: u8 = 11;

const AGAIN: u8 = 0;
const APPENDED: u8 = 1;
const BROKEN: u8 = 2;
const REFUSED: u8 = 3;
const BATCHES: u8 = 4;
const RANGE: u8 = 5;
const FOUND: u8 = 6;
const STORE_FAILED: u8 = 7;
const PURGES: u8 = 8;

const WAITING: u8 = 1;
const MOVED: u8 = 2;

impl Question {
    pub(super) fn encode(&self, partition: TopicPartition) -> Bytes {
        let mut out = BytesMut::new();
        put_partition(&mut out, partition);
        match self {
            Self::Append(batch) => {
                out.put_u8(APPEND);
                out.put_slice(batch);
            }
            Self::Read {
                from,
                bytes_max,
                is_feed,
            } => {
                out.put_u8(READ);
                out.put_i64(from.0);
                out.put_u32(u32::try_from(*bytes_max).unwrap_or(u32::MAX));
                out.extend(is_feed.then_some(1));
            }
            Self::Ends => out.put_u8(ENDS),
            Self::Written => out.put_u8(WRITTEN),
            Self::Purged => out.put_u8(PURGED),
            Self::Place(batch) => {
                out.put_u8(PLACE);
                out.put_slice(batch);
            }
            Self::Trim(before) => {
                out.put_u8(TRIM);
                out.put_i64(before.0);
            }
            Self::Delete(before) => {
                out.put_u8(DELETE);
                out.put_i64(before.0);
            }
            Self::Near(timestamp) => {
                out.put_u8(NEAR);
                out.put_i64(*timestamp);
            }
            Self::Sealed(seal) => {
                out.put_u8(SEALED);
                out.put_u128(seal.as_u128());
            }
            Self::Time(timestamp) => {
                out.put_u8(TIME);
                out.put_i64(*timestamp);
            }
        }
        out.freeze()
    }

    pub(super) fn decode(mut input: Bytes) -> Result<(TopicPartition, Self), Malformed> {
        let partition = partition(&mut input)?;
        let question = match input.try_get_u8()? {
            APPEND => Self::Append(input),
            READ => Self::Read {
                from: Offset(input.try_get_i64()?),
                bytes_max: usize::try_from(input.try_get_u32()?).unwrap_or(usize::MAX),
                is_feed: input.has_remaining(),
            },
            ENDS => Self::Ends,
            WRITTEN => Self::Written,
            PURGED => Self::Purged,
            PLACE => Self::Place(input),
            TRIM => Self::Trim(Offset(input.try_get_i64()?)),
            DELETE => Self::Delete(Offset(input.try_get_i64()?)),
            NEAR => Self::Near(input.try_get_i64()?),
            SEALED => Self::Sealed(Uuid::from_u128(input.try_get_u128()?)),
            TIME => Self::Time(input.try_get_i64()?),
            _ => return Err(Malformed),
        };
        Ok((partition, question))
    }
}

impl Answer {
    pub(super) fn encode(&self) -> Bytes {
        let mut out = BytesMut::new();
        match self {
            Self::Again => out.put_u8(AGAIN),
            Self::Appended => out.put_u8(APPENDED),
            Self::Broken => out.put_u8(BROKEN),
            Self::Refused(why) => {
                out.put_u8(REFUSED);
                out.put_slice(why.as_bytes());
            }
            Self::StoreFailed(why) => {
                out.put_u8(STORE_FAILED);
                out.put_slice(why.as_bytes());
            }
            Self::Read(batches) => {
                out.reserve(1 + batches.iter().map(Bytes::len).sum::<usize>());
                out.put_u8(BATCHES);
                for batch in batches {
                    out.put_slice(batch);
                }
            }
            Self::Ends(ends) => {
                out.put_u8(RANGE);
                out.put_i64(ends.start.0);
                out.put_i64(ends.end.0);
            }
            Self::Purged(purged) => {
                out.put_u8(PURGES);
                out.put_i64(purged.below.0);
                out.put_u64(purged.digest);
            }
            Self::Found(offset) => {
                out.put_u8(FOUND);
                out.put_i64(offset.0);
            }
        }
        out.freeze()
    }

    pub(super) fn decode(mut input: Bytes) -> Result<Self, Malformed> {
        Ok(match input.try_get_u8()? {
            AGAIN => Self::Again,
            APPENDED => Self::Appended,
            BROKEN => Self::Broken,
            REFUSED => Self::Refused(String::from_utf8_lossy(&input).into_owned()),
            STORE_FAILED => Self::StoreFailed(String::from_utf8_lossy(&input).into_owned()),
            BATCHES if input.is_empty() => Self::Read(Vec::new()),
            BATCHES => Self::Read(vec![input]),
            RANGE => Self::Ends(Ends {
                start: Offset(input.try_get_i64()?),
                end: Offset(input.try_get_i64()?),
            }),
            PURGES => Self::Purged(Purged {
                below: Offset(input.try_get_i64()?),
                digest: input.try_get_u64()?,
            }),
            FOUND => Self::Found(Offset(input.try_get_i64()?)),
            _ => return Err(Malformed),
        })
    }
}

impl Notice {
    pub(super) fn encode(self) -> Bytes {
        let mut out = BytesMut::new();
        match self {
            Self::Waiting { partition, beyond } => {
                put_partition(&mut out, partition);
                out.put_u8(WAITING);
                out.put_i64(beyond.0);
            }
            Self::Moved { partition } => {
                put_partition(&mut out, partition);
                out.put_u8(MOVED);
            }
        }
        out.freeze()
    }

    pub(super) fn decode(mut input: Bytes) -> Result<Self, Malformed> {
        let partition = partition(&mut input)?;
        Ok(match input.try_get_u8()? {
            WAITING => Self::Waiting {
                partition,
                beyond: Offset(input.try_get_i64()?),
            },
            MOVED => Self::Moved { partition },
            _ => return Err(Malformed),
        })
    }
}

fn put_partition(out: &mut BytesMut, partition: TopicPartition) {
    out.put_u128(partition.topic.0.as_u128());
    out.put_i32(partition.partition);
}

fn partition(input: &mut Bytes) -> Result<TopicPartition, Malformed> {
    Ok(TopicPartition {
        topic: TopicId(Uuid::from_u128(input.try_get_u128()?)),
        partition: input.try_get_i32()?,
    })
}
