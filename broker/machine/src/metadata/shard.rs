//! Who carries the shards of quorum queues, and how that changes: one member more or one fewer at a time.
//!
//! A change is asked for here, carried out by the shard's leader in its own Raft group, and ended here by that
//! leader. Until then [`Shard::members`] stay as they were, and the broker that comes or goes carries the shard too.

use std::sync::Arc;

use model::{BrokerId, ShardId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::command::{Refusal, Reply};
use super::image::Image;

/// A Raft group that carries many quorum queues.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Shard {
    pub id: ShardId,
    pub members: Vec<BrokerId>,
    /// Who should lead when all are up; leaders are spread over members.
    pub preferred: BrokerId,
    /// Incarnations of the members when the shard was made, in their order: one that has another by now
    /// has lost what it had. Empty where nobody wrote them down, and once the members have changed.
    #[serde(default)]
    pub directories: Vec<Uuid>,
    /// What is under way.
    #[serde(default)]
    pub change: Option<Change>,
    /// Counts the changes that were begun.
    #[serde(default)]
    pub epoch: u32,
    /// See [`Shard::is_shrunk`]. `None` before the first change, and in a snapshot of an older build. No command's
    /// result depends on it, and older builds ignore it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shrunk: Option<bool>,
    /// Members that do not vote: they have just started, copy the log, or wait for others. Kept from level 10 on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub behind: Vec<BrokerId>,
    /// The controller has found no leader for longer than an election takes. Kept from level 10 on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_leaderless: bool,
}

/// A change of a shard's members.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    Add(BrokerId),
    Remove(BrokerId),
}

impl Change {
    /// Who comes or goes.
    pub fn broker(self) -> BrokerId {
        let (Self::Add(broker) | Self::Remove(broker)) = self;
        broker
    }

    /// What becomes of `members` by it.
    pub fn applied_to(self, members: &[BrokerId]) -> Vec<BrokerId> {
        let mut members = members.to_vec();
        match self {
            Self::Add(broker) if members.contains(&broker) => {}
            Self::Add(broker) => members.push(broker),
            Self::Remove(broker) => members.retain(|member| *member != broker),
        }
        members
    }
}

impl Shard {
    /// A shard whose members have never changed.
    pub fn new(id: ShardId, members: Vec<BrokerId>, preferred: BrokerId) -> Self {
        Self {
            id,
            members,
            preferred,
            directories: Vec::new(),
            change: None,
            epoch: 0,
            shrunk: None,
            behind: Vec::new(),
            is_leaderless: false,
        }
    }

    /// The members that are up and vote. A draining broker still does.
    pub fn voting<'a>(&'a self, image: &'a Image) -> impl Iterator<Item = BrokerId> + 'a {
        let is_up = |id: &BrokerId| image.brokers.get(id).is_some_and(|broker| !broker.fenced);
        let members = self.members.iter().copied();
        members.filter(move |id| is_up(id) && !self.behind.contains(id))
    }

    /// Whether its queues take and deliver messages.
    pub fn serves(&self, image: &Image) -> bool {
        !self.is_leaderless && self.voting(image).count() * 2 > self.members.len()
    }

    pub(super) fn set_behind(&mut self, id: BrokerId, is_behind: bool) {
        self.behind.retain(|member| *member != id);
        if is_behind && self.members.contains(&id) {
            self.behind.push(id);
        }
    }

    /// Incarnation that a member had when the shard was made, if it was written down.
    pub fn directory(&self, member: BrokerId) -> Option<Uuid> {
        let at = self.members.iter().position(|id| *id == member)?;
        self.directories.get(at).copied()
    }

    /// Whether the broker is a member, or may be one in the shard's own group by now.
    pub fn is_carried_by(&self, broker: BrokerId) -> bool {
        self.members.contains(&broker) || self.change.map(Change::broker) == Some(broker)
    }

    /// Whether a request has left it with one member or an even number, so that it does not grow by itself
    /// ([`super::growth`]). Older builds changed members only on request.
    pub fn is_shrunk(&self) -> bool {
        self.shrunk
            .unwrap_or_else(|| self.epoch > 0 && self.is_short())
    }

    fn is_short(&self) -> bool {
        let members = self.target().len();
        members == 1 || members.is_multiple_of(2)
    }

    /// The members once what is under way has ended.
    pub fn target(&self) -> Vec<BrokerId> {
        match self.change {
            Some(change) => change.applied_to(&self.members),
            None => self.members.clone(),
        }
    }
}

/// A broker that has started counts for its shards once the controller has heard that it votes.
pub(super) fn restarted(image: &mut Image, id: BrokerId) {
    if !image.observes_shards() {
        return;
    }
    for mut shard in image.shards.clone().values().cloned() {
        Arc::make_mut(&mut shard).set_behind(id, true);
        image.shards.insert(shard.id, shard);
    }
}

