//! What was promised to clients and what they saw: the checks of a run.
//!
//! All that are named [I11]: a confirmed message is delivered until it is acknowledged, and not after that; nobody
//! gets what another one holds; it says how often it came back; one publish is one message; a refused one is none;
//! who consumes gets the messages of a publisher in order, but for those that come again. A rejected message
//! becomes a dead letter, at least once. A queue delivers nothing of a deleted queue that had its name.
//!
//! A classic queue promises less: it may deliver a refused, held or acknowledged message after a fault.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use broker_runtime::clock::now;
use bytes::Bytes;
use machine::metadata::image::Queue;
use model::BrokerId;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::network::Network;
use super::run::Run;
use super::topology::{DEAD, has_dead_letters, home_of};
use crate::protocol::{Op, Outcome, Request};
use crate::quorum::command::Command;
use crate::{Consumer, Delivery};

/// Number of a publish, in the order in which clients made them.
pub(super) type MessageId = u64;

/// Set in the number of a message that comes from the queue of dead letters.
const LETTER: MessageId = 1 << 60;

/// One connection of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Client {
    pub(super) number: u64,
    pub(super) broker: BrokerId,
}

/// Cheap to clone.
#[derive(Clone)]
pub(super) struct Ledger(Arc<Mutex<Known>>, Run, Network);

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
    deleted: BTreeSet<u64>,
}

struct Message {
    publisher: u64,
    queue: u64,
    published_at: Instant,
    /// `None`: nobody knows.
    confirmed: Option<bool>,
    /// Where it is in the shard, once somebody has seen it.
    position: Option<u64>,
    holder: Option<Client>,
    /// A client has got it without the `redelivered` flag.
    was_unflagged: bool,
    /// Times it was given back as failed, and given back at all.
    failed: u32,
    returned: u32,
    /// Of [`Known`], when it was published.
    departures: u32,
    /// A rejection makes it a dead letter.
    can_die: bool,
    is_rejected: bool,
    /// A client has settled it, or its dead letter, for good.
    is_done: bool,
}

impl Ledger {
    pub(super) fn new(run: Run, network: Network) -> Self {
        Self(Arc::default(), run, network)
    }

    // === what clients do ===

    pub(super) fn published(&self, publisher: Client, queue: &Queue) -> MessageId {
        let mut known = self.0.lock();
        known.open += 1;
        known.add(publisher.number, queue, None)
    }

    /// A record is in the topic of a fed queue. The records of a partition keep their order, as those of a publisher do.
    pub(super) fn produced(&self, partition: usize, queue: &Queue) -> MessageId {
        self.1.count("fed");
        self.0
            .lock()
            .add(u64::MAX - partition as u64, queue, Some(true))
    }

    pub(super) fn deleted(&self, queue: u64) {
        self.1.note(|| format!("queue {queue} is deleted"));
        self.0.lock().deleted.insert(queue);
    }

    pub(super) fn is_deleted(&self, queue: &Queue) -> bool {
        self.0.lock().deleted.contains(&queue.id)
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
        queue: &Queue,
        delivery: &Delivery,
    ) -> MessageId {
        let body = &delivery.message.unpack().body;
        let message = body.first_chunk().map(|first| u64::from_be_bytes(*first));
        let message = message.unwrap_or(u64::MAX);
        self.1.count(if home_of(queue).is_some() {
            "delivered by a classic queue"
        } else {
            "delivered"
        });
        self.1.note(|| {
            let again = (delivery.delivery_count, delivery.acquired_count);
            let at = delivery.receipt.position;
            format!(
                "{client:?} {consumer:?} gets {message} from {} at {at}, back {again:?}",
                queue.id
            )
        });
        let mut known = self.0.lock();
        if *queue.name == *DEAD {
            self.1.count("dead letters");
            if !known
                .messages
                .get(at(message))
                .is_some_and(|known| known.is_rejected)
            {
                self.1.broken(format!(
                    "[I11] message {message} is a dead letter, and was not rejected"
                ));
            }
            return message | LETTER;
        }
        if let Err(how) = known.check(&self.2, client, consumer, queue, message, delivery) {
            drop(known);
            let how = format!("[I11] message {message} {how}, for {client:?}");
            self.1.broken(how);
        }
        message
    }

