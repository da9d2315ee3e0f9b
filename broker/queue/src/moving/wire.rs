//! The calls between brokers that move a queue, as bytes. Needs level 9.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use machine::metadata::image::Queue;

use crate::codec::{self, Malformed, byte, count, message, put_bytes, put_uint, uint};
use crate::pack::Packs;
use crate::protocol::QueueId;
use crate::store::copy::{Copied, Part};

/// Names one attempt to move one queue.
#[derive(Debug, PartialEq)]
pub(super) struct Subject {
    pub(super) vhost: String,
    pub(super) name: String,
    pub(super) id: QueueId,
    pub(super) attempt: u64,
}

#[derive(Debug, PartialEq)]
pub(super) enum Call {
    /// To every broker: hold back requests for the queue. Answered when those sent before have been answered.
    Hold,
    /// To the target: how long does the next part have to wait?
    Pause,
    Copy(Piece),
    /// To the home: answered when its metadata show the end of the attempt, so that the queue is not frozen any more.
    AwaitEnd,
    /// To a member of a conversion's shard: has its disk room for so many bytes? Needs level 10.
    Room {
        bytes: u64,
    },
    /// To the home, about any attempt: fails with the cause of the last failure, if there is one. Needs level 10.
    LastFailure,
    /// To every broker: fails while a replay there takes messages from the queue. Needs level 10.
    NoReplay,
}

/// The pieces that the target receives, in this order.
#[derive(Debug, PartialEq)]
pub(crate) enum Piece {
    /// About so many bytes follow.
    Begin { bytes: u64 },
    /// `syncs`: the answer waits until the disk has all so far.
    Messages { part: Part, syncs: bool },
    /// The next bytes of the queue's state. The answer to the last waits until the disk has the whole queue.
    State { bytes: Bytes, is_last: bool },
}

/// Milliseconds that the next part has to wait, or why the call has failed. Sent as JSON.
pub(super) type Answer = Result<u64, String>;

const HOLD: u8 = 1;
const PAUSE: u8 = 2;
const BEGIN: u8 = 3;
const MESSAGES: u8 = 4;
const STATE: u8 = 5;
const AWAIT_END: u8 = 6;
const ROOM: u8 = 7;
const LAST_FAILURE: u8 = 8;
const NO_REPLAY: u8 = 9;

/// Bytes of a copied message beside its encoding, at most.
const COPIED_BYTES: usize = 18;

impl Piece {
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Begin { .. } => 0,
            Self::Messages { part, .. } => part.bytes(),
            Self::State { bytes, .. } => bytes.len(),
        }
    }
}

pub(super) fn encode(queue: &Queue, call: &Call) -> Bytes {
    let mut out = BytesMut::new();
    put_bytes(&mut out, queue.vhost.as_bytes());
    put_bytes(&mut out, queue.name.as_bytes());
    put_uint(&mut out, queue.id);
    put_uint(&mut out, queue.move_attempt);
    match call {
        Call::Hold => out.put_u8(HOLD),
        Call::AwaitEnd => out.put_u8(AWAIT_END),
        Call::Pause => out.put_u8(PAUSE),
        Call::LastFailure => out.put_u8(LAST_FAILURE),
        Call::NoReplay => out.put_u8(NO_REPLAY),
        Call::Room { bytes } => {
            out.put_u8(ROOM);
            put_uint(&mut out, *bytes);
        }
        Call::Copy(Piece::Begin { bytes }) => {
            out.put_u8(BEGIN);
            put_uint(&mut out, *bytes);
        }
        Call::Copy(Piece::Messages { part, syncs }) => {
            out.put_slice(&[MESSAGES, u8::from(*syncs)]);
            put_uint(&mut out, part.needed_from);
            put_uint(&mut out, part.messages.len() as u64);
            out.reserve(part.bytes() + part.messages.len() * COPIED_BYTES);
            for copied in &part.messages {
                put_uint(&mut out, copied.position);
                out.put_i64(copied.time_ms);
                out.put_slice(copied.message.encoded());
            }
        }
        Call::Copy(Piece::State { bytes, is_last }) => {
            out.put_slice(&[STATE, u8::from(*is_last)]);
            out.put_slice(bytes);
        }
    }
    out.freeze()
}

pub(super) fn decode(mut input: Bytes) -> Result<(Subject, Call), Malformed> {
    let subject = Subject {
        vhost: text(&mut input)?,
        name: text(&mut input)?,
        id: uint(&mut input)?,
        attempt: uint(&mut input)?,
    };
    let call = match byte(&mut input)? {
        HOLD => Call::Hold,
        AWAIT_END => Call::AwaitEnd,
        PAUSE => Call::Pause,
        LAST_FAILURE => Call::LastFailure,
        NO_REPLAY => Call::NoReplay,
        ROOM => Call::Room {
            bytes: uint(&mut input)?,
        },
        BEGIN => Call::Copy(Piece::Begin {
            bytes: uint(&mut input)?,
        }),
        MESSAGES => Call::Copy(Piece::Messages {
            syncs: byte(&mut input)? != 0,
            part: part(&mut input)?,
        }),
        STATE => Call::Copy(Piece::State {
            is_last: byte(&mut input)? != 0,
            bytes: input,
        }),
        _ => return Err(Malformed),
    };
    Ok((subject, call))
}

fn text(input: &mut Bytes) -> Result<String, Malformed> {
    String::from_utf8(codec::bytes(input)?.to_vec()).map_err(|_| Malformed)
}

fn part(input: &mut Bytes) -> Result<Part, Malformed> {
    let needed_from = uint(input)?;
    let mut packs = Packs::default();
    for _ in 0..count(input)? {
        let beside = (uint(input)?, input.try_get_i64().map_err(|_| Malformed)?);
        message::pass(input, |envelope, body| packs.push(beside, envelope, body))?;
    }
    let mut messages = Vec::with_capacity(packs.len());
    packs.finish(|(position, time_ms), message| {
        messages.push(Copied {
            position,
            time_ms,
            message,
        });
    });
    Ok(Part {
        messages,
        needed_from,
    })
}
