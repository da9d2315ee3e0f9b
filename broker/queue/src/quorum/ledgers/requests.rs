//! Carries out the commands of a ledger, and feeds a ledger from a topic.

use std::sync::Arc;

use bytes::Bytes;
use machine::ledger::{Claimed, Decision, Delivery, Entry, OUTCOMES_LEVEL, State};
use machine::metadata::image::Queue;
use machine::metadata::topology::SOURCE_TOPIC;
use machine::value::Value;

use super::stamp_for;
use crate::ledger::call::{self, Answer, Call, Request, Status};
use crate::message::Message;
use crate::pack::Packed;
use crate::protocol::QueueId;
use crate::quorum::Shard;
use crate::quorum::feeder::SOURCE_OFFSET;
use crate::quorum::room::Room;
use crate::quorum::source::{Fill, Part};

const UNCERTAIN_SHOWN_MAX: usize = 100;

impl Shard {
    pub(in crate::quorum) fn answer_ledger(&mut self, call: Call, now_ms: i64) -> Bytes {
        self.answer(call, now_ms)
            .map(|answer| call::encode(&answer).into())
            .unwrap_or_default()
    }

    fn answer(
        &mut self,
        Call {
            ledger: id,
            request,
            messages,
        }: Call,
        now_ms: i64,
    ) -> Option<Answer> {
        self.advance_ledger(id, now_ms)?;
        match request {
            Request::Status => self.status(id).map(Answer::Status),
            Request::Receipt(key) => {
                self.with_ledger(id, |ledger, store| Answer::Entry(ledger.entry(store, &key)))
            }
            Request::Resolve {
                key,
                happened,
                remark,
            } => self.with_ledger(id, |ledger, store| {
                Answer::Done(ledger.resolve(store, &key, happened, &remark, now_ms))
            }),
            Request::Claim { token, lease_ms } => {
                let message = Packed::from(messages.first()?);
                let stamp = stamp_for(id, &message)?;
                let bounds_text = self.state.level >= OUTCOMES_LEVEL.0;
                let claimed = self.with_ledger(id, |ledger, store| {
                    if bounds_text && ledger.lacks_room_for_claim(&stamp.event) {
                        return Claimed::Declined(Decision::Full);
                    }
                    ledger.claim(store, &stamp, token, lease_ms, now_ms)
                })?;
                if let Claimed::Declined(decision) = &claimed {
                    self.decline(id, &stamp.event, decision, &message, now_ms);
                }
                Some(Answer::Claimed(claimed))
            }
            Request::Confirm { key, token, result } => {
                let keeps_result = result.is_some() && self.state.level >= OUTCOMES_LEVEL.0;
                self.with_ledger(id, |ledger, store| {
                    let end = ledger.journal.end();
                    let receipt = ledger.confirm(store, &key, token, result, now_ms);
                    if keeps_result && ledger.journal.end() > end {
                        ledger.keep_result(store, &key);
                    }
                    Answer::Entry(receipt)
                })
            }
            Request::Abandon(event) => self.with_ledger(id, |ledger, store| {
                Answer::Done(ledger.abandon(store, &event, now_ms))
            }),
            Request::Result(key) => self.with_ledger(id, |ledger, store| {
                Answer::Result(ledger.result(store, &key))
            }),
            Request::Release { key, token } => self
                .with_ledger(id, |ledger, store| ledger.release(store, &key, token))
                .map(done),
            Request::Replay { is_dry_run } => self
                .replay(id, &messages, is_dry_run, now_ms)
                .map(Answer::Decisions),
            Request::JournalWritten { end } => self
                .with_ledger(id, |ledger, _| ledger.journal.written(end))
                .map(done),
            Request::InboxWritten { partition, end } => {
                let positions =
                    self.with_ledger(id, |ledger, _| ledger.inbox.written(partition, end))?;
                positions
                    .into_iter()
                    .for_each(|position| self.release(position));
                Some(Answer::Done(true))
            }
            Request::Committed {
                partition,
                from,
                to,
                events,
            } => self.with_ledger(id, |ledger, store| {
                Answer::Done(ledger.commit(store, (partition, from, to), &events, now_ms))
            }),
            Request::Failed(failures) => self.with_ledger(id, |ledger, store| {
                failures
                    .iter()
                    .for_each(|failure| ledger.fail(store, failure, now_ms));
                Answer::Done(true)
            }),
            Request::Succeeded(events) => self.with_ledger(id, |ledger, store| {
                events
                    .iter()
                    .for_each(|event| ledger.record(store, event, now_ms));
                Answer::Done(true)
            }),
            Request::Retried { end, events } => self.with_ledger(id, |ledger, store| {
                Answer::Offset(ledger.commit_retries(store, end, &events, now_ms))
            }),
        }
    }

