//! Share partitions (KIP-932): the delivery state of each record for one share group.
//!
//! ```text
//! partition leader                                  leader of a partition of __share_group_state
//! Sessions -> SharePartition --- Stored ----------> StateStore ---> one snapshot record for each write
//!             locks are volatile                    fences by state epoch and leader epoch
//! ```
//!
//! A [`SharePartition`] changes at once and raises its version. The shell answers an acknowledgement when the
//! [`StateStore`] has committed that version. Membership of share groups belongs to the group machine.

mod acknowledge;
mod acquire;
mod backlogs;
mod feed;
mod handling;
mod held;
mod holding;
mod pages;
mod partition;
mod reset;
mod runs;
mod session;
mod store;
mod stored;
#[cfg(test)]
mod tests;

pub use crate::letter::Cause;
pub use acknowledge::{Acknowledgements, Malformed, Refusal};
pub use acquire::{Acquire, Acquired, Extent};
pub use feed::{Feed, inbox_producer};
pub(crate) use handling::backoff_ms;
pub use handling::{Handling, Key, Park, Tiers};
pub use held::{Deletion, Failure, NAME_BYTES_MAX, ParkedKey, Resolution};
pub use holding::Busy;
pub use pages::Page;
pub use partition::{DeadLetters, Rules, SharePartition, Tally};
pub use reset::Reset;
pub use session::{CLOSE_EPOCH, OPEN_EPOCH, Session, SessionError, SessionKey, Sessions};
pub use store::{Command, Entry, Fence, HeldCount, Record, Reply, StateStore, Summary};
pub use stored::{StateBatch, Stored, StoredState};
