//! Stream queues: topics, seen from AMQP (RabbitMQ: `rabbit_stream_queue`).
//!
//! A message is a record, so Kafka clients and AMQP clients read and write the same log. The host of a stream
//! queue is every broker for its own sessions: it appends to and reads from the leaders of the topic's
//! partitions ([`Leaders`]), wherever they are. Where a consumer is in the log nobody else has to know, so
//! nothing is lost with a leader but time.
//!
//! ```text
//! session -> Streams::take -> Appends, one batch under way per partition => leader => confirm
//!                          -> a task per consumer <= leader: records -> messages -> session
//! ```

mod appends;
mod consumer;
mod credit;
mod declaration;
mod filter;
mod lag;
mod partitioner;
mod provisional;
mod reader;
mod record;
pub(crate) mod sealed;
mod start;
mod window;

use std::collections::HashMap;
use std::sync::Arc;

use broker_partition::leaders::{Gone, Leaders};
use futures::future::try_join_all;
use machine::metadata::image::{Image, Queue, QueueKind};
use model::{TopicId, TopicPartition};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot, watch};

use self::appends::{Appends, Parcel};
use self::consumer::{Consumer, Order};
use self::window::Window;
use super::links::{Batch, Links, unavailable};
use super::message::Message;
use super::protocol::{Op, QueueId, Reply, Response, SessionKey, Stats};

pub use declaration::{Defaults, Invalid, command, own_name as own_topic_name};
pub use filter::{Filter, Predicate};
pub use partitioner::murmur2;
pub use provisional::is_provisional;
pub(super) use reader::{Reader, first};
pub use record::published;
pub(super) use record::{Place, message};
pub use start::{InvalidStart, STREAM_OFFSET, Start};

/// The stream queues of the sessions of this broker.
pub(crate) struct Streams {
    links: Arc<Links>,
    leaders: Leaders,
    appends: Arc<Appends>,
    consumers: Arc<Consumers>,
}

type Consumers = Mutex<HashMap<(SessionKey, u32), Attached>>;

struct Attached {
    queue: Arc<Queue>,
    /// How many the topic had when the consumer was told last.
    partitions: i32,
    /// Bounded by what the consumer was given: each order is about that, or the last one.
    orders: mpsc::UnboundedSender<Order>,
}

/// What a consumer reads of a stream.
#[derive(Clone, Debug)]
pub struct Selection {
    pub start: Start,
    /// `None`: every message.
    pub filter: Option<Filter>,
    /// Asked about the messages that `filter` admits. Those that it refuses use no credit.
    pub predicate: Option<Predicate>,
}

impl Selection {
    fn takes_all(&self) -> bool {
        self.filter.is_none() && self.predicate.is_none()
    }

    fn admits(&self, message: &Message) -> bool {
        let (filter, predicate) = (self.filter.as_ref(), self.predicate.as_ref());
        filter.is_none_or(|filter| filter.admits(&message.headers()))
            && predicate.is_none_or(|predicate| predicate.admits(message))
    }
}

/// Who consumes, and what.
pub(crate) struct Attach {
    pub(crate) session: SessionKey,
    pub(crate) consumer: u32,
    pub(crate) prefetch: u32,
    pub(crate) no_ack: bool,
    /// Whether it has link credit.
    pub(crate) has_credit: bool,
    pub(crate) selection: Selection,
}

impl Streams {
    /// Must be called inside a runtime.
    pub(super) fn start(links: Arc<Links>, leaders: Leaders) -> Self {
        let consumers = Arc::new(Consumers::default());
        let appends = Appends::new(links.clone(), leaders.clone());
        if let Some(images) = links.images() {
            tokio::spawn(follow(images, consumers.clone(), appends.clone()));
        }
        Self {
            appends,
            links,
            leaders,
            consumers,
        }
    }

    /// What one session has to say about one topic.
    pub(super) fn take(&self, topic: TopicId, batch: Batch) {
        let session = batch.session;
        let permit = Arc::new(batch.permit);
        let mut publishes = Vec::new();
        let mut others = Vec::new();
        for request in batch.requests {
            match request.op {
                Op::Publish {
                    first, messages, ..
                } => {
                    let numbered = messages.numbers(first).zip(messages.iter());
                    publishes.extend(numbered.map(|(publish, message)| Parcel {
                        session,
                        publish,
                        message: message.unpack(),
                        _permit: permit.clone(),
                    }));
                }
                Op::Settle {
                    consumer,
                    positions,
                    ..
                } => self.order(session, consumer, Order::Settled(positions.len())),
                Op::Written { consumer, count } => {
                    self.order(session, consumer, Order::Written(count));
                }
                Op::Grant { consumer, grant } => self.order(session, consumer, Order::Grant(grant)),
                Op::Cancel { consumer } => self.order(session, consumer, Order::Cancel),
                Op::Leave { consumer } => drop(self.consumers.lock().remove(&(session, consumer))),
                Op::Stats { call } | Op::Declared { call } => {
                    self.stats(session, call, request.queue, topic)
                }
                // The front refuses these.
                Op::Consume(..)
                | Op::Resume(..)
                | Op::Modify { .. }
                | Op::Get { .. }
                | Op::Close { .. }
                | Op::Purge { .. }
                | Op::Browse { .. } => {
                    others.push(request);
                }
            }
        }
        if !publishes.is_empty() {
            self.appends.take(topic, publishes);
        }
        if !others.is_empty() {
            self.links.respond(session, unavailable(others));
        }
    }

