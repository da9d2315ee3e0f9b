//! What sessions ask, as bytes.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use machine::metadata::feature::Level;
use machine::queue::{Ask, Credit, Grant};

use crate::codec::{
    Malformed, byte, bytes, count, message, positions, put_bytes, put_positions, put_uint, uint,
    uint32,
};
use crate::fence::DeletionFence;
use crate::pack::{Pack, Packer};
use crate::protocol::{EncodedAnnotation, Modification, Op, Outcome, QueueId, Request, Resume};

const PUBLISH: u8 = 1;
/// Publishes the message of the request before it. Of [`REPEATS_LEVEL`].
const REPEAT: u8 = 16;

const REPEATS_LEVEL: Level = Level(11);

/// How a large message is encoded for its second and later queues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Repeats {
    Copied,
    Referred,
}

impl Repeats {
    pub(crate) fn at(level: Level) -> Self {
        match level >= REPEATS_LEVEL {
            true => Self::Referred,
            false => Self::Copied,
        }
    }

    /// The number of the publish, if `requests[at]` is encoded as a [`REPEAT`].
    #[inline]
    fn of(self, requests: &[Request], at: usize) -> Option<u64> {
        let publish = |at: usize| match &requests.get(at)?.op {
            Op::Publish {
                first, messages, ..
            } => Some((*first, messages)),
            _ => None,
        };
        let ((number, messages), (_, before)) = (publish(at)?, publish(at.checked_sub(1)?)?);
        let is_repeat = messages.is(before) && messages.identity().is_some();
        (is_repeat && self == Self::Referred).then_some(number)
    }
}

/// Bytes of a publish beside its message, at most.
const PUBLISH_BYTES: usize = 21;

/// Each message of a pack is a request of its own here.
pub(crate) fn put_requests(out: &mut BytesMut, requests: &[Request], repeats: Repeats) {
    let (mut count, mut bytes) = (0, 0);
    for (at, request) in requests.iter().enumerate() {
        if repeats.of(requests, at).is_some() {
            count += 1;
            bytes += PUBLISH_BYTES;
        } else if let Op::Publish { messages, .. } = &request.op {
            count += messages.len();
            bytes += messages.encoded_len() + messages.len() * PUBLISH_BYTES;
        } else {
            count += 1;
        }
    }
    out.reserve(bytes);
    put_uint(out, count as u64);
    for (at, request) in requests.iter().enumerate() {
        match repeats.of(requests, at) {
            Some(publish) => {
                put_uint(out, request.queue);
                out.put_u8(REPEAT);
                put_uint(out, publish);
            }
            None => put_request(out, request),
        }
    }
}

fn put_request(out: &mut BytesMut, Request { queue, op }: &Request) {
    put_uint(out, *queue);
    match op {
        Op::Publish {
            first, messages, ..
        } => {
            for (publish, message) in messages.numbers(*first).zip(messages.encoded()) {
                if publish != *first {
                    put_uint(out, *queue);
                }
                out.put_u8(PUBLISH);
                put_uint(out, publish);
                out.put_slice(message);
            }
        }
        Op::Consume(attach, call) => {
            out.put_u8(2);
            put_resume(out, attach);
            put_uint(out, *call);
        }
        Op::Resume(attach, held) => {
            out.put_u8(3);
            put_resume(out, attach);
            put_positions(out, held);
        }
        Op::Cancel { consumer } => {
            out.put_u8(4);
            put_uint(out, u64::from(*consumer));
        }
        Op::Leave { consumer } => {
            out.put_u8(5);
            put_uint(out, u64::from(*consumer));
        }
        Op::Settle {
            consumer,
            positions,
            outcome,
        } => {
            out.put_u8(6);
            put_uint(out, u64::from(*consumer));
            put_outcome(out, *outcome);
            put_positions(out, positions);
        }
        Op::Modify {
            consumer,
            position,
            outcome,
            modification,
        } => {
            out.put_u8(14);
            put_uint(out, u64::from(*consumer));
            put_uint(out, *position);
            put_outcome(out, *outcome);
            put_modification(out, modification);
        }
        Op::Grant { consumer, grant } => {
            out.put_u8(13);
            put_uint(out, u64::from(*consumer));
            put_grant(out, grant);
        }
        Op::Written { consumer, count } => {
            out.put_u8(7);
            put_uint(out, u64::from(*consumer));
            put_uint(out, u64::from(*count));
        }
        Op::Get {
            consumer,
            call,
            no_ack,
        } => {
            out.put_u8(8);
            put_uint(out, u64::from(*consumer));
            put_uint(out, *call);
            out.put_u8(u8::from(*no_ack));
        }
        Op::Browse { call, skip, count } => {
            out.put_u8(12);
            put_uint(out, *call);
            put_uint(out, u64::from(*skip));
            put_uint(out, u64::from(*count));
        }
        Op::Purge { call } => {
            out.put_u8(9);
            put_uint(out, *call);
        }
        Op::Stats { call } => {
            out.put_u8(10);
            put_uint(out, *call);
        }
        Op::Close { call, fence } => {
            out.put_u8(15);
            put_uint(out, *call);
            fence.put(out);
        }
        Op::Declared { call } => {
            out.put_u8(11);
            put_uint(out, *call);
        }
    }
}

