//! Subscriptions with QoS 0 of clean sessions. They have no queue each.
//!
//! A broker has one exclusive queue for each virtual host, with one binding for each distinct filter. One task takes that
//! queue's messages, converts each once, and puts it into the inboxes of its subscribers.

mod bindings;
mod inbox;
mod subscribers;

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use broker_queue::{ConsumeRequest, Event};

use broker_vhost::Front;
use broker_vhost::memory_charge::MemoryCharge;
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::Queue;
use mqtt_wire::topic::FilterTree;
use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_util::sync::{CancellationToken, DropGuard};

use self::bindings::Bindings;
use self::inbox::Held;
pub(crate) use self::inbox::{Fanned, Inbox, Reader};
use self::subscribers::Subscribers;
use crate::message::Arrived;
use crate::{Mqtt, names};

/// Large messages that wait for the subscribers of a broker may take the memory of its queues divided by this. So may small ones.
const MEMORY_DIVISOR: usize = 4;

/// The task yields after it has filled so many inboxes, so that their connections run.
const PUTS_BEFORE_YIELD: usize = 4_096;

/// How long the task waits for connections that only need their turn. They then count as busy.
const TURN_TIMEOUT: Duration = Duration::from_secs(1);

/// How often a task that waits for memory looks at it.
const MEMORY_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The fan-outs of this broker, by virtual host.
#[derive(Clone, Default)]
pub(crate) struct Fanouts {
    by_vhost: Arc<Mutex<HashMap<Arc<str>, Weak<Fanout>>>>,
    held: Held,
    /// The number of tasks that wait for the memory of large messages.
    starved: Arc<AtomicUsize>,
}

/// Lives as long as it has a member.
struct Fanout {
    vhost: Arc<str>,
    shared: Arc<Shared>,
    /// Whether its queue is there. The first member makes it.
    started: OnceCell<Result<(), String>>,
    _ends: DropGuard,
}

/// The state that the members and the task share.
struct Shared {
    subscribers: Mutex<FilterTree<Subscribers>>,
    /// Inboxes, keyed by their address in memory.
    members: Mutex<HashMap<usize, Arc<Inbox>>>,
    bindings: Bindings,
    /// Cancelled when the last member has left, or the queue is lost.
    ended: CancellationToken,
}

/// One connection's subscriptions. They end when it is dropped.
pub(crate) struct Member {
    fanout: Arc<Fanout>,
    pub(crate) inbox: Arc<Inbox>,
    filters: Vec<Box<str>>,
}

impl Fanouts {
    /// # Errors
    /// The reason why the queue was not made.
    pub(crate) async fn join(&self, mqtt: &Mqtt, vhost: &Arc<str>) -> Result<Member, String> {
        let fanout = {
            let mut all = self.by_vhost.lock();
            let running = all
                .get(vhost)
                .and_then(Weak::upgrade)
                .filter(|of| !of.shared.ended.is_cancelled());
            running.unwrap_or_else(|| {
                all.retain(|_, fanout| fanout.strong_count() > 0);
                let fanout = Arc::new(Fanout::new(vhost.clone()));
                all.insert(vhost.clone(), Arc::downgrade(&fanout));
                fanout
            })
        };
        fanout
            .started
            .get_or_init(|| Box::pin(fanout.start(mqtt)))
            .await
            .clone()?;
        let member = Member {
            fanout,
            inbox: Arc::default(),
            filters: Vec::new(),
        };
        let shared = &member.fanout.shared;
        shared
            .members
            .lock()
            .insert(member.number(), member.inbox.clone());
        if shared.ended.is_cancelled() {
            member.inbox.close();
        }
        Ok(member)
    }

    /// Whether other subscribers wait for the memory of large messages.
    pub(crate) fn is_short_of_memory(&self) -> bool {
        self.starved.load(Ordering::Relaxed) > 0
    }

    /// Returns the number of messages that these readers have lost.
    fn drop_large(&self, reader: Reader) -> u64 {
        let all: Vec<_> = self
            .by_vhost
            .lock()
            .values()
            .filter_map(Weak::upgrade)
            .collect();
        let mut dropped = 0;
        for fanout in all {
            let members = fanout.shared.members.lock();
            dropped += members
                .values()
                .map(|inbox| inbox.drop_large(reader))
                .sum::<u64>();
        }
        dropped
    }
}

