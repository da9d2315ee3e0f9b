//! Runs the machine of one partition as long as this broker leads it.
//!
//! One task takes requests, lets the machine decide, writes its records, and replies when they are committed. While one
//! append is in flight the next one gathers, so a command costs a share of an append. Replies leave in the order of the
//! decisions: no client sees a state that a fail-over could undo.
//!
//! When an append fails, the machine is ahead of the log. The shard then loads a new machine from the log, and tells the
//! waiting clients to retry.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use broker_runtime::clock::Clock;
use futures::StreamExt;
use futures::future::BoxFuture;
use machine::metadata::image::Image;
use model::Epoch;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::Instant;

use super::journal::{AppendFailed, Journal};
use super::load::load;
use super::step::{Held, Step};
use super::{Gone, Machine};
use crate::Unavailable;

/// Requests that may wait for one shard; senders wait beyond that.
pub(super) const MAILBOX_MAX: usize = 1024;
/// Bytes of records gathered for one append, after which requests wait.
const BATCH_BYTES_MAX: usize = 512 << 10;
/// The shortest time between two loads of one log.
const LOAD_RETRY: Duration = Duration::from_secs(1);

pub(super) enum Request<M: Machine> {
    Command {
        key: Arc<str>,
        command: M::Command,
        answer: Answer<M>,
    },
    /// Reads the machine. The function that it returns runs once the state that was read is committed.
    Query(Query<M>),
    Forget(Gone),
}

pub(super) type Answer<M> = oneshot::Sender<Result<<M as Machine>::Reply, Unavailable>>;
pub(super) type Query<M> = Box<dyn FnOnce(&M) -> Release + Send>;
pub(super) type Release = Box<dyn FnOnce() + Send>;

pub(super) struct Setup<M: Machine> {
    pub(super) settings: M::Settings,
    pub(super) sweep_every: Duration,
    pub(super) epoch: Epoch,
    pub(super) images: watch::Receiver<Arc<Image>>,
}

struct Shard<M: Machine, J> {
    journal: Arc<J>,
    clock: Clock,
    machine: M,
    step: Step<M>,
    append: Option<BoxFuture<'static, Result<(), AppendFailed>>>,
    /// Waits for `append`.
    held: Vec<Held<M>>,
}

/// The reason why a shard gave up its machine.
enum End {
    Resigned,
    Diverged,
}

/// Loads and serves until leadership is lost or every sender is gone. `ready` tells whether requests
/// are worth sending.
pub(super) async fn run<M: Machine, J: Journal>(
    journal: Arc<J>,
    setup: Setup<M>,
    mut requests: mpsc::Receiver<Request<M>>,
    ready: Arc<AtomicBool>,
) {
    loop {
        let next_load = Instant::now() + LOAD_RETRY;
        let Some(machine) = take_over::<M, J>(&journal, &setup.settings).await else {
            return;
        };
        let mut shard = Shard::new(Arc::clone(&journal), machine, &setup);
        ready.store(true, Ordering::Release);
        let end = shard.serve(&mut requests, setup.sweep_every).await;
        ready.store(false, Ordering::Release);
        match end {
            End::Resigned => return shard.fail(&Unavailable::NotCoordinator),
            End::Diverged => shard.fail(&Unavailable::NotAvailable),
        }
        // Below `min.insync.replicas` every append is refused at once, and a machine with a due timeout appends at once.
        tokio::time::sleep_until(next_load).await;
    }
}

/// The state of the log once all of it is committed; `None` when this broker leads no longer.
async fn take_over<M: Machine, J: Journal>(journal: &Arc<J>, settings: &M::Settings) -> Option<M> {
    loop {
        let (reader, machine) = (Arc::clone(journal), M::new(settings));
        let loaded = tokio::task::spawn_blocking(move || load(&*reader, machine)).await;
        let topic = M::TOPIC;
        match loaded {
            Ok(Ok((machine, end))) => return journal.committed(end).await.then_some(machine),
            Ok(Err(error)) => tracing::error!(topic, %error, "a coordinator cannot be loaded yet"),
            Err(error) => tracing::error!(topic, %error, "loading a coordinator failed"),
        }
        tokio::time::sleep(LOAD_RETRY).await;
    }
}

