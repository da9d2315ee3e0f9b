//! Watches a shard that Raft itself replicates: all members apply the same entries, and end in the same state.

use std::collections::BTreeMap;
use std::sync::Arc;

use broker_raft::{Entry, Group, StateMachine};
use broker_runtime::clock::sleep;
use bytes::Bytes;
use model::BrokerId;
use parking_lot::Mutex;

use super::ledger::Ledger;
use super::log::{compare_states, hash};
use super::run::Run;
use crate::quorum::Shard;

/// Cheap to clone.
#[derive(Clone)]
pub(super) struct Replication {
    run: Run,
    ledger: Ledger,
    /// The term and the commands at each index, as the first member applied them.
    applied: Arc<Mutex<BTreeMap<u64, Applied>>>,
}

type Applied = (u64, Vec<Bytes>);

impl Replication {
    pub(super) fn new(run: Run, ledger: Ledger) -> Self {
        Self {
            run,
            ledger,
            applied: Arc::default(),
        }
    }

    pub(super) fn observe(&self, member: BrokerId, entry: &Entry) {
        let (index, term) = (entry.index, entry.term);
        let content = (term, entry.commands.clone());
        match self.applied.lock().insert(index, content.clone()) {
            Some(first) if first == content => {}
            Some((first, _)) => self.run.broken(format!(
                "[I2] {member} applies entry {index} of term {term}, which was of term {first}"
            )),
            None => {
                self.run.count("entries of Raft");
                for command in &entry.commands {
                    self.run
                        .note(|| format!("entry {index} of term {term}: {:x}", hash(command)));
                    self.ledger.agreed(command);
                }
            }
        }
    }

    /// Whether these members have applied the same entries. They are compared then.
    pub(super) fn is_whole(&self, members: &[(BrokerId, Group)]) -> bool {
        let applied = |group: &Group| *group.applied().borrow();
        let is_level = members
            .iter()
            .all(|(_, group)| applied(group) == applied(&members[0].1));
        if is_level {
            let states = members.iter().map(|(broker, group)| {
                let state = group.inspect(|shard: &Shard| (shard.snapshot(), shard.completion()));
                (*broker, state.unwrap())
            });
            compare_states(&self.run, states);
        }
        is_level
    }
}

/// Has a member take snapshots and purge its log early, so that a member that lags needs a snapshot.
pub(super) async fn shorten_log(run: Run, group: impl Fn() -> Option<Group>) {
    while run.is_rough() {
        sleep(run.ms(100, 1_500)).await;
        if let Some(group) = group() {
            let _stopped = group.begin_snapshot().await;
            sleep(run.ms(0, 50)).await;
            let _stopped = group.purge(0).await;
        }
    }
}
