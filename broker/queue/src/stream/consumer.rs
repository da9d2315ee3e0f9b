//! One consumer of a stream queue: reads on in each partition and gives as much as its window allows.

use std::sync::Arc;

use broker_partition::leaders::{Gone, Leaders};
use broker_runtime::background::Kind;
use broker_runtime::clock::{now, sleep_until};
use futures::future::try_join_all;
use model::{Offset, TopicId, TopicPartition};
use tokio::sync::{mpsc, oneshot};
use tokio::task::yield_now;
use tokio::time::Instant;

use super::lag::Lag;
use super::reader::{Reader, first};
use super::start::Start;
use super::window::Window;
use super::{Filter, Selection, record};
use crate::links::Links;
use crate::pacing::Drain;
use crate::protocol::{Delivered, Response, SessionKey};

/// What a consumer is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    /// So many deliveries are acknowledged, or what else ends one.
    Settled(usize),
    /// So many are on the socket.
    Written(u32),
    Cancel,
    /// The queue is gone.
    Deleted,
    /// The topic has so many partitions now.
    Partitions(i32),
}

/// Why a consumer ends.
enum End {
    Cancelled {
        by_client: bool,
    },
    /// Nobody is there to hear of it.
    Left,
}

pub(super) struct Consumer {
    key: (SessionKey, u32),
    topic: TopicId,
    partitions: i32,
    window: Window,
    orders: mpsc::UnboundedReceiver<Order>,
    links: Arc<Links>,
    leaders: Leaders,
    /// Number of the last delivery.
    last: u64,
}

impl Consumer {
    pub(super) fn new(
        key: (SessionKey, u32),
        topic: TopicId,
        window: Window,
        orders: mpsc::UnboundedReceiver<Order>,
        links: Arc<Links>,
        leaders: Leaders,
    ) -> Self {
        Self {
            key,
            topic,
            partitions: 0,
            window,
            orders,
            links,
            leaders,
            last: 0,
        }
    }

    /// Until it is cancelled, its channel is closed or its queue deleted. `attached` hears when it begins.
    pub(super) async fn run(
        mut self,
        selection: Selection,
        partitions: i32,
        attached: oneshot::Sender<()>,
    ) {
        let Some(begins) = self.begin(selection.start, partitions).await else {
            return;
        };
        // Who asked may have gone: then the last order has come.
        let _left = attached.send(());
        if let End::Cancelled { by_client } = self.serve(&begins, selection.filter.as_ref()).await {
            let (session, consumer) = self.key;
            let cancelled = Response::Cancelled {
                consumer,
                by_client,
            };
            self.links.respond(session, vec![cancelled]);
        }
    }

    /// Where to begin in each partition. `None` when the consumer ends before that is known.
    async fn begin(&mut self, start: Start, partitions: i32) -> Option<Vec<Offset>> {
        self.partitions = partitions;
        let (leaders, topic) = (self.leaders.clone(), self.topic);
        let begins = try_join_all((0..partitions).map(|partition| {
            let partition = TopicPartition { topic, partition };
            first(&leaders, partition, start)
        }));
        tokio::pin!(begins);
        loop {
            tokio::select! {
                begins = &mut begins => return begins.ok(),
                order = self.orders.recv() => if self.heed(order).is_some() { return None },
            }
        }
    }

    async fn serve(&mut self, begins: &[Offset], filter: Option<&Filter>) -> End {
        let leaders = self.leaders.clone();
        let mut reader = Reader::new(leaders, self.links.budget(), self.topic, begins);
        let (mut drain, mut lag) = (Drain::new(&self.links, Kind::CatchUp), Lag::new(begins));
        let mut paused_until: Option<Instant> = None;
        loop {
            reader.grow(self.partitions);
            if paused_until.is_none_or(|until| until <= now()) {
                self.deliver(&mut reader, filter, |partition, offset, bytes| {
                    drain.add(1, bytes);
                    lag.passed(partition, offset, bytes);
                });
                paused_until = drain.pause(&self.links);
                if drain.wants_measurement() {
                    let behind = lag.clone().measure(self.leaders.clone(), self.topic);
                    drain.measure(&self.links, behind);
                }
            }
            if filter.is_some() {
                // No window stops it in a long run of messages that it passes over.
                yield_now().await;
            }
            let resumes = async move {
                match paused_until {
                    Some(until) => sleep_until(until).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                () = resumes => {}
                order = self.orders.recv() => if let Some(end) = self.heed(order) {
                    return end;
                },
                more = reader.more() => if let Err(Gone) = more {
                    return End::Cancelled { by_client: false };
                },
            }
        }
    }

    fn heed(&mut self, order: Option<Order>) -> Option<End> {
        match order {
            Some(Order::Settled(count)) => self.window.settled(count),
            Some(Order::Written(count)) => self.window.written(count),
            Some(Order::Partitions(partitions)) => self.partitions = partitions,
            Some(Order::Cancel) => return Some(End::Cancelled { by_client: true }),
            Some(Order::Deleted) => return Some(End::Cancelled { by_client: false }),
            None => return Some(End::Left),
        }
        None
    }

    /// Gives what the window has room for. `passed` hears the partition, offset and size of each record, also of a filtered one.
    fn deliver(
        &mut self,
        reader: &mut Reader,
        filter: Option<&Filter>,
        mut passed: impl FnMut(i32, Offset, usize),
    ) {
        let mut deliveries = Vec::new();
        while self.window.has_room()
            && let Some((partition, record)) = reader.next()
        {
            let place = reader.place(partition, &record);
            let offset = record.offset;
            let message = record::message(record, place);
            passed(partition, offset, message.size());
            if filter.is_some_and(|filter| !filter.admits(&message.headers())) {
                continue;
            }
            self.window.give(message.memory_bytes());
            self.last += 1;
            deliveries.push(Delivered {
                position: self.last,
                redelivered: false,
                delivery_count: 0,
                acquired_count: 0,
                message: (&message).into(),
            });
        }
        if !deliveries.is_empty() {
            let (session, consumer) = self.key;
            let deliver = Response::Deliver {
                consumer,
                deliveries,
            };
            self.links.respond(session, vec![deliver]);
        }
    }
}
