//! How far an election has come on this broker.
//!
//! An election takes four syncs in a row: the candidate's vote, the voter's, the winner's record that it leads, and the
//! follower's. A new campaign in that time would void them all, and on slow disks no election would ever end. So a voter
//! does not go by timeouts alone. It asks the voters for their [`Stage`] before it campaigns.

use std::sync::Arc;
use std::time::Duration;

use broker_runtime::clock;
use model::BrokerId;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::config::VOTE_TIMEOUT;
use super::types::{Vote, node_id};

#[cfg(test)]
mod tests;

/// A stage lingers for as long as it took, but at most for this time. That covers the gap until the next stage begins,
/// and costs nothing on fast disks.
const LINGER_MAX: Duration = Duration::from_millis(200);

/// The numbers are sent to peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub(super) enum Stage {
    Idle = 0,
    /// The broker syncs its vote for another broker.
    Voting = 1,
    /// The broker syncs its vote for itself. Voters with faster disks may overtake it.
    Preparing = 2,
    /// The broker waits for votes, or has won and syncs that.
    Deciding = 3,
}

impl Stage {
    pub(super) fn from_byte(byte: u8) -> Self {
        let known = [Self::Voting, Self::Preparing, Self::Deciding];
        let stage = known.into_iter().find(|stage| *stage as u8 == byte);
        stage.unwrap_or(Self::Idle)
    }
}

/// The work under way for the latest vote of one group. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct Campaign(Arc<Mutex<Option<State>>>);

struct State {
    vote: Vote,
    began: Instant,
    has_asked: bool,
    /// Syncs and requests that have not ended.
    open: usize,
    lingers_until: Instant,
}

/// A sync or a vote request. It ends when this is dropped.
pub(super) struct Work {
    campaign: Campaign,
    vote: Vote,
}

impl Campaign {
    /// The broker begins to sync a new vote. Requests for earlier votes no longer count.
    pub(super) fn sync(&self, vote: Vote) -> Work {
        let now = clock::now();
        *self.0.lock() = Some(State {
            vote,
            began: now,
            has_asked: false,
            open: 1,
            lingers_until: now,
        });
        let campaign = self.clone();
        Work { campaign, vote }
    }

    /// The broker asks a voter to grant `vote`.
    pub(super) fn ask(&self, vote: Vote) -> Work {
        if let Some(state) = self.0.lock().as_mut().filter(|state| state.vote == vote) {
            if !std::mem::replace(&mut state.has_asked, true) {
                state.began = clock::now();
            }
            state.open += 1;
        }
        let campaign = self.clone();
        Work { campaign, vote }
    }

    /// A stage counts for [`VOTE_TIMEOUT`] at most: a disk that hangs must not keep the other voters from electing.
    pub(super) fn stage(&self, this: BrokerId) -> Stage {
        let now = clock::now();
        let state = self.0.lock();
        let state = state.as_ref().filter(|state| {
            (state.open > 0 || now < state.lingers_until) && now < state.began + VOTE_TIMEOUT
        });
        match state {
            None => Stage::Idle,
            Some(state) if state.vote.leader_id.voted_for != node_id(this) => Stage::Voting,
            Some(state) if state.vote.committed || state.has_asked => Stage::Deciding,
            Some(_) => Stage::Preparing,
        }
    }
}

impl Drop for Work {
    fn drop(&mut self) {
        let mut state = self.campaign.0.lock();
        if let Some(state) = state.as_mut().filter(|state| state.vote == self.vote) {
            let now = clock::now();
            state.open = state.open.saturating_sub(1);
            state.lingers_until = now + (now - state.began).min(LINGER_MAX);
        }
    }
}
