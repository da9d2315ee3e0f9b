//! Tiered partitions: the records that only the object store has, and how readers get them.
//!
//! ```text
//! Handle::read -> reading -> cache: the block is there -> piece -> batches
//!                         -> demands => loading: manifest -> footer -> room in the cache -> block => wakes the readers
//! ```

mod cache;
mod checks;
mod damage;
mod demands;
pub mod footer;
pub(crate) mod keeper;
mod loading;
mod memo;
mod metrics;
mod piece;
mod rate_limiter;
mod reading;
mod recheck;
mod remote;
mod salvage;
mod search;
mod stores;
mod summary;
#[cfg(test)]
pub(crate) mod tests;

pub use checks::Check;
pub(crate) use checks::Checks;
pub use damage::GIVING_UP;
pub use rate_limiter::RateLimiter;
pub(crate) use reading::Found;
pub use remote::Remote;
pub(crate) use remote::Surroundings;
pub use salvage::Cursor;
pub use search::Precision;
pub use stores::Stores;
pub use summary::Summary;
