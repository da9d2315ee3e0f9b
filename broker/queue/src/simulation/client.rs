//! A client's connection, as a front serves it: publishes with confirms, consumes, gets, and settles as it likes.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use broker_runtime::clock::sleep;
use broker_runtime::process;
use bytes::{BufMut, Bytes, BytesMut};
use machine::metadata::image::Queue;

use super::credit::Link;
use super::ledger::{Client, Ledger, MessageId};
use super::run::Run;
use super::topology::{PUBLISHED, home_of, queues_of};
use crate::links::Links;
use crate::session;
use crate::{
    ChannelId, ConsumeRequest, Consumer, Delivery, Event, Events, Message, Notice, Outcome,
    Receipt, Session,
};

/// Consumers that a connection has at a time.
const CONSUMERS_MAX: usize = 2;

pub(super) struct Connection {
    run: Run,
    ledger: Ledger,
    client: Client,
    links: Arc<Links>,
    session: Session,
    events: Events,
    channel: ChannelId,
    /// With their queues; without those that were cancelled.
    consumers: BTreeMap<Consumer, Arc<Queue>>,
    cancelling: BTreeSet<Consumer>,
    /// The consumers that have link credit.
    credits: BTreeMap<Consumer, Link>,
    held: Vec<(Receipt, MessageId)>,
    published: u64,
    /// Publishes without an outcome, by sequence number.
    open: BTreeMap<u64, MessageId>,
    beside: Rc<RefCell<Beside>>,
    /// Looks at the end that found nothing.
    quiet: u64,
}

/// What has come of operations that go on beside the connection.
#[derive(Default)]
struct Beside {
    got: Vec<(ChannelId, Arc<Queue>, Delivery)>,
    /// One was not answered: a front closes the channel then.
    failed: bool,
}

impl Connection {
    pub(super) fn open(run: Run, ledger: Ledger, client: Client, links: Arc<Links>) -> Self {
        let (mut session, events) = session::open(links.clone());
        run.note(|| format!("{client:?} connects"));
        Self {
            channel: session.open_channel(),
            run,
            ledger,
            client,
            links,
            session,
            events,
            consumers: BTreeMap::new(),
            cancelling: BTreeSet::new(),
            credits: BTreeMap::new(),
            held: Vec::new(),
            published: 0,
            open: BTreeMap::new(),
            beside: Rc::default(),
            quiet: 0,
        }
    }

    /// Uses the queues for some steps, `pace_ms` apart at most. Once nothing goes wrong any more it takes what still
    /// comes, until there is nothing left.
    pub(super) async fn live(mut self, pace_ms: u64) {
        let steps = self.run.between(5, 60);
        let waits = self.run.chance(500);
        let mut step = 0;
        while self.run.is_rough() && (step < steps || (waits && !self.open.is_empty())) {
            sleep(self.run.ms(0, pace_ms)).await;
            self.hear();
            if step < steps {
                self.act();
            }
            self.session.flush();
            step += 1;
        }
        while !self.run.is_rough()
            && (!self.run.is_over() || self.awaits_cancel() || self.awaits_answer())
        {
            self.take_all().await;
        }
    }

    /// The broker must cancel each consumer of a deleted queue.
    fn awaits_cancel(&self) -> bool {
        !self.run.is_broken()
            && self
                .consumers
                .values()
                .any(|queue| self.ledger.is_deleted(queue))
    }

    /// Each echo and each drain must be answered.
    fn awaits_answer(&self) -> bool {
        !self.run.is_broken() && self.credits.values().any(|link| link.is_asking)
    }

    /// As this client's broker knows them.
    fn queues(&self) -> Vec<Arc<Queue>> {
        queues_of(&self.links.image())
    }

    fn any_of(&self, mut queues: Vec<Arc<Queue>>) -> Arc<Queue> {
        queues.swap_remove(self.run.index(queues.len()))
    }

