//! What was promised to clients and what they saw: the checks of a run.
//!
//! All that are named [I11]: a confirmed message is delivered until it is acknowledged, and not after that; nobody
//! gets what another one holds; it says how often it came back; one publish is one message; a refused one is none;
//! who consumes gets the messages of a publisher in order, but for those that come again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use model::BrokerId;
use parking_lot::Mutex;

use super::run::Run;
use crate::protocol::{Op, Outcome, Request};
use crate::quorum::command::Command;
use crate::{Consumer, Delivery};

/// Number of a publish, in the order in which clients made them.
pub(super) type MessageId = u64;

/// One connection of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Client {
    pub(super) number: u64,
    pub(super) broker: BrokerId,
}

/// Cheap to clone.
#[derive(Clone)]
pub(super) struct Ledger(Arc<Mutex<Known>>, Run);

#[derive(Default)]
struct Known {
    messages: Vec<Message>,
    /// Publishes that somebody waits for.
    open: u64,
    /// What each consumer got last of each publisher's, for the first time.
    newest: BTreeMap<(Client, Consumer, u64), MessageId>,
    /// How often consumers have left by the shard's log: each time a message may have come back.
    departures: u32,
    /// Positions whose acknowledgement, or rejection, the shard has agreed on.
    settled: BTreeSet<u64>,
    /// The newest batch of each broker.
    lives: BTreeMap<BrokerId, (u64, u64)>,
    /// Brokers whose consumers the shard has given up in this life of theirs: what they hold others may get.
    gone: BTreeSet<BrokerId>,
}

struct Message {
    publisher: u64,
    queue: u64,
    /// `None`: nobody knows.
    confirmed: Option<bool>,
    /// Where it is in the shard, once somebody has seen it.
    position: Option<u64>,
    holder: Option<Client>,
    /// Times it was given back as failed, and given back at all.
    failed: u32,
    returned: u32,
    /// Of [`Known`], when it was published.
    departures: u32,
    /// Somebody has acknowledged or rejected it.
    is_done: bool,
}

impl Ledger {
    pub(super) fn new(run: Run) -> Self {
        Self(Arc::default(), run)
    }

    // === what clients do ===

    pub(super) fn published(&self, publisher: Client, queue: u64) -> MessageId {
        let mut known = self.0.lock();
        let message = Message {
            publisher: publisher.number,
            queue,
            confirmed: None,
            position: None,
            holder: None,
            failed: 0,
            returned: 0,
            departures: known.departures,
            is_done: false,
        };
        known.messages.push(message);
        known.open += 1;
        known.messages.len() as u64 - 1
    }

    /// The queue has taken or refused it.
    pub(super) fn answered(&self, message: MessageId, ack: bool) {
        self.1.count(if ack { "confirmed" } else { "refused" });
        let mut known = self.0.lock();
        known.messages[at(message)].confirmed = Some(ack);
        known.open -= 1;
    }

    /// Somebody got a message; `consumer` is `None` for a get.
    pub(super) fn delivered(
        &self,
        client: Client,
        consumer: Option<Consumer>,
        queue: Option<u64>,
        delivery: &Delivery,
    ) -> MessageId {
        let body = &delivery.message.unpack().body;
        let message = body.first_chunk().map(|first| u64::from_be_bytes(*first));
        let message = message.unwrap_or(u64::MAX);
        self.1.count("delivered");
        self.1.note(|| {
            let again = (delivery.delivery_count, delivery.acquired_count);
            let at = delivery.receipt.position;
            format!("{client:?} {consumer:?} gets {message} at {at}, back {again:?}")
        });
        let mut known = self.0.lock();
        if let Err(how) = known.check(client, consumer, queue, message, delivery) {
            drop(known);
            let how = format!("[I11] message {message} {how}, for {client:?}");
            self.1.broken(how);
        }
        message
    }

    pub(super) fn settled(&self, message: MessageId, outcome: Outcome) {
        self.1.note(|| format!("{outcome:?} of {message}"));
        let mut known = self.0.lock();
        let message = &mut known.messages[at(message)];
        message.holder = None;
        message.is_done |= matches!(outcome, Outcome::Ack | Outcome::Reject);
        message.failed += u32::from(outcome == Outcome::Fail);
        message.returned += u32::from(matches!(outcome, Outcome::Fail | Outcome::Requeue));
    }

    /// A channel is closed, or its connection has ended, with so many publishes that were not answered.
    pub(super) fn departed(
        &self,
        client: Client,
        held: impl IntoIterator<Item = MessageId>,
        open: u64,
    ) {
        let mut known = self.0.lock();
        known.open = known.open.saturating_sub(open);
        for message in held {
            if let Some(message) = known.messages.get_mut(at(message)) {
                message.holder = message.holder.filter(|holder| *holder != client);
            }
        }
    }

    /// Publishes that somebody waits for.
    pub(super) fn open(&self) -> u64 {
        self.0.lock().open
    }

