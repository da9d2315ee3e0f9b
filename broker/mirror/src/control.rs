//! The controller's side of a link, and the actions on it.
//!
//! ```text
//! supervise -> follow, for each link: survey -> topics, configs -> reconcile      leaders' progress -> lag -> status
//!                                     groups -> offsets    acls    registry -> schemas
//! actions: promote, fail_over and resync on the controller; check and verify on any broker
//! ```
//!
//! Only the image is durable. A new controller starts from it, and observes the rest again.

mod acls;
mod arrival;
mod check;
mod configs;
mod fail_over;
mod finding;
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
mod registry;
mod resync;
mod schemas;
mod spec;
mod status;
mod supervise;
mod survey;
mod topics;
mod verify;

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use api::admin::{KafkaSource, LinkReport, LinkSelection};
use broker_contract::registration::Limits;
use broker_coordinator::{Coordinators, OffsetSource};
use broker_outbound::{LinkMetrics, Outbound};
use broker_partition::leaders::Leaders;
use broker_peer::Mesh;
use machine::metadata::command::{Command, Reply};
use machine::metadata::link::{self, Kind, Link, Move};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

pub(crate) use protocol::Action;
pub(crate) use spec::validate;

use crate::Parts;
use crate::copy::Copier;
use crate::sources::Sources;
use protocol::Question;

/// An action is offered to each new controller for this long.
const CONTROLLER_TIMEOUT: Duration = Duration::from_secs(20);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
const SUBMIT_PATIENCE: Duration = Duration::from_secs(15);

pub(crate) struct Control {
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
    stop: CancellationToken,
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

impl Control {
    pub(crate) fn start(
        parts: Parts,
        sources: Sources,
        copier: Copier,
        stop: CancellationToken,
    ) -> Arc<Self> {
        let control = Arc::new(Self {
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
            stop,
            watches: Mutex::default(),
            arrivals: arrival::Arrivals::default(),
            verifications: verify::Verifications::default(),
        });
        control.serve();
        let source: Weak<dyn OffsetSource> = Arc::<Self>::downgrade(&control);
        control.coordinators.copy_offsets_from(source);
        control
    }

    fn is_controller(&self) -> bool {
        self.metadata.controller() == Some(self.metadata.this_broker())
    }

    fn watch(&self, link: &str) -> Arc<Watch> {
        self.watches.lock().entry(link.into()).or_default().clone()
    }

    fn link(&self, name: &str) -> Option<(Session, Arc<Link>)> {
        let image = self.metadata.image();
        let (name, link) = image.links.by_name.get_key_value(name)?;
        Some((Session::of(name, link)?, link.clone()))
    }

    /// A former controller's command fails.
    async fn submit(&self, command: Command) -> Result<(), String> {
        // An idle leader takes no command until its voters have answered again, which takes long on a busy machine.
        let (this, deadline) = (
            self.metadata.this_broker(),
            Instant::now() + SUBMIT_PATIENCE,
        );
        let reply = loop {
            let reply = self.metadata.submit_as_leader(command.clone()).await;
            // An election may confirm this broker.
            let is_replaced = self.metadata.controller().is_some_and(|of| of != this);
            if reply.is_ok() || is_replaced || Instant::now() >= deadline {
                break reply;
            }
            sleep(RETRY_INTERVAL).await;
        };
        match reply {
            Ok(Reply::Refused(refusal)) => Err(refusal.to_string()),
            Ok(Reply::Registry(Err(refusal))) => Err(refusal.to_string()),
            Ok(_) => Ok(()),
            Err(unavailable) => Err(unavailable.to_string()),
        }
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

    /// Every action can be repeated, so the next controller gets one that was not answered.
    pub(crate) async fn act(
        &self,
        link: &str,
        action: Action,
        selection: &LinkSelection,
    ) -> Result<LinkReport, String> {
        let question = Question::Act {
            link: link.to_owned(),
            action,
            selection: selection.clone(),
        };
        // The time runs from the first failure, because the first controller may have worked for long.
        let mut deadline: Option<Instant> = None;
        while deadline.is_none_or(|at| Instant::now() < at) && !self.stop.is_cancelled() {
            if let Some(controller) = self.metadata.controller()
                && let Some(report) = self.ask_while_controller(controller, &question).await
            {
                return Ok(report);
            }
            deadline.get_or_insert_with(|| Instant::now() + CONTROLLER_TIMEOUT);
            sleep(RETRY_INTERVAL).await;
        }
        Err(
            "the controller has not answered, and the action may have taken effect; repeat it"
                .to_owned(),
        )
    }

    async fn ask_while_controller(
        &self,
        controller: model::BrokerId,
        question: &Question,
    ) -> Option<LinkReport> {
        let mut controllers = self.metadata.controllers();
        let replaced = async {
            drop(
                controllers
                    .wait_for(|of| of.is_some_and(|of| of != controller))
                    .await,
            )
        };
        tokio::select! {
            answer = self.mesh.ask::<Question, LinkReport>(controller, question) => answer.ok(),
            () = replaced => None,
        }
    }

    /// Fails if this broker has stopped being the controller.
    async fn act_here(
        self: Arc<Self>,
        link: String,
        action: Action,
        selection: LinkSelection,
    ) -> Result<LinkReport, ()> {
        let watch = self.watch(&link);
        let _acting = watch.action.lock().await;
        self.metadata.catch_up().await.map_err(drop)?;
        let report = match action {
            Action::Promote => Box::pin(self.promote(&link, &watch, &selection)).await,
            Action::FailOver => Box::pin(self.fail_over(&link, &selection)).await,
            Action::Resync => Box::pin(self.resync(&link, &selection)).await,
        };
        tracing::info!(link, ?action, is_ok = report.is_ok, "{}", report.message);
        if !report.is_ok {
            return self.is_controller().then_some(report).ok_or(());
        }
        self.metadata.await_others().await;
        Ok(report)
    }
}