    /// Asks for everything that the queues hold, until they are empty and all publishes are answered.
    pub(super) async fn drain(mut self) {
        while !self.run.is_over() {
            for queue in self.queues() {
                if !self
                    .consumers
                    .values()
                    .any(|consumed| consumed.id == queue.id)
                {
                    self.consume(queue);
                }
            }
            self.take_all().await;
            let mut left = self.ledger.open() + self.ledger.owed().len() as u64;
            for queue in &self.queues() {
                let stats = self.session.stats(queue).await;
                self.run
                    .note(|| format!("{stats:?}, {left} to be answered"));
                left += stats.map_or(1, |stats| stats.messages());
            }
            if left == 0 {
                self.run.end();
            }
        }
    }

    /// The longer nothing comes the rarer it looks.
    async fn take_all(&mut self) {
        sleep(self.run.ms(1, 10 + 20 * self.quiet.min(25))).await;
        self.hear();
        self.quiet = if self.held.is_empty() {
            self.quiet + 1
        } else {
            0
        };
        self.settle(self.held.len(), Some(Outcome::Ack));
        self.grant();
        self.session.flush();
    }

    fn act(&mut self) {
        if self.run.chance(400) {
            self.grant();
        }
        match self.run.roll(100) {
            0..42 => self.publish(),
            42..58 if self.consumers.len() < CONSUMERS_MAX => {
                self.consume(self.any_of(self.queues()));
            }
            42..84 => {
                let some = self.run.index(self.held.len() + 1);
                self.settle(some, None);
            }
            84..91 => self.get(),
            91..94 => self.cancel(),
            94..97 => self.close_channel(),
            _ => {}
        }
    }

    // === what it hears ===

    fn hear(&mut self) {
        for event in self.events.try_recv() {
            match event {
                Event::Confirmed { confirms, .. } => {
                    for confirm in confirms {
                        match self.open.remove(&confirm.seq) {
                            Some(message) => self.ledger.answered(message, confirm.ack),
                            None => self.wrong(format!("{confirm:?} comes again")),
                        }
                    }
                }
                Event::Delivered {
                    consumer,
                    deliveries,
                    ..
                } => {
                    let Some(queue) = self.consumers.get(&consumer).cloned() else {
                        return self.wrong(format!("{consumer:?} is cancelled and gets more"));
                    };
                    self.check_link(consumer, |link| link.delivered(deliveries.len()));
                    for delivery in deliveries {
                        self.take(Some(consumer), &queue, &delivery);
                    }
                }
                Event::Cancelled { consumer, .. } => {
                    self.credits.remove(&consumer);
                    // The loss of its home also cancels the consumers of a classic queue.
                    let may_end = |queue: Arc<Queue>| {
                        home_of(&queue).is_some() || self.ledger.is_deleted(&queue)
                    };
                    let may_end = self.consumers.remove(&consumer).is_some_and(may_end);
                    if !self.cancelling.remove(&consumer) && !may_end {
                        self.wrong(format!("{consumer:?} is cancelled by nobody"));
                    }
                }
                Event::Notice {
                    notice:
                        Notice::Credit {
                            consumer,
                            count,
                            drained,
                            ..
                        },
                    ..
                } => {
                    self.run.count(if drained { "drained" } else { "echoed" });
                    self.check_link(consumer, |link| link.answered(count, drained));
                }
                late @ (Event::TimedOut { .. } | Event::Notice { .. }) => {
                    self.wrong(format!("{late:?}"))
                }
            }
        }
        let Beside { got, failed } = self.beside.take();
        for (channel, queue, delivery) in got {
            // With its channel it went back to the queue.
            if channel == self.channel {
                self.take(None, &queue, &delivery);
            }
        }
        if failed {
            self.close_channel();
        }
    }

    fn take(&mut self, consumer: Option<Consumer>, queue: &Queue, delivery: &Delivery) {
        let ledger = &self.ledger;
        let message = ledger.delivered(self.client, consumer, queue, delivery);
        self.held.push((delivery.receipt, message));
    }