    /// Begins to serve a consumer. The answer comes when it is known where it begins; it ends without one when
    /// the queue is gone.
    pub(super) fn attach(&self, queue: &Arc<Queue>, attach: Attach) -> oneshot::Receiver<()> {
        let (attached, answer) = oneshot::channel();
        let Some(topic) = topic_of(queue) else {
            return answer;
        };
        let key = (attach.session, attach.consumer);
        let (orders, told) = mpsc::unbounded_channel();
        let entered = Attached {
            queue: queue.clone(),
            partitions: 0,
            orders,
        };
        self.consumers.lock().insert(key, entered);
        let image = self.links.image();
        if is_gone(&image, queue) {
            // Whoever follows the metadata may have looked before.
            self.order(attach.session, attach.consumer, Order::Deleted);
        }
        let bytes_max = self.links.config().consumer_unwritten_bytes_max;
        let window = Window::new(attach.prefetch, bytes_max);
        let (links, leaders) = (self.links.clone(), self.leaders.clone());
        let mut consumer = Consumer::new(key, topic, window, told, links, leaders);
        if attach.has_credit {
            consumer.use_credit(attach.no_ack);
        }
        let partitions = partitions(&image, topic);
        let consumers = self.consumers.clone();
        let (links, queue) = (self.links.clone(), queue.clone());
        self.links.spawn(async move {
            if sealed::admits_consumer(&links, &queue).await {
                consumer.run(attach.selection, partitions, attached).await;
            }
            consumers.lock().remove(&key);
        });
        answer
    }

    fn order(&self, session: SessionKey, consumer: u32, order: Order) {
        match self.consumers.lock().get(&(session, consumer)) {
            // One that has just ended says so itself.
            Some(attached) => drop(attached.orders.send(order)),
            None if order == Order::Cancel => {
                let cancelled = Response::Cancelled {
                    consumer,
                    by_client: true,
                };
                self.links.respond(session, vec![cancelled]);
            }
            None => {}
        }
    }

    fn consumer_count(&self, queue: QueueId) -> u32 {
        let consumers = self.consumers.lock();
        let consumers = consumers.values().filter(|c| c.queue.id == queue).count();
        u32::try_from(consumers).unwrap_or(u32::MAX)
    }

    fn stats(&self, session: SessionKey, call: u64, queue: QueueId, topic: TopicId) {
        let consumers = self.consumer_count(queue);
        let (links, leaders) = (self.links.clone(), self.leaders.clone());
        self.links.spawn(async move {
            let reply = match messages(&links.image(), &leaders, topic).await {
                Ok(ready) => Reply::Stats(Stats {
                    ready,
                    consumers,
                    ..Stats::default()
                }),
                Err(Gone) => Reply::NotFound,
            };
            links.respond(session, vec![Response::Called { call, reply }]);
        });
    }

    pub(super) fn leaders(&self) -> &Leaders {
        &self.leaders
    }

    /// Who leads the first partition of a topic.
    pub(super) fn leader(&self, topic: TopicId) -> Option<model::BrokerId> {
        let partition = 0;
        self.leaders.leader(TopicPartition { topic, partition })
    }
}

/// Offsets from the start of each partition to its end: about as many messages as can be read.
async fn messages(image: &Image, leaders: &Leaders, topic: TopicId) -> Result<u64, Gone> {
    let partitions = (0..partitions(image, topic))
        .map(|partition| leaders.ends(TopicPartition { topic, partition }));
    let ends = try_join_all(partitions).await?;
    let lengths = ends.iter().map(|ends| ends.end.0 - ends.start.0);
    Ok(lengths
        .map(|length| u64::try_from(length).unwrap_or(0))
        .sum())
}

/// How many partitions a topic has; none when it is deleted.
fn partitions(image: &Image, topic: TopicId) -> i32 {
    let partitions = image.topics.get(&topic).map_or(0, |t| t.partitions.len());
    i32::try_from(partitions).unwrap_or(i32::MAX)
}

/// Ends the consumers of queues that are deleted, and has the others read partitions that are added.
async fn follow(
    mut images: watch::Receiver<Arc<Image>>,
    consumers: Arc<Consumers>,
    appends: Arc<Appends>,
) {
    while images.changed().await.is_ok() {
        let image = images.borrow_and_update().clone();
        appends.follow(&image);
        for attached in consumers.lock().values_mut() {
            let order = if is_gone(&image, &attached.queue) {
                Order::Deleted
            } else {
                let now = topic_of(&attached.queue).map_or(0, |topic| partitions(&image, topic));
                if now == attached.partitions {
                    continue;
                }
                attached.partitions = now;
                Order::Partitions(now)
            };
            // One that has just ended says so itself.
            let _ended = attached.orders.send(order);
        }
    }
}

fn topic_of(queue: &Queue) -> Option<TopicId> {
    match queue.kind {
        QueueKind::Stream { topic, .. } => Some(topic),
        _ => None,
    }
}

/// Whether a queue is deleted, and not only unknown yet.
fn is_gone(image: &Image, queue: &Queue) -> bool {
    let vhost = image.vhosts.get(&queue.vhost);
    let there = vhost.and_then(|vhost| vhost.queues.get(&queue.name));
    image.has_declared(queue.id) && there.is_none_or(|there| there.id != queue.id)
}
