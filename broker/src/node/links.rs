//! Starts the parts of links and shovels, and gives both kinds of link to the admin API.

use std::path::Path;
use std::sync::Arc;

use api::admin::{ErrorBody, ErrorCode, LinkSpec};
use broker_admin as admin;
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
        kafka: mirrors.into_links(),
        rabbit: rabbit_links.into_links(),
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
    checked.map_err(|invalid| ErrorBody {
        code: ErrorCode::Invalid,
        message: invalid.0,
        field: Some("spec".to_owned()),
    })
}
