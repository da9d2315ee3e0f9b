//! Publishes dead letters and waits for their confirms: a client of the queues like any other.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use broker_runtime::clock::{self, sleep_until, timeout};
use broker_runtime::task::fair_select;
use machine::metadata::command::Command;
use machine::metadata::image::{Queue, QueueKind};
use machine::policy::PARKED_FROM;
use machine::queue::{Config, Kind, Overflow};
use machine::routing::{self, Routed};
use machine::value::{Table, Value};
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::fate::{self, Fate};
use super::held::Held;
use super::unconfirmed::{Pending, Tried, Unconfirmed};
use super::{Input, Resend, Settled};
use crate::links::Links;
use crate::message::{Message, Reason};
use crate::metrics::{Labels, Metrics};
use crate::protocol::QueueId;
use crate::session::{self, ChannelId, Event, Events, Session};

/// Until a letter that was refused is published again.
const AGAIN: Duration = Duration::from_secs(1);
/// How long the declaration of a queue for parked messages holds up the letters behind it.
const DECLARE_TIMEOUT: Duration = Duration::from_secs(5);
/// Letters taken over at once.
const TAKEN_MAX: usize = 1_024;

pub(super) struct Task {
    links: Arc<Links>,
    metrics: Metrics,
    session: Session,
    events: Events,
    channel: ChannelId,
    routes: routing::Cache,
    unconfirmed: Unconfirmed,
    /// Refused ones, in the order in which they are due.
    again: VecDeque<(Instant, Pending)>,
    done: Vec<(QueueId, u64)>,
    settled: Settled,
    held: Option<Held>,
    /// A letter was held since the host was last told.
    has_held: bool,
    /// Queues for which the log has a warning about held letters.
    reported: BTreeSet<QueueId>,
    resend: Option<Resend>,
}

impl Task {
    pub(super) fn new(
        links: Arc<Links>,
        metrics: Metrics,
        settled: Settled,
        resend: Option<Resend>,
    ) -> Self {
        let (mut session, events) = session::open(links.clone());
        session.mark_as_moving_messages();
        Self {
            channel: session.open_channel(),
            links,
            metrics,
            session,
            events,
            routes: routing::Cache::default(),
            unconfirmed: Unconfirmed::default(),
            again: VecDeque::new(),
            done: Vec::new(),
            settled,
            held: None,
            has_held: false,
            reported: BTreeSet::new(),
            resend,
        }
    }

    /// Until the publisher is gone.
    pub(super) async fn run(mut self, mut inputs: mpsc::UnboundedReceiver<Input>) {
        let mut taken = Vec::new();
        loop {
            let again = self.again.front().map(|(at, _)| *at);
            let check = self.held.as_ref().map(Held::check_at);
            let mut due = Vec::new();
            fair_select! {
                count = inputs.recv_many(&mut taken, TAKEN_MAX) => {
                    if count == 0 {
                        return;
                    }
                    for input in taken.drain(..) {
                        match input {
                            Input::Dead(dead) => self.publish(dead.into()).await,
                            Input::Forget => {
                                self.unconfirmed.forget();
                                self.again.clear();
                                self.done.clear();
                                self.held = None;
                            }
                        }
                    }
                }
                events = self.events.recv() => self.hear(events),
                () = sleep_until(again.unwrap_or_else(clock::now)), if again.is_some() => {
                    if let Some((_, pending)) = self.again.pop_front() {
                        self.publish(pending).await;
                    }
                }
                () = sleep_until(check.unwrap_or_else(clock::now)), if check.is_some() => {
                    let (image, now) = (self.links.image(), clock::now());
                    let held = self.held.take_if(|held| held.is_due(&image, now));
                    due = held.map(Held::into_letters).unwrap_or_default();
                }
            }
            self.session.flush();
            if (std::mem::take(&mut self.has_held) || !due.is_empty())
                && let Some(resend) = &self.resend
            {
                resend(due);
            }
            if !self.done.is_empty() {
                (self.settled)(std::mem::take(&mut self.done));
            }
        }
    }

    async fn publish(&mut self, pending: Pending) {
        let is_current = self.links.await_freshness().await;
        let (image, dead) = (self.links.image(), &pending.dead);
        match fate::of(dead, &image, &mut self.routes, self.links.broker()) {
            Fate::Held(why) => {
                let new = || Held::new(&image, clock::now());
                if self.held.get_or_insert_with(new).add(dead)
                    && self.reported.insert(dead.queue.id)
                {
                    tracing::warn!(queue = %dead.queue.name, %why, "dead letters are held until they have a route");
                }
                self.has_held = true;
            }
            // The image may lack a queue or a binding.
            fate if !is_current
                && !matches!(&fate, Fate::To(_, letter) if letter.names_one_queue()) =>
            {
                self.again.push_back((clock::now() + AGAIN, pending));
            }
            Fate::To(targets, letter) => self.send(&targets, letter, pending).await,
            Fate::Parked(letter) => match parked(&self.links, &dead.queue).await {
                Some(queue) => {
                    let targets = Routed {
                        queues: vec![queue],
                        ..Routed::default()
                    };
                    self.send(&targets, letter, pending).await;
                }
                None => self.again.push_back((clock::now() + AGAIN, pending)),
            },
            Fate::Dropped(why) => {
                let labels = Labels::of(&dead.queue);
                self.metrics.dropped(&labels, dead.reason, why);
                self.uncount_if_deleted(&dead.queue);
                self.done.push((dead.queue.id, dead.position));
            }
        }
    }

