//! One broker's pumps of one link. The controller names the queues, and the image says whether they may move.
//!
//! A worker keeps its orders while the cluster has no controller. It ends with its link.

mod pump;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::admin::LinkMessages;
use futures::future::join_all;
use machine::metadata::image::{Image, Queue};
use machine::metadata::link::Definition;
use parking_lot::Mutex;
use tokio::time::sleep;

use super::line::Line;
use super::protocol::{Orders, Report};
use super::source::Source;
use super::{Linked, Links, survey};
use crate::placement;
use crate::question::QueueName;
use pump::{Setup, Slot};

/// A shard's leader is in no image, so the worker looks at its queues this often.
const TICK: Duration = Duration::from_millis(500);
const SETTLE_POLL: Duration = Duration::from_millis(20);

/// RabbitMQ allows 2,047 channels by default, and a pump needs up to three for a moment.
const PUMPS_PER_LINE_MAX: usize = 250;

/// Unacknowledged deliveries of one link on one broker, unless its queues need more for the smallest prefetch.
const PREFETCH_IN_ALL: usize = 20_000;
const PREFETCH_MIN: u16 = 20;
const PREFETCH_MAX: u16 = 1_000;
/// A gated pump takes up to this many messages more than the consumers here have asked for.
const GATED_PREFETCH_MAX: u16 = 100;

#[derive(Default)]
pub(super) struct Worker(Mutex<Work>);

#[derive(Default)]
struct Work {
    orders: Orders,
    origin: Option<Origin>,
    /// Raised for each new `origin`.
    generation: u64,
    /// The reason why there is no origin.
    failure: Option<String>,
    slots: BTreeMap<QueueName, Slot>,
    /// By virtual host and generation.
    lines: BTreeMap<(Arc<str>, u64), Vec<Arc<Line>>>,
}

struct Origin {
    definition: Definition,
    pinned: Arc<str>,
    source: Arc<Source>,
}

impl Origin {
    fn serves(&self, of: &Linked) -> bool {
        self.definition == of.link.definition && Some(&self.pinned) == of.link.source_id.as_ref()
    }
}

impl Links {
    /// Takes the controller's orders, and reports on this broker's queues.
    pub(super) fn work(
        self: &Arc<Self>,
        link: u64,
        orders: Option<Orders>,
        restarts_stuck: bool,
    ) -> Vec<Report> {
        let Some(of) = self.by_id(link).filter(|_| !self.stop.is_cancelled()) else {
            return Vec::new();
        };
        let start = || {
            let worker = Arc::<Worker>::default();
            self.working
                .spawn(Arc::clone(self).keep_working(link, Arc::clone(&worker)));
            worker
        };
        let worker = Arc::clone(self.workers.lock().entry(link).or_insert_with(start));
        let mut work = worker.0.lock();
        if let Some(orders) = orders {
            work.orders = orders;
        }
        if restarts_stuck {
            work.slots.values().for_each(Slot::stop_if_stuck);
        }
        work.reconcile(self, &of);
        let slots = work.slots.iter();
        slots
            .map(|(name, slot)| slot.report(name, work.failure.as_deref()))
            .collect()
    }

    async fn keep_working(self: Arc<Self>, link: u64, worker: Arc<Worker>) {
        let working = async {
            while let Some(of) = self.by_id(link) {
                Box::pin(self.renew_origin(&of, &worker)).await;
                if let Some(of) = self.by_id(link) {
                    worker.0.lock().reconcile(&self, &of);
                }
                sleep(TICK).await;
            }
        };
        self.stop.run_until_cancelled(working).await;
        self.workers.lock().remove(&link);
        let work = std::mem::take(&mut *worker.0.lock());
        work.slots.values().for_each(Slot::stop);
        while work.slots.values().any(Slot::is_running) {
            sleep(SETTLE_POLL).await;
        }
        let closing: Vec<_> = work
            .lines
            .values()
            .flatten()
            .map(|of| of.dialer.close())
            .collect();
        join_all(closing).await;
    }

