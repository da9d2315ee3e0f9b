//! The messages of [`broker_peer::Service::Shares`]. An empty answer means that the broker cannot answer now.

use broker_coordinator_machine::share::{
    Command, Fence, HeldCount, Page, Reply, StateBatch, Stored, StoredState, Summary,
};
use broker_coordinator_machine::{GroupId, ShareGroupStatus};
use broker_peer::{Decode, Encode, Service};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use model::{Epoch, TopicId, TopicPartition};
use uuid::Uuid;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Question {
    /// To the leader of the group's partition of `__share_group_state`.
    Store(Command),
    /// To the group's coordinator.
    Status,
    /// To every broker: the group's state was altered or deleted.
    Unload,
    /// To the leader of a partition: a [`crate::parked::Request`] in JSON.
    Held(TopicPartition, Bytes),
}

/// A question about a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Request(pub(crate) GroupId, pub(crate) Question);

impl broker_peer::Question for Request {
    const SERVICE: Service = Service::Shares;
    type Codec = Fields;
}

/// The codec of this service.
pub(crate) struct Fields;

impl<T: Field> Encode<T> for Fields {
    fn encode(value: &T) -> Bytes {
        value.encode()
    }
}

impl<T: Field> Decode<T> for Fields {
    fn decode(bytes: Bytes) -> Option<T> {
        T::decode(bytes)
    }
}

/// A value that crosses the mesh.
pub(crate) trait Field: Sized {
    fn put(&self, out: &mut BytesMut);
    fn get(bytes: &mut Bytes) -> Option<Self>;

    fn encode(&self) -> Bytes {
        let mut out = BytesMut::with_capacity(128);
        self.put(&mut out);
        out.freeze()
    }

    fn decode(mut bytes: Bytes) -> Option<Self> {
        Self::get(&mut bytes)
    }
}

/// Writes its arguments in order.
macro_rules! put {
    ($out:ident: $($field:expr),+) => {{ $($field.put($out);)+ }};
}

macro_rules! numbers {
    ($($kind:ty: $put:ident $get:ident),+) => {$(
        impl Field for $kind {
            fn put(&self, out: &mut BytesMut) {
                out.$put(*self);
            }

            fn get(bytes: &mut Bytes) -> Option<Self> {
                bytes.$get().ok()
            }
        }
    )+};
}

numbers!(i8: put_i8 try_get_i8, i16: put_i16 try_get_i16, i32: put_i32 try_get_i32, i64: put_i64 try_get_i64);

/// Structs whose fields follow each other.
macro_rules! structs {
    ($($kind:ident { $($field:ident),+ }),+) => {$(
        impl Field for $kind {
            fn put(&self, out: &mut BytesMut) {
                put!(out: $(self.$field),+);
            }

            fn get(bytes: &mut Bytes) -> Option<Self> {
                Some(Self { $($field: get(bytes)?),+ })
            }
        }
    )+};
}

structs!(
    TopicPartition { topic, partition },
    Fence {
        state_epoch,
        leader_epoch
    },
    StateBatch {
        first,
        last,
        state,
        deliveries
    },
    Stored { start, batches },
    Page {
        first,
        records,
        parked_keys,
        bytes
    },
    HeldCount {
        partition,
        records,
        parked_keys
    },
    Summary {
        partition,
        leader_epoch,
        start,
        complete
    }
);

fn get<T: Field>(bytes: &mut Bytes) -> Option<T> {
    T::get(bytes)
}

impl Field for Request {
    fn put(&self, out: &mut BytesMut) {
        put!(out: self.0, self.1);
    }

    fn get(bytes: &mut Bytes) -> Option<Self> {
        Some(Self(get(bytes)?, get(bytes)?))
    }
}

impl Field for () {
    fn put(&self, _: &mut BytesMut) {}

    fn get(_: &mut Bytes) -> Option<Self> {
        Some(())
    }
}

impl<A: Field, B: Field> Field for (A, B) {
    fn put(&self, out: &mut BytesMut) {
        put!(out: self.0, self.1);
    }

    fn get(bytes: &mut Bytes) -> Option<Self> {
        Some((get(bytes)?, get(bytes)?))
    }
}

impl<T: Field> Field for Vec<T> {
    fn put(&self, out: &mut BytesMut) {
        out.put_u64(self.len() as u64);
        self.iter().for_each(|item| item.put(out));
    }

