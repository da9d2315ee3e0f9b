//! What a backup reads of the groups that run here, and how a restore gives a group its storage.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::time::Duration;

use broker_runtime::clock::timeout;
use broker_runtime::task::spawn_blocking;
use bytes::Bytes;
use futures::future::BoxFuture;
use model::BrokerId;
use openraft::ReadPolicy;
use openraft::errors::{LinearizableReadError, RaftError};
use openraft::rt::WatchReceiver;
use openraft::storage::RaftStateMachine;

use super::Groups;
use crate::archived::{self, Base, End};
use crate::server::Served;
use crate::snapshot::Preamble;
use crate::types::{Membership, SnapshotMeta, StoredMembership, Vote, log_id, node_id, term};
use crate::wal::log::Found;
use crate::{GroupId, Raft, Rebuild, StateMachine};

/// How long a leader may take to finish its entry in flight and to hear a majority.
const NOTE_TIMEOUT: Duration = Duration::from_secs(2);
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(120);
/// Raft ignores a request for a snapshot while it writes an older one.
const SNAPSHOT_RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// A vote for this node makes no member wait for a campaign.
const NO_BROKER: u64 = 1 << 32;

/// What this broker has of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Logged {
    /// The first entry that can be read.
    pub first_index: u64,
    /// Of all entries from there on.
    pub bytes: u64,
    pub snapshot: Option<End>,
    pub leads: bool,
}

