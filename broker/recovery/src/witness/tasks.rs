//! The witness's two tasks. One polls the peers, and the other follows the metadata.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use broker_metadata::{Freshness, Handle};
use broker_peer::Mesh;
use futures::future::BoxFuture;
use machine::metadata::command::Command;
use machine::metadata::recovery::{LEVEL, Request};
use model::BrokerId;
use tokio::time::{Instant, sleep, timeout};

use super::Witness;
use crate::judge::{Statement, Verdict};
use crate::recoverer::Ask;

/// Between two questions to each peer.
const INTERVAL: Duration = Duration::from_secs(1);
/// The same while a peer has not registered, so that even a short life is seen.
const QUICK_INTERVAL: Duration = Duration::from_millis(100);
const QUICK_POLLS_MAX: u64 = 50;
/// A longer wait for the cluster is logged.
const PATIENCE: Duration = Duration::from_secs(10);

impl Witness {
    /// Follows the peers' histories and stores them, for as long as it is polled.
    pub fn watch(self: Arc<Self>, mesh: Mesh) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let (this, mut has_failed) = (mesh.this_broker(), false);
            let mut quick_polls = 0;
            loop {
                let heard: Vec<(BrokerId, Statement)> =
                    mesh.ask_all(&Ask::Statement(this), INTERVAL).await;
                for (peer, theirs) in heard.iter().filter(|(peer, _)| *peer != this) {
                    self.hear(*peer, theirs, true);
                }
                let stored = self.store().await;
                if let Err(error) = &stored
                    && !has_failed
                {
                    tracing::warn!(%error, "the other brokers' histories are not stored, so a restored copy of one may pass unnoticed");
                }
                has_failed = stored.is_err();
                let are_registered = heard.iter().all(|(_, theirs)| theirs.is_registered);
                quick_polls = if are_registered { 0 } else { quick_polls + 1 };
                let pause = if are_registered || quick_polls > QUICK_POLLS_MAX {
                    INTERVAL
                } else {
                    QUICK_INTERVAL
                };
                let _no_news = timeout(pause, self.news.notified()).await;
            }
        })
    }

    /// On a broker without a vote, waits until a serving broker has the same metadata, or this broker is the controller.
    ///
    /// Voters that have all lost their disks begin a new cluster. A broker that is no voter must not join it with the old metadata.
    pub fn await_own_cluster(
        self: Arc<Self>,
        mesh: Mesh,
        metadata: Handle,
    ) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let this = mesh.this_broker();
            let needs_check = || {
                let record = self.record.lock();
                !self.is_voter && record.origin.is_some() && record.expects_statements
            };
            let mut warning_at = Some(Instant::now() + PATIENCE);
            while needs_check() && metadata.controller() != Some(this) {
                if warning_at.take_if(|at| *at <= Instant::now()).is_some() {
                    tracing::warn!(
                        "this broker waits for a serving broker that confirms its metadata; start the voters"
                    );
                }
                let heard: Vec<(BrokerId, Statement)> =
                    mesh.ask_all(&Ask::Statement(this), INTERVAL).await;
                let confirms = |(peer, theirs): &(BrokerId, Statement)| {
                    theirs.is_serving && self.hear(*peer, theirs, true) == Verdict::Admit
                };
                if heard.iter().any(confirms) {
                    return;
                }
                sleep(QUICK_INTERVAL).await;
            }
        })
    }

    /// Follows this broker's lease, and tells the metadata of a forced recovery.
    pub fn follow(self: Arc<Self>, metadata: Handle) -> BoxFuture<'static, ()> {
        metadata.await_recoveries(self.awaited.subscribe());
        Box::pin(async move {
            let lease = async {
                loop {
                    let is_current = metadata.freshness(Instant::now()) == Freshness::Current;
                    let is_serving = is_current && self.is_registered.load(Ordering::SeqCst);
                    if is_serving {
                        let (image, mut record) = (metadata.image(), self.record.lock());
                        record.origin = image.origin.map(|origin| origin.incarnation);
                        record.expects_statements = image.level >= LEVEL;
                    }
                    self.is_serving.store(is_serving, Ordering::Relaxed);
                    sleep(if is_serving { INTERVAL } else { QUICK_INTERVAL }).await;
                }
            };
            tokio::join!(lease, self.resume(&metadata));
        })
    }

    async fn resume(&self, metadata: &Handle) {
        let mut awaited = self.awaited.subscribe();
        loop {
            awaited.mark_unchanged();
            let image = metadata.image();
            let pending = self
                .order()
                .filter(|order| order.resumes && order.number > image.recoveries);
            let Some(order) = pending else {
                // The sender lives as long as `self`.
                let _changed = awaited.changed().await;
                continue;
            };
            if metadata
                .watch()
                .wait_for(|image| image.has_forced_recovery())
                .await
                .is_err()
            {
                return;
            }
            let resume = Request::Resume {
                number: order.number,
                is_cut: order.cuts_metadata,
                lost: order.lost,
            };
            if metadata.submit(Command::Recovery(resume)).await.is_err() {
                tracing::warn!(
                    name = order.name,
                    "the forced recovery waits for a majority of the voters; start them"
                );
            }
        }
    }
}