fn put_resume(out: &mut BytesMut, attach: &Resume) {
    put_uint(out, u64::from(attach.consumer));
    out.put_u8(
        u8::from(attach.no_ack)
            | (u8::from(attach.exclusive) << 1)
            | (u8::from(attach.holding) << 2)
            | (u8::from(attach.token > 0) << 3)
            | (u8::from(attach.timeout_ms.is_some()) << 4)
            | (u8::from(attach.credit.is_some()) << 5),
    );
    put_uint(out, u64::from(attach.prefetch));
    out.put_i32(attach.priority);
    if attach.token > 0 {
        put_uint(out, u64::from(attach.token));
    }
    if let Some(timeout_ms) = attach.timeout_ms {
        put_uint(out, timeout_ms);
    }
    if let Some(credit) = &attach.credit {
        put_uint(out, credit.count);
        put_grant(out, &credit.grant);
    }
}

fn put_outcome(out: &mut BytesMut, outcome: Outcome) {
    out.put_u8(match outcome {
        Outcome::Ack => 0,
        Outcome::Requeue => 1,
        Outcome::Reject => 2,
        Outcome::Fail => 3,
    });
}

fn put_grant(out: &mut BytesMut, grant: &Grant) {
    put_uint(out, grant.serial);
    put_uint(out, grant.limit);
    out.put_u8(grant.ask.code());
}

fn put_modification(out: &mut BytesMut, modification: &Modification) {
    put_annotations(out, &modification.annotations);
    out.put_u8(u8::from(modification.retry_at_ms.is_some()));
    if let Some(retry_at_ms) = modification.retry_at_ms {
        out.put_i64(retry_at_ms);
    }
}

pub(crate) fn put_annotations(out: &mut BytesMut, annotations: &[EncodedAnnotation]) {
    put_uint(out, annotations.len() as u64);
    for annotation in annotations {
        put_bytes(out, annotation.name.as_bytes());
        put_bytes(out, &annotation.value);
        put_bytes(out, &annotation.header);
    }
}

// === reading ===

/// Publishes that follow each other to one queue are packed together.
pub(crate) fn requests(input: &mut Bytes) -> Result<Vec<Request>, Malformed> {
    let mut read = Decoded::default();
    for _ in 0..count(input)? {
        let queue = uint(input)?;
        match byte(input)? {
            PUBLISH => {
                let publish = publish_number(input)?;
                message::pass(input, |envelope, body| {
                    read.publish(queue, publish, envelope, body);
                })?;
            }
            REPEAT => {
                read.seal();
                let op = Op::Publish {
                    first: publish_number(input)?,
                    messages: read.last_message().ok_or(Malformed)?,
                    copies: None,
                };
                read.requests.push(Request { queue, op });
            }
            kind => {
                read.seal();
                let op = op(kind, input)?;
                read.requests.push(Request { queue, op });
            }
        }
    }
    read.seal();
    Ok(read.requests)
}

fn publish_number(input: &mut Bytes) -> Result<u64, Malformed> {
    // None is numbered so: there would be no number behind it.
    let publish = Some(uint(input)?).filter(|publish| *publish < u64::MAX);
    publish.ok_or(Malformed)
}

/// Requests so far, and the publishes behind them.
#[derive(Default)]
struct Decoded {
    requests: Vec<Request>,
    packer: Packer,
    queue: QueueId,
    first: u64,
}

impl Decoded {
    fn publish(&mut self, queue: QueueId, publish: u64, envelope: &[u8], body: &[u8]) {
        let follows = queue == self.queue && publish == self.first + self.packer.len() as u64;
        if !follows || !self.packer.has_room(envelope.len() + body.len()) {
            self.seal();
            (self.queue, self.first) = (queue, publish);
        }
        self.packer.push_encoded(envelope, body);
    }