impl Groups {
    /// The end of the group's log at that cut, if this broker is certain of it. Call it after the barrier has opened.
    pub fn note(&self, id: GroupId, cut: u64) -> BoxFuture<'_, Option<End>> {
        Box::pin(async move {
            let Served { raft, applier, .. } = self.served(id)?;
            let noting = async {
                let end = applier.pass().await.at(cut)?;
                (is_confirmed(&raft).await && applier.leads_in(end.term)).then_some(end)
            };
            timeout(NOTE_TIMEOUT, noting).await.ok()?
        })
    }

    /// `None` if the group does not run here.
    pub fn logged(&self, id: GroupId) -> Option<Logged> {
        let Served { raft, store, .. } = self.served(id)?;
        let snapshot = raft.metrics().borrow_watched().snapshot.map(End::behind);
        let (leads, log) = (raft.is_leader(), store.log().lock());
        Some(Logged {
            first_index: log.purged().map_or(0, |purged| purged.index + 1),
            bytes: log.bytes() + log.kept_bytes(),
            snapshot,
            leads,
        })
    }

    /// `None` if the entry is not in this broker's log.
    pub fn term_at(&self, id: GroupId, index: u64) -> Option<u64> {
        let entry = self.served(id)?.store.log().lock().id_at(index);
        entry.as_ref().map(term)
    }

    /// About `bytes_max` of these committed entries, and the index behind them. `None` if the first one is gone.
    pub fn entries(
        &self,
        id: GroupId,
        indexes: Range<u64>,
        bytes_max: usize,
    ) -> BoxFuture<'_, io::Result<Option<(Bytes, u64)>>> {
        Box::pin(async move {
            let (Some(durable), Some(Served { store, .. })) = (&self.0.durable, self.served(id))
            else {
                return Ok(None);
            };
            let (first, files) = (indexes.start, durable.wal.files());
            let found = store.log().lock().find(files, indexes, bytes_max)?;
            let reading = spawn_blocking(move || -> io::Result<_> {
                let entries = found.into_iter().map(Found::load);
                let entries = entries.collect::<io::Result<Vec<_>>>()?;
                let is_there = entries.first().is_some_and(|of| of.log_id.index == first);
                let next = first + entries.len() as u64;
                Ok(is_there.then(|| (archived::encode_entries(&entries), next)))
            });
            reading.await?
        })
    }

    /// A base with at least the entries below `end`. Takes a snapshot if the stored one is older. `None` if there is none in time.
    pub fn base(&self, id: GroupId, end: u64) -> BoxFuture<'_, io::Result<Option<Base>>> {
        Box::pin(async move {
            let served = self.served(id);
            let has_applied = |of: &Served| *of.applier.applied().borrow() + 1 >= end;
            let Some(mut served) = served.filter(has_applied) else {
                return Ok(None);
            };
            let taken = timeout(SNAPSHOT_TIMEOUT, take_snapshot(&served.raft, end)).await;
            if taken.ok().flatten().is_none() {
                return Ok(None);
            }
            let current = served.applier.get_current_snapshot().await?;
            Ok(current.and_then(|of| Some(Base::of(of.snapshot, of.meta.last_log_id?))))
        })
    }

    /// Purges wait for [`Self::stored`] while all groups together keep at most `bytes_max` for that. 0 ends the waiting.
    /// The bound is applied only by this call, so repeat it.
    pub fn keep_entries(&self, bytes_max: u64) {
        let Some(durable) = &self.0.durable else {
            return;
        };
        durable.wal.set_keeps_entries(bytes_max > 0);
        let served = durable.server.groups().into_iter();
        let stores = served.filter_map(|id| Some(self.served(id)?.store));
        let mut kept = Vec::from_iter(stores.map(|store| {
            let bytes = store.log().lock().kept_bytes();
            (bytes, store)
        }));
        kept.sort_by_key(|(bytes, _)| *bytes);
        let mut total = 0;
        for (bytes, store) in kept {
            total += bytes;
            if total >= bytes_max {
                store.purge_by(|log| log.last_kept());
            }
        }
    }

    /// The object store has the group's entries below `end`.
    pub fn stored(&self, id: GroupId, end: u64) {
        if let Some(served) = self.served(id) {
            served.store.purge_by(|log| log.stored(end));
        }
    }

    /// Replaces all that this broker has of a group by the rebuilt machine. The group then starts as an existing one with
    /// these voters, each of which must be seeded alike. Blocks.
    pub fn seed(
        &self,
        id: GroupId,
        voters: &[BrokerId],
        rebuild: &Rebuild,
        machine: &dyn StateMachine,
    ) -> io::Result<()> {
        let durable = self.0.durable.as_ref();
        let (Some(durable), None) = (durable, self.served(id)) else {
            let why = format!("raft group {} runs already, or has no storage", id.0);
            return Err(io::Error::other(why));
        };
        let end = rebuild.reached();
        let last = log_id(end.term, end.next_index.saturating_sub(1));
        let voters: BTreeSet<u64> = voters.iter().copied().map(node_id).collect();
        let membership = Membership::new_with_defaults(vec![voters], []);
        let preamble = Preamble {
            meta: SnapshotMeta {
                last_log_id: Some(last),
                last_membership: StoredMembership::new(Some(last), membership),
            },
            clock_ms: rebuild.clock_ms(),
        };
        let mut stored = durable.shelf.temporary(id)?;
        stored.write(&preamble, machine.snapshot())?;
        durable::sync_all(&stored.file)?;
        durable.shelf.rename(id, &stored)?;
        durable.shelf.sync()?;
        let vote = Vote::new(end.term + 1, NO_BROKER);
        durable.wal.begin_behind(id, vote, last)
    }

    fn served(&self, id: GroupId) -> Option<Served> {
        self.0.durable.as_ref()?.server.get(id)
    }
}

/// Whether a majority follows this broker after the call. Asks until it knows.
async fn is_confirmed(raft: &Raft) -> bool {
    loop {
        match raft.get_read_linearizer(ReadPolicy::ReadIndex).await {
            Err(RaftError::APIError(LinearizableReadError::QuorumNotEnough(_))) => {}
            answer => return answer.is_ok(),
        }
    }
}

/// `None` if the group has stopped.
async fn take_snapshot(raft: &Raft, end: u64) -> Option<()> {
    let mut metrics = raft.metrics();
    loop {
        let before = metrics.borrow_and_update().snapshot;
        if before.is_some_and(|last| last.index + 1 >= end) {
            return Some(());
        }
        raft.trigger().snapshot().await.ok()?;
        let replaced = async {
            while metrics.borrow_and_update().snapshot == before {
                metrics.changed().await.ok()?;
            }
            Some(())
        };
        if let Ok(None) = timeout(SNAPSHOT_RETRY_INTERVAL, replaced).await {
            return None;
        }
    }
}
