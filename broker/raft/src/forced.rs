//! A group goes on from its longest surviving log, although the voters that remember are no majority.
//!
//! The members stay as they are. Each voter that has forgotten takes the source's last entry as its [`Goal`], and votes at once for a
//! candidate whose log reaches it. Entries that only the lost voters had are lost.
//!
//! An order holds only while the source's log ends where the order says. The first new leader appends an entry, so a later
//! loss needs a new order.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use broker_peer::Mesh;
use broker_runtime::clock::sleep;
use model::BrokerId;
use openraft::EmptyNode;
use openraft::network::RaftNetworkFactory;
use openraft::raft::AppendEntriesRequest;
use openraft::storage::{RaftLogReader, RaftStateMachine};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::applier::Applier;
use super::network::{self, Factory};
use super::rejoin::Goal;
use super::store::Store;
use super::types::{LogId, Vote, log_id, node_id, term};
use super::{GroupId, Raft, membership};

const SEED_INTERVAL: Duration = Duration::from_millis(250);

/// The term and the index of an entry.
pub(super) type EntryId = (u64, u64);

pub(super) fn entry_id(id: LogId) -> EntryId {
    (term(&id), id.index)
}

/// The order for one group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forced {
    pub group: GroupId,
    /// The broker with the longest log, and its last entry. Without one the group begins anew.
    pub source: Option<(BrokerId, EntryId)>,
    /// The source's data directory. A restored copy of it gets another id, which ends the order.
    pub directory: Option<uuid::Uuid>,
    /// The highest term of any survivor.
    pub term: u64,
    /// Members that give up their damaged copy, each with its last entry.
    pub discards: Vec<(BrokerId, Option<EntryId>)>,
}

impl Forced {
    pub(super) fn goal(&self) -> Goal {
        Goal {
            term: self.term,
            last: self.source.map(|(_, (term, index))| log_id(term, index)),
        }
    }
}

/// The orders of the latest recovery. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct Orders(watch::Sender<BTreeMap<GroupId, Forced>>);

impl Orders {
    pub(super) fn replace(&self, orders: &[Forced]) {
        let orders = orders.iter().map(|order| (order.group, order.clone()));
        self.0.send_replace(orders.collect());
    }

    pub(super) fn of(&self, group: GroupId) -> Option<Forced> {
        self.0.borrow().get(&group).cloned()
    }

    /// The goal of the group's order, if it has a source and still holds.
    pub(super) async fn goal(&self, mesh: &Mesh, group: GroupId) -> Option<Goal> {
        let order = self.of(group)?;
        let (source, _) = order.source?;
        let standing = network::probe(mesh, group, source).await?;
        let is_same = source == mesh.this_broker() || mesh.incarnation(source) == order.directory;
        Some(order.goal()).filter(|goal| is_same && goal.last == standing.last)
    }
}

/// A source without a vote cannot be elected, so it sends its log to the voters as a leader would.
pub(super) struct Seeder {
    pub(super) raft: Raft,
    pub(super) store: Store,
    pub(super) applier: Applier,
    pub(super) clients: Factory,
    pub(super) orders: Orders,
}

impl Seeder {
    pub(super) async fn run(mut self) {
        let (group, mesh) = (self.clients.group, self.clients.mesh.clone());
        let this = mesh.this_broker();
        let mut orders = self.orders.0.subscribe();
        loop {
            orders.mark_unchanged();
            let own = self.store.last().map(|last| (this, entry_id(last)));
            let order = self
                .orders
                .of(group)
                .filter(|order| own.is_some() && order.source == own);
            let Some(order) = order else {
                if orders.changed().await.is_err() {
                    return;
                }
                continue;
            };
            let voters = membership::voters(&self.raft);
            if !voters.contains(&this) {
                for voter in &voters {
                    if let Err(error) = self.seed(*voter, &order).await {
                        tracing::debug!(group = group.0, %voter, %error, "the voter has not taken the log yet");
                    }
                }
                network::disclaim(&mesh, group, &voters).await;
            }
            sleep(SEED_INTERVAL).await;
        }
    }

    async fn seed(&mut self, voter: BrokerId, order: &Forced) -> io::Result<()> {
        let (mesh, goal) = (self.clients.mesh.clone(), order.goal());
        let standing = network::probe(&mesh, order.group, voter).await;
        if standing.is_none_or(|standing| standing.last >= goal.last) {
            return Ok(());
        }
        let vote = Vote::new_committed(order.term + 1, node_id(mesh.this_broker()));
        let client = self
            .clients
            .new_client(node_id(voter), &EmptyNode::new())
            .await;
        let mut previous = None;
        if let Some(snapshot) = self.applier.get_current_snapshot().await? {
            previous = snapshot.meta.last_log_id;
            client
                .send_snapshot(vote, snapshot)
                .await
                .map_err(io::Error::other)?;
        }
        while previous < goal.last {
            let next = previous.map_or(0, |id| id.index + 1);
            let entries = self.store.limited_get_log_entries(next, u64::MAX).await?;
            let last = entries.last().map(|entry| entry.log_id);
            let append = AppendEntriesRequest {
                vote,
                prev_log_id: previous,
                entries,
                leader_commit: None,
            };
            let answer = client
                .start_append(&append)
                .await
                .map_err(io::Error::other)?;
            if last.is_none() || answer != Ok(last) {
                return Err(io::Error::other(format!(
                    "entry {next} got the answer {answer:?}"
                )));
            }
            previous = last;
        }
        Ok(())
    }
}