    fn get(bytes: &mut Bytes) -> Option<Self> {
        // Collecting into an `Option` reserves nothing for the stated count.
        (0..bytes.try_get_u64().ok()?).map(|_| get(bytes)).collect()
    }
}

impl<T: Field> Field for Option<T> {
    fn put(&self, out: &mut BytesMut) {
        out.put_u8(self.is_some().into());
        self.iter().for_each(|item| item.put(out));
    }

    fn get(bytes: &mut Bytes) -> Option<Self> {
        match bytes.try_get_u8().ok()? {
            0 => Some(None),
            _ => get(bytes).map(Some),
        }
    }
}

impl Field for Bytes {
    fn put(&self, out: &mut BytesMut) {
        out.put_u64(self.len() as u64);
        out.put_slice(self);
    }

    /// Copies, so that a page which is kept does not keep the buffer that it came in.
    fn get(bytes: &mut Bytes) -> Option<Self> {
        let len = usize::try_from(bytes.try_get_u64().ok()?).ok()?;
        let copy = Self::copy_from_slice(bytes.get(..len)?);
        bytes.advance(len);
        Some(copy)
    }
}

impl Field for GroupId {
    fn put(&self, out: &mut BytesMut) {
        out.put_u64(self.len() as u64);
        out.put_slice(self.as_bytes());
    }

    fn get(bytes: &mut Bytes) -> Option<Self> {
        let len = usize::try_from(bytes.try_get_u64().ok()?).ok()?;
        let group = std::str::from_utf8(bytes.get(..len)?).ok()?.into();
        bytes.advance(len);
        Some(group)
    }
}

impl Field for TopicId {
    fn put(&self, out: &mut BytesMut) {
        out.put_u128(self.0.as_u128());
    }

    fn get(bytes: &mut Bytes) -> Option<Self> {
        Some(Self(Uuid::from_u128(bytes.try_get_u128().ok()?)))
    }
}

impl Field for Epoch {
    fn put(&self, out: &mut BytesMut) {
        self.0.put(out);
    }

    fn get(bytes: &mut Bytes) -> Option<Self> {
        get(bytes).map(Self)
    }
}

impl Field for StoredState {
    fn put(&self, out: &mut BytesMut) {
        out.put_i8(*self as i8);
    }

    fn get(bytes: &mut Bytes) -> Option<Self> {
        get(bytes).map(Self::from_number)
    }
}

impl Field for ShareGroupStatus {
    fn put(&self, out: &mut BytesMut) {
        out.put_i8(match self {
            Self::Absent => 0,
            Self::OtherType => 1,
            Self::Empty => 2,
            Self::HasMembers => 3,
        });
    }

    fn get(bytes: &mut Bytes) -> Option<Self> {
        Some(match get::<i8>(bytes)? {
            0 => Self::Absent,
            1 => Self::OtherType,
            2 => Self::Empty,
            3 => Self::HasMembers,
            _ => return None,
        })
    }
}

impl Field for Question {
    fn put(&self, out: &mut BytesMut) {
        match self {
            Self::Status => put!(out: 0_i8),
            Self::Unload => put!(out: 1_i8),
            Self::Store(Command::Open {
                partition,
                leader_epoch,
                topic_partitions,
            }) => {
                put!(out: 2_i8, partition, leader_epoch, topic_partitions.unwrap_or(0));
            }
            Self::Store(Command::Write {
                partition,
                fence,
                sequence,
                stored,
            }) => {
                put!(out: 3_i8, partition, fence, sequence, stored);
            }
            Self::Store(Command::Alter(starts)) => put!(out: 4_i8, starts),
            Self::Store(Command::DeleteTopics(topics)) => put!(out: 5_i8, topics),
            Self::Store(Command::DeleteGroup) => put!(out: 6_i8),
            Self::Store(Command::Describe) => put!(out: 7_i8),
            Self::Store(Command::WritePages {
                partition,
                fence,
                sequence,
                stored,
                pages,
            }) => put!(out: 8_i8, partition, fence, sequence, stored, pages),
            Self::Store(Command::ReadPages(partition, from)) => put!(out: 9_i8, partition, from),
            Self::Store(Command::CountHeld) => put!(out: 10_i8),
            Self::Held(partition, request) => put!(out: 11_i8, partition, request),
        }
    }

