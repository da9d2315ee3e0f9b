//! Classic queues of this broker: a few driver threads, each carrying its share of the queues.
//!
//! A driver drains its mailbox, tells the machines, then writes once per touched queue and answers once
//! per session. Confirms of persistent messages in durable queues leave by `sync`, after the disk has
//! them; all else is answered by the driver itself. A queue begins and ends with the metadata image.

mod cleaner;
pub(crate) mod cut;
mod hosted;
pub(crate) mod moving;
mod outage;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::Duration;

use api::admin::Salvaged;
use broker_runtime::worker::{self, Worker};
use commitlog::{Descriptors, Resources, Shutdown};
use machine::metadata::changes::Changes;
use machine::metadata::image::{Image, Queue, QueueKind};
use machine::metadata::seal::Emptied;
use model::BrokerId;
use roaring::RoaringTreemap;
use tokio::sync::oneshot;

use self::cleaner::Cleaner;
use self::hosted::arriving::Arriving;
pub(crate) use self::hosted::salvage::causes;
use self::hosted::{Hosted, leaving};
use super::dead_letter::Publisher;
use super::host;
use super::links::{Batch, Links};
use super::metrics::Metrics;
use super::outbox::Outbox;
use super::protocol::{QueueId, Request};
use super::salvage::SalvageError;
use super::shared_store::SharedStore;
use super::sync::{Syncer, Unsynced};

/// Inputs handled before the queues are written and sessions answered.
const BATCHES_MAX: usize = 1_024;
/// Bytes of messages handled before that: they count nowhere between being taken and being written.
const TURN_BYTES_MAX: usize = 8 << 20;

/// Bytes of bodies that leave the caches at one wake-up while memory is tight.
const SHRINK_BYTES: usize = 4 << 20;

/// Queues that keep the buffers of their last turn for the next.
const BUSY_MAX: usize = 4;
/// How often a cleaning step that waits for an upload is tried again.
const PINNED_RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// What a driver is told.
pub(crate) enum Input {
    Batch(Batch),
    /// The metadata changed.
    Follow(Arc<Image>),
    /// A broker is gone: its consumers leave.
    Gone(BrokerId),
    /// A broker has fallen silent, or has returned. Its consumers are suspected until it resumes them.
    Suspect(Suspicion),
    /// The grace period of that suspicion is over: the consumers that are still suspected leave.
    GraceOver(Suspicion),
    /// A sync failed: these publishes are not safe, and the queue's log is poisoned.
    NotSynced {
        queue: QueueId,
        unsynced: Vec<Unsynced>,
        error: commitlog::Error,
    },
    /// These dead letters need not be kept any more.
    Buried(Vec<(QueueId, u64)>),
    /// Repair the queue's log if it is damaged.
    Salvage {
        queue: QueueId,
        answer: oneshot::Sender<Result<Salvaged, SalvageError>>,
    },
    /// A step of a move, to or from this broker.
    Move(moving::Step),
    /// A question of the backup.
    Backup(moving::Step),
    /// Memory is tight: the caches give way.
    Shrink,
    /// A step of the [`Cleaner`] has run.
    Cleaned,
    /// Write, close, end.
    Stop,
}

/// The consumers of a broker may have left without notice.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Suspicion {
    pub(crate) broker: BrokerId,
    /// Later suspicions have higher numbers.
    pub(crate) number: u64,
}

/// Where a driver's queues live and who it talks to.
pub(crate) struct Context {
    pub(crate) links: Arc<Links>,
    pub(crate) metrics: Metrics,
    pub(crate) syncer: Syncer,
    pub(crate) shared: Arc<SharedStore>,
    pub(crate) resources: Resources,
    /// `DIR/queues`: one directory per durable queue that ever had a record.
    pub(crate) dir: PathBuf,
    pub(crate) opened_after: Shutdown,
    pub(crate) index: usize,
}

/// The logs of all classic queues share one bound on open files.
pub(crate) fn resources(config: &super::Config) -> Resources {
    Resources {
        descriptors: Arc::new(Descriptors::new(config.open_files_max)),
        disk: Arc::new(super::pacing::GradualDisk),
        ..Resources::default()
    }
}

