//! What sessions ask of hosts and what hosts answer. The same for a thread next door and for another
//! broker; [`request`] and [`response`] are its form on the mesh and in the shards' Raft log.

pub(crate) mod request;
pub(crate) mod response;

use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use machine::queue::{Balance, Credit, Grant};
use model::BrokerId;
use serde::{Deserialize, Serialize};

use super::codec::Malformed;
use super::fence::DeletionFence;
use super::pack::{Pack, Packed};
use super::shared_store::Copies;

/// From this level on hosts know link credit, [`Op::Modify`], the reasons of refusals, and the originals and annotations
/// of messages.
pub(crate) const LINKS_LEVEL: i16 = 10;

/// One connection, over all brokers and all restarts: each life of a broker numbers its own from a place that is
/// drawn at random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct SessionKey {
    pub broker: BrokerId,
    pub number: u64,
}

impl SessionKey {
    pub(crate) fn put(self, out: &mut BytesMut) {
        out.put_i32(self.broker.0);
        out.put_u64(self.number);
    }

    pub(crate) fn read(input: &mut Bytes) -> Result<Self, Malformed> {
        Ok(Self {
            broker: BrokerId(input.try_get_i32().map_err(|_| Malformed)?),
            number: input.try_get_u64().map_err(|_| Malformed)?,
        })
    }
}

pub use broker_queue_store::QueueId;

#[derive(Clone, Debug, PartialEq)]
pub struct Request {
    pub queue: QueueId,
    pub op: Op,
}

impl Op {
    /// Whether it speaks of deliveries that the consumer has got.
    pub(crate) fn names_deliveries(&self) -> bool {
        matches!(
            self,
            Self::Settle { .. } | Self::Modify { .. } | Self::Written { .. } | Self::Resume(..)
        )
    }
}

impl Request {
    /// What the messages take in memory that it carries.
    pub(crate) fn memory_bytes(&self) -> usize {
        match &self.op {
            Op::Publish { messages, .. } => messages.memory_bytes(),
            _ => 0,
        }
    }
}

/// How a consumer is attached. `consumer` numbers the consumers of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Resume {
    pub consumer: u32,
    /// It gets nothing more, it only holds: cancelled, or stands for gets.
    pub holding: bool,
    pub no_ack: bool,
    pub exclusive: bool,
    /// 0 = no limit.
    pub prefetch: u32,
    pub priority: i32,
    /// Milliseconds for which it may keep a delivery, 0 = as long as it likes; `None`: what the queue says. Hosts
    /// know it from level 4 of the metadata on.
    pub timeout_ms: Option<u64>,
    /// Comes back with [`Response::Resumed`]; 0 where nobody asks, as before level 4 of the metadata.
    pub token: u32,
    /// Of a consumer with link credit: what its session has counted, and the newest grant.
    pub credit: Option<Credit>,
}

/// The changes that a consumer makes to a message that it gives back.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Modification {
    pub annotations: Vec<EncodedAnnotation>,
    /// Milliseconds since 1970.
    pub retry_at_ms: Option<i64>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct EncodedAnnotation {
    pub name: String,
    /// See [`super::message::Annotations`].
    pub value: Bytes,
    /// Properties that have only the header of that name. Empty if there is no such header.
    pub header: Bytes,
}

impl EncodedAnnotation {
    /// The bytes that count against the limit. The fixed part bounds the number of annotations.
    pub(crate) fn size(&self) -> usize {
        const FIXED_BYTES: usize = 64;
        FIXED_BYTES + self.name.len() + self.value.len() + self.header.len()
    }
}

/// Why a queue has not taken a publish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The queue is at a limit.
    MaxLen,
    Unavailable,
}

impl Refusal {
    /// As RabbitMQ names it.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::MaxLen => "maxlen",
            Self::Unavailable => "unavailable",
        }
    }
}