    /// The result does not depend on how the messages were packed.
    fn last_message(&self) -> Option<Pack> {
        match &self.requests.last()?.op {
            Op::Publish { messages, .. } if messages.len() == 1 => Some(messages.clone()),
            Op::Publish { messages, .. } => Some((&messages.iter().last()?.unpack()).into()),
            _ => None,
        }
    }

    fn seal(&mut self) {
        let (queue, first) = (self.queue, self.first);
        if let Some(messages) = self.packer.seal() {
            self.first += messages.len() as u64;
            let op = Op::Publish {
                first,
                messages,
                copies: None,
            };
            self.requests.push(Request { queue, op });
        }
    }
}

fn op(kind: u8, input: &mut Bytes) -> Result<Op, Malformed> {
    Ok(match kind {
        2 => Op::Consume(resume(input)?, uint(input)?),
        3 => Op::Resume(resume(input)?, positions(input)?),
        4 => Op::Cancel {
            consumer: uint32(input)?,
        },
        5 => Op::Leave {
            consumer: uint32(input)?,
        },
        6 => Op::Settle {
            consumer: uint32(input)?,
            outcome: outcome(input)?,
            positions: positions(input)?,
        },
        7 => Op::Written {
            consumer: uint32(input)?,
            count: uint32(input)?,
        },
        8 => Op::Get {
            consumer: uint32(input)?,
            call: uint(input)?,
            no_ack: byte(input)? != 0,
        },
        9 => Op::Purge { call: uint(input)? },
        10 => Op::Stats { call: uint(input)? },
        11 => Op::Declared { call: uint(input)? },
        12 => Op::Browse {
            call: uint(input)?,
            skip: uint32(input)?,
            count: uint32(input)?,
        },
        13 => Op::Grant {
            consumer: uint32(input)?,
            grant: grant(input)?,
        },
        15 => Op::Close {
            call: uint(input)?,
            fence: DeletionFence::parse(input)?,
        },
        14 => Op::Modify {
            consumer: uint32(input)?,
            position: uint(input)?,
            outcome: outcome(input)?,
            modification: Box::new(modification(input)?),
        },
        _ => return Err(Malformed),
    })
}

fn outcome(input: &mut Bytes) -> Result<Outcome, Malformed> {
    Ok(match byte(input)? {
        0 => Outcome::Ack,
        1 => Outcome::Requeue,
        2 => Outcome::Reject,
        3 => Outcome::Fail,
        _ => return Err(Malformed),
    })
}

fn grant(input: &mut Bytes) -> Result<Grant, Malformed> {
    Ok(Grant {
        serial: uint(input)?,
        limit: uint(input)?,
        ask: Ask::of_code(byte(input)?).ok_or(Malformed)?,
    })
}

fn modification(input: &mut Bytes) -> Result<Modification, Malformed> {
    Ok(Modification {
        annotations: annotations(input)?,
        retry_at_ms: match byte(input)? {
            0 => None,
            _ => Some(input.try_get_i64().map_err(|_| Malformed)?),
        },
    })
}

/// The annotations are copied, because a shard keeps them and would keep the whole input with them.
pub(crate) fn annotations(input: &mut Bytes) -> Result<Vec<EncodedAnnotation>, Malformed> {
    let annotations = (0..count(input)?).map(|_| {
        Ok(EncodedAnnotation {
            name: String::from_utf8(bytes(input)?.to_vec()).map_err(|_| Malformed)?,
            value: Bytes::copy_from_slice(&bytes(input)?),
            header: Bytes::copy_from_slice(&bytes(input)?),
        })
    });
    annotations.collect()
}

fn resume(input: &mut Bytes) -> Result<Resume, Malformed> {
    let consumer = uint32(input)?;
    let flags = byte(input)?;
    Ok(Resume {
        consumer,
        no_ack: flags & 1 != 0,
        exclusive: flags & 2 != 0,
        holding: flags & 4 != 0,
        prefetch: uint32(input)?,
        priority: input.try_get_i32().map_err(|_| Malformed)?,
        token: match flags & 8 {
            0 => 0,
            _ => uint32(input)?,
        },
        timeout_ms: match flags & 16 {
            0 => None,
            _ => Some(uint(input)?),
        },
        credit: match flags & 32 {
            0 => None,
            _ => Some(Credit {
                count: uint(input)?,
                grant: grant(input)?,
            }),
        },
    })
}