pub(crate) fn start(
    context: Context,
    image: Arc<Image>,
) -> std::io::Result<(Sender<Input>, JoinHandle<bool>)> {
    let (sender, inbox) = mpsc::channel();
    let name = format!("queue-{}", context.index);
    let thread = worker::start(name, inbox, move || {
        let mut driver = Driver::new(context);
        driver.follow(&image);
        // A queue that gets no request must still have its timers.
        driver.write(host::now_ms());
        driver
    })?;
    Ok((sender, thread))
}

struct Driver {
    context: Context,
    image: Arc<Image>,
    /// Boxed, for up to half of a tree is empty.
    queues: BTreeMap<QueueId, Box<Hosted>>,
    /// Copies of queues that are being moved here.
    arriving: BTreeMap<QueueId, Arriving>,
    /// Durable classic queues of other brokers. A request for one comes from a broker that has missed a move.
    elsewhere: RoaringTreemap,
    /// Next look at a queue's clock.
    timers: BTreeSet<(i64, QueueId)>,
    touched: BTreeSet<QueueId>,
    /// Those that had a turn last, [`BUSY_MAX`] at most.
    busy: VecDeque<QueueId>,
    /// Whose caches have still to give way.
    shrinking: Vec<QueueId>,
    cleaner: Cleaner,
    cuts: cut::Cuts,
    outbox: Outbox,
    letters: Publisher,
}

impl Worker for Driver {
    type Input = Input;
    /// Whether every queue was closed cleanly in the end.
    type Output = bool;

    fn patience(&self) -> Option<Duration> {
        if !self.shrinking.is_empty() || !self.cleaner.checks.is_empty() {
            return Some(Duration::ZERO);
        }
        let timer = self.timers.first().map(|(due, _)| {
            let wait = due.saturating_sub(host::now_ms());
            Duration::from_millis(u64::try_from(wait).unwrap_or(0))
        });
        let retry = self.cleaner.is_waiting().then_some(PINNED_RETRY_INTERVAL);
        timer.into_iter().chain(retry).min()
    }

    fn turn(
        &mut self,
        first: Result<Input, RecvTimeoutError>,
        inbox: &Receiver<Input>,
    ) -> ControlFlow<bool> {
        let now_ms = host::now_ms();
        let mut stop = false;
        let first = match first {
            Ok(input) => Some(input),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => return ControlFlow::Break(self.close()),
        };
        let inputs = first.into_iter().chain(inbox.try_iter());
        let (mut bytes, mut steps) = (0, Vec::new());
        for input in inputs.take(BATCHES_MAX) {
            self.pass(now_ms);
            match input {
                Input::Batch(batch) => {
                    bytes += batch.permit.bytes();
                    self.take(batch, now_ms);
                }
                Input::Follow(image) => self.follow(&image),
                Input::Gone(broker) => self.gone(broker, now_ms),
                Input::Suspect(suspicion) => self.suspect(suspicion, now_ms),
                Input::GraceOver(suspicion) => {
                    self.drop_consumers(now_ms, |queue| queue.drop_suspects(suspicion, now_ms));
                }
                Input::NotSynced {
                    queue,
                    unsynced,
                    error,
                } => self.not_synced(queue, unsynced, error, now_ms),
                Input::Buried(letters) => self.buried(letters),
                // The caller may have stopped waiting.
                Input::Salvage { queue, answer } => drop(answer.send(self.salvage(queue, now_ms))),
                Input::Move(step) | Input::Backup(step) => steps.push(step),
                Input::Shrink => self.shrinking = self.queues.keys().copied().collect(),
                Input::Cleaned => self.cleaned(now_ms),
                Input::Stop => stop = true,
            }
            if bytes >= TURN_BYTES_MAX {
                break;
            }
        }
        self.pass(now_ms);
        self.expire_pins(now_ms);
        self.tick(now_ms);
        self.shrink();
        self.reclaim();
        if self.outbox.has_only_deliveries() {
            // They promise nothing of the disk.
            self.context.links.answer(&mut self.outbox);
        }
        self.write(now_ms);
        self.context.links.pressure().disk().count(bytes);
        self.context.links.background().wrote(bytes);
        self.context.links.answer(&mut self.outbox);
        if !steps.is_empty() {
            self.run_steps(steps);
            self.write(now_ms);
            self.context.links.answer(&mut self.outbox);
        }
        if stop {
            return ControlFlow::Break(self.close());
        }
        self.clean();
        ControlFlow::Continue(())
    }
}