    fn get(bytes: &mut Bytes) -> Option<Self> {
        Some(Self::Store(match get::<i8>(bytes)? {
            0 => return Some(Self::Status),
            1 => return Some(Self::Unload),
            2 => Command::Open {
                partition: get(bytes)?,
                leader_epoch: get(bytes)?,
                topic_partitions: Some(get(bytes)?).filter(|count| *count > 0),
            },
            3 => Command::Write {
                partition: get(bytes)?,
                fence: get(bytes)?,
                sequence: get(bytes)?,
                stored: get(bytes)?,
            },
            4 => Command::Alter(get(bytes)?),
            5 => Command::DeleteTopics(get(bytes)?),
            6 => Command::DeleteGroup,
            7 => Command::Describe,
            8 => Command::WritePages {
                partition: get(bytes)?,
                fence: get(bytes)?,
                sequence: get(bytes)?,
                stored: get(bytes)?,
                pages: get(bytes)?,
            },
            9 => Command::ReadPages(get(bytes)?, get(bytes)?),
            10 => Command::CountHeld,
            11 => return Some(Self::Held(get(bytes)?, get(bytes)?)),
            _ => return None,
        }))
    }
}

impl Field for Reply {
    fn put(&self, out: &mut BytesMut) {
        match self {
            Self::Done => put!(out: 0_i8),
            Self::Opened(fence, stored, created_ms) => put!(out: 1_i8, fence, stored, created_ms),
            Self::Absent => put!(out: 2_i8),
            Self::FencedLeader => put!(out: 3_i8),
            Self::FencedState => put!(out: 4_i8),
            Self::Partitions(summaries) => put!(out: 5_i8, summaries),
            Self::Pages(pages) => put!(out: 6_i8, pages),
            Self::Held(counts) => put!(out: 7_i8, counts),
        }
    }

    fn get(bytes: &mut Bytes) -> Option<Self> {
        Some(match get::<i8>(bytes)? {
            0 => Self::Done,
            1 => Self::Opened(get(bytes)?, get(bytes)?, get(bytes)?),
            2 => Self::Absent,
            3 => Self::FencedLeader,
            4 => Self::FencedState,
            5 => Self::Partitions(get(bytes)?),
            6 => Self::Pages(get(bytes)?),
            7 => Self::Held(get(bytes)?),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round_trip<T: Field + PartialEq + std::fmt::Debug>(value: T) {
        let bytes = value.encode();
        for len in 0..bytes.len() {
            assert_eq!(
                T::decode(bytes.slice(..len)),
                None,
                "{len} bytes of {value:?}"
            );
        }
        assert_eq!(T::decode(bytes), Some(value));
    }

    #[test]
    fn every_message_is_read_back_and_no_part_of_one_is() {
        let partition = TopicPartition {
            topic: TopicId(Uuid::from_u128(9)),
            partition: 3,
        };
        let (leader_epoch, start) = (Epoch(4), 5);
        let fence = Fence {
            state_epoch: 7,
            leader_epoch,
        };
        let batch = StateBatch {
            first: 6,
            last: 8,
            state: StoredState::Archiving,
            deliveries: 2,
        };
        let stored = Stored {
            start,
            batches: vec![batch],
        };
        let commands = [
            Command::Open {
                partition,
                leader_epoch,
                topic_partitions: Some(1),
            },
            Command::Write {
                partition,
                fence,
                sequence: -2,
                stored: stored.clone(),
            },
            Command::Alter(vec![(partition, start)]),
            Command::DeleteTopics(vec![partition.topic]),
            Command::DeleteGroup,
            Command::Describe,
            Command::CountHeld,
            Command::ReadPages(partition, 2),
            Command::WritePages {
                partition,
                fence,
                sequence: 1,
                stored: Some(stored.clone()),
                pages: vec![Page {
                    first: 300,
                    records: 1,
                    parked_keys: 1,
                    bytes: "page".into(),
                }],
            },
        ];
        for question in commands
            .map(Question::Store)
            .into_iter()
            .chain([Question::Status, Question::Unload])
        {
            round_trip(Request(GroupId::from("billing"), question));
        }
        let summary = Summary {
            partition,
            leader_epoch,
            start,
            complete: 1,
        };
        let opened = Reply::Opened(fence, stored, 1_000);
        for reply in [
            Reply::Done,
            opened,
            Reply::Absent,
            Reply::FencedLeader,
            Reply::FencedState,
            Reply::Partitions(vec![summary]),
        ] {
            round_trip(reply);
        }
    }
}
