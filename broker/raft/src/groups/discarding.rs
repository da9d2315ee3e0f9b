//! A member gives up its damaged copy of a group, and then copies the group again.
//!
//! A damaged copy may hold the only trace of some messages. So it stays until a majority of the voters runs with intact logs.
//! The member has stopped by then, so two damaged members cannot count on each other.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use model::BrokerId;
use tokio::time::{Instant, sleep};

use super::{Durable, Groups};
use crate::forced::entry_id;
use crate::{GroupId, membership, network};

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// After this time the member logs that it waits.
const WARN_AFTER: Duration = Duration::from_secs(5);

/// The voters as the caller knows them now.
type Voters<'a> = &'a (dyn Fn() -> Vec<BrokerId> + Send + Sync);

impl Groups {
    /// Waits until the other voters are a majority with intact logs.
    pub fn await_other_copies<'a>(&'a self, id: GroupId, voters: Voters<'a>) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            while let Some(durable) = &self.0.durable
                && !has_other_copies(durable, id, voters()).await
            {
                sleep(POLL_INTERVAL).await;
            }
        })
    }

    /// Erases a stopped group, with the directory that its machine keeps `beside` the snapshot. Waits for other copies first, or for
    /// a forced recovery that names this one.
    ///
    /// # Errors
    /// Those of the disk; it may be tried again.
    pub fn discard_damaged<'a>(
        &'a self,
        id: GroupId,
        voters: Voters<'a>,
        beside: Option<PathBuf>,
    ) -> BoxFuture<'a, io::Result<()>> {
        Box::pin(async move {
            let Some(durable) = &self.0.durable else {
                return Ok(());
            };
            durable.damaged.lock().insert(id);
            let own = (self.0.this, durable.wal.log(id).lock().last().map(entry_id));
            let mut warn_at = Some(Instant::now() + WARN_AFTER);
            loop {
                network::disclaim(&durable.mesh, id, &voters()).await;
                let is_forced = durable
                    .orders
                    .of(id)
                    .is_some_and(|order| order.discards.contains(&own));
                if is_forced || has_other_copies(durable, id, voters()).await {
                    break;
                }
                if warn_at.take_if(|at| *at <= Instant::now()).is_some() {
                    tracing::error!(
                        group = id.0,
                        "this broker's copy of the group is damaged, and the other voters are no majority with intact copies; start them, or see `millrace cluster recover --dry-run`"
                    );
                }
                sleep(POLL_INTERVAL).await;
            }
            tracing::warn!(
                group = id.0,
                "this broker discards its damaged copy of the group, and copies the group again"
            );
            self.erase_files(id, beside, true).await?;
            durable.damaged.lock().remove(&id);
            Ok(())
        })
    }
}

/// The other voters may know a newer membership than the caller, and the addresses of its voters.
async fn has_other_copies(durable: &Durable, id: GroupId, mut voters: Vec<BrokerId>) -> bool {
    let mesh = &durable.mesh;
    for voter in voters.clone() {
        if voter != mesh.this_broker()
            && let Some(told) = membership::ask(mesh, id, voter).await
            && !told.voters.is_empty()
        {
            voters.clear();
            for (voter, address) in told.voters {
                voters.push(voter);
                if let Some(address) = address {
                    mesh.reach(voter, address);
                }
            }
            break;
        }
    }
    let others = voters.iter().filter(|voter| **voter != mesh.this_broker());
    let standings = join_all(others.map(|voter| network::probe(mesh, id, *voter))).await;
    let intact = standings
        .iter()
        .flatten()
        .filter(|other| other.remembers && !other.is_blank());
    intact.count() * 2 > voters.len()
}
