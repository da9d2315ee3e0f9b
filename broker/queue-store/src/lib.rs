//! Messages of queues: their encoding, their packs in memory, and the logs and shared body files of classic queues.
#![deny(unsafe_code)]
#![allow(clippy::len_without_is_empty, reason = "a sealed pack is never empty")]

pub mod cache;
pub mod codec;
pub mod envelope;
pub mod garbage;
pub mod live;
pub mod message;
pub mod pack;
pub mod shared_store;
pub mod store;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod values;

/// Id of a queue: `machine::metadata::image::Queue::id`.
pub type QueueId = u64;