impl Fanout {
    fn new(vhost: Arc<str>) -> Self {
        let ended = CancellationToken::new();
        let shared = Shared {
            subscribers: Mutex::default(),
            members: Mutex::default(),
            bindings: Bindings::default(),
            ended: ended.clone(),
        };
        Self {
            vhost,
            shared: Arc::new(shared),
            started: OnceCell::new(),
            _ends: ended.drop_guard(),
        }
    }

    async fn start(&self, mqtt: &Mqtt) -> Result<(), String> {
        let front = mqtt.front.clone();
        let owner = front.queues.owner();
        let declared = declare(&front, &self.vhost, owner.id()).await;
        let queue = declared.inspect_err(|_| self.shared.ended.cancel())?;
        let task = Task {
            front,
            shared: self.shared.clone(),
            exchange: mqtt.config.exchange.clone(),
            fanouts: mqtt.fanouts.clone(),
            subscriber_bytes_max: mqtt.config.subscriber_bytes_max,
            dropped: mqtt.metrics.messages_dropped.clone(),
        };
        tokio::spawn(async move {
            tokio::select! {
                () = task.shared.ended.cancelled() => {}
                () = task.shared.bindings.follow(&task.front, &queue, &task.exchange) => {}
                () = task.consume(&queue) => {}
            }
            task.shared.ended.cancel();
            for inbox in task.shared.members.lock().values() {
                inbox.close();
            }
            drop(owner);
            task.front.queues.delete_abandoned(&queue);
        });
        Ok(())
    }
}

/// No client can declare a name that begins with `amq.`, and none can use the exclusive queue.
async fn declare(front: &Front, vhost: &Arc<str>, owner: uuid::Uuid) -> Result<Arc<Queue>, String> {
    let home = front.metadata.this_broker();
    let name = format!("amq.mqtt-fan-out-{home}-{}", owner.simple());
    let command = Command::DeclareQueue {
        vhost: vhost.to_string(),
        name: name.clone(),
        quorum: false,
        home,
        durable: false,
        auto_delete: false,
        exclusive: Some(owner),
        arguments: machine::value::Table::new(),
    };
    if let Reply::Refused(refusal) = front
        .metadata
        .submit(command)
        .await
        .map_err(|error| error.to_string())?
    {
        return Err(refusal.to_string());
    }
    let image = front.metadata.image();
    let queue = image
        .vhosts
        .get(vhost)
        .and_then(|of| of.queues.get(&*name))
        .cloned();
    queue.ok_or_else(|| format!("queue '{name}' was deleted"))
}

struct Task {
    front: Arc<Front>,
    shared: Arc<Shared>,
    exchange: Arc<str>,
    fanouts: Fanouts,
    subscriber_bytes_max: usize,
    dropped: Counter,
}

impl Task {
    /// Returns when the queue is lost.
    async fn consume(&self, queue: &Arc<Queue>) {
        let (mut session, mut events) = self.front.queues.open();
        let request = ConsumeRequest {
            channel: session.open_channel(),
            queue: queue.clone(),
            no_ack: true,
            exclusive: false,
            prefetch: 0,
            priority: 0,
            timeout_ms: None,
        };
        if let Err(error) = session.consume(request).await {
            return tracing::warn!(%error, "MQTT subscriptions with QoS 0 have no queue");
        }
        let (mut puts, mut crowded) = (0, Vec::new());
        loop {
            for event in events.recv().await {
                let deliveries = match event {
                    Event::Delivered { deliveries, .. } => deliveries,
                    Event::Cancelled { .. } => return,
                    _ => continue,
                };

                for delivery in &deliveries {
                    let arrived = Arrived::of(delivery, &self.exchange);
                    if Fanned::is_large(&arrived) && !self.has_room() {
                        self.make_room().await;
                    }
                    puts += self.spread(arrived, delivery.receipt.position, &mut crowded);
                    if !crowded.is_empty() {
                        await_turns(std::mem::take(&mut crowded)).await;
                    }
                    if puts >= PUTS_BEFORE_YIELD {
                        puts = 0;
                        tokio::task::yield_now().await;
                    }
                }
            }
        }
    }

    fn total_max(&self) -> usize {
        self.front.queues.memory_bytes_max() / MEMORY_DIVISOR
    }

