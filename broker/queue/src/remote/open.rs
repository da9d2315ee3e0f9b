//! Publishes to the classic queues of one other broker that have no outcome yet.
//!
//! When that broker does not answer, a publish to a durable queue is refused: a nack says "unknown". One to transient
//! queues only is *in doubt*, since those go with their home (`queue::stranded`). It is confirmed when they are gone,
//! gets the answer of a home that is back, and is refused when neither has happened in time. What was surely not sent
//! is *held* for that home; nothing is sent twice.
//!
//! A session counts answers without knowing whose they are, so each request gets exactly one: a late second one would
//! stand for another queue's.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use machine::metadata::image::{Image, Queue, QueueKind};
use machine::metadata::indexes::Indexes;
use machine::metadata::seal::Emptied;
use machine::metadata::topology::deletion::STRANDED_LEVEL;
use model::BrokerId;
use tokio::time::Instant;

use super::gathered::Gathered;
use crate::outbox::Outbox;
use crate::protocol::{Op, QueueId, Request, Response, SessionKey};
use crate::quorum::command::Batches;

#[cfg(test)]
mod tests;

/// Number of the session, and of its publish.
type Key = (u64, u64);

pub(super) struct Open {
    /// Whose sessions have published.
    here: BrokerId,
    home: Home,
    sent: BTreeMap<Key, Publish>,
    /// With when each is refused.
    doubted: BTreeMap<Key, (Publish, Instant)>,
    /// Frames of publishes in doubt. Bounded by their permits.
    held: VecDeque<Gathered>,
}

/// One message for one or more queues of the home.
struct Publish {
    queue: QueueId,
    /// Apart from the first, so that most publishes allocate nothing.
    others: Vec<QueueId>,
    /// Answers do not say of which queue they are.
    unanswered: usize,
}

/// The queues of the other broker, by the image that was looked at last.
struct Home {
    id: BrokerId,
    image: Arc<Image>,
    indexes: Arc<Indexes>,
}

// === impl Open ===

impl Open {
    pub(super) fn new(here: BrokerId, home: BrokerId) -> Self {
        Self {
            here,
            home: Home {
                id: home,
                image: Arc::default(),
                indexes: Arc::default(),
            },
            sent: BTreeMap::new(),
            doubted: BTreeMap::new(),
            held: VecDeque::new(),
        }
    }

    pub(super) fn add(&mut self, batches: &Batches) {
        for (session, requests) in batches {
            for request in requests {
                for key in keys_of(*session, request) {
                    let known = self.sent.entry(key).and_modify(|publish| {
                        publish.others.push(request.queue);
                        publish.unanswered += 1;
                    });
                    known.or_insert(Publish {
                        queue: request.queue,
                        others: Vec::new(),
                        unanswered: 1,
                    });
                }
            }
        }
    }

    /// The home has answered. Takes out of `responses` what has had its answer already.
    pub(super) fn close(&mut self, session: u64, responses: &mut [Response]) {
        for response in responses {
            if let Response::Confirmed { publishes } | Response::Refused { publishes, .. } =
                response
            {
                publishes.retain(|publish| self.count_answer((session, *publish)));
            }
        }
    }

    fn count_answer(&mut self, key: Key) -> bool {
        if let Entry::Occupied(mut sent) = self.sent.entry(key) {
            if sent.get_mut().is_answered_by_one_more() {
                sent.remove();
            }
        } else if let Entry::Occupied(mut doubted) = self.doubted.entry(key) {
            if doubted.get_mut().0.is_answered_by_one_more() {
                doubted.remove();
            }
        } else {
            return false;
        }
        true
    }

    /// What was sent may be lost, or its answer. What is in doubt from now on is so until `due` at most.
    pub(super) fn doubt(&mut self, image: &Arc<Image>, due: Instant) -> Outbox {
        let mut outbox = Outbox::default();
        for (key, publish) in std::mem::take(&mut self.sent) {
            self.home.follow(image);
            if self.home.takes_along(&publish) {
                self.doubted.insert(key, (publish, due));
            } else {
                publish.answer(self.here, key, Outbox::refuse, &mut outbox);
            }
        }
        outbox
    }