/// Begins a change, unless it is under way or done. The opposite of one that is under way calls that off.
pub(super) fn begin(image: &mut Image, id: ShardId, change: Change) -> Result<Reply, Refusal> {
    let mut shard = find(image, id)?;
    let target = shard.target();
    if change.applied_to(&target) == target {
        return Ok(Reply::Done);
    }
    match shard.change.map(Change::broker) {
        None => check(image, &shard, change)?,
        Some(broker) if broker == change.broker() => {}
        Some(broker) => {
            return Err(Refusal::InUse(format!(
                "broker {broker} is joining or leaving shard {id}; wait for that, or call it off by asking for the opposite"
            )));
        }
    }
    let was_shrunk = shard.is_shrunk();
    shard.change = Some(change);
    shard.epoch = shard.epoch.wrapping_add(1);
    shard.shrunk = Some(shard.is_short() && (was_shrunk || matches!(change, Change::Remove(_))));
    if change == Change::Remove(shard.preferred) {
        // Or it would be handed back the leadership that it has to give up.
        shard.preferred = least_preferred(image, &shard);
    }
    image.shards.insert(id, Arc::new(shard));
    Ok(Reply::Done)
}

/// The shard's group has committed the change of that epoch. Without effect when another has taken its place.
pub(super) fn end(image: &mut Image, id: ShardId, epoch: u32) -> Result<Reply, Refusal> {
    let mut shard = find(image, id)?;
    if shard.epoch == epoch && shard.change.is_some() {
        shard.members = shard.target();
        shard.change = None;
        shard.behind.retain(|id| shard.members.contains(id));
        shard.directories.clear();
        shard.preferred = least_preferred(image, &shard);
        image.shards.insert(id, Arc::new(shard));
    }
    Ok(Reply::Done)
}

fn find(image: &Image, id: ShardId) -> Result<Shard, Refusal> {
    let shard = image.shards.get(&id).map(|shard| Shard::clone(shard));
    shard.ok_or_else(|| Refusal::InvalidReplicaAssignment(format!("there is no shard {id}")))
}

/// Refuses what could not come to its end, or would stop the shard.
pub(crate) fn check(image: &Image, shard: &Shard, change: Change) -> Result<(), Refusal> {
    let (id, target) = (shard.id, change.applied_to(&shard.members));
    let down = target.iter().filter(|member| !image.is_active(**member));
    let down: Vec<BrokerId> = down.copied().collect();
    let up = shard
        .members
        .iter()
        .filter(|member| image.is_active(**member))
        .count();
    let why = match (change, down.first()) {
        (Change::Add(broker), _) if !image.brokers.contains_key(&broker) => {
            return Err(Refusal::BrokerNotRegistered(broker));
        }
        (Change::Add(broker), _) if image.cordoned.contains(&broker) => {
            format!("broker {broker} is cordoned; uncordon it or add another broker")
        }
        (Change::Add(broker), _) if down.contains(&broker) => {
            format!("broker {broker} is down or draining; add it when it serves")
        }
        // A new member hears every other one before it votes.
        (Change::Add(_), Some(member)) => format!(
            "member {member} of shard {id} is down or draining; start it or remove it before another is added"
        ),
        (Change::Remove(broker), _) if target.is_empty() => {
            format!("broker {broker} is the last member of shard {id}; add another first")
        }
        (Change::Remove(_), Some(member))
            if up * 2 <= shard.members.len() && down.len() * 2 >= target.len() =>
        {
            format!(
                "shard {id} has no majority that could agree to it; start member {member}, or see `millrace cluster recover --dry-run` if its disk is lost"
            )
        }
        (Change::Remove(broker), Some(member)) if down.len() * 2 >= target.len() => format!(
            "shard {id} would have no majority without broker {broker}; start or remove member {member} first"
        ),
        // One that drains still votes.
        (Change::Remove(broker), _)
            if up * 2 <= shard.members.len()
                && image
                    .brokers
                    .get(&broker)
                    .is_none_or(|broker| broker.fenced) =>
        {
            format!(
                "shard {id} has no majority that could agree to it; start broker {broker} first"
            )
        }
        _ if shard.is_leaderless => format!(
            "shard {id} has no leader that could change its members; start its members, or see `millrace cluster recover --dry-run` if their disks are lost"
        ),
        _ => return Ok(()),
    };
    Err(Refusal::InvalidReplicaAssignment(why))
}

/// The coming member that the fewest other shards prefer; the present choice where that is as good.
fn least_preferred(image: &Image, shard: &Shard) -> BrokerId {
    let load = |member: &BrokerId| {
        let others = image.shards.values().filter(|other| other.id != shard.id);
        let preferring = others.filter(|other| other.preferred == *member).count();
        (preferring, *member != shard.preferred)
    };
    shard
        .target()
        .into_iter()
        .min_by_key(load)
        .unwrap_or(shard.preferred)
}
