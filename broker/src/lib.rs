//! One node of the cluster: the wiring of the broker's crates.
//!
//! Read [`node`] first: it builds every part in dependency order.
#![deny(unsafe_code)]

pub mod config;
pub mod dump;
pub mod node;

pub use broker_admin as admin;
pub use broker_auth as auth;
pub use broker_management as management;
pub use broker_queue as queue;
pub use broker_registry as registry;
pub use broker_runtime::telemetry;
pub use config::Config;
pub use node::{End, run};
