//! Keeps voters with empty disks from starting a second cluster under the id of an existing one.
//!
//! [`crate::formation`] asks only the voters. A broker without a vote holds a copy of the log too, and it is the
//! only evidence of the cluster when the voters have lost their disks. So a voter with an empty log may start the
//! group only after every configured broker has reported an empty log.
//!
//! The configuration may name too few brokers. A broker with a log therefore also announces itself to each voter that
//! has none.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use broker_peer::{Handler, Mesh, Service};
use broker_runtime::task::spawn;
use bytes::Bytes;
use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use model::BrokerId;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::Groups;
use crate::halt::Halt;
use crate::rejoin::Standing;
use crate::{Group, GroupId, Members, membership, network};

#[cfg(test)]
mod tests;

const GROUP: GroupId = GroupId::METADATA;
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const ANNOUNCE_INTERVAL: Duration = Duration::from_millis(100);
/// After this time a voter logs which brokers it waits for.
const WARN_AFTER: Duration = Duration::from_secs(5);

/// What a voter with an empty log checks before it starts the metadata group.
#[derive(Clone, Debug, Default)]
pub struct Bootstrap {
    /// Every broker that the configuration names, voters included.
    pub brokers: BTreeSet<BrokerId>,
    /// How long the voter listens for brokers that the configuration does not name.
    pub listen: Duration,
}

/// One broker's log of the group.
#[derive(Clone, Debug)]
struct Report {
    standing: Standing,
    voters: Vec<BrokerId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Verdict {
    /// No broker holds a log.
    NewCluster,
    /// These brokers have not answered.
    Wait(Vec<BrokerId>),
    /// The cluster exists, and this broker can copy its log.
    Rejoin,
    Stop(Conflict),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
enum Conflict {
    #[error(
        "this broker's data directory is empty, but the cluster exists on broker {}, and too few of its metadata voters ({}) still have their disks; restore this broker's disk, or go on from the brokers that have data: see `millrace cluster recover --dry-run`",
        list(holders),
        list(voters)
    )]
    QuorumLost {
        holders: Vec<BrokerId>,
        voters: Vec<BrokerId>,
    },
    #[error(
        "this broker's data directory is empty, but a cluster with this cluster.id exists on broker {}, which its configuration does not name; name the cluster's voters in controller.quorum.voters, or restore this broker's disk if it was the only voter",
        list(.0)
    )]
    Unconfigured(Vec<BrokerId>),
}

fn list(brokers: &[BrokerId]) -> String {
    let ids: Vec<String> = brokers.iter().map(ToString::to_string).collect();
    ids.join(", ")
}

/// The log is empty, and the broker does not know whether it should be.
fn has_lost_log(standing: &Standing) -> bool {
    !standing.remembers && standing.is_blank()
}

/// Decides for `this`, a voter with an empty log. `reports` has every other configured broker, with `None` for one that
/// did not answer. `announced` are the brokers that had announced a log before the reports were taken.
fn decide(
    this: BrokerId,
    reports: &BTreeMap<BrokerId, Option<Report>>,
    announced: &BTreeSet<BrokerId>,
) -> Verdict {
    let silent = reports.iter().filter(|(_, report)| report.is_none());
    let silent: Vec<BrokerId> = silent.map(|(id, _)| *id).collect();
    let answered = reports
        .iter()
        .filter_map(|(id, r)| Some((*id, r.as_ref()?)));
    let holders: Vec<_> = answered.filter(|(_, r)| !r.standing.is_blank()).collect();
    let newest = holders.iter().max_by_key(|(_, r)| r.standing.last);
    let Some((_, newest)) = newest else {
        let unconfigured = announced.iter().filter(|id| !reports.contains_key(id));
        let unconfigured: Vec<BrokerId> = unconfigured.copied().collect();
        return match (silent.is_empty(), unconfigured.is_empty()) {
            (false, _) => Verdict::Wait(silent),
            (true, true) => Verdict::NewCluster,
            (true, false) => Verdict::Stop(Conflict::Unconfigured(unconfigured)),
        };
    };
    let is_lost = |id: &&BrokerId| {
        let report = reports.get(id).and_then(Option::as_ref);
        **id == this || report.is_some_and(|report| has_lost_log(&report.standing))
    };
    let voters = &newest.voters;
    let majority_lost = voters.iter().filter(is_lost).count() * 2 >= voters.len();
    // A silent broker may know newer voters.
    if silent.is_empty() && voters.contains(&this) && majority_lost {
        return Verdict::Stop(Conflict::QuorumLost {
            holders: holders.iter().map(|(id, _)| *id).collect(),
            voters: voters.clone(),
        });
    }
    Verdict::Rejoin
}

