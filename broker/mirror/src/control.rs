//! The controller's side of a link, and the actions on it.
//!
//! ```text
//! follow, for each link: survey -> topics, configs -> reconcile      leaders' progress -> lag -> status
//!                        groups -> offsets    acls    registry -> schemas
//! actions: promote, fail_over and resync on the controller; check and verify on any broker
//! ```
//!
//! Only the image is durable. A new controller starts from it, and observes the rest again.

mod acls;
mod arrival;
mod check;
mod configs;
mod fail_over;
mod follow;
mod groups;
mod lag;
mod member;
mod observed;
mod offset_store;
mod offsets;
mod patterns;
mod promote;
mod promotion;
mod protocol;
mod readiness;
mod reconcile;
mod recovery;
mod registry;
mod resync;
mod schemas;
mod spec;
mod status;
mod survey;
mod topics;
mod verify;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use api::admin::{KafkaSource, LinkCredentials, LinkReport, LinkSelection, LinkSpec, LinkStatus};
use broker_contract::registration::Limits;
use broker_coordinator::{Coordinators, OffsetSource};
use broker_link::{Action, InvalidSpec, LinkKind, Sessions};
use broker_outbound::{LinkMetrics, Outbound};
use broker_partition::leaders::Leaders;
use broker_peer::Mesh;
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::metadata::command::Command;
use machine::metadata::image::Image;
use machine::metadata::link::{self, Kind, Link, Move};
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

pub(crate) use spec::validate;

use crate::Parts;
use crate::copy::Copier;
use crate::sources::Sources;
use protocol::Question;

struct Control {
    config: Arc<broker_config::Config>,
    metadata: broker_metadata::Handle,
    mesh: Mesh,
    leaders: Leaders,
    coordinators: Coordinators,
    outbound: Outbound,
    sources: Sources,
    copier: Copier,
    metrics: LinkMetrics,
    schema_limits: Limits,
    has_authorizer: bool,
    /// By link. It is empty unless this broker is the controller.
    watches: Mutex<BTreeMap<Arc<str>, Arc<Watch>>>,
    arrivals: arrival::Arrivals,
    verifications: verify::Verifications,
}

/// The controller's memory of one link.
#[derive(Default)]
struct Watch {
    observed: Mutex<observed::Observed>,
    /// An action holds it throughout. The polls change no mirror meanwhile.
    action: tokio::sync::Mutex<()>,
    /// Each is held for a whole pass, so that an older pass never ends after a newer one.
    offsets: tokio::sync::Mutex<offsets::Sent>,
    schemas: tokio::sync::Mutex<schemas::Compared>,
    acls: tokio::sync::Mutex<()>,
    /// It outlasts a pass, so that the next one does not run into the registry's limit again.
    registry_pace: Arc<Mutex<registry::Pace>>,
}

/// One definition of a link from Kafka.
#[derive(Clone, PartialEq)]
struct Session {
    name: Arc<str>,
    id: u64,
    spec: KafkaSource,
}

impl Session {
    fn of(name: &Arc<str>, link: &Link) -> Option<Self> {
        (link.definition.kind == Kind::Kafka).then_some(())?;
        Some(Self {
            name: name.clone(),
            id: link.id,
            spec: broker_outbound::link_spec(link)?.kafka?,
        })
    }
}

fn link_command(request: link::Request) -> Command {
    Command::Link(request)
}

/// Answers other brokers from now on. The future does the controller's work until `stop`.
pub(crate) fn start(
    parts: Parts,
    sources: Sources,
    copier: Copier,
    stop: CancellationToken,
) -> (Arc<dyn LinkKind>, BoxFuture<'static, ()>) {
    let (metadata, mesh) = (parts.metadata.clone(), parts.mesh.clone());
    let control = Arc::new(Control {
        metrics: parts.outbound.metrics().clone(),
        config: parts.config,
        metadata: parts.metadata,
        mesh: parts.mesh,
        leaders: parts.leaders,
        coordinators: parts.coordinators,
        outbound: parts.outbound,
        sources,
        copier,
        schema_limits: parts.schema_limits,
        has_authorizer: parts.has_authorizer,
        watches: Mutex::default(),
        arrivals: arrival::Arrivals::default(),
        verifications: verify::Verifications::default(),
    });
    let source: Weak<dyn OffsetSource> = Arc::<Control>::downgrade(&control);
    control.coordinators.copy_offsets_from(source);
    let metrics = control.metrics.clone();
    let (links, following) =
        broker_link::start(control.clone(), metadata, mesh, metrics, stop.clone());
    let work = async move {
        tokio::join!(
            following,
            stop.run_until_cancelled(Box::pin(control.end_imports()))
        );
    };
    (links, Box::pin(work))
}