    fn check_link(
        &mut self,
        consumer: Consumer,
        hear: impl FnOnce(&mut Link) -> Result<(), String>,
    ) {
        if let Some(Err(how)) = self.credits.get_mut(&consumer).map(hear) {
            self.wrong(format!("{consumer:?} {how}"));
        }
    }

    fn wrong(&self, how: String) {
        let client = self.client;
        self.run.broken(format!("[I11] {client:?}: {how}"));
    }

    // === what it does ===

    fn publish(&mut self) {
        let mut queues = self.queues();
        queues.retain(|queue| PUBLISHED.contains(&&*queue.name));
        let queue = self.any_of(queues);
        for _ in 0..self.run.between(1, 3) {
            let message = self.ledger.published(self.client, &queue);
            self.published += 1;
            self.open.insert(self.published, message);
            let message = Message {
                exchange: "".into(),
                routing_key: "key".into(),
                body: body(&self.run, message),
                persistent: true,
                ..Message::default()
            };
            let (seq, to) = (Some(self.published), [queue.clone()]);
            self.session.publish(self.channel, seq, &to, message);
        }
    }

    fn consume(&mut self, queue: Arc<Queue>) {
        let request = ConsumeRequest {
            channel: self.channel,
            queue: queue.clone(),
            no_ack: false,
            exclusive: false,
            prefetch: u16::try_from(self.run.between(1, 10)).unwrap(),
            priority: 0,
            timeout_ms: None,
        };
        let attaching = if self.run.chance(350) {
            let attaching = self.session.attach_on_credit(request);
            self.credits.insert(attaching.consumer, Link::default());
            attaching
        } else {
            self.session.attach(request)
        };
        self.consumers.insert(attaching.consumer, queue);
        let beside = self.beside.clone();
        process::adopt(async move {
            if attaching.attached.await.is_err() {
                beside.borrow_mut().failed = true;
            }
        });
    }

    fn grant(&mut self) {
        for (consumer, link) in &mut self.credits {
            link.grant(&self.run, &mut self.session, *consumer);
        }
    }

    fn get(&mut self) {
        let queue = self.any_of(self.queues());
        let channel = self.channel;
        let got = self.session.get(channel, &queue, false);
        let beside = self.beside.clone();
        process::adopt(async move {
            match got.await {
                Ok(Some((delivery, _))) => beside.borrow_mut().got.push((channel, queue, delivery)),
                Ok(None) => {}
                Err(_) => beside.borrow_mut().failed = true,
            }
        });
    }

    /// As many as that, each in its own way unless it is said.
    fn settle(&mut self, count: usize, outcome: Option<Outcome>) {
        for _ in 0..count {
            let (receipt, message) = self.held.remove(self.run.index(self.held.len()));
            let outcome = outcome.unwrap_or_else(|| match self.run.roll(100) {
                0..70 => Outcome::Ack,
                70..80 => Outcome::Requeue,
                80..92 => Outcome::Fail,
                _ => Outcome::Reject,
            });
            self.ledger.settled(message, outcome);
            self.session.settle([receipt], outcome);
        }
    }

    fn cancel(&mut self) {
        let consumers: Vec<Consumer> = self.consumers.keys().copied().collect();
        if let Some(consumer) = self.run.one_of(&consumers)
            && self.cancelling.insert(consumer)
        {
            self.session.cancel(consumer);
        }
    }

    fn close_channel(&mut self) {
        self.depart();
        self.session.close_channel(self.channel);
        self.channel = self.session.open_channel();
        self.consumers.clear();
        self.cancelling.clear();
        self.credits.clear();
    }

    fn depart(&mut self) {
        let held = std::mem::take(&mut self.held);
        let held = held.into_iter().map(|(_, message)| message);
        // Nobody hears what becomes of them.
        let open = std::mem::take(&mut self.open);
        self.ledger.departed(self.client, held, open.len() as u64);
    }
}

pub(super) fn body(run: &Run, message: MessageId) -> Bytes {
    let mut body = BytesMut::new();
    body.put_u64(message);
    body.put_bytes(b'x', run.body_len());
    body.freeze()
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.depart();
    }
}
