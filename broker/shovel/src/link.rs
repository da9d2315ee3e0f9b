//! Links from RabbitMQ. The controller follows the source's definitions, and each queue's home moves its messages.
//!
//! ```text
//! controller: follow -> look -> objects -> merge -> import       survey -> orders      reports -> observed -> status
//! each broker: worker -> one pump for each ordered queue that it serves (line, stream)
//! actions: promote, verify, fail_over and resync on the controller; check on any broker
//! ```
//!
//! Only the image is durable. A new controller starts from it, and observes the rest again.

mod actions;
mod census;
mod check;
mod finding;
mod follow;
mod line;
mod look;
mod merge;
mod objects;
mod observed;
mod promote;
mod protocol;
mod source;
mod status;
mod stream;
mod survey;
mod verdict;
mod worker;

use std::collections::BTreeMap;
use std::sync::Arc;

use api::admin::{
    LinkCredentials, LinkFinding, LinkReport, LinkSelection, LinkSpec, LinkStatus, RabbitSource,
    matches_any,
};
use broker_link::{Action, InvalidSpec, LinkKind, Reason, Sessions};
use broker_outbound::{Error as OutboundError, link_spec};
use broker_peer::{Encode, Json, Mesh};
use broker_queue::Queues;
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::metadata::command::Command;
use machine::metadata::image::Image;
use machine::metadata::link::{Kind, Link, Phase, Request};
use parking_lot::Mutex;
use serde_json::Value;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::client::Network;
use crate::{Demand, Shovels};
use finding::blocker;
use protocol::Question;
use source::Source;

/// This cluster's definitions in RabbitMQ's format. The management front has them, and this crate may not import it.
pub trait Definitions: Send + Sync {
    /// Refuses a text that would take too much memory.
    fn parse(&self, json: &[u8]) -> Result<Value, String>;

    fn export(&self) -> BoxFuture<'_, Value>;

    /// Returns the report's entries about all that was left out.
    fn import(&self, document: Value) -> BoxFuture<'_, Result<Vec<Value>, String>>;
}

/// The parts of a broker that its links from RabbitMQ use.
struct Parts {
    metadata: broker_metadata::Handle,
    mesh: Mesh,
    queues: Queues,
    network: Network,
    definitions: Arc<dyn Definitions>,
}

/// The links from RabbitMQ, from any broker. Cheap to clone.
#[derive(Clone)]
pub struct RabbitLinks(Arc<dyn LinkKind>);

struct Links {
    parts: Parts,
    demand: Demand,
    stop: CancellationToken,
    /// By the link's id. It is empty unless this broker is the controller.
    watches: Mutex<BTreeMap<u64, Arc<follow::Watch>>>,
    /// By the link's id.
    workers: Mutex<BTreeMap<u64, Arc<worker::Worker>>>,
    working: TaskTracker,
}

/// A link from RabbitMQ, as one image has it.
struct Linked {
    name: Arc<str>,
    link: Arc<Link>,
    spec: RabbitSource,
}

impl RabbitLinks {
    /// Answers other brokers from now on. After `stop` the future ends when the pumps have settled their messages.
    pub fn start(
        shovels: &Shovels,
        queues: Queues,
        definitions: Arc<dyn Definitions>,
        stop: CancellationToken,
    ) -> (Self, BoxFuture<'static, ()>) {
        let parts = Parts {
            metadata: shovels.0.metadata.clone(),
            mesh: shovels.0.mesh.clone(),
            queues,
            network: shovels.network().clone(),
            definitions,
        };
        let (metadata, mesh) = (parts.metadata.clone(), parts.mesh.clone());
        let metrics = parts.network.outbound.metrics().clone();
        let own = Arc::new(Links {
            demand: shovels.demand().clone(),
            parts,
            stop: stop.clone(),
            watches: Mutex::default(),
            workers: Mutex::default(),
            working: TaskTracker::new(),
        });
        let (links, following) =
            broker_link::start(Arc::clone(&own), metadata, mesh, metrics, stop);
        let work = async move {
            following.await;
            own.working.close();
            own.working.wait().await;
        };
        (Self(links), Box::pin(work))
    }

    /// Checks a spec without IO.
    pub fn validate(
        spec: &LinkSpec,
        credentials: Option<&LinkCredentials>,
    ) -> Result<(), InvalidSpec> {
        let spec = spec
            .rabbitmq
            .as_ref()
            .ok_or_else(|| "give rabbitmq".to_owned());
        spec.and_then(|spec| source::validate(spec, credentials))
            .map_err(InvalidSpec)
    }

