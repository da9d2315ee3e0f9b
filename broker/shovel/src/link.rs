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
use std::time::Duration;

use api::admin::{
    LinkCredentials, LinkFinding, LinkReport, LinkSelection, LinkSpec, LinkStatus, RabbitSource,
    matches_any,
};
use broker_outbound::{Error as OutboundError, link_spec};
use broker_peer::Mesh;
use broker_queue::Queues;
use futures::future::BoxFuture;
use machine::metadata::command::{Command, Reply};
use machine::metadata::link::{Link, Phase, Request};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::client::Network;
use crate::{Demand, Shovels};
use finding::blocker;
use protocol::Action;
use source::Source;

const SUBMIT_PATIENCE: Duration = Duration::from_secs(5);
const SUBMIT_RETRY_INTERVAL: Duration = Duration::from_millis(100);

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

/// The links from RabbitMQ, from any broker. Cheap to clone. An action fails only while the controller is unavailable.
#[derive(Clone)]
pub struct RabbitLinks(Arc<Links>);

type Acting<'a> = BoxFuture<'a, Result<LinkReport, String>>;

struct Links {
    parts: Parts,
    demand: Demand,
    stop: CancellationToken,
    /// By the link's id. It is empty unless this broker is the controller.
    watches: Mutex<BTreeMap<u64, Arc<follow::Watch>>>,
    actions: protocol::Running,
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
        let links = Arc::new(Links {
            demand: shovels.demand().clone(),
            parts,
            stop,
            watches: Mutex::default(),
            actions: protocol::Running::default(),
            workers: Mutex::default(),
            working: TaskTracker::new(),
        });
        links.serve();
        let own = Arc::clone(&links);
        let work = async move {
            own.stop.run_until_cancelled(own.supervise()).await;
            own.working.close();
            own.working.wait().await;
        };
        (Self(links), Box::pin(work))
    }

    /// Checks a spec without IO. The error names the field and the fix.
    pub fn validate(spec: &LinkSpec, credentials: Option<&LinkCredentials>) -> Result<(), String> {
        source::validate(spec.rabbitmq.as_ref().ok_or("give rabbitmq")?, credentials)
    }

    /// Lists the source's version, missing rights, conflicts and all that would be left out. It changes nothing.
    pub fn check<'a>(
        &'a self,
        name: &'a str,
        spec: &'a LinkSpec,
        credentials: &'a LinkCredentials,
    ) -> BoxFuture<'a, LinkReport> {
        Box::pin(self.0.check(name, spec, credentials))
    }

    /// Without the controller, it has only the facts of this broker's image.
    pub fn status<'a>(&'a self, name: &'a str) -> BoxFuture<'a, LinkStatus> {
        Box::pin(self.0.status(name))
    }

    pub fn verify<'a>(&'a self, name: &'a str, selection: &'a LinkSelection) -> Acting<'a> {
        Box::pin(self.0.act(name, Action::Verify, selection))
    }

    pub fn promote<'a>(&'a self, name: &'a str, selection: &'a LinkSelection) -> Acting<'a> {
        Box::pin(self.0.act(name, Action::Promote, selection))
    }

    pub fn fail_over<'a>(&'a self, name: &'a str, selection: &'a LinkSelection) -> Acting<'a> {
        Box::pin(self.0.act(name, Action::FailOver, selection))
    }

    pub fn resync<'a>(&'a self, name: &'a str, selection: &'a LinkSelection) -> Acting<'a> {
        Box::pin(self.0.act(name, Action::Resync, selection))
    }
}

impl Links {
    fn is_controller(&self) -> bool {
        let metadata = &self.parts.metadata;
        metadata.controller() == Some(metadata.this_broker())
    }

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

    /// A former controller's request fails.
    async fn submit(&self, request: Request) -> Result<(), LinkFinding> {
        // An idle leader takes no command until its voters have answered again, which takes long on a busy machine.
        let (metadata, deadline) = (&self.parts.metadata, Instant::now() + SUBMIT_PATIENCE);
        let command = Command::Link(request);
        let reply = loop {
            let reply = metadata.submit_as_leader(command.clone()).await;
            if reply.is_ok() || !self.is_controller() || Instant::now() >= deadline {
                break reply;
            }
            sleep(SUBMIT_RETRY_INTERVAL).await;
        };
        let why = match reply {
            Ok(Reply::Refused(refusal)) => refusal.to_string(),
            Ok(_) => return Ok(()),
            Err(unavailable) => unavailable.to_string(),
        };
        Err(blocker("NotRecorded", "metadata", why))
    }

    async fn open_source(&self, of: &Linked) -> Result<Arc<Source>, LinkFinding> {
        let credentials = self
            .parts
            .network
            .outbound
            .link_credentials(&of.name, &of.link);
        let credentials = credentials.await.map_err(|error| match error {
            OutboundError::NoKey => blocker(finding::NEEDS_CREDENTIALS, "link", error.to_string()),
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