impl Driver {
    fn new(context: Context) -> Self {
        let (links, index) = (Arc::downgrade(&context.links), context.index);
        let settled = Box::new(move |letters| {
            let links = links.upgrade();
            if let Some(driver) = links.as_ref().and_then(|links| links.drivers().get(index)) {
                // A driver that has ended has closed its queues.
                drop(driver.send(Input::Buried(letters)));
            }
        });
        let metrics = context.metrics.clone();
        Self {
            letters: Publisher::start(&context.links, metrics, settled, None),
            image: Arc::default(),
            queues: BTreeMap::new(),
            arriving: BTreeMap::new(),
            elsewhere: RoaringTreemap::new(),
            timers: BTreeSet::new(),
            touched: BTreeSet::new(),
            busy: VecDeque::new(),
            shrinking: Vec::new(),
            cleaner: Cleaner::default(),
            cuts: cut::Cuts::new(context.links.barrier()),
            outbox: Outbox::default(),
            context,
        }
    }

    fn take(&mut self, mut batch: Batch, now_ms: i64) {
        let session = batch.session;
        let mut requests = batch.requests.into_iter().peekable();
        while let Some(id) = requests.peek().map(|request| request.queue) {
            if !self.queues.contains_key(&id) {
                // Deleted, or declared a moment ago through another broker, whose image was further than the one here.
                let image = self.context.links.image();
                self.follow(&image);
            }
            let run = std::iter::from_fn(|| requests.next_if(|request| request.queue == id));
            let Some(queue) = self.queues.get_mut(&id) else {
                let requests: Vec<Request> = run.collect();
                let bytes = requests.iter().map(Request::memory_bytes).sum();
                let permit = batch.permit.split(bytes);
                let batch = Batch {
                    session,
                    requests,
                    permit,
                };
                self.take_for_missing(id, batch);
                continue;
            };
            for request in run {
                queue.take(session, request.op, now_ms, &self.context, &mut self.outbox);
                queue.settle_effects(now_ms, &self.context, &mut self.outbox);
            }
            self.touched.insert(id);
        }
        drop(batch.permit);
    }

    /// Requests for one queue that this driver does not carry.
    fn take_for_missing(&mut self, id: QueueId, batch: Batch) {
        if let Some(arriving) = self.arriving.get_mut(&id).filter(|of| of.is_complete()) {
            return arriving.keep(batch);
        }
        let deleted = self.image.has_declared(id)
            && !self.image.seals.was_deleted_as_empty(Emptied::Queue(id));
        for Request { op, .. } in batch.requests {
            if self.elsewhere.contains(id) {
                leaving::refuse(id, batch.session, op, &mut self.outbox);
            } else {
                host::missing(batch.session, &op, deleted, &mut self.outbox);
            }
        }
    }

    /// Brings the queues in line with the image.
    fn follow(&mut self, image: &Arc<Image>) {
        if image.index < self.image.index {
            return;
        }
        let before = std::mem::replace(&mut self.image, image.clone());
        let mut ended = Vec::new();
        let mut placed = Vec::new();
        let mut changed = Vec::new();
        for (_, vhost) in Changes::between(&before, image).vhosts() {
            if let Some(after) = vhost.after.filter(|_| vhost.has_other_policies()) {
                changed.extend(after.queues.values().map(|queue| queue.id));
            }
            for queue in vhost.queues() {
                match queue.after {
                    Some(after) => placed.push(after),
                    None => ended.extend(queue.before),
                }
            }
        }
        if before.is_restore_held() != image.is_restore_held() {
            changed.extend(self.queues.keys());
        }
        for queue in ended {
            self.elsewhere.remove(queue.id);
            self.end(queue);
        }
        let mut early = Vec::new();
        for queue in placed {
            early.extend(self.place(queue));
        }
        for id in changed {
            self.configure(id);
        }
        self.discard_ended();
        for batch in early {
            self.take(batch, host::now_ms());
        }
    }

