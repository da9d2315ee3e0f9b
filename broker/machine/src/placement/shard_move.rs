//! The steps of one shard's move. Pure.
//!
//! A member joins before another leaves, so the shard never has fewer copies. A member that is down leaves first,
//! because a new member has to hear all others.

use model::BrokerId;

use crate::metadata::growth;
use crate::metadata::image::Image;
use crate::metadata::rebalance::Request;
use crate::metadata::shard::{self, Change, Shard};

/// The next step towards the members `to`. `None` while the move has to wait.
pub(super) fn next(
    image: &Image,
    shard: &Shard,
    to: &[BrokerId],
    cannot_receive: &dyn Fn(BrokerId) -> bool,
) -> Option<Request> {
    let step = |change| Request::StepShard {
        shard: shard.id,
        change,
    };
    let end = Request::EndShardMove { shard: shard.id };
    let is_dead = |id: &BrokerId| !image.is_active(*id) && cannot_receive(*id);
    let has_dead_member = shard.members.iter().any(is_dead);
    match shard.change {
        Some(Change::Add(id)) if cannot_receive(id) || has_dead_member => {
            Some(step(Change::Remove(id)))
        }
        Some(_) => None,
        None => match wanted(image, &shard.members, to, cannot_receive) {
            None => Some(end),
            Some(change) if shard::check(image, shard, change).is_ok() => Some(step(change)),
            // The other shards need not wait for the dead member. The shard must have its size, since the planner keeps that.
            Some(_) => (has_dead_member && shard.members.len() == to.len()).then_some(end),
        },
    }
}

/// `None` if the move is complete, or if its new member cannot join.
fn wanted(
    image: &Image,
    members: &[BrokerId],
    to: &[BrokerId],
    cannot_receive: &dyn Fn(BrokerId) -> bool,
) -> Option<Change> {
    let leaving = members.iter().copied().filter(|id| !to.contains(id));
    let leaving = leaving.min_by_key(|id| image.is_active(*id));
    let joining = to.iter().copied().find(|id| !members.contains(id));
    match (joining, leaving) {
        (_, Some(id)) if members.len() > to.len() => Some(Change::Remove(id)),
        (Some(id), Some(_)) if cannot_receive(id) => None,
        (Some(_), Some(id)) if !image.is_active(id) && cannot_receive(id) => {
            Some(Change::Remove(id))
        }
        (Some(id), _) if !cannot_receive(id) => Some(Change::Add(id)),
        // The shard has lost a member already, so any broker is better than none.
        (Some(_), _) if members.len() < to.len() => {
            growth::spare(image, members).next().map(Change::Add)
        }
        _ => None,
    }
}