    /// For the admin API.
    pub fn into_links(self) -> Arc<dyn LinkKind> {
        self.0
    }
}

impl broker_link::Source for Links {
    /// The link's id.
    type Session = u64;
    type Question = Question;
    /// It needs the controller's observations.
    const VERIFIES_ON_CONTROLLER: bool = true;

    fn validate(spec: &LinkSpec, credentials: Option<&LinkCredentials>) -> Result<(), InvalidSpec> {
        RabbitLinks::validate(spec, credentials)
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
        let links = image.links.by_name.iter();
        let rabbits = links.filter(|(_, link)| link.definition.kind == Kind::Rabbit);
        rabbits
            .map(|(name, link)| (name.clone(), link.id))
            .collect()
    }

    async fn follow(self: Arc<Self>, _: Arc<str>, id: u64) {
        Self::follow(self, id).await;
    }

    fn retain(&self, sessions: &Sessions<Self>) {
        self.watches
            .lock()
            .retain(|id, _| sessions.values().any(|wanted| wanted == id));
    }

    fn status(&self, link: &str) -> Option<LinkStatus> {
        Some(self.status_here(&self.by_name(link)?))
    }

    async fn verify(&self, link: &str, selection: &LinkSelection) -> LinkReport {
        self.act(link, |linked, watch| async move {
            Self::verify(self, &linked, &watch, selection).await
        })
        .await
    }

    async fn promote(&self, link: &str, selection: &LinkSelection) -> LinkReport {
        self.act(link, |linked, watch| async move {
            Self::promote(self, linked.link.id, &watch, selection).await
        })
        .await
    }

    async fn fail_over(&self, link: &str, selection: &LinkSelection) -> LinkReport {
        self.act(link, |linked, watch| async move {
            Self::fail_over(self, &linked, &watch, selection).await
        })
        .await
    }

    async fn resync(&self, link: &str, _: &LinkSelection) -> LinkReport {
        self.act(link, |linked, watch| async move {
            Self::resync(self, &linked, &watch).await
        })
        .await
    }

    fn log(link: &str, action: Action, report: &LinkReport) {
        actions::log(link, action, report);
    }

    async fn answer(self: Arc<Self>, question: Question) -> Option<Bytes> {
        let Question::Work {
            link,
            orders,
            restarts_stuck,
        } = question;
        Some(Json::encode(&self.work(link, orders, restarts_stuck)))
    }
}

impl Links {
    fn by_name(&self, name: &str) -> Option<Linked> {
        let image = self.parts.metadata.image();
        let (name, link) = image.links.by_name.get_key_value(name)?;
        Linked::of(name, link)
    }

    fn by_id(&self, id: u64) -> Option<Linked> {
        let image = self.parts.metadata.image();
        let (name, link) = image.links.by_id(id)?;
        Linked::of(name, link)
    }

    async fn submit(&self, request: Request) -> Result<(), LinkFinding> {
        let submitted = broker_link::submit(&self.parts.metadata, Command::Link(request)).await;
        submitted.map_err(|error| blocker(Reason::NotRecorded, "metadata", error.to_string()))
    }

    async fn open_source(&self, of: &Linked) -> Result<Arc<Source>, LinkFinding> {
        let credentials = self
            .parts
            .network
            .outbound
            .link_credentials(&of.name, &of.link);
        let credentials = credentials.await.map_err(|error| match error {
            OutboundError::NoKey => blocker(Reason::NeedsCredentials, "link", error.to_string()),
            _ => finding::unavailable(error),
        })?;
        Source::new(&self.parts, &of.name, &of.spec, &credentials).map(Arc::new)
    }
}

impl Linked {
    fn of(name: &Arc<str>, link: &Arc<Link>) -> Option<Self> {
        Some(Self {
            name: Arc::clone(name),
            spec: link_spec(link)?.rabbitmq?,
            link: Arc::clone(link),
        })
    }

    fn is_promoted(&self, vhost: &str) -> bool {
        self.link.vhosts.get(vhost).is_some_and(Phase::is_promoted)
    }

    fn is_promoting(&self, vhost: &str) -> bool {
        matches!(self.link.vhosts.get(vhost), Some(Phase::Promoting { .. }))
    }

    /// Whether the link imports the virtual host's definitions, and moves its messages.
    fn follows(&self, vhost: &str) -> bool {
        selects(&self.spec, vhost) && !self.is_promoted(vhost)
    }
}

fn selects(spec: &RabbitSource, vhost: &str) -> bool {
    spec.vhosts.is_empty() || matches_any(&spec.vhosts, vhost)
}