    /// A queue is new in the image, or has changed. Returns the requests that have waited for it to move here.
    fn place(&mut self, queue: &Arc<Queue>) -> Vec<Batch> {
        let (id, now_ms) = (queue.id, host::now_ms());
        if !self.carries(queue) {
            let is_classic = matches!(queue.kind, QueueKind::Classic { .. });
            if (queue.durable && is_classic) || queue.was_classic() {
                self.elsewhere.insert(id);
            }
            if let Some(hosted) = self.take_out(id) {
                tracing::info!(vhost = %queue.vhost, queue = %queue.name, to = ?queue.kind, "queue has moved away");
                hosted.leave(&mut self.outbox, &self.context);
            }
            return Vec::new();
        }
        self.elsewhere.remove(id);
        let (image, context, outbox) = (&self.image, &self.context, &mut self.outbox);
        let mut early = Vec::new();
        if let Some(hosted) = self.queues.get_mut(&id) {
            hosted.update(queue.clone(), image, context, now_ms, outbox);
            hosted.settle_effects(now_ms, context, outbox);
        } else if let Some(arriving) = self.arriving.remove(&id) {
            let hosted;
            (hosted, early) = arriving.into_hosted(queue.clone(), image, context, now_ms);
            self.queues.insert(id, Box::new(hosted));
            self.capture_at_cut(id);
            if let Some(hosted) = self.queues.get_mut(&id) {
                hosted.settle_effects(now_ms, &self.context, &mut self.outbox);
            }
        } else {
            self.begin(queue);
            self.capture_at_cut(id);
        }
        self.touched.insert(id);
        early
    }

    /// The policies of a queue's virtual host have changed.
    fn configure(&mut self, id: QueueId) {
        if let Some(queue) = self.queues.get_mut(&id) {
            let now_ms = host::now_ms();
            queue.configure(&self.image, &self.context, now_ms);
            queue.settle_effects(now_ms, &self.context, &mut self.outbox);
            self.touched.insert(id);
        }
    }

    fn carries(&self, queue: &Queue) -> bool {
        let links = &self.context.links;
        matches!(queue.kind, QueueKind::Classic { home } if home == links.broker())
            && links.driver_of(queue.id) == self.context.index
    }

    fn begin(&mut self, queue: &Arc<Queue>) {
        if self.context.links.owners().have_left(queue) {
            self.context.links.delete_abandoned(queue);
        }
        let dir = self.context.dir.join(queue.id.to_string());
        let (image, context) = (&self.image, &self.context);
        let hosted = Hosted::open(queue.clone(), dir, image, context, host::now_ms());
        self.queues.insert(queue.id, Box::new(hosted));
    }

    fn end(&mut self, queue: &Queue) {
        if let Some(mut hosted) = self.take_out(queue.id) {
            hosted.stop_leaving();
            // Messages that died earlier in this turn have not been handed over yet.
            hosted.send_letters(host::now_ms(), &self.letters);
            hosted.delete(&mut self.outbox, &self.context);
        }
    }

    fn take_out(&mut self, id: QueueId) -> Option<Box<Hosted>> {
        let hosted = self.queues.remove(&id)?;
        self.cleaner.stop(id);
        if hosted.is_backed_up() {
            self.cuts.left(id);
        }
        self.timers.remove(&(hosted.timer, id));
        self.touched.remove(&id);
        Some(hosted)
    }

    fn gone(&mut self, broker: BrokerId, now_ms: i64) {
        for arriving in self.arriving.values_mut() {
            arriving.gone(broker);
        }
        self.drop_consumers(now_ms, |queue| queue.gone(broker, now_ms));
    }

    fn suspect(&mut self, suspicion: Suspicion, now_ms: i64) {
        for arriving in self.arriving.values_mut() {
            arriving.gone(suspicion.broker);
        }
        self.drop_consumers(now_ms, |queue| queue.suspect(suspicion, now_ms));
    }

    /// `drop_some` returns whether consumers have left the queue.
    fn drop_consumers(&mut self, now_ms: i64, drop_some: impl Fn(&mut Hosted) -> bool) {
        for (id, queue) in &mut self.queues {
            if drop_some(queue) {
                queue.settle_effects(now_ms, &self.context, &mut self.outbox);
                self.touched.insert(*id);
            }
        }
    }

    fn buried(&mut self, letters: Vec<(QueueId, u64)>) {
        for (id, position) in letters {
            if let Some(queue) = self.queues.get_mut(&id) {
                queue.buried(position);
                self.touched.insert(id);
            }
        }
    }

