//! One node of the cluster: sockets, disks, Raft and the wiring between the pure machines.
//!
//! Read [`node`] first: it builds every part in dependency order.
#![deny(unsafe_code)]

pub mod admin;
pub mod amqp;
mod clock;
pub mod config;
pub mod coordinator;
#[cfg(test)]
mod dice;
mod disk;
pub mod kafka;
pub mod leaders;
pub mod management;
pub mod metadata;
pub mod net;
pub mod node;
pub mod partition;
pub mod peer;
#[cfg(test)]
mod process;
pub mod queue;
pub mod raft;
mod slow_sync;
pub mod telemetry;
mod trim;
mod values;

pub use config::Config;
pub use node::run;
