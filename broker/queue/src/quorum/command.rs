//! What is written to a shard's Raft log. The first byte says which, and so leaves room for versions.

use std::collections::BTreeMap;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use machine::value::Table;
use model::BrokerId;
use uuid::Uuid;

use super::arriving::Arrive;
use super::parking::{self, Resolve};
use super::retention::Recall;
use super::source::{self, Feed, Source};
use crate::codec::{self, Malformed};
use crate::ledger::call::Call;
use crate::protocol::request::Repeats;
use crate::protocol::{QueueId, Request, SessionKey, request};

/// Who sends a batch: one broker in one life, numbering its batches to this shard from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Origin {
    pub(crate) broker: BrokerId,
    /// Milliseconds since 1970 when the broker's process started, or more: later lives have larger ones. Builds up to
    /// level 3 drew any number.
    pub(crate) boot: u64,
    pub(crate) seq: u64,
}

/// Boots from here on were drawn, except for one in 65,536: they say nothing of what was first.
const DRAWN_FROM: u64 = 1 << 48;

impl Origin {
    /// The life before one that began at `boot`.
    pub(super) fn is_before(self, boot: u64) -> bool {
        boot < DRAWN_FROM && self.boot < boot
    }
}

/// The answer to a life for which another one of its broker is taken.
pub(super) fn superseded(by: u64) -> Bytes {
    let mut out = BytesMut::new();
    // Nobody is answered.
    codec::put_uint(&mut out, 0);
    out.put_u64(by);
    out.freeze()
}

/// The boot that [`superseded`] names, of what is behind the answers of a reply.
pub(crate) fn superseding(mut rest: Bytes) -> Option<u64> {
    rest.try_get_u64().ok()
}

/// By session number.
pub(crate) type Batches = Vec<(u64, Vec<Request>)>;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Command {
    Batch(Origin, Batches),
    Declare {
        queue: QueueId,
        vhost: String,
        name: String,
        arguments: Table,
    },
    Remove {
        queue: QueueId,
    },
    /// Time has passed a deadline.
    Tick,
    /// The broker has not answered for long: its consumers leave.
    Gone {
        broker: BrokerId,
    },
    /// The metadata have come to this level (`machine::metadata::feature`), so all members know it. What is
    /// below is in the log only behind this: of level 4.
    Adopt {
        level: i16,
    },
    /// What a queue goes by from now on: its arguments with those of policies.
    Configure {
        queue: QueueId,
        arguments: Table,
    },
    /// Dead letters, and from level 5 on acknowledged messages, that need not be kept any more.
    Buried {
        positions: Vec<u64>,
    },
    /// Records of a topic come into a queue.
    Feed(Feed),
    /// A queue goes on behind `records` of its topic that it never gets. Of level 11.
    Skip {
        feed: Feed,
        records: u64,
    },
    /// Queues go on elsewhere in their topics.
    Rewind(BTreeMap<QueueId, Source>),
    /// What a queue retains is delivered again. Of level 5.
    Recall(Recall),
    /// Asks what is parked in a queue, of one key or at all.
    Parked {
        queue: QueueId,
        group: Option<u64>,
    },
    /// Somebody has decided about parked keys.
    Resolve(Resolve),
    /// Every member takes a digest of its state here, to be compared. Of level 5.
    Digest,
    /// Of level 9.
    Ledger(Call),
    /// Of level 10.
    Arrive(Arrive),
    /// The restored cluster is held, or no longer. Of level 10.
    Hold {
        is_held: bool,
    },
    /// The seal was lifted, so its queue is no longer closed. Of level 11.
    Reopen {
        seal: Uuid,
    },
    /// The leader has memory for so many bytes of backlogs. Of level 11.
    Allow {
        bytes: u64,
    },
}

const BATCH: u8 = 1;
const DECLARE: u8 = 2;
const REMOVE: u8 = 3;
const TICK: u8 = 4;
const GONE: u8 = 5;
const ADOPT: u8 = 6;
const CONFIGURE: u8 = 7;
const BURIED: u8 = 8;
const FEED: u8 = 9;
const REWIND: u8 = 10;
const PARKED: u8 = 11;
const RESOLVE: u8 = 12;
const DIGEST: u8 = 13;
const RECALL: u8 = 14;
const LEDGER: u8 = 15;
const ARRIVE: u8 = 16;
const HOLD: u8 = 17;
const SKIP: u8 = 18;
const REOPEN: u8 = 19;
const ALLOW: u8 = 20;

