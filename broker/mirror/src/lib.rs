//! Links from Kafka: mirrors with the source's batches at the source's offsets.
//!
//! ```text
//! admin API -> Mirrors -> control (on the controller): topics, offsets, ACLs, schemas, lag, promotion
//! each mirror's leader: copy (source -> log), forward (producer -> source)
//! all of them -> sources -> client -> the source's brokers
//! ```
#![deny(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

pub mod client;
mod control;
pub mod copy;
pub mod forward;
pub mod sources;

use std::sync::Arc;

use api::admin::{LinkCredentials, LinkReport, LinkSelection, LinkSpec, LinkStatus};
use broker_contract::registration::Limits;
use broker_coordinator::Coordinators;
use broker_outbound::Outbound;
use broker_partition::leaders::Leaders;
use broker_partition::{MirrorWrites, Roster};
use broker_peer::Mesh;
use futures::future::BoxFuture;
use tokio_util::sync::CancellationToken;

use control::{Action, Control};

/// The parts of a broker that its links from Kafka use.
pub struct Parts {
    pub config: Arc<broker_config::Config>,
    pub metadata: broker_metadata::Handle,
    pub mesh: Mesh,
    pub roster: Roster,
    pub leaders: Leaders,
    pub coordinators: Coordinators,
    pub outbound: Outbound,
    pub schema_limits: Limits,
    pub has_authorizer: bool,
}

/// The links from Kafka, from any broker. Cheap to clone. An action fails only while the controller is unavailable.
#[derive(Clone)]
pub struct Mirrors {
    control: Arc<Control>,
    forwarder: forward::Forwarder,
}

impl Mirrors {
    /// Answers other brokers from now on. The future does this broker's work until `stop`.
    pub fn start(parts: Parts, stop: CancellationToken) -> (Self, BoxFuture<'static, ()>) {
        let sources = sources::Sources::new(parts.metadata.clone(), parts.outbound.clone());
        let forwarder = forward::Forwarder::new(parts.metadata.clone(), sources.clone());
        let copy = copy::Parts {
            this: parts.metadata.this_broker(),
            metadata: parts.metadata.clone(),
            roster: parts.roster.clone(),
            sources: sources.clone(),
            forwarder: forwarder.clone(),
        };
        let (copier, copying) = copy::Copier::start(copy, stop.clone());
        let control = Control::start(parts, sources, copier, stop.clone());
        let supervising = stop.run_until_cancelled_owned(control.clone().supervise());
        let work = async move {
            tokio::join!(copying, supervising);
        };
        (Self { control, forwarder }, Box::pin(work))
    }

    /// Answers the producers of mirrors, for the Kafka front.
    pub fn writes(&self) -> Arc<dyn MirrorWrites> {
        Arc::new(self.forwarder.clone())
    }

    /// Checks a spec without IO. The error names the field and the fix.
    pub fn validate(spec: &LinkSpec, credentials: Option<&LinkCredentials>) -> Result<(), String> {
        control::validate(spec, credentials)
    }

    /// Lists the source's version, missing rights, conflicts and all that would be left out. It changes nothing.
    pub fn check<'a>(
        &'a self,
        name: &'a str,
        spec: &'a LinkSpec,
        credentials: &'a LinkCredentials,
    ) -> BoxFuture<'a, LinkReport> {
        Box::pin(self.control.check(name, spec, credentials))
    }

    /// Without the controller, it has only the facts of this broker's image.
    pub fn status<'a>(&'a self, name: &'a str) -> BoxFuture<'a, LinkStatus> {
        Box::pin(self.control.status(name))
    }

    /// Compares the batches of both sides.
    pub fn verify<'a>(&'a self, name: &'a str, selection: &'a LinkSelection) -> Acting<'a> {
        Box::pin(async move { Ok(self.control.verify(name, selection).await) })
    }

    pub fn promote<'a>(&'a self, name: &'a str, selection: &'a LinkSelection) -> Acting<'a> {
        Box::pin(self.control.act(name, Action::Promote, selection))
    }

    /// It also serves the mirrors of a deleted link.
    pub fn fail_over<'a>(&'a self, name: &'a str, selection: &'a LinkSelection) -> Acting<'a> {
        Box::pin(self.control.act(name, Action::FailOver, selection))
    }

    pub fn resync<'a>(&'a self, name: &'a str, selection: &'a LinkSelection) -> Acting<'a> {
        Box::pin(self.control.act(name, Action::Resync, selection))
    }
}

pub type Acting<'a> = BoxFuture<'a, Result<LinkReport, String>>;
