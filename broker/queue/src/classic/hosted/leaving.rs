//! A queue that is being moved away from this broker.
//!
//! It serves as usual while it is copied. For the hand-over it is *frozen*: its state must stay what the target gets.
//! It stays frozen until the metadata show the end of the attempt.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use machine::metadata::image::{Image, Queue};
use machine::queue::{Machine, Reason};
use model::BrokerId;

use super::{Hosted, state};
use crate::classic::Context;
use crate::host;
use crate::links::unavailable;
use crate::moving::MoveError;
use crate::outbox::Outbox;
use crate::protocol::{Op, QueueId, Request, SessionKey};
use crate::store::copy::Part;

pub(super) enum Leaving {
    Copying,
    /// The copy has caught up. No more dead letters are sent, so that the target does not send them again.
    CaughtUp,
    /// With what consumers have said since. It is carried out if the queue stays.
    Frozen(Vec<(SessionKey, Op)>),
}

/// How far a copy has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    Behind,
    /// Every message is copied, and some dead letters are not confirmed yet.
    AwaitsLetters,
    CaughtUp,
}

/// The state of a frozen queue without its bodies, for a conversion.
pub(crate) struct Frozen {
    pub(crate) machine: Machine,
    pub(crate) letters: Vec<(u64, Reason)>,
    /// Messages that had lost their bodies before the copy.
    pub(crate) lost: u64,
}

impl Hosted {
    /// Returns about how many bytes there are to copy.
    pub(in crate::classic) fn begin_leaving(&mut self) -> Result<u64, MoveError> {
        self.check_service()?;
        let letters = self.letters.iter().flat_map(|letters| letters.positions());
        self.store
            .begin_copy(self.machine.positions().chain(letters));
        self.leaving = Some(Box::new(Leaving::Copying));
        Ok(self.machine.ready_bytes())
    }

    /// The next messages of the copy, about `bytes` of them.
    pub(in crate::classic) fn read_part(
        &mut self,
        bytes: usize,
    ) -> Result<(Part, Progress), MoveError> {
        self.check_service()?;
        let (position, now_ms) = (self.store.next_uncopied(), host::now_ms());
        let part = match self.store.copy_out(now_ms, bytes) {
            // Only a queue that is out of service can be salvaged.
            Err(error) if error.is_damage() => {
                self.unreadable = position;
                self.fail(&error, now_ms);
                return Err(MoveError::OutOfService);
            }
            part => part?,
        };
        let progress = match &self.letters {
            _ if !self.store.is_copied() => Progress::Behind,
            Some(letters) if letters.are_under_way() => Progress::AwaitsLetters,
            _ => Progress::CaughtUp,
        };
        if !self.is_frozen() {
            self.leaving = Some(Box::new(match progress {
                Progress::Behind => Leaving::Copying,
                Progress::AwaitsLetters | Progress::CaughtUp => Leaving::CaughtUp,
            }));
        }
        Ok((part, progress))
    }

    /// Returns the brokers that have consumers or unacknowledged gets.
    pub(in crate::classic) fn freeze(&mut self) -> Result<BTreeSet<BrokerId>, MoveError> {
        self.check_service()?;
        self.check_no_suspects()?;
        self.leaving = Some(Box::new(Leaving::Frozen(Vec::new())));
        let consumers = self.machine.consumers().into_iter();
        Ok(consumers.map(|key| BrokerId(key.broker)).collect())
    }

    /// Everything but the bodies.
    pub(in crate::classic) fn state(&self) -> Bytes {
        let letters = self.letters.iter().flat_map(|letters| letters.all());
        let (marks, lives) = (self.store.marks(), self.store.lives());
        state::encode(marks, letters.collect(), &self.machine, &lives)
    }

    /// See [`Machine::pause`]. The end of the attempt ends the pause too.
    pub(in crate::classic) fn pause(&mut self) {
        self.machine.pause(host::now_ms());
    }

    pub(in crate::classic) fn is_draining(&self) -> bool {
        self.machine.is_draining()
    }

