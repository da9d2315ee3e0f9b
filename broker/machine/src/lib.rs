//! The cluster's state machines, pure: commands in, records, replies and effects out, time
//! passed in. No clock, no randomness, no file, no socket, no runtime. The machine of consumer groups
//! is in the crate `broker-coordinator-machine`.
#![forbid(unsafe_code)]

pub mod access;
pub mod age;
pub mod delivery;
pub mod ledger;
pub mod metadata;
pub mod placement;
pub mod policy;
pub mod queue;
pub mod quota;
pub mod replica;
pub mod ring;
pub mod routing;
pub mod value;