    fn salvage(&mut self, id: QueueId, now_ms: i64) -> Result<Salvaged, SalvageError> {
        let queue = self.queues.get_mut(&id).ok_or(SalvageError::Deleted)?;
        self.cleaner.stop(id);
        let salvaged = queue.salvage(now_ms);
        queue.settle_effects(now_ms, &self.context, &mut self.outbox);
        self.touched.insert(id);
        salvaged
    }

    fn not_synced(
        &mut self,
        id: QueueId,
        unsynced: Vec<Unsynced>,
        error: commitlog::Error,
        now_ms: i64,
    ) {
        match self.queues.get_mut(&id) {
            Some(queue) => {
                queue.not_synced(unsynced, &error.into(), now_ms, &mut self.outbox);
                self.touched.insert(id);
            }
            None => {
                // Deleted, and its files with it: what was published to it is confirmed and gone. Or moved, and its
                // new home has synced all of it.
                tracing::debug!(queue = id, %error, "a deleted queue was not synced");
                for unsynced in unsynced {
                    unsynced.confirm(&mut self.outbox);
                }
            }
        }
    }

    /// Part of what memory has to give back.
    fn shrink(&mut self) {
        let mut left = SHRINK_BYTES;
        while let Some(id) = self.shrinking.last().copied() {
            if !self.context.links.budget().is_tight() {
                self.shrinking.clear();
                return;
            }
            if left == 0 {
                return;
            }
            let queue = self.queues.get_mut(&id);
            let freed = queue.map_or(0, |queue| queue.shrink(left));
            if freed > 0 {
                self.touched.insert(id);
            }
            if freed < left {
                self.shrinking.pop();
            }
            left = left.saturating_sub(freed);
        }
    }

    fn tick(&mut self, now_ms: i64) {
        if self.timers.first().is_some_and(|(due, _)| *due <= now_ms) {
            self.context.shared.close_idle(now_ms);
        }
        while let Some((due, id)) = self.timers.first().copied() {
            if due > now_ms {
                break;
            }
            self.timers.pop_first();
            if let Some(queue) = self.queues.get_mut(&id) {
                queue.tick(now_ms);
                queue.settle_effects(now_ms, &self.context, &mut self.outbox);
                if queue.take_due_reclaim(now_ms) {
                    self.cleaner.checks.push_back(id);
                }
                self.touched.insert(id);
            }
        }
    }

    /// One write per touched queue, its sync under way, its next timer set.
    fn write(&mut self, now_ms: i64) {
        while let Some(id) = self.touched.pop_first() {
            let Some(queue) = self.queues.get_mut(&id) else {
                continue;
            };
            queue.send_letters(now_ms, &self.letters);
            if let Some(job) = queue.write(now_ms, self.context.links.budget(), &mut self.outbox)
                && let Err(job) = self.context.syncer.submit(job)
            {
                for unsynced in job.waiting {
                    unsynced.refuse(&mut self.outbox);
                }
            }
            let timer = queue.next_timer(now_ms);
            if timer != queue.timer {
                self.timers.remove(&(queue.timer, id));
                queue.timer = timer;
                if timer != machine::queue::NEVER {
                    self.timers.insert((timer, id));
                }
            }
            queue.observe(&self.context, now_ms);
            if queue.is_backed_up() {
                self.cuts.changed(id);
            }
            self.had_turn(id);
        }
    }

    fn had_turn(&mut self, id: QueueId) {
        if self.busy.contains(&id) {
            return;
        }
        self.busy.push_back(id);
        if self.busy.len() > BUSY_MAX
            && let Some(queue) = self
                .busy
                .pop_front()
                .and_then(|id| self.queues.get_mut(&id))
        {
            queue.free_buffers();
        }
    }

    fn close(&mut self) -> bool {
        self.cleaner.stop_any();
        // Every one is closed, also after one that failed.
        let mut cleanly = true;
        for queue in std::mem::take(&mut self.queues).into_values() {
            cleanly &= queue.close(host::now_ms());
        }
        for arriving in std::mem::take(&mut self.arriving).into_values() {
            cleanly &= arriving.close();
        }
        cleanly
    }
}