    /// For a large message.
    fn has_room(&self) -> bool {
        self.fanouts.held.large_bytes() <= self.total_max()
    }

    async fn gets_room(&self, limit: Duration) -> bool {
        let freed = async {
            while !self.has_room() {
                sleep(MEMORY_POLL_INTERVAL).await;
            }
        };
        timeout(limit, freed).await.is_ok()
    }

    /// Takes large messages back from their holders, the stalled ones first. Later messages stay in the queue meanwhile.
    async fn make_room(&self) {
        if self.gets_room(TURN_TIMEOUT).await {
            return;
        }
        self.dropped
            .inc_by(self.fanouts.drop_large(Reader::Stalled));
        if self.has_room() {
            return;
        }
        let mut starved = MemoryCharge::of(&self.fanouts.starved);
        starved.add(1);
        // A connection that is stalled in the middle of a large message sees that within this time, and closes.
        if !self.gets_room(2 * self.front.config.full_stall).await {
            self.dropped.inc_by(self.fanouts.drop_large(Reader::Busy));
        }
    }

    /// Returns the number of inboxes that it has filled.
    fn spread(&self, arrived: Arrived, position: u64, crowded: &mut Vec<Arc<Inbox>>) -> usize {
        let fanned = Fanned::new(arrived, &self.fanouts.held);
        let room = fanned.room(self.subscriber_bytes_max, self.total_max());
        let (mut puts, mut dropped) = (0, 0);
        let subscribers = self.shared.subscribers.lock();
        for topic in fanned.arrived.topics() {
            subscribers.for_each_match(topic, |inboxes| {
                inboxes.for_each(|inbox| {
                    puts += 1;
                    let put = inbox.put(&fanned, position, room);
                    dropped += put.dropped;
                    if put.is_crowded {
                        crowded.push(inbox.clone());
                    }
                });
            });
        }
        if dropped > 0 {
            self.dropped.inc_by(dropped);
        }
        puts
    }
}

/// Later messages stay in the queue meanwhile.
async fn await_turns(crowded: Vec<Arc<Inbox>>) {
    let deadline = Instant::now() + TURN_TIMEOUT;
    for inbox in crowded {
        if timeout_at(deadline, inbox.relieved()).await.is_err() {
            inbox.note_busy();
        }
    }
}

impl Member {
    /// Returns when the filters are bound in this broker's image. The caller sets the deadline.
    ///
    /// # Errors
    /// The reason why a binding was refused.
    pub(crate) async fn subscribe(&mut self, filters: &[&str]) -> Result<(), String> {
        let shared = &self.fanout.shared;
        for filter in filters {
            let is_new = shared
                .subscribers
                .lock()
                .get_or_insert_with(filter, Subscribers::default)
                .insert(&self.inbox);
            if is_new {
                shared.bindings.add(names::binding_key(filter));
                self.filters.reserve_exact(1);
                self.filters.push((*filter).into());
            }
        }
        let bound = shared
            .bindings
            .await_bound(filters.iter().map(|filter| names::binding_key(filter)));
        shared
            .ended
            .run_until_cancelled(bound)
            .await
            .unwrap_or_else(|| Err("the queue for QoS 0 was deleted".to_owned()))
    }

    /// Ends the subscriptions that are not `wanted`. False if none is left.
    pub(crate) fn retain(&mut self, wanted: impl Fn(&str) -> bool) -> bool {
        let shared = &self.fanout.shared;
        for filter in self.filters.extract_if(.., |filter| !wanted(filter)) {
            let mut subscribers = shared.subscribers.lock();
            if subscribers
                .get_mut(&filter)
                .is_some_and(|inboxes| inboxes.remove(&self.inbox))
            {
                subscribers.remove(&filter);
            }
            shared.bindings.remove(names::binding_key(&filter));
        }
        !self.filters.is_empty()
    }

    /// The queue is lost, and with it the subscriptions. The inbox wakes its connection for that.
    pub(crate) fn is_lost(&self) -> bool {
        self.inbox.is_closed()
    }

    fn number(&self) -> usize {
        subscribers::address(&self.inbox)
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        self.retain(|_| false);
        self.inbox.note_busy();
        self.fanout.shared.members.lock().remove(&self.number());
    }
}
