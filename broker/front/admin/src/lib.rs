//! The admin HTTP API: what the operator, local mode, the command line and Prometheus ask a broker.
//! Types and paths are those of [`api::admin`].
//!
//! Every path answers from any broker: reads come from the metadata image here, changes go through
//! the metadata group. Decides nothing but the restart verdict, which is a pure function of the
//! image ([`verdict`]).
#![deny(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

mod access;
mod arguments;
mod backup;
mod browse;
mod cluster;
mod contract;
mod details;
mod dry_run;
mod error;
mod exchange;
mod failure;
mod feature;
mod figures;
mod fresh;
mod gate;
mod group;
mod health;
mod kafka;
mod ledger;
mod letter;
mod link;
mod message;
mod mqtt;
mod offsets;
mod opening;
mod owner;
mod parked;
mod pre_stop;
mod probe;
mod problems;
mod queue;
mod queue_conversion;
mod rebalance;
mod recovery;
mod replay;
mod restart;
mod restore;
mod role;
mod schema;
mod security;
mod shard;
#[cfg(test)]
mod tests;
mod topic;
mod user;
pub mod verdict;

use std::sync::{Arc, Weak};
use std::time::Duration;

use api::mqtt::MqttState;
use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::routing::{get, post};
use broker_auth::{Bound, Security};
use broker_config::Config;
use broker_config::listener::Protocol;
use broker_coordinator::Coordinators;
use broker_metadata as metadata;
use broker_net::{self as net, Bounds, Connections, PendingLogins, http};
use broker_queue::Queues;
use broker_queue::stream::Defaults;
use broker_rebalancer::Rebalancer;
use broker_runtime::telemetry::Telemetry;
use futures::future::BoxFuture;
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::Image;

use tokio::sync::watch;

use tokio_util::sync::CancellationToken;

pub use dry_run::DryRun;
use error::Failure;
pub use kafka::KafkaParts;
pub use link::{LinkParts, check_link_spec};
pub use opening::Opening;
pub use problems::ProblemSource;

/// Bytes of a request body.
const BODY_BYTES_MAX: usize = 1 << 20;
/// Time in which the metadata group must carry a change out, else 503.
const SUBMIT_TIMEOUT: Duration = Duration::from_secs(20);

/// Longer than clients keep an idle connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(300);
/// Connections with TLS that may be without a login at once.
const PENDING_LOGINS_MAX: usize = 256;

/// What the API stands on. Cheap to clone.
#[derive(Clone)]
pub struct Parts {
    pub config: Arc<Config>,
    pub stream_defaults: Defaults,
    pub metadata: metadata::Handle,
    pub queues: Queues,
    pub backups: broker_backup::Backups,
    pub browser: broker_messages::Browser,
    pub coordinators: Coordinators,
    pub dead_letters: broker_dead_letters::DeadLetters,
    pub kafka: KafkaParts,
    pub links: LinkParts,
    /// Weak, because the front stops coordinating when it is dropped. Absent in this crate's tests.
    pub mqtt: Option<Weak<dyn MqttState>>,
    /// Weak, because the source calls this API in its turn. Absent in this crate's tests.
    pub problems: Option<Weak<ProblemSource>>,
    pub rebalancer: Rebalancer,
    pub security: Security,
    pub survey: broker_stats::Survey,
    pub telemetry: Telemetry,
    /// True once every listener serves and this life of the broker is registered.
    pub started: watch::Receiver<bool>,
    /// Cancelled when the broker begins to stop: it is not ready from then on, and nobody waits for changes.
    pub stopping: CancellationToken,
}

/// The API with its parts, and what it learns while it runs.
#[derive(Clone)]
struct Api {
    parts: Parts,
    caught_up: watch::Receiver<bool>,
    pre_stops: pre_stop::Waiting,
}

/// Serves on `listeners` until `stop`, then finishes the requests under way.
pub fn serve(
    listeners: Vec<Bound>,
    opening: Opening,
    stop: CancellationToken,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let unlimited = Bounds {
            total_max: usize::MAX,
            per_address_max: usize::MAX,
            ..Bounds::default()
        };
        let (connections, pending) = (
            Connections::new(unlimited),
            PendingLogins::new(PENDING_LOGINS_MAX),
        );
        let accepting = listeners.into_iter().map(|(socket, listener)| {
            let server = http::Server {
                transport: listener.transport.clone(),
                on_failed_handshake: opening.on_failed_handshake(&listener),
                pending: (listener.protocol != Protocol::Plaintext).then(|| pending.clone()),
                handshake_timeout: opening.handshake_timeout(),
                idle_timeout: IDLE_TIMEOUT,
                stop: stop.clone(),
            };
            let proxies = listener.proxies.clone();
            let router = opening.clone().router().layer(axum::Extension(listener));
            net::accept(
                socket,
                proxies,
                connections.clone(),
                stop.clone(),
                move |stream, peer| server.clone().run(stream, peer, router.clone()),
            )
        });
        futures::future::join_all(accepting).await;
    })
}

