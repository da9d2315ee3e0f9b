//! One consumer of a stream queue: reads on in each partition and gives as much as its window allows.

use std::sync::Arc;

use broker_partition::leaders::{Gone, Leaders};
use broker_runtime::background::Kind;
use broker_runtime::clock::{now, sleep_until};
use futures::future::try_join_all;
use machine::queue::Grant;
use model::{Offset, TopicId, TopicPartition};
use tokio::sync::{mpsc, oneshot};
use tokio::task::yield_now;
use tokio::time::Instant;

use super::credit::Account;
use super::lag::Lag;
use super::reader::{Reader, first};
use super::start::Start;
use super::window::Window;
use super::{Selection, record};
use crate::links::Links;
use crate::pacing::Drain;
use crate::protocol::{Delivered, Response, SessionKey};

/// A consumer with a filter yields after it has looked at this many records. No window stops it in a long run of
/// messages that it passes over.
const FILTERED_MAX: usize = 256;

/// What a consumer is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    /// So many deliveries are acknowledged, or what else ends one.
    Settled(usize),
    /// So many are on the socket.
    Written(u32),
    Grant(Grant),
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
    /// Of a consumer with link credit.
    account: Option<Account>,
    /// Its session settles deliveries when they are written, and does not report the writes.
    no_ack: bool,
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
            account: None,
            no_ack: false,
        }
    }

    /// The consumer gets nothing before its first grant.
    pub(super) fn use_credit(&mut self, no_ack: bool) {
        self.account = Some(Account::new(self.leaders.clone(), self.topic));
        self.no_ack = no_ack;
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
        if let End::Cancelled { by_client } = self.serve(&begins, &selection).await {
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

    async fn serve(&mut self, begins: &[Offset], selection: &Selection) -> End {
        if let Some(account) = &mut self.account {
            for (partition, begin) in (0..).zip(begins) {
                account.passed(partition, *begin);
            }
        }
        let leaders = self.leaders.clone();
        let mut reader = Reader::new(leaders, self.links.budget(), self.topic, begins);
        let (mut drain, mut lag) = (Drain::new(&self.links, Kind::CatchUp), Lag::new(begins));
        let mut paused_until: Option<Instant> = None;
        loop {
            reader.grow(self.partitions);
            let mut is_cut_short = false;
            if paused_until.is_none_or(|until| until <= now()) {
                is_cut_short = self.deliver(&mut reader, selection, |partition, offset, bytes| {
                    drain.add(1, bytes);
                    lag.passed(partition, offset, bytes);
                });
                paused_until = drain.pause(&self.links);
                if drain.wants_measurement() {
                    let behind = lag.clone().measure(self.leaders.clone(), self.topic);
                    drain.measure(&self.links, behind);
                }
            }
            self.answer();
            if !selection.takes_all() {
                yield_now().await;
            }
            let resumes = async move {
                match paused_until {
                    Some(until) => sleep_until(until).await,
                    None => std::future::pending().await,
                }
            };
            let account = self.account.as_mut();
            let measured = async move {
                match account {
                    Some(account) => account.measured().await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                            () = resumes => {}
            () = std::future::ready(()), if is_cut_short => {}
                            order = self.orders.recv() => if let Some(end) = self.heed(order) {
                                return end;
                            },
                            measured = measured => if let Err(Gone) = measured {
                                return End::Cancelled { by_client: false };
                            },
                            more = reader.more() => if let Err(Gone) = more {
                                return End::Cancelled { by_client: false };
                            },
                        }
        }
    }

    fn heed(&mut self, order: Option<Order>) -> Option<End> {
        match order {
            Some(Order::Settled(count)) => {
                self.window.settled(count);
                if self.no_ack {
                    self.window
                        .written(u32::try_from(count).unwrap_or(u32::MAX));
                }
            }
            Some(Order::Grant(grant)) => {
                if let Some(account) = &mut self.account {
                    account.grant(grant, self.partitions);
                }
            }
            Some(Order::Written(count)) => self.window.written(count),
            Some(Order::Partitions(partitions)) => self.partitions = partitions,
            Some(Order::Cancel) => return Some(End::Cancelled { by_client: true }),
            Some(Order::Deleted) => return Some(End::Cancelled { by_client: false }),
            None => return Some(End::Left),
        }
        None
    }

    /// Answers an echo, or a drain that has come to its end.
    fn answer(&mut self) {
        let Some(account) = &mut self.account else {
            return;
        };
        if let Some(balance) = account.answer(self.window.is_full() && !self.no_ack) {
            let (session, consumer) = self.key;
            self.links
                .respond(session, vec![Response::Balance { consumer, balance }]);
        }
    }

    /// Gives what the window has room for. `passed` hears the partition, offset and size of each record, also of a filtered one.
    /// True if it has stopped for [`FILTERED_MAX`].
    fn deliver(
        &mut self,
        reader: &mut Reader,
        selection: &Selection,
        mut passed: impl FnMut(i32, Offset, usize),
    ) -> bool {
        let mut deliveries = Vec::new();
        let mut left = if selection.takes_all() {
            usize::MAX
        } else {
            FILTERED_MAX
        };
        while left > 0
            && self.window.has_room()
            && self.account.as_ref().is_none_or(Account::has_credit)
        {
            let next = reader.next();
            if let Some(account) = &mut self.account {
                // Markers may follow the last record of a read.
                for (partition, to) in reader.take_passed() {
                    account.passed(partition, to);
                }
                if let Some((partition, record)) = &next {
                    account.passed(*partition, Offset(record.offset.0 + 1));
                }
            }
            let Some((partition, record)) = next else {
                break;
            };
            left -= 1;
            let place = reader.place(partition, &record);
            let offset = record.offset;
            let message = record::message(record, place);
            passed(partition, offset, message.size());
            if !selection.admits(&message) {
                continue;
            }
            if let Some(account) = &mut self.account {
                account.count_delivery();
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
        left == 0
    }
}