/// How a delivery ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Ack,
    /// nack with requeue.
    Requeue,
    /// reject with requeue: a failed delivery. Hosts know it from level 4 of the metadata on.
    Fail,
    /// nack or reject without: dead-lettered, else dropped.
    Reject,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Op {
    /// The publishes of a session are numbered from 1; these from `first` on.
    Publish {
        first: u64,
        messages: Pack,
        /// Where they go to several classic queues of this broker. Not on the mesh.
        copies: Option<Arc<Copies>>,
    },
    /// Attaches; the answer goes to the call of that number.
    Consume(Resume, u64),
    /// What was under way may be lost: attaches if the host does not know the consumer, and gives back
    /// what it holds there but for these positions.
    Resume(Resume, Vec<u64>),
    /// No more deliveries; what is unacknowledged stays so.
    Cancel {
        consumer: u32,
    },
    /// The channel is gone: as cancel, and what is unacknowledged goes back.
    Leave {
        consumer: u32,
    },
    Settle {
        consumer: u32,
        positions: Vec<u64>,
        outcome: Outcome,
    },
    /// A settlement that changes the message. Only for shards.
    Modify {
        consumer: u32,
        position: u64,
        outcome: Outcome,
        modification: Box<Modification>,
    },
    /// Link credit. It is safe to repeat, and a resume makes up for its loss.
    Grant {
        consumer: u32,
        grant: Grant,
    },
    /// Deliveries written to the socket: opens the consumer's window.
    Written {
        consumer: u32,
        count: u32,
    },
    Get {
        consumer: u32,
        call: u64,
        no_ack: bool,
    },
    Purge {
        call: u64,
    },
    Stats {
        call: u64,
    },
    /// Shows up to `count` ready messages behind the first `skip`, and changes nothing. Hosts know it from level 5 of
    /// the metadata on.
    Browse {
        call: u64,
        skip: u32,
        count: u32,
    },
    /// The queue was declared again; answered as [`Op::Stats`]. Hosts know it from level 4 of the metadata on.
    Declared {
        call: u64,
    },
    /// Answered as [`Op::Stats`]. The host closes the queue if those meet the conditions. Needs level 11.
    Close {
        call: u64,
        fence: DeletionFence,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub enum Response {
    /// The host holds these as durably as the queue and the message ask.
    Confirmed {
        publishes: Vec<u64>,
    },
    /// The queue refused these (`reject-publish`) or cannot be reached.
    Refused {
        publishes: Vec<u64>,
        /// `None` below [`LINKS_LEVEL`], and where the queue is not known.
        by: Option<(QueueId, Refusal)>,
    },
    Deliver {
        consumer: u32,
        deliveries: Vec<Delivered>,
    },
    /// Last word on a consumer: after `Cancel`, or because the queue went away.
    Cancelled {
        consumer: u32,
        by_client: bool,
    },
    /// Last word on a consumer that has kept a delivery for longer than it may, in milliseconds.
    TimedOut {
        consumer: u32,
        after_ms: u64,
    },
    Called {
        call: u64,
        reply: Reply,
    },
    /// What this host delivers to the consumer from here on takes into account what it was told with the
    /// [`Resume`] of that token. Behind what it has delivered before.
    Resumed {
        consumer: u32,
        token: u32,
    },
    /// The answer to a grant, behind the deliveries that it counts.
    Balance {
        consumer: u32,
        balance: Balance,
    },
    /// Whether a consumer with link credit is the single active one.
    Activity {
        consumer: u32,
        is_active: bool,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub struct Delivered {
    pub position: u64,
    pub redelivered: bool,
    /// Deliveries that failed before, where the queue counts (quorum).
    pub delivery_count: u32,
    /// Deliveries that came back before, where the queue counts (quorum).
    pub acquired_count: u32,
    pub message: Packed,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    Consuming,
    ExclusiveInUse,
    SingleActiveConsumer,
    /// `None`: empty.
    Got(Option<(Delivered, u64)>),
    Purged(u64),
    Browsed(Vec<Delivered>),
    Stats(Stats),
    NotFound,
    Unavailable,
    /// The host has the queue, but cannot read its log.
    Crashed,
    /// The queue takes no consumer until its deletion is carried out or abandoned. Needs level 11.
    Closed {
        consumer: u32,
    },
}

/// What a queue holds now.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stats {
    pub ready: u64,
    pub unacked: u64,
    pub consumers: u32,
    pub ready_bytes: u64,
    /// Milliseconds since the message that is next came in; 0 when empty. Of the moment, as all of this:
    /// `machine::queue::Oldest` goes on.
    pub oldest_ready_age_ms: u64,
    /// Messages that wait for their time.
    pub delayed: u64,
    /// Messages that are held because one before them failed, with the same key.
    #[serde(default)]
    pub parked: u64,
    /// How many keys those have.
    #[serde(default)]
    pub parked_keys: u64,
    /// Dead letters of an at-least-once queue that no destination has confirmed yet.
    #[serde(default)]
    pub held_letters: u64,
    /// Records of its topic that a fed queue never got. 0 below level 11.
    #[serde(default)]
    pub skipped_records: u64,
}

impl Stats {
    /// All that the queue has, as RabbitMQ 4.3 counts its `messages`: also what waits for its time,
    /// is parked, or is a held dead letter.
    pub fn messages(&self) -> u64 {
        self.ready + self.unacked + self.delayed + self.parked + self.held_letters
    }
}

#[cfg(test)]
mod packing_tests;
