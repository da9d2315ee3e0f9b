//! The controller: watches the resources of `millrace.dev` and makes the brokers, and the Kubernetes
//! objects they run in, what the resources ask for. The crate `operator-local` runs the same plans
//! over child processes.
//!
//! A reconcile reads as a sentence: look, plan (pure: [`plan`], [`roller`]), take steps, write the
//! status if it differs. Everything is decided from a fresh look, so a crash at any point is mended
//! by the next reconcile.
#![forbid(unsafe_code)]

pub mod args;
pub mod await_rack;
pub mod cluster;
pub mod pki;
pub mod plan;
pub mod queue;
pub mod roller;
pub mod tenancy;
pub mod topic;
pub mod user;

mod action;
mod applied;
mod backup;
mod consumer_group;
mod controller;
mod declared;
mod desk;
mod directory;
mod drift;
mod error;
mod exchange;
mod finalizer;
mod lease;
mod link;
mod metrics;
mod parsed;
mod registry;
mod release;
mod restore;
mod run;
mod scope;
mod served;
mod status;
mod telemetry;
mod watch;

pub use applied::of_written as applied_manifest;
pub use declared::{Ownable, is_paused};
pub use directory::{is_broker_of, is_ready};
pub use error::found;
pub use parsed::Parsed;
pub use run::run;
pub use user::entries::key as credential_key;

/// Field manager of everything the operator applies, and the name of its events.
const MANAGER: &str = "millrace-operator";
/// On the pods of a cluster: its name.
pub const CLUSTER_LABEL: &str = "millrace.dev/cluster";
