//! The commands of ledgers in a shard's log, and their replies. They need level 9. A new variant goes last.

use bytes::{Bytes, BytesMut};
use machine::ledger::{
    Claimed, Decision, Entry, Event, Failure, KeptResult, Key, Place, Retry, Token, Uncertain,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::codec::{self, Malformed};
use crate::message::Message;
use crate::protocol::QueueId;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Call {
    pub(crate) ledger: QueueId,
    pub(crate) request: Request,
    /// Stamped.
    pub(crate) messages: Vec<Message>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Request {
    Status,
    Receipt(Key),
    Resolve {
        key: Key,
        happened: bool,
        remark: String,
    },
    /// Of the one message.
    Claim {
        token: Token,
        lease_ms: i64,
    },
    Confirm {
        key: Key,
        token: Token,
        result: Option<String>,
    },
    Release {
        key: Key,
        token: Token,
    },
    /// Offers the messages in order, and stops at an uncertain key or a full queue. Nothing is set aside.
    Replay {
        is_dry_run: bool,
    },
    JournalWritten {
        end: u64,
    },
    InboxWritten {
        partition: u32,
        end: u64,
    },
    /// The group has committed these records of its inbox.
    Committed {
        partition: u32,
        from: u64,
        to: u64,
        events: Vec<Event>,
    },
    /// This request and the later ones need level 10.
    Failed(Vec<Failure>),
    /// An ordered group has handled these events.
    Succeeded(Vec<Event>),
    /// The group has committed its retry inbox up to `end`.
    Retried {
        end: Place,
        events: Vec<Retry>,
    },
    Result(Key),
    /// Frees the key of a pending event of a group.
    Abandon(Event),
}

/// An empty reply says that the shard lacks the ledger.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Answer {
    Done(bool),
    Status(Status),
    Entry(Option<Entry>),
    Claimed(Claimed),
    Decisions(Vec<Decision>),
    Offset(u64),
    Result(Option<KeptResult>),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Status {
    pub(crate) revision: u64,
    pub(crate) receipts: u64,
    pub(crate) pending: u64,
    pub(crate) uncertain: u64,
    pub(crate) refused: u64,
    pub(crate) counts: [u64; 5],
    pub(crate) complete_since_ms: Option<i64>,
    pub(crate) first_uncertain: Vec<Uncertain>,
}

impl Call {
    pub(crate) fn put(&self, out: &mut BytesMut) {
        codec::put_uint(out, self.ledger);
        codec::put_bytes(out, &encode(&self.request));
        codec::put_uint(out, self.messages.len() as u64);
        for message in &self.messages {
            codec::message::put_message(out, message);
        }
    }

    pub(crate) fn parse(input: &mut Bytes) -> Result<Self, Malformed> {
        Ok(Self {
            ledger: codec::uint(input)?,
            request: decode(&codec::bytes(input)?)?,
            messages: (0..codec::count(input)?)
                .map(|_| codec::message::message(input))
                .collect::<Result<_, _>>()?,
        })
    }
}

pub(crate) fn encode(value: &impl Serialize) -> Vec<u8> {
    let mut encoded = Vec::with_capacity(128);
    // Only a sequence of unknown length fails, and these types have none.
    postcard::to_extend(value, &mut encoded).unwrap_or_default();
    encoded
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Malformed> {
    postcard::from_bytes(bytes).map_err(|_| Malformed)
}