impl Groups {
    /// Starts the metadata group under the rule of this module.
    ///
    /// # Errors
    /// As [`Groups::start_group`].
    pub async fn start_metadata_group(
        &self,
        members: Members,
        bootstrap: Bootstrap,
        machine: impl crate::StateMachine,
    ) -> std::io::Result<Group> {
        let Some(durable) = &self.0.durable else {
            return self.start_group(GROUP, members, machine).await;
        };
        if self.remains(GROUP) == super::Remains::Part {
            self.erase_files(GROUP, None, true).await?;
        }
        let mesh = durable.mesh.clone();
        let announced = Arc::new(Announced::default());
        mesh.serve(Service::Bootstrap, Arc::clone(&announced) as _);
        // A joining member never starts a group.
        let held = Members {
            joining: members.voters.contains(&self.0.this),
            ..members.clone()
        };
        let group = self.start_group(GROUP, held, machine).await?;
        let guard = Guard {
            orders: durable.orders.clone(),
            has_other_data: matches!(durable.goals.get(GROUP), Ok(Some(_))),
            mesh: mesh.clone(),
            halt: self.0.halt.clone(),
            bootstrap,
            announced,
        };
        let guarded = group.clone();
        let guarding = async move {
            if guard.passes().await {
                guarded.configure(members);
            }
        };
        let tasks = [spawn(guarding), spawn(announce(mesh, group.voters()))];
        self.0.tasks.lock().extend(tasks.map(|task| (GROUP, task)));
        Ok(group)
    }
}

/// Brokers that have announced a log. Bounded by the brokers that the mesh admits.
#[derive(Default)]
struct Announced(Mutex<BTreeSet<BrokerId>>);

impl Handler for Announced {
    fn call(&self, from: BrokerId, _: Bytes) -> BoxFuture<'static, Bytes> {
        self.0.lock().insert(from);
        std::future::ready(Bytes::new()).boxed()
    }
}

struct Guard {
    orders: crate::forced::Orders,
    /// The log was discarded or cut. The broker keeps running, so that a forced recovery keeps its other data.
    has_other_data: bool,
    mesh: Mesh,
    halt: Halt,
    bootstrap: Bootstrap,
    announced: Arc<Announced>,
}

impl Guard {
    /// True once this broker has a log or may start one. False when it has halted the broker.
    async fn passes(&self) -> bool {
        let this = self.mesh.this_broker();
        let begun = Instant::now();
        let mut logged = Vec::new();
        loop {
            let own = network::probe(&self.mesh, GROUP, this).await;
            if own.is_some_and(|own| !has_lost_log(&own)) {
                return true;
            }
            let has_listened = begun.elapsed() >= self.bootstrap.listen;
            let announced = self.announced.0.lock().clone();
            match decide(this, &self.reports().await, &announced) {
                Verdict::NewCluster if has_listened => return true,
                // During a forced recovery the other voters are still copying the log.
                Verdict::Stop(_) if self.has_other_data || self.orders.of(GROUP).is_some() => {}
                Verdict::Stop(conflict) => {
                    self.halt.because(conflict.to_string());
                    return false;
                }
                Verdict::Wait(silent) if begun.elapsed() >= WARN_AFTER && silent != logged => {
                    tracing::warn!(
                        brokers = list(&silent),
                        "the data directory is empty: a new cluster starts only after these brokers have reported that they hold none; start them"
                    );
                    logged = silent;
                }
                Verdict::NewCluster | Verdict::Wait(_) | Verdict::Rejoin => {}
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn reports(&self) -> BTreeMap<BrokerId, Option<Report>> {
        let this = self.mesh.this_broker();
        let others = self.bootstrap.brokers.iter().filter(|id| **id != this);
        let asking = others.map(|id| async move { (*id, self.report(*id).await) });
        join_all(asking).await.into_iter().collect()
    }

    async fn report(&self, broker: BrokerId) -> Option<Report> {
        let standing = network::probe(&self.mesh, GROUP, broker).await?;
        let told = membership::ask(&self.mesh, GROUP, broker).await?;
        let voters = told.voters.into_iter().map(|(id, _)| id).collect();
        Some(Report { standing, voters })
    }
}

/// Tells each voter that comes back with an empty log that this broker holds one.
async fn announce(mesh: Mesh, voters: tokio::sync::watch::Receiver<Vec<BrokerId>>) {
    let this = mesh.this_broker();
    let mut alive = mesh.alive();
    loop {
        let mut reachable = voters.borrow().clone();
        {
            let alive = alive.borrow_and_update();
            reachable.retain(|id| alive.is_alive(*id));
        }
        let own = network::probe(&mesh, GROUP, this).await;
        let mut settled = true;
        if own.is_some_and(|own| !own.is_blank()) {
            let telling = reachable.iter().map(|voter| announce_to(&mesh, *voter));
            settled = join_all(telling).await.into_iter().all(|done| done);
        }
        if !settled {
            sleep(ANNOUNCE_INTERVAL).await;
        } else if alive.changed().await.is_err() {
            return;
        }
    }
}

/// False when the voter has not started the group yet, and has to be asked again.
async fn announce_to(mesh: &Mesh, voter: BrokerId) -> bool {
    let Some(standing) = network::probe(mesh, GROUP, voter).await else {
        return false;
    };
    if has_lost_log(&standing) {
        // An older build refuses the call.
        let _refused = mesh.call(voter, Service::Bootstrap, Bytes::new()).await;
    }
    true
}
