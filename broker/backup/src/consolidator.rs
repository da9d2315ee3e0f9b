//! Writes slabs and bases for the logs that this broker leads, and publishes their manifests.
//!
//! Points ask for slabs, and so do the leaders of tiered partitions. A log has one job at a time.

mod backlog;
mod checking;
mod jobs;
mod tiering;

use std::sync::Arc;

use archive::Store;
use broker_metadata as metadata;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use model::archive::LogKey;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

pub(crate) use self::backlog::Backlog;
use self::jobs::{JOBS_MAX, Jobs, Reservation, Target};
use crate::proof::Proof;
use crate::protocol::{Outcome, Want};
use crate::source::partitions::Tiers;
use crate::source::{Error, Sources};

pub(crate) struct Consolidator {
    metadata: metadata::Handle,
    store: Store,
    proof: Arc<Proof>,
    order: watch::Sender<Option<Arc<Order>>>,
    /// The latest failure, until that log succeeds or is no longer wanted.
    problem: Mutex<Option<(LogKey, String)>>,
    backlog: Arc<Mutex<Backlog>>,
}

/// The slabs that the latest point wants of this broker.
struct Order {
    target: Target,
    wanted: Vec<Want>,
}

impl Consolidator {
    pub(crate) fn new(metadata: metadata::Handle, store: Store, proof: Arc<Proof>) -> Self {
        Self {
            metadata,
            store,
            proof,
            order: watch::Sender::default(),
            problem: Mutex::default(),
            backlog: Arc::default(),
        }
    }

    pub(crate) fn want(&self, sources: Arc<Sources>, outcome: Outcome) {
        let is_wanted = |log: LogKey| outcome.wanted.iter().any(|want| want.log == log);
        self.problem.lock().take_if(|(log, _)| !is_wanted(*log));
        let target = Target {
            sources: Some(sources),
            timeline: self.store.timeline(outcome.timeline),
            clock: (outcome.now_ms, Instant::now()),
        };
        let wanted = outcome.wanted;
        self.order
            .send_replace(Some(Arc::new(Order { target, wanted })));
    }

    /// Ends all jobs that points have asked for.
    pub(crate) fn clear(&self) {
        self.order.send_if_modified(|order| order.take().is_some());
    }

    pub(crate) fn problem(&self) -> Option<String> {
        self.problem.lock().as_ref().map(|(_, why)| why.clone())
    }

    pub(crate) fn backlog(&self) -> &Arc<Mutex<Backlog>> {
        &self.backlog
    }

    pub(crate) async fn run(&self, tiers: Tiers) {
        let (jobs, publisher) = Jobs::new(self.metadata.clone(), tiers, Arc::clone(&self.proof));
        tokio::join!(
            self.schedule(&jobs),
            Box::pin(tiering::run(&jobs, &self.store, &self.backlog)),
            publisher.run(),
        );
    }

    async fn schedule(&self, jobs: &Jobs) {
        let mut orders = self.order.subscribe();
        let mut running = FuturesUnordered::new();
        let (mut order, mut next): (Option<Arc<Order>>, usize) = (None, 0);
        loop {
            while let Some(order) = order.as_ref().filter(|_| running.len() < JOBS_MAX)
                && let Some(want) = order.wanted.get(next)
            {
                next += 1;
                if let Some(reserved) = jobs.reserve(want.log) {
                    running.push(self.job(reserved, Arc::clone(order), *want));
                }
            }
            tokio::select! {
                Some(()) = running.next() => {}
                Ok(()) = orders.changed() => {
                    (order, next) = (orders.borrow_and_update().clone(), 0);
                    if order.is_none() {
                        running.clear();
                    }
                }
                else => return,
            }
        }
    }

    /// After a failure the next point asks again.
    async fn job(&self, reserved: Reservation<'_>, order: Arc<Order>, want: Want) {
        let log = want.log;
        match Box::pin(reserved.advance(&order.target, want)).await {
            Ok(()) | Err(Error::Changed) => drop(self.problem.lock().take_if(|of| of.0 == log)),
            Err(error) => {
                let why = format!("{log}: {error}");
                if self.problem.lock().replace((log, why.clone())).is_none() {
                    tracing::warn!(problem = why, "cannot write slabs to the object store");
                }
            }
        }
    }
}
