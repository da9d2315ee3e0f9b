//! The `simple` assignor of share groups.
//!
//! Topics with the same subscribers form a pool. Each partition of a pool gets `ceil(members / partitions)` members, so
//! every member has a partition and every partition has a member. Members keep their partitions where the balance allows.

use std::collections::{BTreeMap, BTreeSet};

use super::{Partitions, Problem, Slot};

pub(super) fn assign(problem: &Problem<'_>) -> Vec<Partitions> {
    let mut pools: BTreeMap<Vec<usize>, Vec<Slot>> = BTreeMap::new();
    for (topic, members) in problem.subscribers().into_iter().enumerate() {
        pools
            .entry(members)
            .or_default()
            .extend(problem.slots(topic));
    }
    let previous = problem.previous_slots();
    let mut targets = vec![Partitions::new(); problem.members.len()];
    for (members, slots) in pools {
        if members.is_empty() || slots.is_empty() {
            continue;
        }
        let previous: Vec<_> = members.iter().map(|m| previous[*m].as_slice()).collect();
        for (member, held) in members.iter().zip(share(&slots, &previous)) {
            targets[*member].extend(held.into_iter().map(|slot| problem.partition(slot)));
        }
    }
    targets
}

/// The partitions of each member of one pool.
fn share(slots: &[Slot], previous: &[&[Slot]]) -> Vec<BTreeSet<Slot>> {
    let members = previous.len();
    let sharing = members.div_ceil(slots.len());
    let places = slots.len() * sharing;
    let mut free: BTreeMap<Slot, usize> = slots.iter().map(|slot| (*slot, sharing)).collect();
    let mut held = vec![BTreeSet::new(); members];
    let (quota, mut extras) = (places / members, places % members);
    for limit in [quota, quota + 1] {
        for (own, previous) in held.iter_mut().zip(previous) {
            for slot in *previous {
                let is_extra = own.len() >= quota;
                if own.len() >= limit || (is_extra && extras == 0) {
                    break;
                }
                if let Some(left) = free.get_mut(slot).filter(|left| **left > 0)
                    && own.insert(*slot)
                {
                    *left -= 1;
                    extras -= usize::from(is_extra);
                }
            }
        }
    }
    let mut by_load: BTreeSet<(usize, usize)> = held.iter().map(BTreeSet::len).zip(0..).collect();
    // Partitions with the fewest members are served first.
    for level in (1..=sharing).rev() {
        for (slot, _) in free.iter().filter(|(_, left)| **left >= level) {
            let mut with_room = by_load.iter().take_while(|(count, _)| *count <= quota);
            if let Some(&(count, member)) = with_room.find(|(_, m)| !held[*m].contains(slot)) {
                held[member].insert(*slot);
                by_load.remove(&(count, member));
                by_load.insert((count + 1, member));
            }
        }
    }
    held
}