impl Control {
    fn watch(&self, link: &str) -> Arc<Watch> {
        self.watches.lock().entry(link.into()).or_default().clone()
    }

    fn link(&self, name: &str) -> Option<(Session, Arc<Link>)> {
        let image = self.metadata.image();
        let (name, link) = image.links.by_name.get_key_value(name)?;
        Some((Session::of(name, link)?, link.clone()))
    }

    /// The error is a part of a finding's message.
    async fn submit(&self, command: Command) -> Result<(), String> {
        let submitted = broker_link::submit(&self.metadata, command).await;
        submitted.map_err(|error| error.to_string())
    }

    async fn move_mirrors(&self, moves: Vec<Move>) -> Result<(), String> {
        if moves.is_empty() {
            return Ok(());
        }
        let request = link::Request::Move(moves.clone());
        let outcome = self.submit(link_command(request)).await;
        // A command that was carried out without an answer is refused when it is offered again.
        let image = self.metadata.image();
        let has_moved = |step: &Move| {
            let mirror = image.links.mirrors.get(&step.topic);
            mirror.is_some_and(|of| {
                of.phase_epoch == step.phase_epoch.wrapping_add(1) && of.phase == step.to
            })
        };
        match moves.iter().all(has_moved) {
            true => Ok(()),
            false => outcome,
        }
    }
}

impl broker_link::Source for Control {
    /// `None` for a deleted link whose mirrors are not promoted.
    type Session = Option<Session>;
    type Question = Question;
    /// The leaders of the mirrors compare.
    const VERIFIES_ON_CONTROLLER: bool = false;

    fn validate(spec: &LinkSpec, credentials: Option<&LinkCredentials>) -> Result<(), InvalidSpec> {
        crate::Mirrors::validate(spec, credentials)
    }

    async fn check(
        &self,
        link: &str,
        spec: &LinkSpec,
        credentials: &LinkCredentials,
    ) -> LinkReport {
        Self::check(self, link, spec, credentials).await
    }

    fn sessions(image: &Image) -> Sessions<Self> {
        let mirrors = image.links.mirrors.values();
        let unpromoted = mirrors.filter(|mirror| !mirror.phase.is_promoted());
        let names: BTreeSet<&Arc<str>> = unpromoted.map(|mirror| &mirror.link).collect();
        let defined = (image.links.by_name.iter())
            .filter_map(|(name, link)| Some((name.clone(), Some(Session::of(name, link)?))));
        let deleted = names.into_iter().map(|name| (name.clone(), None));
        deleted.chain(defined).collect()
    }

    async fn follow(self: Arc<Self>, link: Arc<str>, session: Option<Session>) {
        Self::follow(self, link, session).await;
    }

    fn retain(&self, sessions: &Sessions<Self>) {
        self.watches
            .lock()
            .retain(|name, _| sessions.contains_key(name));
    }

    fn status(&self, link: &str) -> Option<LinkStatus> {
        Some(self.status_here(link))
    }

    async fn verify(&self, link: &str, selection: &LinkSelection) -> LinkReport {
        Self::verify(self, link, selection).await
    }

    async fn promote(&self, link: &str, selection: &LinkSelection) -> LinkReport {
        let watch = self.watch(link);
        let _acting = watch.action.lock().await;
        Box::pin(Self::promote(self, link, &watch, selection)).await
    }

    async fn fail_over(&self, link: &str, selection: &LinkSelection) -> LinkReport {
        let watch = self.watch(link);
        let _acting = watch.action.lock().await;
        Box::pin(Self::fail_over(self, link, selection)).await
    }

    async fn resync(&self, link: &str, selection: &LinkSelection) -> LinkReport {
        let watch = self.watch(link);
        let _acting = watch.action.lock().await;
        Box::pin(Self::resync(self, link, selection)).await
    }

    fn log(link: &str, action: Action, report: &LinkReport) {
        tracing::info!(link, ?action, is_ok = report.is_ok, "{}", report.message);
    }

    async fn answer(self: Arc<Self>, question: Question) -> Option<Bytes> {
        Self::answer(self, question).await
    }
}