    pub(super) fn settled(&self, message: MessageId, outcome: Outcome) {
        self.1.note(|| format!("{outcome:?} of {message}"));
        let mut known = self.0.lock();
        let is_letter = message & LETTER != 0;
        let Some(message) = known.messages.get_mut(at(message & !LETTER)) else {
            return;
        };
        let is_rejected = outcome == Outcome::Reject;
        message.is_done |=
            outcome == Outcome::Ack || (is_rejected && (is_letter || !message.can_die));
        if is_letter {
            return;
        }
        message.holder = None;
        message.is_rejected |= is_rejected;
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

    /// The confirmed messages that no client has settled for good, and whose queue exists.
    pub(super) fn owed(&self) -> Vec<MessageId> {
        let known = self.0.lock();
        let is_owed = |m: &Message| {
            m.confirmed == Some(true) && !m.is_done && !known.deleted.contains(&m.queue)
        };
        let messages = (0_u64..).zip(&known.messages);
        messages
            .filter(|(_, m)| is_owed(m))
            .map(|(id, _)| id)
            .collect()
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
    fn add(&mut self, publisher: u64, queue: &Queue, confirmed: Option<bool>) -> MessageId {
        self.messages.push(Message {
            publisher,
            queue: queue.id,
            published_at: now(),
            confirmed,
            position: None,
            holder: None,
            was_unflagged: false,
            failed: 0,
            returned: 0,
            departures: self.departures,
            can_die: has_dead_letters(queue),
            is_rejected: false,
            is_done: false,
        });
        self.messages.len() as u64 - 1
    }

    fn check(
        &mut self,
        network: &Network,
        client: Client,
        consumer: Option<Consumer>,
        queue: &Queue,
        id: MessageId,
        delivery: &Delivery,
    ) -> Result<(), String> {
        let position = delivery.receipt.position;
        let Some(message) = self.messages.get_mut(at(id)) else {
            return Err("was published by nobody".into());
        };
        let before = message.holder.replace(client);
        if queue.id != message.queue {
            return Err(format!(
                "comes from {}, not from {}",
                queue.id, message.queue
            ));
        }
        let is_classic = home_of(queue).is_some();
        if message.confirmed == Some(false) && !is_classic {
            return Err("was refused and is delivered".into());
        }
        let seen = message.position.replace(position);
        if seen.is_some_and(|seen| seen != position) {
            return Err(format!("is there twice, at {seen:?} and {position}"));
        }
        let is_first_copy = !delivery.redelivered && !message.was_unflagged;
        message.was_unflagged |= is_first_copy;
        let excused = |client: &Client| self.gone.contains(&client.broker);
        if excused(&client) || before.as_ref().is_some_and(excused) {
            return Ok(());
        }
        // A classic queue gives up a consumer whose broker it has lost. That consumer may still see the one unflagged copy.
        let was_lost = |home| {
            home != client.broker
                && !network.has_joined_since(home, client.broker, message.published_at)
        };
        let is_late = is_first_copy && home_of(queue).is_some_and(was_lost);
        if seen.is_some() && !delivery.redelivered && !is_late {
            return Err("comes again and does not say so".into());
        }
        if let Some(consumer) = consumer.filter(|_| !delivery.redelivered) {
            let newest = (client, consumer, message.publisher);
            let newest = self.newest.insert(newest, id);
            if newest.is_some_and(|newest| newest >= id) {
                return Err(format!("comes after {newest:?}"));
            }
        }
        if is_classic {
            return Ok(());
        }
        if self.settled.contains(&position) {
            return Err("comes again after it was acknowledged".into());
        }
        if let Some(before) = before {
            return Err(format!("is held by {before:?}"));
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