    /// Confirmed, and never seen by who would have had to end it.
    pub(super) fn lost(&self) {
        let known = self.0.lock();
        let messages = (0_u64..).zip(&known.messages);
        let lost = messages.filter(|(_, m)| m.confirmed == Some(true) && !m.is_done);
        let lost: Vec<MessageId> = lost.map(|(message, _)| message).collect();
        drop(known);
        if !lost.is_empty() {
            let how = format!("[I11] confirmed and lost: {lost:?}");
            self.1.broken(how);
        }
    }

    /// Forgets everything.
    pub(super) fn clear(&self) {
        *self.0.lock() = Known::default();
    }

    // === what the shard agrees on ===

    pub(super) fn agreed(&self, command: &Bytes) {
        let command = Command::decode(command.clone()).unwrap();
        self.1.tell(|| format!("{command:?}"));
        let mut known = self.0.lock();
        let known = &mut *known;
        match command {
            Command::Gone { broker } => {
                self.1.count("gone");
                known.departures += 1;
                known.gone.insert(broker);
            }
            Command::Batch(origin, batches) => {
                let newest = known.lives.entry(origin.broker).or_default();
                let (boot, seq) = *newest;
                if origin.boot < boot || (origin.boot == boot && origin.seq <= seq) {
                    // Sent again, or of a life that is over.
                    self.1.count("repeated");
                    return;
                }
                *newest = (origin.boot, origin.seq);
                if origin.boot != boot {
                    known.departures += 1;
                    known.gone.remove(&origin.broker);
                }
                let is_gone = known.gone.contains(&origin.broker);
                for (_, requests) in &batches {
                    known.departures += departures(requests);
                }
                let requests = batches.into_iter().flat_map(|(_, requests)| requests);
                for request in requests {
                    if let Op::Settle {
                        positions,
                        outcome: Outcome::Ack | Outcome::Reject,
                        ..
                    } = request.op
                        && !is_gone
                    {
                        known.settled.extend(positions);
                    }
                }
            }
            _ => {}
        }
    }
}

impl Known {
    fn check(
        &mut self,
        client: Client,
        consumer: Option<Consumer>,
        queue: Option<u64>,
        id: MessageId,
        delivery: &Delivery,
    ) -> Result<(), String> {
        let position = delivery.receipt.position;
        let Some(message) = self.messages.get_mut(at(id)) else {
            return Err("was published by nobody".into());
        };
        let before = message.holder.replace(client);
        if queue.is_some_and(|queue| queue != message.queue) {
            return Err(format!("comes from {queue:?}, not from {}", message.queue));
        }
        if message.confirmed == Some(false) {
            return Err("was refused and is delivered".into());
        }
        let seen = message.position.replace(position);
        if seen.is_some_and(|seen| seen != position) {
            return Err(format!("is there twice, at {seen:?} and {position}"));
        }
        let excused = |client: &Client| self.gone.contains(&client.broker);
        if excused(&client) || before.as_ref().is_some_and(excused) {
            return Ok(());
        }
        if self.settled.contains(&position) {
            return Err("comes again after it was acknowledged".into());
        }
        if let Some(before) = before {
            return Err(format!("is held by {before:?}"));
        }
        if seen.is_some() && !delivery.redelivered {
            return Err("comes again and does not say so".into());
        }
        // Who has gone may have held it, without having seen it yet.
        let lost = self.departures - message.departures;
        let counts = [
            (delivery.delivery_count, message.failed),
            (delivery.acquired_count, message.returned),
        ];
        for (said, back) in counts {
            let is_exact = self.gone.is_empty();
            if said > back + lost || (is_exact && said < back) {
                return Err(format!(
                    "came back {back} to {} times, not {said}",
                    back + lost
                ));
            }
        }
        if let Some(consumer) = consumer.filter(|_| !delivery.redelivered) {
            let newest = (client, consumer, message.publisher);
            let newest = self.newest.insert(newest, id);
            if newest.is_some_and(|newest| newest >= id) {
                return Err(format!("comes after {newest:?}"));
            }
        }
        Ok(())
    }
}

/// How often consumers leave together: what those held that left before may have gone to the next ones.
fn departures(requests: &[Request]) -> u32 {
    let leaves = |request: &Request| matches!(request.op, Op::Leave { .. });
    let together = requests.chunk_by(|one, next| leaves(one) == leaves(next));
    let departures = together.filter(|requests| requests.iter().any(leaves));
    u32::try_from(departures.count()).unwrap()
}

fn at(message: MessageId) -> usize {
    usize::try_from(message).unwrap()
}

#[test]
fn who_attaches_between_others_that_leave_may_have_had_what_those_held() {
    let request = |op| Request { queue: 1, op };
    let leave = |consumer| request(Op::Leave { consumer });
    let get = request(Op::Get {
        consumer: 3,
        call: 1,
        no_ack: false,
    });
    assert_eq!(departures(&[leave(1), leave(2)]), 1);
    assert_eq!(
        departures(&[get.clone(), leave(1), leave(2), get, leave(3)]),
        2
    );
}