    pub(in crate::classic) fn end_pause(&mut self, context: &Context, outbox: &mut Outbox) {
        if !self.is_frozen() {
            self.machine.end_pause(host::now_ms(), &mut self.effects);
            self.settle_effects(host::now_ms(), context, outbox);
        }
    }

    pub(in crate::classic) fn frozen(&self) -> Frozen {
        let letters = self.letters.iter().flat_map(|letters| letters.all());
        Frozen {
            machine: self.machine.clone(),
            letters: letters.map(|died| (died.position, died.reason)).collect(),
            lost: self.store.marks().lost,
        }
    }

    /// Fails if a consumer has said something since the freeze: the target would never learn of it.
    pub(in crate::classic) fn check_undisturbed(&self) -> Result<(), MoveError> {
        match self.leaving.as_deref() {
            Some(Leaving::Frozen(deferred)) if deferred.is_empty() => Ok(()),
            _ => Err(MoveError::Disturbed),
        }
    }

    fn check_service(&self) -> Result<(), MoveError> {
        // Outside an outage no effect is pending.
        match self.outage {
            None => Ok(()),
            Some(_) => Err(MoveError::OutOfService),
        }
    }

    pub(super) fn is_frozen(&self) -> bool {
        matches!(self.leaving.as_deref(), Some(Leaving::Frozen(_)))
    }

    pub(super) fn sends_letters(&self) -> bool {
        matches!(self.leaving.as_deref(), None | Some(Leaving::Copying))
    }

    /// Gives `op` back unless the queue is frozen and `op` would change it.
    pub(super) fn unless_frozen(
        &mut self,
        session: SessionKey,
        op: Op,
        outbox: &mut Outbox,
    ) -> Option<Op> {
        let Some(Leaving::Frozen(deferred)) = self.leaving.as_deref_mut() else {
            return Some(op);
        };
        match op {
            Op::Stats { .. } | Op::Browse { .. } => return Some(op),
            Op::Resume(..)
            | Op::Cancel { .. }
            | Op::Leave { .. }
            | Op::Settle { .. }
            | Op::Modify { .. }
            | Op::Grant { .. }
            | Op::Written { .. } => deferred.push((session, op)),
            Op::Publish { .. }
            | Op::Consume(..)
            | Op::Get { .. }
            | Op::Close { .. }
            | Op::Purge { .. }
            | Op::Declared { .. } => refuse(self.queue.id, session, op, outbox),
        }
        None
    }

    /// The metadata have changed the queue, and it stays here.
    pub(in crate::classic) fn update(
        &mut self,
        queue: Arc<Queue>,
        image: &Image,
        context: &Context,
        now_ms: i64,
        outbox: &mut Outbox,
    ) {
        let has_ended = queue.move_attempt != self.queue.move_attempt;
        self.queue = queue;
        if let Some(leaving) = self.leaving.take_if(|_| has_ended) {
            self.store.end_copy();
            self.machine.end_pause(now_ms, &mut self.effects);
            if let Leaving::Frozen(deferred) = *leaving {
                for (session, op) in deferred {
                    self.take(session, op, now_ms, context, outbox);
                }
            }
        }
        self.configure(image, context, now_ms);
    }

    /// The queue is deleted, so no other broker will send its dead letters.
    pub(in crate::classic) fn stop_leaving(&mut self) {
        self.leaving = None;
    }

    /// The queue has another home, which has its messages and its consumers. Removes its files.
    pub(in crate::classic) fn leave(mut self, outbox: &mut Outbox, context: &Context) {
        if let Some(Leaving::Frozen(deferred)) = self.leaving.take().map(|leaving| *leaving) {
            for (session, op) in deferred {
                refuse(self.queue.id, session, op, outbox);
            }
        }
        self.remove(context);
    }
}

/// Answers as a host does that cannot be reached.
pub(in crate::classic) fn refuse(queue: QueueId, session: SessionKey, op: Op, outbox: &mut Outbox) {
    for response in unavailable(vec![Request { queue, op }]) {
        outbox.push(session, response);
    }
}