impl Command {
    pub(crate) fn encode(&self) -> Bytes {
        let mut out = BytesMut::new();
        match self {
            Self::Batch(origin, batches) => return encode_batch(*origin, batches),
            Self::Declare {
                queue,
                vhost,
                name,
                arguments,
            } => {
                out.put_u8(DECLARE);
                codec::put_uint(&mut out, *queue);
                codec::put_bytes(&mut out, vhost.as_bytes());
                codec::put_bytes(&mut out, name.as_bytes());
                put_arguments(&mut out, arguments);
            }
            Self::Remove { queue } => {
                out.put_u8(REMOVE);
                codec::put_uint(&mut out, *queue);
            }
            Self::Digest => out.put_u8(DIGEST),
            Self::Ledger(call) => {
                out.put_u8(LEDGER);
                call.put(&mut out);
            }
            Self::Arrive(arrive) => {
                out.put_u8(ARRIVE);
                arrive.put(&mut out);
            }
            Self::Hold { is_held } => out.put_slice(&[HOLD, u8::from(*is_held)]),
            Self::Allow { bytes } => {
                out.put_u8(ALLOW);
                codec::put_uint(&mut out, *bytes);
            }
            Self::Reopen { seal } => {
                out.put_u8(REOPEN);
                out.put_u128(seal.as_u128());
            }
            Self::Tick => out.put_u8(TICK),
            Self::Gone { broker } => {
                out.put_u8(GONE);
                out.put_i32(broker.0);
            }
            Self::Adopt { level } => {
                out.put_u8(ADOPT);
                out.put_i16(*level);
            }
            Self::Configure { queue, arguments } => {
                out.put_u8(CONFIGURE);
                codec::put_uint(&mut out, *queue);
                put_arguments(&mut out, arguments);
            }
            Self::Buried { positions } => {
                out.put_u8(BURIED);
                codec::put_positions(&mut out, positions);
            }
            Self::Feed(feed) => {
                out.put_u8(FEED);
                source::put_feed(&mut out, feed);
            }
            Self::Skip { feed, records } => {
                out.put_u8(SKIP);
                source::put_feed(&mut out, feed);
                codec::put_uint(&mut out, *records);
            }
            Self::Rewind(sources) => {
                out.put_u8(REWIND);
                source::put_sources(&mut out, sources);
            }
            Self::Recall(recall) => {
                out.put_u8(RECALL);
                recall.put(&mut out);
            }
            Self::Parked { queue, group } => {
                out.put_u8(PARKED);
                codec::put_uint(&mut out, *queue);
                parking::put_group(&mut out, *group);
            }
            Self::Resolve(resolve) => {
                out.put_u8(RESOLVE);
                parking::put_resolve(&mut out, resolve);
            }
        }
        out.freeze()
    }

    pub(crate) fn decode(mut input: Bytes) -> Result<Self, Malformed> {
        Ok(match codec::byte(&mut input)? {
            BATCH => {
                let (broker, boot) = {
                    let key = SessionKey::read(&mut input)?;
                    (key.broker, key.number)
                };
                let seq = codec::uint(&mut input)?;
                let mut batches = Vec::new();
                for _ in 0..codec::count(&mut input)? {
                    let session = codec::uint(&mut input)?;
                    batches.push((session, request::requests(&mut input)?));
                }
                Self::Batch(Origin { broker, boot, seq }, batches)
            }
            DECLARE => Self::Declare {
                queue: codec::uint(&mut input)?,
                vhost: text(&mut input)?,
                name: text(&mut input)?,
                arguments: arguments(&mut input)?,
            },
            REMOVE => Self::Remove {
                queue: codec::uint(&mut input)?,
            },
            DIGEST => Self::Digest,
            TICK => Self::Tick,
            HOLD => Self::Hold {
                is_held: codec::byte(&mut input)? != 0,
            },
            ALLOW => Self::Allow {
                bytes: codec::uint(&mut input)?,
            },
            REOPEN => Self::Reopen {
                seal: Uuid::from_u128(input.try_get_u128().map_err(|_| Malformed)?),
            },
            LEDGER => Self::Ledger(Call::parse(&mut input)?),
            ARRIVE => Self::Arrive(Arrive::parse(&mut input)?),
            GONE => {
                let key = input.get(..4).and_then(|four| four.try_into().ok());
                let broker = i32::from_be_bytes(key.ok_or(Malformed)?);
                Self::Gone {
                    broker: BrokerId(broker),
                }
            }
            ADOPT => Self::Adopt {
                level: input.try_get_i16().map_err(|_| Malformed)?,
            },
            CONFIGURE => Self::Configure {
                queue: codec::uint(&mut input)?,
                arguments: arguments(&mut input)?,
            },
            BURIED => Self::Buried {
                positions: codec::positions(&mut input)?,
            },
            FEED => Self::Feed(source::feed(&mut input)?),
            SKIP => Self::Skip {
                feed: source::feed(&mut input)?,
                records: codec::uint(&mut input)?,
            },
            REWIND => Self::Rewind(source::sources(&mut input)?),
            RECALL => Self::Recall(Recall::parse(&mut input)?),
            PARKED => Self::Parked {
                queue: codec::uint(&mut input)?,
                group: parking::group(&mut input)?,
            },
            RESOLVE => Self::Resolve(parking::resolve(&mut input)?),
            _ => return Err(Malformed),
        })
    }
}

pub(crate) fn encode_batch(origin: Origin, batches: &Batches) -> Bytes {
    encode_batch_with(origin, batches, Repeats::Copied)
}

pub(crate) fn encode_batch_with(origin: Origin, batches: &Batches, repeats: Repeats) -> Bytes {
    let mut out = BytesMut::new();
    out.put_u8(BATCH);
    let key = SessionKey {
        broker: origin.broker,
        number: origin.boot,
    };
    key.put(&mut out);
    codec::put_uint(&mut out, origin.seq);
    codec::put_uint(&mut out, batches.len() as u64);
    for (session, requests) in batches {
        codec::put_uint(&mut out, *session);
        request::put_requests(&mut out, requests, repeats);
    }
    out.freeze()
}

fn put_arguments(out: &mut BytesMut, arguments: &Table) {
    // A table of plain values always serialises.
    let arguments = serde_json::to_vec(arguments).unwrap_or_default();
    codec::put_bytes(out, &arguments);
}

fn arguments(input: &mut Bytes) -> Result<Table, Malformed> {
    let arguments = codec::bytes(input)?;
    serde_json::from_slice(&arguments).map_err(|_| Malformed)
}

fn text(input: &mut Bytes) -> Result<String, Malformed> {
    let bytes = codec::bytes(input)?;
    String::from_utf8(bytes.to_vec()).map_err(|_| Malformed)
}
