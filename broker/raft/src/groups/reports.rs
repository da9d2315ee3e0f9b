//! The state of each group on each broker, also of groups that have not started.

use std::sync::Arc;
use std::time::Duration;

use broker_peer::{Encode, Json, Question, Service};
use futures::future::BoxFuture;
use model::BrokerId;
use serde::{Deserialize, Serialize};

use super::{Durable, Groups};
use crate::forced::{EntryId, entry_id};
use crate::rejoin::Part;
use crate::{Damage, GroupId, membership};

/// One broker's copy of one group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub group: GroupId,
    pub is_running: bool,
    /// It has every entry and vote that it has promised, so it counts for a majority.
    pub remembers: bool,
    pub is_damaged: bool,
    pub leads: bool,
    pub term: u64,
    pub last: Option<EntryId>,
    /// As this member knows them; empty unless it runs.
    pub voters: Vec<BrokerId>,
}

#[derive(Serialize, Deserialize)]
enum Ask {
    Reports,
}

impl Question for Ask {
    const SERVICE: Service = Service::Groups;
    type Codec = Json;
}

impl Groups {
    /// The reports of this broker and of each peer that answers in time.
    pub fn survey(&self, within: Duration) -> BoxFuture<'_, Vec<(BrokerId, Vec<Report>)>> {
        Box::pin(async move {
            match &self.0.durable {
                Some(durable) => durable.mesh.ask_all(&Ask::Reports, within).await,
                None => Vec::new(),
            }
        })
    }

    /// This broker's report. Reads a small file if the group does not run.
    pub fn report(&self, group: GroupId) -> Option<Report> {
        Some(report(self.0.durable.as_ref()?, group))
    }

    pub(super) fn serve_reports(&self) {
        let Some(durable) = &self.0.durable else {
            return;
        };
        let shared = Arc::downgrade(&self.0);
        durable.mesh.serve_questions(move |Ask::Reports| {
            let reports = shared.upgrade().and_then(|shared| {
                let durable = shared.durable.as_ref()?;
                let groups = durable.wal.groups().into_iter();
                Some(
                    groups
                        .map(|group| report(durable, group))
                        .collect::<Vec<_>>(),
                )
            });
            std::future::ready(reports.map(|reports| Json::encode(&reports)))
        });
    }
}

fn report(durable: &Durable, group: GroupId) -> Report {
    let (vote, last) = {
        let log = durable.wal.log(group);
        let log = log.lock();
        (log.vote(), log.last())
    };
    let served = durable.server.get(group);
    let (remembers, is_damaged) = match &served {
        Some(served) => (
            *served.part.borrow() == Part::Voter,
            served.applier.damage().get() == Damage::Fatal,
        ),
        None => (
            vote.is_some() && matches!(durable.goals.get(group), Ok(None)),
            durable.damaged.lock().contains(&group),
        ),
    };
    Report {
        group,
        is_running: served.is_some(),
        remembers: remembers && !is_damaged,
        is_damaged,
        leads: served
            .as_ref()
            .is_some_and(|served| served.raft.is_leader()),
        term: vote.map_or(0, |vote| vote.leader_id.term),
        last: last.map(entry_id),
        voters: served.map_or_else(Vec::new, |served| membership::voters(&served.raft)),
    }
}
