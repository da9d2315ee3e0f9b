//! Share partitions (KIP-932): the delivery state of each record for one share group.
//!
//! ```text
//! partition leader                                  leader of a partition of __share_group_state
//! Sessions -> SharePartition --- Stored ----------> Ledger ---> one snapshot record for each write
//!             locks are volatile                    fences by state epoch and leader epoch
//! ```
//!
//! A [`SharePartition`] changes at once and raises its version. The shell answers an acknowledgement when the
//! [`Ledger`] has committed that version. Membership of share groups belongs to the group machine.

mod acknowledge;
mod acquire;
mod ledger;
mod partition;
mod reset;
mod runs;
mod session;
mod stored;
#[cfg(test)]
mod tests;

pub use acknowledge::{Acknowledgements, Malformed, Refusal};
pub use acquire::{Acquire, Acquired, Extent};
pub use ledger::{Command, Entry, Fence, Ledger, Record, Reply, Summary};
pub use partition::{Cause, DeadLetters, Rules, SharePartition, Tally};
pub use reset::Reset;
pub use session::{CLOSE_EPOCH, OPEN_EPOCH, Session, SessionError, SessionKey, Sessions};
pub use stored::{StateBatch, Stored, StoredState};