    async fn renew_origin(&self, of: &Linked, worker: &Worker) {
        let is_current = worker
            .0
            .lock()
            .origin
            .as_ref()
            .is_some_and(|own| own.serves(of));
        let Some(pinned) = of.link.source_id.clone().filter(|_| !is_current) else {
            return;
        };
        let opened = self.open_source(of).await;
        let mut work = worker.0.lock();
        work.generation += 1;
        work.failure = opened.as_ref().err().map(|finding| finding.message.clone());
        work.origin = opened.ok().map(|source| Origin {
            definition: of.link.definition.clone(),
            pinned,
            source,
        });
    }
}

fn local<'a>(image: &'a Image, (vhost, name): &QueueName) -> Option<&'a Arc<Queue>> {
    image.vhosts.get(vhost)?.queues.get(name)
}

impl Work {
    /// A queue's next pump starts when the last one has ended, which keeps the order of its messages.
    fn reconcile(&mut self, links: &Links, of: &Linked) {
        let image = links.parts.metadata.image();
        let wanted = self.wanted(links, of, &image);
        self.origin.take_if(|origin| !origin.serves(of));
        self.slots.retain(|name, slot| {
            let setup = wanted.get(name).filter(|_| self.origin.is_some());
            slot.keep_only(setup, wanted.contains_key(name));
            slot.is_running() || local(&image, name).is_some_and(|queue| slot.is_of(queue))
        });
        let share = u16::try_from(PREFETCH_IN_ALL / wanted.len().max(1)).unwrap_or(u16::MAX);
        for (name, setup) in wanted {
            let slot = self
                .slots
                .entry(name)
                .or_insert_with(|| Slot::new(&setup.queue));
            let Some(origin) = self.origin.as_ref().filter(|_| !slot.is_running()) else {
                continue;
            };
            let lines = self
                .lines
                .entry((Arc::clone(&setup.queue.vhost), self.generation));
            let line = free_line(lines.or_default(), origin, &setup.queue.vhost);
            let most = if setup.is_gated {
                GATED_PREFETCH_MAX
            } else {
                PREFETCH_MAX
            };
            slot.start(
                links,
                &of.name,
                setup,
                line,
                share.clamp(PREFETCH_MIN, most),
            );
        }
        self.lines.retain(|_, lines| {
            lines.retain(|line| Arc::strong_count(line) > 1);
            !lines.is_empty()
        });
    }

    /// The ordered queues that this broker serves, and that may move now.
    fn wanted(&self, links: &Links, of: &Linked, image: &Image) -> BTreeMap<QueueName, Setup> {
        let this = links.parts.metadata.this_broker();
        if of.link.is_paused || !placement::runners(image).contains(&this) {
            return BTreeMap::new();
        }
        let is_on_demand = of.spec.messages == LinkMessages::OnDemand;
        let setups = self.orders.iter().filter_map(|(name, is_stream)| {
            let queue = local(image, name).filter(|queue| {
                of.follows(&name.0)
                    && links.parts.queues.served_by(queue) == Some(this)
                    && survey::conflict(image, queue, *is_stream).is_none()
            })?;
            let setup = Setup {
                queue: Arc::clone(queue),
                is_stream: *is_stream,
                is_gated: is_on_demand && !is_stream && !of.is_promoting(&name.0),
                generation: self.generation,
            };
            Some((name.clone(), setup))
        });
        setups.collect()
    }
}

/// Each pump has one reference to its line.
fn free_line(lines: &mut Vec<Arc<Line>>, origin: &Origin, vhost: &str) -> Arc<Line> {
    if let Some(line) = lines
        .iter()
        .find(|line| Arc::strong_count(line) <= PUMPS_PER_LINE_MAX)
    {
        return Arc::clone(line);
    }
    let line = Line::new(
        Arc::clone(&origin.source),
        Arc::clone(&origin.pinned),
        vhost,
    );
    let line = Arc::new(line);
    lines.push(Arc::clone(&line));
    line
}