/// The whole API.
fn whole(parts: Parts) -> Router {
    health::register(&parts);
    let (caught_up, is_caught_up) = watch::channel(false);
    tokio::spawn(probe::watch_catch_up(parts.clone(), caught_up));
    let back = pre_stop::release_when_back(parts.metadata.clone(), is_caught_up.clone());
    tokio::spawn(back);
    let api = Api {
        parts,
        caught_up: is_caught_up,
        pre_stops: pre_stop::Waiting::default(),
    };
    kafka::serve_peers(&api);
    let fresh = axum::middleware::from_fn_with_state(api.clone(), fresh::await_metadata);
    routes().layer(fresh).with_state(api)
}

/// The router's debug output, which is the only way in which axum lists its paths.
#[cfg(feature = "testing")]
pub fn described_routes() -> String {
    format!("{:?}", routes())
}

fn routes() -> Router<Api> {
    Router::new()
        .route("/healthz", get(probe::health))
        .route("/readyz", get(probe::ready))
        .route("/metrics", get(probe::metrics))
        .route("/v1/cluster", get(cluster::overview))
        .route(
            "/v1/configs",
            get(cluster::configs).patch(cluster::alter_configs),
        )
        .route("/v1/pre-stop", get(pre_stop::wait))
        .route("/v1/changes", get(cluster::changes))
        .route("/v1/health", get(health::show))
        .route("/v1/health/problems", get(problems::list))
        .route("/v1/features", get(feature::show).put(feature::raise))
        .route("/v1/figures", get(figures::show))
        .route("/v1/history", get(figures::history))
        .route("/v1/listeners", get(security::listeners))
        .route("/v1/access", get(access::show))
        .route("/v1/users", get(user::list))
        .route(
            "/v1/users/{name}",
            get(user::show)
                .put(user::put)
                .patch(user::change::patch)
                .delete(user::delete),
        )
        .route(
            "/v1/schemas/{subject}",
            post(schema::compare)
                .put(schema::put)
                .delete(schema::delete),
        )
        .route("/v1/contracts", get(contract::list))
        .route(
            "/v1/contracts/{name}",
            get(contract::show)
                .put(contract::put)
                .delete(contract::delete),
        )
        .route("/v1/ledgers", get(ledger::list))
        .route("/v1/ledgers/{consumer}", get(ledger::show))
        .route("/v1/ledgers/{consumer}/receipt", get(ledger::receipt))
        .route("/v1/ledgers/{consumer}/resolve", post(ledger::resolve))
        .route("/v1/ledgers/{consumer}/replay", post(ledger::replay))
        .route("/v1/applied", get(owner::applied).put(owner::put_applied))
        .route("/v1/owners", get(owner::list).post(owner::swap))
        .route(
            "/v1/rebalance",
            get(rebalance::show)
                .post(rebalance::start)
                .delete(rebalance::cancel),
        )
        .route("/v1/backup", get(backup::status))
        .route("/v1/backup/timeline", post(backup::begin_timeline))
        .route(
            "/v1/backups/{name}",
            get(backup::show).put(backup::put).delete(backup::delete),
        )
        .route("/v1/cordon", post(rebalance::cordon))
        .route(
            "/v1/brokers/{id}",
            axum::routing::delete(rebalance::remove_broker),
        )
        .route(
            "/v1/brokers/{id}/cordon",
            axum::routing::delete(rebalance::uncordon),
        )
        .route("/v1/brokers/{id}/holdings", get(rebalance::holdings))
        .route("/v1/topics", get(topic::list))
        .route("/v1/topics/{name}/delete", post(topic::conditional::delete))
        .route(
            "/v1/topics/{name}/replication-factor",
            axum::routing::put(topic::placement::set_factor),
        )
        .route(
            "/v1/topics/{name}",
            get(topic::show)
                .put(topic::put)
                .delete(topic::conditional::delete),
        )
        .route("/v1/vhosts", get(exchange::vhosts))
        .route(
            "/v1/vhosts/{vhost}",
            axum::routing::put(exchange::put_vhost),
        )
        .route("/v1/vhosts/{vhost}/queues", get(queue::list))
        .route(
            "/v1/vhosts/{vhost}/queues/{name}",
            get(queue::show).put(queue::put).delete(queue::delete),
        )
        .route(
            "/v1/vhosts/{vhost}/queues/{name}/conversion",
            axum::routing::put(queue_conversion::begin).delete(queue_conversion::cancel),
        )
        .route(
            "/v1/vhosts/{vhost}/queues/{name}/details",
            get(details::queue),
        )
        .route(
            "/v1/vhosts/{vhost}/queues/{name}/overrides",
            axum::routing::put(queue::put_overrides),
        )
        .route(
            "/v1/vhosts/{vhost}/queues/{name}/replay",
            post(replay::replay),
        )
        .route(
            "/v1/vhosts/{vhost}/queues/{name}/rewind",
            post(queue::rewind),
        )
        .route(
            "/v1/vhosts/{vhost}/queues/{name}/salvage",
            post(queue::salvage),
        )
        .route(
            "/v1/vhosts/{vhost}/queues/{name}/parked",
            get(parked::show).post(parked::resolve),
        )
        .route(
            "/v1/vhosts/{vhost}/queues/{name}/browse",
            post(browse::browse),
        )
        .route("/v1/vhosts/{vhost}/exchanges", get(exchange::list))
        .route(
            "/v1/vhosts/{vhost}/exchanges/{name}",
            get(exchange::show)
                .put(exchange::put)
                .delete(exchange::delete),
        )
        .route(
            "/v1/vhosts/{vhost}/exchanges/{name}/delete",
            post(exchange::delete_unused),
        )
        .route(
            "/v1/vhosts/{vhost}/exchanges/{name}/bindings",
            post(exchange::bind).delete(exchange::unbind),
        )
        .route("/v1/shards", get(shard::list))
        .route(
            "/v1/shards/{id}/members/{broker}",
            axum::routing::put(shard::add_member).delete(shard::remove_member),
        )
        .route("/v1/shards/{id}/digests", post(shard::digests))
        .route("/v1/groups", get(group::list))
        .route(
            "/v1/groups/{id}/settings",
            get(offsets::settings).patch(offsets::change),
        )
        .route("/v1/groups/{id}/reset", post(offsets::reset))
        .route(
            "/v1/groups/{id}/failures",
            get(failure::show).put(failure::put).delete(failure::delete),
        )
        .route(
            "/v1/parked/{group}",
            get(failure::parked).post(failure::resolve),
        )
        .route("/v1/dead-letters", get(letter::topics))
        .route("/v1/dead-letters/queues", get(letter::queues))
        .route("/v1/dead-letters/{name}/search", post(letter::search))
        .route("/v1/dead-letters/{name}/jobs", get(letter::jobs))
        .route(
            "/v1/dead-letters/{name}/jobs/{id}",
            axum::routing::put(letter::start).delete(letter::cancel),
        )
        .route("/v1/groups/{id}", get(group::show).delete(group::delete))
        .route("/v1/brokers/{id}/verdict", get(restart::verdict))
        .route(
            "/v1/brokers/{id}/drain",
            post(restart::drain).delete(restart::cancel_drain),
        )
        .route(
            "/v1/restart-permit",
            get(restart::permit)
                .post(restart::acquire)
                .delete(restart::release),
        )
        .merge(kafka::routes())
        .merge(link::routes())
        .merge(message::routes())
        .merge(mqtt::routes())
        .fallback(error::no_such_path)
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
}

impl Api {
    fn image(&self) -> Arc<Image> {
        self.parts.metadata.image()
    }

    /// Has the cluster carry out `command`; a refusal is a failure here.
    async fn submit(&self, command: Command) -> Result<Reply, Failure> {
        let submitted = self.parts.metadata.submit_for_client(command);
        match tokio::time::timeout(SUBMIT_TIMEOUT, submitted).await {
            Ok(Ok(Reply::Refused(refusal))) => Err(refusal.into()),
            Ok(Ok(reply)) => {
                self.parts.metadata.await_others().await;
                Ok(reply)
            }
            Ok(Err(unavailable)) => Err(unavailable.into()),
            Err(_) => Err(metadata::Unavailable.into()),
        }
    }
}
