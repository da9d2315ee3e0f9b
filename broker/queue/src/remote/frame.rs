//! Frames of [`broker_peer::Service::Queue`].

use bytes::{Buf, BufMut, Bytes, BytesMut};
use model::{BrokerId, ShardId};
use uuid::Uuid;

use super::pusher::Push;
use crate::codec::{self, Malformed};
use crate::pressure::Shortage;
use crate::protocol::request::Repeats;
use crate::protocol::{QueueId, request, response};
use crate::quorum::command::Batches;

pub(super) enum Frame {
    /// A command for whoever leads the shard; answered by a [`Proposed`].
    Shard(ShardId, Bytes),
    /// Requests for classic queues of the receiver.
    Classic(Batches),
    /// Responses for sessions of the receiver.
    Push(Vec<Push>),
    /// Something the sender said may be lost.
    Resync,
    /// What the sender is short of, from now on.
    Shortage(Option<Shortage>),
    /// Asks for the digest that the receiver took of a shard at an index; answered with it, or with nothing.
    Digest(ShardId, u64),
    /// Answered with a byte when the receiver knows where a queue of a shard begins in its topic, or with nothing.
    Beginning(ShardId, QueueId),
    /// Asks the receiver to salvage one of its classic queues; answered with the result as JSON.
    Salvage(QueueId),
    /// From the home of a classic queue that moves, see [`crate::moving::wire`].
    Move(Bytes),
    /// Asks for the receiver's consumers of a stream that has this seal. Needs level 11.
    Consumers(QueueId, Uuid),
}

/// What became of a command.
pub(crate) enum Proposed {
    /// Applied, with the shard's reply.
    Applied(Bytes),
    /// Without effect here: ask this one, if named.
    Elsewhere(Option<BrokerId>),
    /// It may still be applied.
    Unknown,
    /// Without effect, and will be each time: too large for the shard's log, or its leader cannot read it.
    Never,
}

const SHARD: u8 = 1;
const CLASSIC: u8 = 2;
const PUSH: u8 = 3;
const RESYNC: u8 = 4;
const SHORTAGE: u8 = 5;
const DIGEST: u8 = 6;
const BEGINNING: u8 = 7;
const SALVAGE: u8 = 8;
const MOVE: u8 = 9;
const CONSUMERS: u8 = 10;

impl Frame {
    /// Encodes [`Self::Classic`] without taking the batches.
    pub(super) fn encode_classic(batches: &Batches, repeats: Repeats) -> Bytes {
        let mut out = BytesMut::new();
        out.put_u8(CLASSIC);
        codec::put_uint(&mut out, batches.len() as u64);
        for (session, requests) in batches {
            codec::put_uint(&mut out, *session);
            request::put_requests(&mut out, requests, repeats);
        }
        out.freeze()
    }

    pub(super) fn encode(&self) -> Bytes {
        let mut out = BytesMut::new();
        match self {
            Self::Shard(shard, command) => {
                out.reserve(command.len() + 8);
                out.put_u8(SHARD);
                out.put_u32(shard.0);
                out.put_slice(command);
            }
            Self::Classic(batches) => return Self::encode_classic(batches, Repeats::Copied),
            Self::Push(pushes) => {
                out.put_u8(PUSH);
                codec::put_uint(&mut out, pushes.len() as u64);
                for push in pushes {
                    codec::put_uint(&mut out, push.session);
                    response::put_responses(&mut out, &push.responses);
                }
            }
            Self::Digest(shard, index) => {
                out.put_u8(DIGEST);
                out.put_u32(shard.0);
                codec::put_uint(&mut out, *index);
            }
            Self::Beginning(shard, queue) => {
                out.put_u8(BEGINNING);
                out.put_u32(shard.0);
                codec::put_uint(&mut out, *queue);
            }
            Self::Salvage(queue) => {
                out.put_u8(SALVAGE);
                codec::put_uint(&mut out, *queue);
            }
            Self::Move(call) => {
                out.reserve(call.len() + 1);
                out.put_u8(MOVE);
                out.put_slice(call);
            }
            Self::Consumers(queue, seal) => {
                out.put_u8(CONSUMERS);
                codec::put_uint(&mut out, *queue);
                out.put_u128(seal.as_u128());
            }
            Self::Resync => out.put_u8(RESYNC),
            Self::Shortage(shortage) => {
                out.put_u8(SHORTAGE);
                out.put_u8(Shortage::to_bits(*shortage));
            }
        }
        out.freeze()
    }

    pub(super) fn decode(mut input: Bytes) -> Result<Self, Malformed> {
        Ok(match codec::byte(&mut input)? {
            SHARD => {
                let shard = ShardId(input.try_get_u32().map_err(|_| Malformed)?);
                Self::Shard(shard, input)
            }
            CLASSIC => {
                let mut batches = Vec::new();
                for _ in 0..codec::count(&mut input)? {
                    let session = codec::uint(&mut input)?;
                    batches.push((session, request::requests(&mut input)?));
                }
                Self::Classic(batches)
            }
            PUSH => {
                let mut pushes = Vec::new();
                for _ in 0..codec::count(&mut input)? {
                    pushes.push(Push {
                        session: codec::uint(&mut input)?,
                        responses: response::responses(&mut input)?,
                    });
                }
                Self::Push(pushes)
            }
            DIGEST => {
                let shard = ShardId(input.try_get_u32().map_err(|_| Malformed)?);
                Self::Digest(shard, codec::uint(&mut input)?)
            }
            BEGINNING => {
                let shard = ShardId(input.try_get_u32().map_err(|_| Malformed)?);
                Self::Beginning(shard, codec::uint(&mut input)?)
            }
            SALVAGE => Self::Salvage(codec::uint(&mut input)?),
            MOVE => Self::Move(input),
            CONSUMERS => {
                let queue = codec::uint(&mut input)?;
                let seal = input.try_get_u128().map_err(|_| Malformed)?;
                Self::Consumers(queue, Uuid::from_u128(seal))
            }
            RESYNC => Self::Resync,
            SHORTAGE => Self::Shortage(Shortage::of_bits(codec::byte(&mut input)?)),
            _ => return Err(Malformed),
        })
    }
}

impl Proposed {
    pub(super) fn encode(self) -> Bytes {
        let mut out = BytesMut::new();
        match self {
            Self::Applied(reply) => {
                out.put_u8(1);
                out.put_slice(&reply);
            }
            Self::Elsewhere(hint) => {
                out.put_u8(2);
                out.put_i32(hint.map_or(-1, |broker| broker.0));
            }
            Self::Unknown => out.put_u8(3),
            Self::Never => out.put_u8(4),
        }
        out.freeze()
    }

    pub(super) fn decode(mut input: Bytes) -> Result<Self, Malformed> {
        Ok(match codec::byte(&mut input)? {
            1 => Self::Applied(input),
            2 => {
                let hint = input.try_get_i32().map_err(|_| Malformed)?;
                Self::Elsewhere((hint >= 0).then_some(BrokerId(hint)))
            }
            3 => Self::Unknown,
            4 => Self::Never,
            _ => return Err(Malformed),
        })
    }
}
