//! What the sessions of one broker ask of the queues of a shard.

use std::convert::Infallible;

use bytes::{Bytes, BytesMut};
use machine::queue::{Effect, Enqueued, Got};

use super::command::{self, Batches, Origin};
use super::{HELD_LETTERS_LEVEL, LEVEL_4, Last, Shard, letters};
use crate::browse::page;
use crate::host::{self, Answer, UNLIMITED_PREFETCH};
use crate::outbox::Outbox;
use crate::pack::Packed;
use crate::protocol::{
    Delivered, LINKS_LEVEL, Op, QueueId, Refusal, Reply, Response, Resume, SessionKey, response,
};
use crate::{codec, fence};

impl Shard {
    /// Answers with what each session hears; a batch that comes again, with what was answered then.
    pub(super) fn batch(&mut self, origin: Origin, batches: Batches, now_ms: i64) -> Bytes {
        match self.state.origins.get(&origin.broker) {
            Some(last) if last.boot == origin.boot && origin.seq <= last.seq => {
                return last.reply.clone();
            }
            // What a broker sent before it died can come after it has started anew.
            Some(last) if self.state.level >= LEVEL_4 && origin.is_before(last.boot) => {
                return command::superseded(last.boot);
            }
            Some(last) if last.boot != origin.boot => {
                // The broker has started anew: its former connections are gone.
                self.gone(origin.broker, true, now_ms);
            }
            _ => {}
        }
        let mut answers = Outbox::default();
        for (number, requests) in batches {
            let session = SessionKey {
                broker: origin.broker,
                number,
            };
            let mut requests = requests.into_iter().peekable();
            while let Some(request) = requests.next() {
                if let Op::Leave { consumer } = request.op {
                    let first = (request.queue, consumer);
                    self.leave(session, first, &mut requests, now_ms);
                } else {
                    self.request(session, request.queue, request.op, now_ms, &mut answers);
                }
            }
        }
        let mut reply = BytesMut::new();
        let answers = answers.drain();
        codec::put_uint(&mut reply, answers.len() as u64);
        for (session, responses) in answers {
            session.put(&mut reply);
            response::put_responses(&mut reply, &responses);
        }
        let reply = reply.freeze();
        let last = Last {
            boot: origin.boot,
            seq: origin.seq,
            reply: reply.clone(),
        };
        self.state.origins.insert(origin.broker, last);
        reply
    }

    fn request(
        &mut self,
        session: SessionKey,
        id: QueueId,
        op: Op,
        now_ms: i64,
        answers: &mut Outbox,
    ) {
        let Some(hosted) = self.state.queues.get(&id) else {
            let deleted = self.state.removed.contains(&id);
            host::missing(session, &op, deleted, answers);
            return;
        };
        if hosted.stage.is_some() {
            self.open_arrived(id, now_ms);
            return self.request(session, id, op, now_ms, answers);
        }
        if self.state.fences.refuses(id, &op) {
            return fence::refuse(id, session, &op, answers);
        }
        let mut effects = Vec::new();
        match op {
            Op::Publish {
                first, messages, ..
            } => {
                self.prefetch_keys(id, &messages);
                for (publish, message) in messages.numbers(first).zip(messages.iter()) {
                    let before = effects.len();
                    if self.enqueue(id, &message, now_ms, &mut effects) {
                        answers.confirm(session, publish);
                    } else {
                        answers.refuse_by(session, publish..publish + 1, self.refusal(id));
                    }
                    // Members may pack differently: the next must find the state as if it had come by itself.
                    let mut new = effects.iter().skip(before);
                    if new.any(|effect| !matches!(effect, Effect::Deliver { .. })) {
                        self.carry_effects(id, std::mem::take(&mut effects), now_ms);
                    }
                }
            }
            Op::Get { call, .. }
                if hosted.machine.config().single_active_consumer
                    && !hosted.machine.config().was_classic =>
            {
                answers.call(session, call, Reply::SingleActiveConsumer);
            }
            Op::Close { call, fence } => {
                let mut stats = host::stats(&hosted.machine, now_ms);
                stats.held_letters = hosted.held_letters();
                answers.call(session, call, self.close(id, fence, stats));
            }
            Op::Browse { call, skip, count } => {
                let chosen = page::choose(&hosted.machine, skip, count);
                let Ok(page) = page::fill::<Infallible>(chosen, |position| Ok(self.body(position)));
                answers.call(session, call, Reply::Browsed(page));
            }
            op => match self.tell(session, id, &self.known(op), now_ms, &mut effects) {
                Answer::Nothing => {}
                Answer::Resumed { consumer, token } => {
                    if self.leading {
                        let resumed = Response::Resumed { consumer, token };
                        self.outbox.push(session, resumed);
                    }
                }
                Answer::Called(call, reply) => answers.call(session, call, reply),
                Answer::Got(call, got) => {
                    let reply = got.and_then(|got| self.with_body(got));
                    answers.call(session, call, Reply::Got(reply));
                }
            },
        }
        self.carry_effects(id, effects, now_ms);
    }

