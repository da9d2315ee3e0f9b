//! Keeps one history in a cluster: notices a data directory that went back in time, and forces a recovery after a lost majority.
//!
//! ```text
//! every connection, and once a second:  witness: statement <=> statement -> judge -> admit, refuse or stop
//! admin API -> recoverer: surveys the brokers -> plan -> order => every witness -> raft::forced
//! ```
//! `history`, `judge` and `plan` are pure. `record` is the file in which a broker keeps its part.

#![deny(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

mod backup;
mod fingerprint;
mod history;
mod judge;
mod plan;
mod record;
mod recoverer;
mod witness;

pub use judge::Stop;
pub use record::Record;
pub use recoverer::{Recoverer, Refusal};
pub use witness::Witness;