    fn status(&self, id: QueueId) -> Option<Status> {
        let ledger = self.state.ledgers.get(&id)?;
        Some(Status {
            revision: ledger.terms.revision,
            receipts: ledger.horizon.receipts(),
            pending: ledger.pending,
            uncertain: ledger.uncertain.len() as u64,
            refused: self.refused_len(id),
            counts: ledger.journal.counts,
            complete_since_ms: ledger.complete_since_ms(),
            first_uncertain: ledger
                .uncertain
                .values()
                .take(UNCERTAIN_SHOWN_MAX)
                .cloned()
                .collect(),
        })
    }

    pub(super) fn refused_len(&self, id: QueueId) -> u64 {
        self.state.queues.get(&id).map_or(0, |holder| {
            holder.machine.ready_len() + holder.machine.unacked_len()
        })
    }

    fn replay(
        &mut self,
        id: QueueId,
        messages: &[Message],
        is_dry_run: bool,
        now_ms: i64,
    ) -> Option<Vec<Decision>> {
        let queue = match self
            .state
            .ledgers
            .get(&id)
            .filter(|ledger| ledger.terms.is_in_force)?
            .terms
            .delivery
        {
            Delivery::Inbox { .. } => id,
            _ => {
                *self
                    .state
                    .ledger_of
                    .iter()
                    .rfind(|(_, ledger)| **ledger == id)?
                    .0
            }
        };
        let mut decisions = Vec::new();
        for message in messages.iter().map(Packed::from) {
            let (stamp, mut effects) = (stamp_for(id, &message)?, Vec::new());
            let decision = match is_dry_run {
                true => self.with_ledger(id, |ledger, store| ledger.decide(store, &stamp))?,
                false => self.offer(id, queue, &stamp, &message, now_ms, &mut effects),
            };
            self.carry_effects(queue, effects, now_ms);
            let stops = matches!(
                decision,
                Decision::Full
                    | Decision::Known(Entry {
                        state: State::Uncertain,
                        ..
                    })
            );
            if !stops && !is_dry_run {
                self.with_ledger(id, |ledger, _| {
                    ledger.decline(&stamp.event, &decision, now_ms)
                });
            }
            decisions.push(decision);
            if stops {
                break;
            }
        }
        Some(decisions)
    }

    /// As `feed_part`, through the ledger `id`. A record without its stamp ends the part, and the feeder reads it again.
    pub(in crate::quorum) fn feed_judged(
        &mut self,
        id: QueueId,
        queue: QueueId,
        part: Part,
        now_ms: i64,
    ) -> bool {
        let cursor = self
            .state
            .sources
            .get(&queue)
            .map(|source| source.cursors.get(&part.partition).copied());
        if cursor != Some(part.from)
            || !self
                .state
                .ledgers
                .get(&id)
                .is_some_and(|ledger| ledger.terms.is_in_force)
        {
            return false;
        }
        let recall_end = self.state.retention.ends.get(&queue).copied();
        let is_beyond = |offset| recall_end.is_some_and(|end| offset >= end);
        let mut to = part.to;
        // A queue that refuses a message may have expired others.
        self.touched.insert(queue);
        for (offset, message) in part
            .messages
            .iter()
            .take_while(|(offset, _)| !is_beyond(*offset))
        {
            let (message, mut effects) = (Packed::from(message), Vec::new());
            if stamp_for(id, &message).is_none()
                || !self.enqueue_judged(id, queue, &message, now_ms, &mut effects)
            {
                to = *offset;
                break;
            }
            self.carry_effects(queue, effects, now_ms);
        }
        if let Some(source) = self.state.sources.get_mut(&queue) {
            source.cursors.insert(part.partition, to);
        }
        if is_beyond(to) {
            self.forget_source(queue);
        }
        to == part.to
    }

    /// An inbox is fed as a queue is, from the start of its topic.
    pub(in crate::quorum) fn inbox_fill(&self, id: QueueId) -> Option<Fill> {
        let ledger = self
            .state
            .ledgers
            .get(&id)
            .filter(|ledger| ledger.terms.is_in_force)?;
        let Delivery::Inbox { from, .. } = &ledger.terms.delivery else {
            return None;
        };
        let holder = &self.state.queues.get(&id)?.queue;
        let mut arguments = (*holder.arguments).clone();
        arguments.insert(SOURCE_TOPIC.to_owned(), Value::String(from.clone()));
        arguments.insert(SOURCE_OFFSET.to_owned(), Value::String("first".to_owned()));
        Some(Fill {
            queue: Arc::new(Queue {
                arguments: arguments.into(),
                ..Queue::clone(holder)
            }),
            source: self.state.sources.get(&id).cloned().unwrap_or_default(),
            skipped_records: self.skipped_records(id),
            room: Room::of_inbox(
                ledger.inbox.unwritten.len() as u64,
                ledger.inbox.unwritten_bytes,
            ),
        })
    }
}

fn done((): ()) -> Answer {
    Answer::Done(true)
}