impl<M: Machine, J: Journal> Shard<M, J> {
    fn new(journal: Arc<J>, mut machine: M, setup: &Setup<M>) -> Self {
        let clock = Clock::start();
        let mut step = Step::new(clock.now_ms(), setup.epoch, setup.images.clone());
        machine.lead(&mut step);
        Self {
            journal,
            clock,
            machine,
            step,
            append: None,
            held: Vec::new(),
        }
    }

    async fn serve(
        &mut self,
        requests: &mut mpsc::Receiver<Request<M>>,
        sweep_every: Duration,
    ) -> End {
        let mut sweep = tokio::time::interval_at(Instant::now() + sweep_every, sweep_every);
        loop {
            self.launch();
            let deadline = self.machine.next_deadline_ms();
            let deadline = deadline.map(|at| self.clock.instant(at));
            let has_room = self.has_room();
            let has_follow_ups = !self.step.follow_ups.is_empty();
            tokio::select! {
                result = appended(&mut self.append) => if let Err(end) = self.land(result) {
                    return end;
                },
                () = until(deadline) => {
                    self.read_clock();
                    self.machine.elapse(&mut self.step);
                }
                _ = sweep.tick() => {
                    self.read_clock();
                    self.machine.sweep(&mut self.step);
                }
                done = self.step.follow_ups.next(), if has_follow_ups => {
                    if let Some((key, command)) = done.flatten() {
                        self.read_clock();
                        let ticket = self.step.ticket();
                        self.machine.run(&key, ticket, command, &mut self.step);
                    }
                }
                request = requests.recv(), if has_room => match request {
                    Some(request) => self.take_all(request, requests),
                    None => return End::Resigned,
                },
            }
        }
    }

    fn read_clock(&mut self) {
        self.step.now_ms = self.clock.now_ms();
    }

    fn has_room(&self) -> bool {
        self.step.batches.size_bytes() < BATCH_BYTES_MAX
    }

    /// Takes the other waiting requests too, so that they share the append.
    fn take_all(&mut self, first: Request<M>, requests: &mut mpsc::Receiver<Request<M>>) {
        self.read_clock();
        self.take(first);
        for _ in 0..MAILBOX_MAX {
            match self.has_room().then(|| requests.try_recv()) {
                Some(Ok(request)) => self.take(request),
                _ => return,
            }
        }
    }

    fn take(&mut self, request: Request<M>) {
        match request {
            Request::Command {
                key,
                command,
                answer,
            } => {
                let ticket = self.step.ticket();
                self.step.waiting.insert(ticket, answer);
                self.machine.run(&key, ticket, command, &mut self.step);
            }
            Request::Query(query) => self.step.hold(Held::Release(query(&self.machine))),
            Request::Forget(gone) => self.machine.forget(&gone, &mut self.step),
        }
    }

    fn launch(&mut self) {
        if self.append.is_some() || self.step.batches.is_empty() {
            return;
        }
        self.append = Some(self.journal.append(self.step.batches.take()));
        self.held = std::mem::take(&mut self.step.held);
        self.step.is_appending = true;
    }

    fn land(&mut self, result: Result<(), AppendFailed>) -> Result<(), End> {
        self.append = None;
        self.step.is_appending = false;
        match result {
            Ok(()) => {
                if self.step.batches.is_empty() {
                    self.held.append(&mut self.step.held);
                }
                for held in self.held.drain(..) {
                    self.step.release(held);
                }
                Ok(())
            }
            Err(AppendFailed::NotLeader) => Err(End::Resigned),
            Err(error @ AppendFailed::Unacknowledged(_)) => {
                tracing::warn!(topic = M::TOPIC, %error, "a coordinator is loaded again");
                Err(End::Diverged)
            }
        }
    }

    /// Tells every waiting client to retry.
    fn fail(self, why: &Unavailable) {
        for held in self.held.into_iter().chain(self.step.held) {
            held.fail(why);
        }
        for answer in self.step.waiting.into_values() {
            // The client may have gone away.
            let _gone = answer.send(Err(why.clone()));
        }
    }
}

async fn appended(
    append: &mut Option<BoxFuture<'static, Result<(), AppendFailed>>>,
) -> Result<(), AppendFailed> {
    match append {
        Some(append) => append.await,
        None => std::future::pending().await,
    }
}

async fn until(deadline: Option<Instant>) {
    match deadline {
        Some(at) => tokio::time::sleep_until(at).await,
        None => std::future::pending().await,
    }
}
