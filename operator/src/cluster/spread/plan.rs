//! Whether a broker is to move away from a majority, and which one. Pure.

use api::admin::{Holdings, Named, Verdict};
use crds::broker_cluster::{Relocation, RelocationPhase};

/// After this many failed moves the operator only warns.
const FAILURES_MAX: i32 = 3;
/// Nodes that a record names.
const NODES_MAX: usize = 8;

#[derive(Clone, Debug)]
pub(super) struct World {
    /// The brokers for which a free node is a better place, by id.
    pub(super) candidates: Vec<Candidate>,
    pub(super) record: Option<Relocation>,
    /// The broker of a move that is under way has not been stopped yet.
    pub(super) is_untouched: bool,
    pub(super) shared_pairs: i64,
    /// The reason why no broker may restart.
    pub(super) forbidden: Option<&'static str>,
    /// The reason why the spec allows no new volume now.
    pub(super) rebuild_waits: Option<String>,
    pub(super) is_settled: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub(super) broker: i32,
    pub(super) pod_uid: String,
    pub(super) is_alive: bool,
    pub(super) nodes: Vec<String>,
    pub(super) volume: Volume,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Volume {
    Follows,
    /// The provisioner makes a new volume wherever the new pod is scheduled.
    Replaced {
        claim_uid: String,
        obstacle: Option<String>,
    },
    /// The volume was not provisioned for its pod, so a new claim may find none.
    Static,
}

/// Each text ends the message of the condition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Next {
    Wait(String),
    Cancel(String),
    Record(Relocation),
}

pub(super) fn next(world: &World) -> Next {
    let record = world.record.as_ref();
    if let Some(record) = record.filter(|record| record.phase == RelocationPhase::Moving) {
        return go_on(world, record);
    }
    let failures = record.map_or(0, |record| record.failures);
    let mut candidates: Vec<&Candidate> = world.candidates.iter().collect();
    candidates.sort_by_key(|c| (c.volume != Volume::Follows, -i64::from(c.broker)));
    let mut reasons = Vec::new();
    for candidate in candidates {
        let nodes: Vec<String> = candidate.nodes.iter().take(NODES_MAX).cloned().collect();
        let is_tried = record.is_some_and(|record| {
            record.phase == RelocationPhase::Failed
                && nodes.iter().all(|node| record.nodes.contains(node))
        });
        if is_tried || failures >= FAILURES_MAX {
            reasons.push("an attempt to move a broker has failed, so move one by hand".to_owned());
        } else if let Some(why) = hindrance(world, candidate) {
            reasons.push(why);
        } else if !world.is_settled {
            return Next::Wait(
                "a broker moves when all replicas are in sync and no other change is under way"
                    .into(),
            );
        } else {
            return Next::Record(Relocation {
                broker: candidate.broker,
                phase: RelocationPhase::Moving,
                pod_uid: candidate.pod_uid.clone(),
                claim_uid: candidate.claim_uid().cloned(),
                nodes,
                shared_pairs: world.shared_pairs,
                failures,
            });
        }
    }
    Next::Wait(reasons.into_iter().next().unwrap_or_else(no_free_node))
}

/// The drain makes the cluster unsettled, so that is no reason to cancel. The roller waits for the other brokers.
fn go_on(world: &World, record: &Relocation) -> Next {
    let is_recorded =
        |c: &&Candidate| c.broker == record.broker && c.claim_uid() == record.claim_uid.as_ref();
    let why = match world.candidates.iter().find(is_recorded) {
        Some(candidate) => hindrance(world, candidate),
        None => Some(no_free_node()),
    };
    match why.filter(|_| world.is_untouched) {
        Some(why) => Next::Cancel(why),
        None => Next::Wait(format!(
            "broker {} is being moved to a free node",
            record.broker
        )),
    }
}

fn no_free_node() -> String {
    "no free node would improve this: uncordon or add a node, or run millrace cluster rebalance"
        .to_owned()
}

fn hindrance(world: &World, candidate: &Candidate) -> Option<String> {
    let id = candidate.broker;
    let why = match (&candidate.volume, world.forbidden) {
        (_, Some(why)) => why.to_owned(),
        _ if !candidate.is_alive => "it is down".to_owned(),
        (Volume::Follows, _) => return None,
        (Volume::Static, _) => {
            "it needs a new volume, and no provisioner made its present one for a node".to_owned()
        }
        (Volume::Replaced { obstacle, .. }, _) => {
            let why = obstacle.as_ref().or(world.rebuild_waits.as_ref())?;
            format!("it needs a new volume, and {why}")
        }
    };
    Some(format!("broker {id} is not moved, because {why}"))
}

impl Candidate {
    fn claim_uid(&self) -> Option<&String> {
        match &self.volume {
            Volume::Replaced { claim_uid, .. } => Some(claim_uid),
            Volume::Follows | Volume::Static => None,
        }
    }
}

/// The reason why the brokers' answers do not allow a new volume.
pub(super) fn obstacle(holdings: Option<&Holdings>, verdict: Option<&Verdict>) -> Option<String> {
    let Some((holdings, verdict)) = holdings.zip(verdict) else {
        return Some("the brokers cannot confirm what it holds".to_owned());
    };
    // A restart tolerates these for seconds. The copy to a new volume may take hours.
    only_copies(holdings).or_else(|| {
        let partition = verdict.tolerated.first()?;
        Some(format!(
            "partition {partition} would not serve until the copy is complete"
        ))
    })
}

pub(super) fn only_copies(holdings: &Holdings) -> Option<String> {
    let named = Named {
        count: holdings.irreplaceable,
        first: holdings.irreplaceable_names.clone(),
    };
    match (named.count, holdings.queues) {
        (0, 0) => None,
        (0, _) => Some("a classic queue is moving to it".to_owned()),
        _ => Some(format!("it has the only copy of {named}")),
    }
}
