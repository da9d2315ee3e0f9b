//! A primary's handover to its standby: each broker sends its clients away, and the backup then takes the final point.

use std::sync::Arc;
use std::time::Duration;

use api::admin::{self, HandoverPhase};
use broker_partition::{Role, Roster};
use futures::future::BoxFuture;
use machine::metadata::image::Image;
use machine::metadata::restore::handover::{Handover, Phase, Request};
use model::BrokerId;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::report::{self, Reports};
use super::standby::{failback, former_primary};
use super::{Refused, Restores, view};
use crate::Backups;

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A cancelled handover waits this long for its point. A store that is away must not keep the clients out.
const REOPEN_TIMEOUT: Duration = Duration::from_secs(10);
/// A request waits this long for the end of its step. It is shorter than the timeout of the admin client.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);

/// A former primary stays closed until its brokers have started again as a standby.
fn is_closed(image: &Image) -> bool {
    image.is_handing_over() || image.restore.standby.is_some()
}

impl Restores {
    /// Call it before the broker accepts a client. The future does this broker's part in handovers and in a failback.
    pub fn run_handovers(
        &self,
        backups: Backups,
        roster: Roster,
        stop: CancellationToken,
    ) -> BoxFuture<'static, ()> {
        let (this, metadata) = (self.clone(), &self.0.metadata);
        metadata.door().set_closed(is_closed(&metadata.image()));
        self.0.backups.get_or_init(|| backups.clone());
        Box::pin(async move {
            let failing_back = async {
                if let Some(settings) = this.0.settings.as_ref().filter(|of| of.follows) {
                    tokio::join!(
                        failback::run(&this, settings, &backups),
                        former_primary::run(&this, settings)
                    );
                }
            };
            let both = async { tokio::join!(this.keep_door(&roster), failing_back) };
            stop.run_until_cancelled(both).await;
        })
    }

    async fn keep_door(&self, roster: &Roster) {
        let (metadata, mut images) = (&self.0.metadata, self.0.metadata.watch());
        loop {
            let state = |image: &Image| (image.restore.handover, is_closed(image));
            let known = state(&metadata.image());
            metadata.door().set_closed(known.1);
            let work = async {
                if let Some(handover) = known.0 {
                    self.advance(handover, roster).await;
                }
                std::future::pending::<bool>().await
            };
            let changed = async { images.wait_for(|of| state(of) != known).await.is_ok() };
            let is_open = tokio::select! {
                never = work => never,
                is_open = changed => is_open,
            };
            if !is_open {
                return;
            }
        }
    }

    /// Any broker may end a phase. The rules skip a request that comes second.
    async fn advance(&self, Handover { phase, since }: Handover, roster: &Roster) {
        let metadata = &self.0.metadata;
        let request = match phase {
            Phase::Closing => {
                self.await_drained(roster).await;
                self.0.reporter.edit(|report| report.rests = Some(since));
                while busy_broker(&metadata.image(), &report::gather(&self.0.mesh).await).is_some()
                {
                    sleep(POLL_INTERVAL).await;
                }
                Request::Close { since }
            }
            Phase::Reopening => {
                sleep(REOPEN_TIMEOUT).await;
                tracing::warn!(
                    "the cluster serves again, but its store still shows the final point; do not promote the standby"
                );
                Request::Reopen { since }
            }
            Phase::Closed | Phase::Final(_) => return,
        };
        while metadata.submit(request.into()).await.is_err() {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// A point has only committed records, and a leader acknowledges with `acks=1` before the commit.
    async fn await_drained(&self, roster: &Roster) {
        while !self.0.metadata.door().is_deserted() {
            sleep(POLL_INTERVAL).await;
        }
        let replicas = roster.all().into_iter();
        let mut open = Vec::from_iter(replicas.map(|(_, of)| (of.status().log_end, of)));
        loop {
            open.retain(|(end, replica)| {
                let now = replica.status();
                now.role == Role::Leader && now.high_watermark < now.log_end.min(*end)
            });
            if open.is_empty() {
                return;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// # Errors
    /// The cluster takes no backup, or the metadata quorum is not available.
    pub async fn hand_over(&self) -> Result<admin::Handover, Refused> {
        if !self.0.backups.get().is_some_and(Backups::is_enabled) {
            let text = "a handover needs the backup that the standby follows; set millrace.backup.enable=true";
            return Err(Refused::Invalid(text.to_owned()));
        }
        self.request(Request::Begin, |of| {
            matches!(of, None | Some(Phase::Final(_)))
        })
        .await
    }

    /// # Errors
    /// The metadata quorum is not available.
    pub async fn cancel_handover(&self) -> Result<admin::Handover, Refused> {
        let caught_up = self.0.metadata.catch_up().await;
        caught_up.map_err(|unavailable| Refused::Unavailable(unavailable.to_string()))?;
        if !self.0.metadata.image().is_handing_over() {
            return Ok(self.handover().await);
        }
        self.request(Request::Cancel, |of| of != Some(Phase::Reopening))
            .await
    }

    async fn request(
        &self,
        request: Request,
        has_ended: fn(Option<Phase>) -> bool,
    ) -> Result<admin::Handover, Refused> {
        self.0.metadata.image().admits(&request.into())?;
        self.submit(request.into()).await?;
        let mut images = self.0.metadata.watch();
        let has_ended = |of: &Arc<Image>| has_ended(of.restore.handover.map(|of| of.phase));
        let ended = async { drop(images.wait_for(has_ended).await) };
        // After a timeout, the answer names the step that the handover waits for.
        let _late = timeout(ANSWER_TIMEOUT, ended).await;
        Ok(self.handover().await)
    }

    pub async fn handover(&self) -> admin::Handover {
        let (image, backups) = (self.0.metadata.image(), self.0.backups.get());
        let mut shown = shown(image.restore.handover.map(|handover| handover.phase));
        match (image.restore.handover.map(|of| of.phase), backups) {
            (Some(Phase::Closing), _) => {
                let busy_broker = busy_broker(&image, &report::gather(&self.0.mesh).await);
                shown.problem = busy_broker.map(|id| format!(
                    "broker {id} does not answer, still has clients, or has records that too few replicas have; see `millrace cluster status`"
                ));
            }
            (Some(Phase::Closed), Some(backups)) => shown.problem = backups.status().await.problem,
            (Some(Phase::Final(_)), Some(backups)) => {
                let lacking = backups.lacking(&image).map(|text| format!("; {text}"));
                shown.message += &lacking.unwrap_or_default();
            }
            _ => {}
        }
        shown
    }
}

/// A broker that may still serve a client. A fenced one that does not answer leads nothing.
fn busy_broker(image: &Image, reports: &Reports) -> Option<BrokerId> {
    let since = image.restore.handover.map(|handover| handover.since);
    let mut brokers = image.brokers.values();
    let busy_broker = brokers.find(|of| {
        reports
            .get(&of.id)
            .map_or(!of.fenced, |of| of.rests != since)
    });
    busy_broker.map(|broker| broker.id)
}

fn shown(phase: Option<Phase>) -> admin::Handover {
    let (shown, message) = match phase {
        None => (
            HandoverPhase::None,
            "the cluster serves its clients".to_owned(),
        ),
        Some(Phase::Closing) => (
            HandoverPhase::Closing,
            "the brokers send their clients away".to_owned(),
        ),
        Some(Phase::Closed) => (
            HandoverPhase::Closing,
            "the cluster has no client, and waits for a whole point".to_owned(),
        ),
        Some(Phase::Final(point)) => (
            HandoverPhase::Final,
            format!(
                "the cluster has handed over at {}, and serves no client",
                view::time(point.time_ms)
            ),
        ),
        Some(Phase::Reopening) => (
            HandoverPhase::Reopening,
            "the cluster serves again after its next point".to_owned(),
        ),
    };
    admin::Handover {
        phase: shown,
        message,
        problem: None,
        final_point_ms: phase.and_then(|phase| match phase {
            Phase::Final(point) => Some(point.time_ms),
            _ => None,
        }),
    }
}
