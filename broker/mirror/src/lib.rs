//! Links from Kafka: mirrors with the source's batches at the source's offsets.
//!
//! ```text
//! admin API -> link -> control (on the controller): topics, offsets, ACLs, schemas, lag, promotion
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

use api::admin::{LinkCredentials, LinkSpec};
use broker_contract::registration::Limits;
use broker_coordinator::Coordinators;
use broker_link::{InvalidSpec, LinkKind};
use broker_outbound::Outbound;
use broker_partition::leaders::Leaders;
use broker_partition::{MirrorWrites, Roster};
use broker_peer::Mesh;
use futures::future::BoxFuture;
use tokio_util::sync::CancellationToken;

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

/// The links from Kafka, from any broker. Cheap to clone.
#[derive(Clone)]
pub struct Mirrors {
    links: Arc<dyn LinkKind>,
    forwarder: forward::Forwarder,
}

impl Mirrors {
    /// Answers other brokers from now on. The future does this broker's work until `stop`.
    pub fn start(parts: Parts, stop: CancellationToken) -> (Self, BoxFuture<'static, ()>) {
        let sources = sources::Sources::new(parts.metadata.clone(), parts.outbound.clone());
        let forwarder = forward::Forwarder::new(parts.metadata.clone(), sources.clone());
        let copy = copy::Parts {
            this: parts.metadata.this_broker(),
            config: parts.config.clone(),
            metadata: parts.metadata.clone(),
            roster: parts.roster.clone(),
            sources: sources.clone(),
            forwarder: forwarder.clone(),
        };
        let (copier, copying) = copy::Copier::start(copy, stop.clone());
        let (links, supervising) = control::start(parts, sources, copier, stop);
        let work = async move {
            tokio::join!(copying, supervising);
        };
        (Self { links, forwarder }, Box::pin(work))
    }

    /// Answers the producers of mirrors, for the Kafka front.
    pub fn writes(&self) -> Arc<dyn MirrorWrites> {
        Arc::new(self.forwarder.clone())
    }

    /// Checks a spec without IO.
    pub fn validate(
        spec: &LinkSpec,
        credentials: Option<&LinkCredentials>,
    ) -> Result<(), InvalidSpec> {
        control::validate(spec, credentials).map_err(InvalidSpec)
    }

    /// For the admin API. A fail-over also serves the mirrors of a deleted link.
    pub fn into_links(self) -> Arc<dyn LinkKind> {
        self.links
    }
}