    /// To those of the targets that have not confirmed it at an earlier try.
    async fn send(&mut self, targets: &Routed, letter: Message, pending: Pending) {
        let publishes = pending.publishes(targets, |queue| is_never_full(&self.links, queue));
        if publishes.is_empty() {
            // Who refused it is deleted or unbound, and all others have it.
            let dead = pending.dead;
            self.metrics
                .dead_lettered(&Labels::of(&dead.queue), dead.reason, 1);
            self.uncount_if_deleted(&dead.queue);
            self.done.push((dead.queue.id, dead.position));
            return;
        }
        for (seq, publish) in (self.unconfirmed.next_seq()..).zip(&publishes) {
            if !self.session.has_room() {
                self.session.flush();
                self.session.room().await;
            }
            let copy = match publish.delay_ms {
                Some(delay_ms) => letter.clone().delayed(delay_ms),
                None => letter.clone(),
            };
            self.session
                .publish(self.channel, Some(seq), &publish.queues, copy);
        }
        self.unconfirmed.open(pending, publishes);
    }

    fn hear(&mut self, events: Vec<Event>) {
        let mut published: BTreeMap<(QueueId, Reason), (Arc<Queue>, u64)> = BTreeMap::new();
        for event in events {
            let Event::Confirmed { confirms, .. } = event else {
                continue;
            };
            for confirm in confirms {
                let dead = match self.unconfirmed.answer(confirm.seq, confirm.ack) {
                    None => continue,
                    Some(Tried::Confirmed(dead)) => dead,
                    Some(Tried::Refused(pending)) => {
                        self.again.push_back((clock::now() + AGAIN, pending));
                        continue;
                    }
                };
                let id = dead.queue.id;
                self.done.push((id, dead.position));
                let count = published.entry((id, dead.reason));
                count.or_insert_with(|| (dead.queue, 0)).1 += 1;
            }
        }
        for ((_, reason), (queue, count)) in published {
            let labels = Labels::of(&queue);
            self.metrics.dead_lettered(&labels, reason, count);
            self.reported.remove(&queue.id);
            self.uncount_if_deleted(&queue);
        }
    }

    /// A letter may be counted after its queue's counters were removed.
    fn uncount_if_deleted(&self, queue: &Queue) {
        let image = self.links.image();
        let vhost = image.vhosts.get(&queue.vhost);
        let is_there = vhost.is_some_and(|vhost| vhost.queues.contains_key(&queue.name));
        if image.has_declared(queue.id) && !is_there {
            self.metrics.forget_deaths(&Labels::of(queue));
        }
    }
}

/// Whether it makes room for whatever comes.
pub(crate) fn is_never_full(links: &Links, queue: &Queue) -> bool {
    let image = links.image();
    if image.restore.is_filling(queue.id) {
        return false;
    }
    let arguments = links.policies().arguments_of(&image, queue);
    let (config, _) = Config::fitting(Kind::Classic, &arguments);
    let has_limit = config.length_max.is_some() || config.length_bytes_max.is_some();
    let letters_can_fill_it = has_limit && config.dead_letter_exchange.is_some();
    config.overflow == Overflow::DropHead && !letters_can_fill_it
}

/// The queue that parked messages of `source` are in, made with the first of them.
async fn parked(links: &Links, source: &Queue) -> Option<Arc<Queue>> {
    let name = fate::parked_beside(source);
    let find = || {
        let image = links.image();
        let vhost = image.vhosts.get(&source.vhost)?;
        vhost.queues.get(name.as_str()).cloned()
    };
    if let Some(queue) = find() {
        return Some(queue);
    }
    let quorum = matches!(source.kind, QueueKind::Quorum { .. });
    let from = Value::String(source.name.to_string());
    let mut arguments = Table::from([(PARKED_FROM.to_owned(), from)]);
    if quorum {
        let kind = Value::String("quorum".to_owned());
        arguments.insert("x-queue-type".to_owned(), kind);
        // Who looks at them may give them back as often as it takes.
        arguments.insert("x-delivery-limit".to_owned(), Value::Int(-1));
    }
    let declare = Command::DeclareQueue {
        vhost: source.vhost.to_string(),
        name: name.clone(),
        quorum,
        home: links.broker(),
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments,
    };
    let declared = timeout(DECLARE_TIMEOUT, links.submit(declare)).await;
    let found = find();
    match &found {
        Some(_) => tracing::warn!(
            queue = %source.name, parked = name,
            "messages that nobody could handle, or with no place to go, are parked; look at them there"
        ),
        None => {
            tracing::warn!(queue = %source.name, parked = name, ?declared, "no queue for messages to be parked in; it is tried again");
        }
    }
    found
}
