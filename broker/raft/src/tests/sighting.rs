//! What a member says of itself at one moment, as plain numbers.

use std::collections::{BTreeMap, BTreeSet};

use model::BrokerId;
use openraft::ServerState;
use openraft::rt::WatchReceiver;

use crate::types::{self, LogId};
use crate::{Group, Groups};

#[derive(Clone, Debug, Default)]
pub(super) struct Sighting {
    /// 0 until a new life has said it.
    pub(super) term: u64,
    pub(super) leads: bool,
    /// Index and term.
    pub(super) committed: Option<(u64, u64)>,
    pub(super) purged: Option<u64>,
    pub(super) snapshot: Option<u64>,
    pub(super) applied: Option<u64>,
    pub(super) last: Option<u64>,
    /// Two sets while they change. None while the entry that names them is not committed: what is committed was counted
    /// among others.
    pub(super) voters: Vec<BTreeSet<BrokerId>>,
    pub(super) stored: Stored,
}

/// What the write-ahead log has for a member.
#[derive(Clone, Debug, Default)]
pub(super) struct Stored {
    pub(super) vote: Option<Vote>,
    pub(super) purged: Option<u64>,
    /// By index.
    pub(super) terms: BTreeMap<u64, u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Vote {
    pub(super) term: u64,
    pub(super) candidate: BrokerId,
    /// A majority has given the same.
    pub(super) is_won: bool,
}

/// Members run on meanwhile. All logs are read last, so that they have what any member has called committed.
pub(super) fn take(members: &[(Groups, Group)]) -> Vec<Sighting> {
    let mut sightings: Vec<_> = members.iter().map(|(_, group)| said(group)).collect();
    for (sighting, (groups, group)) in sightings.iter_mut().zip(members) {
        sighting.stored = stored(groups, group);
    }
    sightings
}

fn said(group: &Group) -> Sighting {
    let metrics = group.replicated.as_ref().expect("durable").raft.metrics();
    let seen = metrics.borrow_watched();
    let index = |id: Option<LogId>| id.map(|id| id.index);
    let named = &seen.membership_config;
    let are_committed = index(*named.log_id()) <= index(seen.local_committed);
    let sets = named.membership().get_joint_config().iter();
    let voters = sets.map(|set| set.iter().copied().map(types::broker_id).collect());
    Sighting {
        term: seen.current_term,
        leads: seen.state == ServerState::Leader,
        committed: seen.local_committed.map(|id| (id.index, types::term(&id))),
        purged: index(seen.purged),
        snapshot: index(seen.snapshot),
        applied: index(seen.last_applied),
        last: seen.last_log_index,
        voters: voters.filter(|_| are_committed).collect(),
        stored: Stored::default(),
    }
}

fn stored(groups: &Groups, group: &Group) -> Stored {
    let id = group.replicated.as_ref().expect("durable").id;
    let log = groups.log(id).expect("durable");
    let log = log.lock();
    Stored {
        vote: log.vote().map(|vote| Vote {
            term: vote.leader_id.term,
            candidate: types::broker_id(vote.leader_id.voted_for),
            is_won: vote.committed,
        }),
        purged: log.purged().map(|id| id.index),
        terms: log.ids().map(|id| (id.index, types::term(&id))).collect(),
    }
}

impl Stored {
    /// In the log, or in the snapshot that has taken its place.
    pub(super) fn has(&self, index: u64, term: u64) -> bool {
        self.purged >= Some(index) || self.terms.get(&index) == Some(&term)
    }
}
