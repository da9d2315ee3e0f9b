//! The controller's task for each link: it looks at the source, imports definitions and orders the pumps.

use std::sync::Arc;
use std::time::Duration;

use api::admin::LinkMessages;
use broker_runtime::clock::wall_ms;
use machine::metadata::link::{Definition, Request};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::finding::Vhosts;
use super::merge::Merge;
use super::observed::Observed;
use super::protocol::Question;
use super::source::Source;
use super::{Linked, Links};

/// The pause between two looks is twice the time of a look, within these bounds.
const PAUSES: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(15));
const REPORT_TIMEOUT: Duration = Duration::from_secs(5);
const PROGRESS_NOTED_EVERY_MS: i64 = 30_000;

/// The controller's memory of one link.
#[derive(Default)]
pub(super) struct Watch {
    pub(super) observed: Mutex<Observed>,
    /// A promotion holds it throughout.
    pub(super) promotion: Arc<tokio::sync::Mutex<()>>,
    /// A look holds it throughout, so that an older one never ends after a newer one.
    pub(super) merge: tokio::sync::Mutex<Merge>,
    /// Held while orders are on their way, for the same reason.
    ordering: tokio::sync::Mutex<()>,
    pub(super) source: Mutex<Option<(Definition, Arc<Source>)>>,
}

impl Links {
    pub(super) fn watch(&self, link: u64) -> Arc<Watch> {
        Arc::clone(self.watches.lock().entry(link).or_default())
    }

    pub(super) async fn follow(self: Arc<Self>, id: u64) {
        let watch = self.watch(id);
        while let Some(of) = self.by_id(id) {
            let began = Instant::now();
            self.continue_promotion(&of, &watch);
            if of.link.is_paused {
                watch.source.lock().take();
            }
            if of.link.is_paused || Box::pin(self.look(id, &watch, false)).await.is_err() {
                self.exchange(id, &watch, false).await;
            }
            if let Some(of) = self.by_id(id) {
                let mut status = self.status_here(&of);
                let lag_seconds = status.lag_seconds;
                if of.spec.messages == LinkMessages::OnDemand {
                    let noted_ms = of.link.copied_up_to_ms;
                    let up_to_ms = watch.observed.lock().served_up_to_ms(noted_ms);
                    status.lag_seconds = up_to_ms.map(|ms| (wall_ms() - ms).max(0) as f64 / 1000.0);
                }
                self.parts.network.outbound.metrics().set(&of.name, &status);
                self.note_progress(&of, lag_seconds).await;
            }
            sleep((began.elapsed() * 2).clamp(PAUSES.0, PAUSES.1)).await;
        }
    }

    /// Carries on with a promotion that an earlier controller has begun.
    fn continue_promotion(self: &Arc<Self>, of: &Linked, watch: &Arc<Watch>) {
        let vhosts = of.link.vhosts.keys();
        let vhosts: Vhosts = vhosts
            .filter(|vhost| of.is_promoting(vhost))
            .cloned()
            .collect();
        if !vhosts.is_empty()
            && let Ok(alone) = Arc::clone(&watch.promotion).try_lock_owned()
        {
            let (links, watch, id) = (Arc::clone(self), Arc::clone(watch), of.link.id);
            tokio::spawn(self.stop.clone().run_until_cancelled_owned(async move {
                let _alone = alone;
                // The image may have changed before the lock was free.
                let is_open = |of: Linked| vhosts.iter().all(|vhost| of.is_promoting(vhost));
                if links.by_id(id).is_some_and(is_open) {
                    let report = Box::pin(links.promote_vhosts(id, &watch, &vhosts)).await;
                    tracing::info!(link = id, is_ok = report.is_ok, "{}", report.message);
                }
            }));
        }
    }

    async fn note_progress(&self, of: &Linked, lag_seconds: Option<f64>) {
        let Some(lag_seconds) = lag_seconds else {
            return;
        };
        let copied_up_to_ms = wall_ms() - (lag_seconds * 1000.0).ceil() as i64;
        let noted = of.link.copied_up_to_ms;
        if noted.is_none_or(|noted| copied_up_to_ms - noted >= PROGRESS_NOTED_EVERY_MS) {
            let link = of.link.id;
            // The next look tries again.
            drop(
                self.submit(Request::NoteProgress {
                    link,
                    copied_up_to_ms,
                })
                .await,
            );
        }
    }

    /// Gives every broker its orders, and takes their reports.
    pub(super) async fn exchange(&self, link: u64, watch: &Watch, restarts_stuck: bool) {
        let _ordering = watch.ordering.lock().await;
        let orders = watch.observed.lock().orders();
        let question = Question::Work {
            link,
            orders: orders.filter(|_| self.parts.metadata.is_controller()),
            restarts_stuck,
        };
        let answers = self.parts.mesh.ask_all(&question, REPORT_TIMEOUT).await;
        watch.observed.lock().take_reports(answers);
    }
}
