//! The routes that do the work of Kafka's admin tools.
//!
//! A Kafka client sends each request to the broker that has the answer. These routes answer from any broker, so
//! [`remote`] carries that part of a request over the mesh. The rules are in the crates that the Kafka front uses too.

mod acl;
mod config;
mod connection;
pub(super) mod failed_leader;
mod group;
mod log_dir;
mod partition;
mod quota;
mod remote;
mod share;
mod transaction;

use std::sync::Arc;

use api::admin::KafkaConnection;
use axum::Router;
use axum::routing::{get, post};
use broker_peer::Mesh;

use crate::Api;

/// The parts of the broker that only these routes use.
#[derive(Clone)]
pub struct KafkaParts {
    pub mesh: Mesh,
    pub roster: broker_partition::Roster,
    pub shares: broker_share::Shares,
    pub transactions: broker_txn::Transactions,
    /// Lists the connections of this broker's Kafka front.
    pub connections: Arc<dyn Fn() -> Vec<KafkaConnection> + Send + Sync>,
}

pub(super) fn serve_peers(api: &Api) {
    remote::serve(api);
}

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route(
            "/v1/acls",
            get(acl::list).post(acl::add).delete(acl::delete),
        )
        .route(
            "/v1/configs/effective",
            get(config::list).patch(config::edit),
        )
        .route("/v1/connections", get(connection::list))
        .route("/v1/features/all", get(config::features))
        .route(
            "/v1/groups/{id}/offsets",
            get(group::offsets).delete(group::delete),
        )
        .route(
            "/v1/groups/{id}/start-offsets",
            post(share::plan).put(share::set),
        )
        .route("/v1/log-dirs", get(log_dir::list))
        .route("/v1/partitions", get(partition::list))
        .route("/v1/partitions/elections", post(partition::elect))
        .route("/v1/partitions/moves", post(partition::reassign))
        .route("/v1/quotas", get(quota::list).patch(quota::change))
        .route("/v1/transactions", get(transaction::list))
        .route("/v1/transactions/{id}", get(transaction::show))
        .route("/v1/transactions/{id}/abort", post(transaction::abort))
}
