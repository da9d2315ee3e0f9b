//! Starts the parts of links and shovels, and gives both kinds of link to the admin API.

use std::path::Path;
use std::sync::Arc;

use api::admin::{
    ErrorBody, ErrorCode, LinkCredentials, LinkReport, LinkSelection, LinkSpec, LinkStatus,
};
use broker_admin::{self as admin, LinkAction, LinkKind};
use broker_metadata as metadata;
use broker_mirror::Mirrors;
use broker_outbound::Outbound;
use broker_peer::Mesh;
use broker_runtime::telemetry::Telemetry;
use broker_shovel::RabbitLinks;
use futures::future::BoxFuture;
use machine::metadata::link::Kind;
use tokio_util::sync::CancellationToken;

use crate::Config;

pub(super) fn outbound(
    (config, directory): (&Config, &Path),
    metadata: &metadata::Handle,
    mesh: &Mesh,
    telemetry: &Telemetry,
    stop: &CancellationToken,
) -> (Outbound, BoxFuture<'static, ()>) {
    let allow = config.setting(api::config::allow::KEY);
    let parts = broker_outbound::Parts {
        allow: allow.unwrap_or_default().to_owned(),
        directory: directory.to_owned(),
        metadata: metadata.clone(),
        mesh: mesh.clone(),
    };
    Outbound::start(parts, telemetry, stop.clone())
}

pub(super) fn shovels(
    front: &Arc<broker_vhost::Front>,
    outbound: &Outbound,
    mesh: &Mesh,
    queue_metrics: &broker_queue::Metrics,
    stop: &CancellationToken,
) -> (broker_shovel::Shovels, BoxFuture<'static, ()>) {
    let local = Arc::clone(front);
    let parts = broker_shovel::Parts {
        metadata: front.metadata.clone(),
        mesh: mesh.clone(),
        network: broker_shovel::client::Network {
            outbound: outbound.clone(),
            local: Arc::new(move |author| {
                broker_amqp::connect_in_process(Arc::clone(&local), author)
            }),
            message_bytes_max: front.config.message_bytes_max,
        },
        security: front.security.clone(),
        queue_metrics: queue_metrics.clone(),
        cluster_name: front.cluster_name.clone(),
    };
    broker_shovel::Shovels::start(parts, stop.clone())
}

pub(super) fn rabbit(
    shovels: &broker_shovel::Shovels,
    queues: &broker_queue::Queues,
    management: &broker_management::Api,
    stop: &CancellationToken,
) -> (RabbitLinks, BoxFuture<'static, ()>) {
    let definitions = Arc::new(management.clone());
    RabbitLinks::start(shovels, queues.clone(), definitions, stop.clone())
}

pub(super) fn for_admin(
    outbound: Outbound,
    mirrors: Mirrors,
    rabbit_links: RabbitLinks,
) -> admin::LinkParts {
    admin::LinkParts {
        outbound,
        kafka: Arc::new(Served(mirrors)),
        rabbit: Arc::new(Served(rabbit_links)),
    }
}

/// The dry run of a link without its credentials.
///
/// # Errors
/// The name or the spec is invalid. The error is the admin API's answer.
pub fn check_link(name: &str, spec: &LinkSpec) -> Result<(), ErrorBody> {
    let checked = match admin::check_link_spec(name, spec)? {
        Kind::Kafka => Mirrors::validate(spec, None),
        Kind::Rabbit => RabbitLinks::validate(spec, None),
    };
    checked.map_err(|message| ErrorBody {
        code: ErrorCode::Invalid,
        message,
        field: Some("spec".to_owned()),
    })
}

struct Served<T>(T);

/// Both kinds have the same methods, and neither crate knows the admin API.
macro_rules! serve {
    ($kind:ty) => {
        impl LinkKind for Served<$kind> {
            fn validate(
                &self,
                spec: &LinkSpec,
                credentials: Option<&LinkCredentials>,
            ) -> Result<(), String> {
                <$kind>::validate(spec, credentials)
            }

            fn check<'a>(
                &'a self,
                name: &'a str,
                spec: &'a LinkSpec,
                credentials: &'a LinkCredentials,
            ) -> BoxFuture<'a, LinkReport> {
                Box::pin(self.0.check(name, spec, credentials))
            }

            fn status<'a>(&'a self, name: &'a str) -> BoxFuture<'a, LinkStatus> {
                Box::pin(self.0.status(name))
            }

            fn act<'a>(
                &'a self,
                action: LinkAction,
                name: &'a str,
                selection: &'a LinkSelection,
            ) -> BoxFuture<'a, Result<LinkReport, String>> {
                match action {
                    LinkAction::Verify => Box::pin(self.0.verify(name, selection)),
                    LinkAction::Promote => Box::pin(self.0.promote(name, selection)),
                    LinkAction::FailOver => Box::pin(self.0.fail_over(name, selection)),
                    LinkAction::Resync => Box::pin(self.0.resync(name, selection)),
                }
            }
        }
    };
}

serve!(Mirrors);
serve!(RabbitLinks);
