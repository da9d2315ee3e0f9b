//! A standby: a restore that applies each new point of its primary, until it is promoted or failed over.
//!
//! ```text
//! director: newest point -> Aim => followers: fetch beside the logs => director: Commit => followers: adopt
//! order -> director: Seal => first broker: stages the image => followers: lay out => director: Open
//! ```

mod course;
mod director;
pub(super) mod failback;
mod fetch;
mod follower;
pub(super) mod former_primary;
mod holdings;
mod intake;
mod lookout;
mod machines;
mod plan;
mod spool;
mod staging;
mod state;
mod succession;
pub(super) mod view;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use api::admin::ClusterRestore;
use archive::Store;
use broker_metadata as metadata;
use broker_raft::Groups;
use broker_runtime::telemetry::Telemetry;
use machine::metadata::image::Image;
use machine::metadata::restore::standby::{Request, Standby, Start};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use tokio::time::timeout;

use super::trouble::{Refused, carried_out};
use super::{Restores, Settings};

/// A promotion waits this long for the final point. It is shorter than the timeout of the admin client.
const FINAL_TIMEOUT: Duration = Duration::from_secs(10);
const CATCHING_UP: &str = "the standby is behind, and has no final point yet; see `millrace restore status`, and check that the primary has handed over";

/// Runs until it is dropped.
pub(super) async fn run(restores: &Restores, settings: &Settings, store: &Store, groups: &Groups) {
    // A standby takes no point, so its own metadata log must not wait for one.
    groups.keep_entries(0);
    let following = Box::pin(follower::run(restores, settings, store, groups));
    tokio::join!(director::run(restores, settings, store), following);
}

impl Restores {
    /// Whether this broker belongs to a standby that has applied a point.
    pub fn is_following(&self) -> bool {
        let image = self.0.metadata.image();
        (image.restore.standby.as_ref()).is_some_and(|standby| standby.applied.is_some())
    }

    /// Orders a standby to start at the final point of its primary.
    ///
    /// # Errors
    /// The cluster is no standby, or it has no final point. One that is still catching up is `Unavailable`.
    pub async fn promote(&self) -> Result<ClusterRestore, Refused> {
        let is_decided = |image: &Arc<Image>| {
            image.restore.standby.as_ref().is_none_or(|standby| {
                standby.order.is_some() || standby.applied.as_ref().is_some_and(|of| of.is_final)
            })
        };
        let metadata = &self.0.metadata;
        let standby = || metadata.image().restore.standby.clone();
        let (before, asked_ms, mut images) =
            (standby(), crate::clock::now_ms(metadata), metadata.watch());
        let decided = async { drop(images.wait_for(is_decided).await) };
        let is_late = timeout(FINAL_TIMEOUT, decided).await.is_err();
        let both = before.zip(standby());
        if is_late && both.is_some_and(|(before, now)| is_catching_up(&before, &now, asked_ms)) {
            return Err(Refused::Unavailable(CATCHING_UP.to_owned()));
        }
        // After a timeout, the metadata refuses the order, and its error names the missing step.
        self.order_start(Start::Promote).await
    }

    /// Orders a standby to start at the newest point that it can read.
    ///
    /// # Errors
    /// The cluster is no standby.
    pub async fn fail_over(&self) -> Result<ClusterRestore, Refused> {
        self.order_start(Start::FailOver).await
    }

    async fn order_start(&self, start: Start) -> Result<ClusterRestore, Refused> {
        let metadata = &self.0.metadata;
        let has_started = || metadata.image().restore.taken_over.is_some();
        if !has_started() {
            if metadata.image().restore.standby.is_none() {
                let status = self.status().await;
                let reason = status.problem.unwrap_or(status.message);
                return Err(Refused::Invalid(format!(
                    "the cluster is no standby: {reason}; a standby has millrace.restore.follow=true"
                )));
            }
            match carried_out(metadata.submit(Request::Order(start).into()).await) {
                Err(refused) if !has_started() => return Err(refused),
                _ => tracing::info!(?start, "the standby is ordered to start"),
            }
        }
        Ok(self.status().await)
    }

    /// Only a broker with `millrace.restore.follow` has the metric, and only while it follows.
    pub fn register(&self, telemetry: &Telemetry) {
        if self.0.settings.as_ref().is_some_and(|of| of.follows) {
            let lag = Box::new(Lag(self.0.metadata.clone()));
            telemetry.register_named(|registry| registry.register_collector(lag));
        }
    }
}

/// Whether the standby advances, and has only points from before `asked_ms`. A later one may be final.
fn is_catching_up(before: &Standby, now: &Standby, asked_ms: i64) -> bool {
    let applied = now.applied.as_ref();
    (now.next.is_some() || now.applied != before.applied)
        && applied.is_none_or(|step| step.source.point.time_ms < asked_ms)
}

struct Lag(metadata::Handle);

impl fmt::Debug for Lag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Lag")
    }
}

impl Collector for Lag {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let (image, now_ms) = (self.0.image(), crate::clock::now_ms(&self.0));
        let standby = image.restore.standby.as_deref();
        let Some(lag) = standby.and_then(|standby| view::lag_seconds(standby, now_ms)) else {
            return Ok(());
        };
        let (name, help) = (
            api::metric::STANDBY_LAG_SECONDS,
            "Age of the newest point that the standby has applied",
        );
        ConstGauge::new(lag).encode(encoder.encode_descriptor(
            name,
            help,
            None,
            MetricType::Gauge,
        )?)
    }
}

#[cfg(test)]
mod tests {
    use machine::metadata::restore::Source;
    use machine::metadata::restore::standby::{Following, Primary, Step};
    use model::archive::PointRef;
    use uuid::Uuid;

    use super::*;

    fn step(time_ms: i64) -> Step {
        let source = Source {
            timeline: Uuid::nil(),
            point: PointRef { number: 1, time_ms },
            cluster_id: String::new(),
            behind: 0,
            first_behind: Vec::new(),
        };
        Step {
            id: Uuid::nil(),
            source,
            ring: Vec::new(),
            absent: Vec::new(),
            is_final: false,
        }
    }

    fn standby(applied_ms: i64, next_ms: Option<i64>) -> Standby {
        let primary = Primary {
            lineage: Uuid::nil(),
            store: String::new(),
            named: None,
            timeline: Uuid::nil(),
            origin: None,
        };
        let mut standby = Standby::new(Following {
            primary,
            keys: String::new(),
            ring: Vec::new(),
        });
        (standby.applied, standby.next) = (Some(step(applied_ms)), next_ms.map(step));
        standby
    }

    #[test]
    fn a_promotion_waits_for_a_standby_that_still_applies_earlier_points() {
        for (applied_ms, next_ms, waits) in [
            (10, Some(60), true),
            (20, None, true),
            (10, None, false),
            (60, Some(70), false),
        ] {
            let (before, now) = (standby(10, None), standby(applied_ms, next_ms));
            assert_eq!(is_catching_up(&before, &now, 50), waits, "{applied_ms}");
        }
    }
}