    /// Why the queue has not taken a message. The reply is in the replicated state, so the shard's level decides.
    fn refusal(&self, id: QueueId) -> Option<(QueueId, Refusal)> {
        let refusal = if self.awaits_topics(id) {
            Refusal::Unavailable
        } else {
            Refusal::MaxLen
        };
        (self.state.level >= LINKS_LEVEL).then_some((id, refusal))
    }

    /// Whether the queue takes it.
    fn enqueue(
        &mut self,
        id: QueueId,
        message: &Packed,
        now_ms: i64,
        effects: &mut Vec<Effect>,
    ) -> bool {
        match self.state.ledger_in_force(id) {
            Some(ledger) => self.enqueue_judged(ledger, id, message, now_ms, effects),
            None => self.enqueue_unjudged(id, message, now_ms, effects),
        }
    }

    pub(super) fn enqueue_unjudged(
        &mut self,
        id: QueueId,
        message: &Packed,
        now_ms: i64,
        effects: &mut Vec<Effect>,
    ) -> bool {
        if self.awaits_topics(id) {
            return false;
        }
        let Some(hosted) = self.state.queues.get_mut(&id) else {
            return false;
        };
        let position = self.state.next;
        self.state.next += 1;
        let arrival = host::arrival(position, message, hosted.machine.config());
        if self.state.level >= letters::LIMITED_LEVEL
            && hosted.letters.refuses(
                &hosted.queue,
                &hosted.machine,
                (message, arrival.size),
                now_ms,
            )
        {
            return false;
        }
        let enqueued = hosted.machine.enqueue(now_ms, arrival, effects);
        let is_taken = enqueued == Enqueued::Accepted;
        if is_taken {
            hosted.counts.published += 1;
            self.state.bodies.insert(position, message);
        }
        is_taken
    }

    /// Tells the machine of a queue everything but publishes.
    fn tell(
        &mut self,
        session: SessionKey,
        id: QueueId,
        op: &Op,
        now_ms: i64,
        effects: &mut Vec<Effect>,
    ) -> Answer {
        if let Op::Modify {
            consumer,
            position,
            modification,
            ..
        } = op
        {
            let consumer = host::key_of(session, *consumer);
            self.annotate(id, consumer, *position, &modification.annotations);
        }
        let window = self.window();
        let Some(hosted) = self.state.queues.get_mut(&id) else {
            return Answer::Nothing;
        };
        hosted.counts.settled(op);
        let machine = &mut hosted.machine;
        let mut answer = host::apply(machine, session, op, window, now_ms, effects);
        if let Answer::Called(_, Reply::Stats(stats)) = &mut answer
            && self.state.level >= HELD_LETTERS_LEVEL
        {
            stats.held_letters = hosted.held_letters();
            stats.skipped_records = hosted.skipped_records;
        }
        if let Answer::Got(_, Some(got)) = &answer {
            hosted.counts.got(got.redelivered);
        }
        answer
    }

    /// As the shard carries it out.
    fn known(&self, op: Op) -> Op {
        match op {
            Op::Consume(resume, call) => Op::Consume(self.held_to(resume), call),
            Op::Resume(resume, held) => Op::Resume(self.held_to(resume), held),
            // Snapshots below level 4 have no delayed messages.
            Op::Modify {
                consumer,
                position,
                outcome,
                ..
            } if self.state.level < LEVEL_4 => Op::Settle {
                consumer,
                positions: vec![position],
                outcome,
            },
            other => other,
        }
    }

    /// A consumer without limit gets RabbitMQ's cap: what it holds is in the replicated state. One that says itself for
    /// how long it keeps a delivery may come before the shard is told of the level that its broker knows: snapshots
    /// do not keep that yet, so that members would differ.
    fn held_to(&self, mut resume: Resume) -> Resume {
        if resume.prefetch == 0 {
            resume.prefetch = UNLIMITED_PREFETCH;
        }
        if self.state.level < LEVEL_4 {
            resume.timeout_ms = None;
        }
        resume
    }

    /// What a get is answered with, and how many are left. Every member knows, so that a batch that is sent again
    /// is answered by any.
    fn with_body(&mut self, got: Got) -> Option<(Delivered, u64)> {
        let delivered = Delivered {
            position: got.position,
            redelivered: got.redelivered,
            delivery_count: got.delivery_count,
            acquired_count: got.acquired_count,
            message: self.body(got.position)?,
        };
        Some((delivered, got.left))
    }
}
