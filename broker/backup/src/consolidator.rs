//! Writes slabs and bases for the logs that this broker leads, and publishes their manifests.

use std::collections::BTreeSet;
use std::sync::Arc;

use archive::{Manifest, Store};
use broker_metadata as metadata;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use machine::metadata::archive::{Publication, Request};
use machine::metadata::command::Command;
use model::archive::{LogKey, ManifestRef};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc, oneshot, watch};
use tokio::time::Instant;
use uuid::Uuid;

use crate::protocol::{Outcome, Want};
use crate::settings::millis;
use crate::source::{Error, Sources};

/// Each writer has a few parts of an object in memory.
const WRITERS_MAX: usize = 2;
/// Logs that are being written, or wait for a writer or for their publication. One command publishes all that wait.
const JOBS_MAX: usize = 64;

type Publishing = mpsc::Sender<(Publication, oneshot::Sender<()>)>;

pub(crate) struct Consolidator {
    metadata: metadata::Handle,
    store: Store,
    order: watch::Sender<Option<Arc<Order>>>,
    writers: Semaphore,
    /// The latest failure, until that log succeeds or is no longer wanted.
    problem: Mutex<Option<(LogKey, String)>>,
}

/// What the latest point wants of this broker.
struct Order {
    sources: Arc<Sources>,
    timeline: Uuid,
    /// The cluster's clock, and when it showed that.
    clock: (i64, Instant),
    wanted: Vec<Want>,
}

impl Consolidator {
    pub(crate) fn new(metadata: metadata::Handle, store: Store) -> Self {
        Self {
            metadata,
            store,
            order: watch::Sender::default(),
            writers: Semaphore::new(WRITERS_MAX),
            problem: Mutex::default(),
        }
    }

    pub(crate) fn want(&self, sources: Arc<Sources>, outcome: Outcome) {
        let is_wanted = |log: LogKey| outcome.wanted.iter().any(|want| want.log == log);
        self.problem.lock().take_if(|(log, _)| !is_wanted(*log));
        self.order.send_replace(Some(Arc::new(Order {
            sources,
            timeline: outcome.timeline,
            clock: (outcome.now_ms, Instant::now()),
            wanted: outcome.wanted,
        })));
    }

    /// Ends all jobs.
    pub(crate) fn clear(&self) {
        self.order.send_if_modified(|order| order.take().is_some());
    }

    pub(crate) fn problem(&self) -> Option<String> {
        self.problem.lock().as_ref().map(|(_, why)| why.clone())
    }

    pub(crate) async fn run(&self) {
        let (publishing, waiting) = mpsc::channel(JOBS_MAX);
        tokio::join!(self.schedule(publishing), self.publish(waiting));
    }

    async fn schedule(&self, publishing: Publishing) {
        let mut orders = self.order.subscribe();
        let (mut jobs, mut running) = (FuturesUnordered::new(), BTreeSet::new());
        let (mut order, mut next): (Option<Arc<Order>>, usize) = (None, 0);
        loop {
            while let Some(order) = order.as_ref().filter(|_| jobs.len() < JOBS_MAX)
                && let Some(want) = order.wanted.get(next)
            {
                next += 1;
                if running.insert(want.log) {
                    jobs.push(self.job(Arc::clone(order), *want, &publishing));
                }
            }
            tokio::select! {
                Some(log) = jobs.next() => drop(running.remove(&log)),
                Ok(()) = orders.changed() => {
                    (order, next) = (orders.borrow_and_update().clone(), 0);
                    if order.is_none() {
                        jobs.clear();
                        running.clear();
                    }
                }
                else => return,
            }
        }
    }

    /// After a failure the next point asks again.
    async fn job(&self, order: Arc<Order>, want: Want, publishing: &Publishing) -> LogKey {
        let log = want.log;
        match Box::pin(self.advance(&order, want, publishing)).await {
            Ok(()) | Err(Error::Changed) => drop(self.problem.lock().take_if(|of| of.0 == log)),
            Err(error) => {
                let why = format!("{log}: {error}");
                if self.problem.lock().replace((log, why.clone())).is_none() {
                    tracing::warn!(problem = why, "cannot write slabs to the object store");
                }
            }
        }
        log
    }

    async fn advance(&self, order: &Order, want: Want, to: &Publishing) -> Result<(), Error> {
        loop {
            let writer = self.writers.acquire().await;
            let before = self.published(want.log);
            if before.is_some_and(|of| Some(of.object) != want.seen && of.end >= want.end) {
                return Ok(());
            }
            let Some(publication) = self.write(order, want, before).await? else {
                return Ok(());
            };
            drop(writer);
            let (done, published) = oneshot::channel();
            if to.send((publication, done)).await.is_err() || published.await.is_err() {
                return Err(Error::Changed);
            }
            let after = publication.manifest;
            if self.published(want.log) != Some(after)
                || before.is_some_and(|of| of.end == after.end)
            {
                return Ok(());
            }
        }
    }

    async fn write(
        &self,
        order: &Order,
        want: Want,
        before: Option<ManifestRef>,
    ) -> Result<Option<Publication>, Error> {
        let (log, (then_ms, then)) = (want.log, order.clock);
        let listed = match &before {
            Some(manifest) => Some(self.read(log, manifest).await?),
            None => None,
        };
        let timeline = self.store.timeline(order.timeline);
        let slabs = timeline.slabs(then_ms + millis(then.elapsed()));
        let source = order.sources.of(log)?;
        let written = source.consolidate(log, want.end, listed.as_ref(), &slabs);
        let Some(written) = written.await?.filter(|written| !written.slabs.is_empty()) else {
            return Ok(None);
        };
        let manifest = Manifest {
            log,
            slabs: written.slabs,
        };
        let manifest = slabs.manifest(&manifest).await?;
        Ok(Some(Publication {
            log,
            by: self.metadata.this_broker(),
            leader_epoch: written.leader_epoch,
            before: before.map(|before| before.object),
            manifest,
            deadline_ms: slabs.deadline_ms(),
        }))
    }

    /// A damaged manifest is withdrawn. The log is then incomplete until its slabs are written again.
    async fn read(&self, log: LogKey, manifest: &ManifestRef) -> Result<Manifest, archive::Error> {
        let read = self.store.manifest(manifest).await;
        if read.as_ref().is_err_and(archive::Error::is_damage) {
            let manifests = vec![(log, manifest.object)];
            let withdraw = Command::Archive(Request::Withdraw { manifests });
            // The next job finds the damage again.
            let _unavailable = self.metadata.submit(withdraw).await;
        }
        read
    }

    fn published(&self, log: LogKey) -> Option<ManifestRef> {
        self.metadata.image().archive.manifests.get(&log).copied()
    }

    async fn publish(&self, mut waiting: mpsc::Receiver<(Publication, oneshot::Sender<()>)>) {
        let mut batch = Vec::new();
        while waiting.recv_many(&mut batch, JOBS_MAX).await > 0 {
            let (publications, answers): (Vec<_>, Vec<_>) = batch.drain(..).unzip();
            let command = Command::Archive(Request::Publish { publications });
            if self.metadata.submit(command).await.is_ok() {
                for answer in answers {
                    let _gone = answer.send(());
                }
            }
        }
    }
}
