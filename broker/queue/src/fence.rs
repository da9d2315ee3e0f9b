//! How the host of a classic or quorum queue obeys a [seal](machine::metadata::seal).
//!
//! The host checks the conditions and *closes* the queue in one step, and only if they hold. So a refused deletion
//! never refuses a publish. A closed queue refuses the requests that would break the conditions.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use machine::metadata::seal::Conditions;
use uuid::Uuid;

use crate::codec::{self, Malformed};
use crate::outbox::Outbox;
use crate::protocol::{Op, QueueId, Refusal, Reply, Response, SessionKey, Stats};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeletionFence {
    pub seal: Uuid,
    pub conditions: Conditions,
}

/// The condition of a deletion that does not hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unmet {
    Consumers(u32),
    Messages(u64),
}

impl Stats {
    /// # Errors
    /// The first condition that does not hold.
    pub fn check(&self, conditions: Conditions) -> Result<(), Unmet> {
        let ignored = if conditions.ignores_unacked {
            self.unacked
        } else {
            0
        };
        match self.messages() - ignored {
            _ if conditions.if_unused && self.consumers > 0 => {
                Err(Unmet::Consumers(self.consumers))
            }
            messages @ 1.. if conditions.if_empty => Err(Unmet::Messages(messages)),
            _ => Ok(()),
        }
    }
}

impl DeletionFence {
    pub(crate) fn refuses(&self, op: &Op) -> bool {
        match op {
            Op::Publish { .. } => self.conditions.if_empty,
            Op::Consume(..) => self.conditions.if_unused,
            // The closed queue has no consumer, so this resume would attach one.
            Op::Resume(resume, _) => self.conditions.if_unused && !resume.holding,
            _ => false,
        }
    }

    pub(crate) fn put(&self, out: &mut BytesMut) {
        let Conditions {
            if_unused,
            if_empty,
            ignores_unacked,
        } = self.conditions;
        out.put_u128(self.seal.as_u128());
        out.put_u8(
            u8::from(if_unused) | (u8::from(if_empty) << 1) | (u8::from(ignores_unacked) << 2),
        );
    }

    pub(crate) fn parse(input: &mut Bytes) -> Result<Self, Malformed> {
        let seal = Uuid::from_u128(input.try_get_u128().map_err(|_| Malformed)?);
        let flags = codec::byte(input)?;
        let conditions = Conditions {
            if_unused: flags & 1 != 0,
            if_empty: flags & 2 != 0,
            ignores_unacked: flags & 4 != 0,
        };
        Ok(Self { seal, conditions })
    }
}

/// Answers a request that a fence [refuses](DeletionFence::refuses).
pub(crate) fn refuse(queue: QueueId, session: SessionKey, op: &Op, outbox: &mut Outbox) {
    match op {
        Op::Publish {
            first, messages, ..
        } => {
            outbox.refuse_by(
                session,
                messages.numbers(*first),
                Some((queue, Refusal::Unavailable)),
            );
        }
        Op::Consume(resume, call) => {
            let consumer = resume.consumer;
            outbox.call(session, *call, Reply::Closed { consumer });
        }
        Op::Resume(resume, _) => {
            let cancelled = Response::Cancelled {
                consumer: resume.consumer,
                by_client: false,
            };
            outbox.push(session, cancelled);
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests;