    /// Takes out of `frame`, which was [added](Self::add) and not sent, the publishes that wait for their home.
    pub(super) fn hold(&mut self, frame: &mut Gathered, image: &Arc<Image>, due: Instant) {
        self.home.follow(image);
        let mut held = Gathered::default();
        for (session, requests) in &mut frame.batches {
            let waiting = requests.extract_if(.., |request| {
                let mut is_held = false;
                for key in keys_of(*session, request) {
                    is_held |= self.doubt_one(key, due);
                }
                is_held
            });
            held.batches.push((*session, waiting.collect()));
        }
        held.batches.retain(|(_, requests)| !requests.is_empty());
        frame.batches.retain(|(_, requests)| !requests.is_empty());
        if !held.batches.is_empty() {
            held.permits = std::mem::take(&mut frame.permits);
            self.held.push_back(held);
        }
    }

    /// Whether it is in doubt now.
    fn doubt_one(&mut self, key: Key, due: Instant) -> bool {
        if let Entry::Occupied(sent) = self.sent.entry(key)
            && self.home.takes_along(sent.get())
        {
            self.doubted.insert(key, (sent.remove(), due));
        }
        self.doubted.contains_key(&key)
    }

    pub(super) fn holds_some(&self) -> bool {
        !self.held.is_empty()
    }

    pub(super) fn doubts_some(&self) -> bool {
        !self.doubted.is_empty()
    }

    /// The oldest frame that is held. Its publishes stay in doubt until they are answered.
    pub(super) fn release(&mut self) -> Option<Gathered> {
        self.held.pop_front()
    }

    /// Confirms what is in doubt and has no queue any more, and refuses what is due.
    pub(super) fn settle(&mut self, image: &Arc<Image>, now: Instant) -> Outbox {
        self.home.follow(image);
        let mut outbox = Outbox::default();
        let before = self.doubted.len();
        self.doubted.retain(|key, (publish, due)| {
            if publish.queues().all(|queue| self.home.has_lost(queue)) {
                publish.answer(self.here, *key, Outbox::confirm, &mut outbox);
            } else if *due <= now {
                publish.answer(self.here, *key, Outbox::refuse, &mut outbox);
            } else {
                return true;
            }
            false
        });
        if self.doubted.len() < before {
            self.forget_settled();
        }
        outbox
    }

    fn forget_settled(&mut self) {
        self.held.retain_mut(|frame| {
            frame.batches.retain_mut(|(session, requests)| {
                requests.retain(|request| {
                    keys_of(*session, request).all(|key| self.doubted.contains_key(&key))
                });
                !requests.is_empty()
            });
            !frame.batches.is_empty()
        });
    }
}

/// Those of one request go to the same queues at the same time, and so fare alike.
fn keys_of(session: u64, request: &Request) -> impl Iterator<Item = Key> + use<> {
    let publishes = match &request.op {
        Op::Publish {
            first, messages, ..
        } => messages.numbers(*first),
        _ => 0..0,
    };
    publishes.map(move |publish| (session, publish))
}

// === impl Publish ===

impl Publish {
    fn queues(&self) -> impl Iterator<Item = QueueId> {
        std::iter::once(self.queue).chain(self.others.iter().copied())
    }

    fn is_answered_by_one_more(&mut self) -> bool {
        self.unanswered -= 1;
        self.unanswered == 0
    }

    /// In the place of every queue that has not answered.
    fn answer(
        &self,
        broker: BrokerId,
        (number, publish): Key,
        with: fn(&mut Outbox, SessionKey, u64),
        outbox: &mut Outbox,
    ) {
        for _ in 0..self.unanswered {
            with(outbox, SessionKey { broker, number }, publish);
        }
    }
}

// === impl Home ===

impl Home {
    fn follow(&mut self, image: &Arc<Image>) {
        if Arc::ptr_eq(&self.image, image) {
            return;
        }
        self.indexes = image.indexes();
        self.image = image.clone();
    }

    /// A durable queue may have moved away, or into a shard. That does not make it a deleted one.
    fn queue(&self, id: QueueId) -> Option<&Arc<Queue>> {
        self.indexes.queues.get(id).filter(|queue| {
            matches!(queue.kind, QueueKind::Classic { home } if home == self.id || queue.durable)
                || queue.was_classic()
        })
    }

    /// Whether a publish to the queue is confirmed and gone.
    fn has_lost(&self, queue: QueueId) -> bool {
        self.image.has_declared(queue)
            && self.queue(queue).is_none()
            && !self.image.seals.was_deleted_as_empty(Emptied::Queue(queue))
    }

    /// Whether none of the queues of `publish` outlives this home.
    fn takes_along(&self, publish: &Publish) -> bool {
        let are_swept = self.image.level >= STRANDED_LEVEL;
        let is_transient = |id| self.queue(id).is_some_and(|queue| !queue.durable);
        let goes = |id| (are_swept && is_transient(id)) || self.has_lost(id);
        publish.queues().all(goes)
    }
}
