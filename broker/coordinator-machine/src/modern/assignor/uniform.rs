//! The `uniform` assignor. Its priorities are balance, then racks, then few moves.
//!
//! Members keep their partitions. Free partitions go to the subscribers with the fewest. Then partitions move from the
//! most loaded member to the least loaded one that can take them, until no member has two more than such a member. With
//! equal subscriptions and no racks, this is the smallest number of moves that balances the group.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use super::racks::Racks;
use super::{Partitions, Problem, Slot};

/// Partitions of one topic that a move examines to find one in the receiver's rack.
const LOCAL_SEARCH_MAX: usize = 64;
/// Topics that a move compares. A search of all would make a rebalance quadratic in the number of topics.
const TOPIC_SEARCH_MAX: usize = 64;

/// The partitions of one member.
#[derive(Clone, Default)]
struct Load {
    count: usize,
    /// No list is empty.
    by_topic: BTreeMap<usize, Vec<i32>>,
}

impl Load {
    fn add(&mut self, slot: Slot) {
        self.count += 1;
        let partitions = self.by_topic.entry(slot.topic).or_default();
        partitions.push(slot.partition);
    }

    fn of_topic(&self, topic: usize) -> usize {
        self.by_topic.get(&topic).map_or(0, Vec::len)
    }

    /// Takes a preferred partition of the topic if there is one among the last.
    fn take(&mut self, topic: usize, is_preferred: impl Fn(Slot) -> bool) -> Option<Slot> {
        let partitions = self.by_topic.get_mut(&topic)?;
        let slot = |partition| Slot { topic, partition };
        let mut last = (0..partitions.len()).rev().take(LOCAL_SEARCH_MAX);
        let preferred = last.find(|at| is_preferred(slot(partitions[*at])));
        let last = partitions.len() - 1;
        let partition = partitions.swap_remove(preferred.unwrap_or(last));
        if partitions.is_empty() {
            self.by_topic.remove(&topic);
        }
        self.count -= 1;
        Some(slot(partition))
    }
}

pub(super) fn assign(problem: &Problem<'_>) -> Vec<Partitions> {
    let racks = Racks::new(problem);
    let mut loads = vec![Load::default(); problem.members.len()];
    let mut kept = BTreeSet::new();
    for (load, slots) in loads.iter_mut().zip(problem.previous_slots()) {
        for slot in slots.into_iter().filter(|slot| kept.insert(*slot)) {
            load.add(slot);
        }
    }
    give_out_free(problem, &kept, &mut loads);
    while balance(problem, &racks, &mut loads) {}
    let mut owners = Vec::new();
    for (member, load) in loads.into_iter().enumerate() {
        for (topic, partitions) in load.by_topic {
            let slots = partitions.into_iter();
            owners.extend(slots.map(|partition| (Slot { topic, partition }, member)));
        }
    }
    racks.improve(&mut owners);
    let mut targets = vec![Partitions::new(); problem.members.len()];
    for (slot, member) in owners {
        targets[member].insert(problem.partition(slot));
    }
    targets
}

fn give_out_free(problem: &Problem<'_>, kept: &BTreeSet<Slot>, loads: &mut [Load]) {
    let mut topics: Vec<_> = problem.subscribers().into_iter().enumerate().collect();
    // Topics with few subscribers leave the least choice.
    topics.sort_by_key(|(_, members)| members.len());
    for (topic, members) in topics {
        let by_load = members.into_iter().map(|m| Reverse((loads[m].count, m)));
        let mut least_loaded: BinaryHeap<_> = by_load.collect();
        for slot in problem.slots(topic).filter(|slot| !kept.contains(slot)) {
            if let Some(Reverse((count, member))) = least_loaded.pop() {
                loads[member].add(slot);
                least_loaded.push(Reverse((count + 1, member)));
            }
        }
    }
}

/// One pass over the members. Returns whether a partition moved. Each move lowers the sum of the squared loads.
fn balance(problem: &Problem<'_>, racks: &Racks, loads: &mut [Load]) -> bool {
    let mut all: BTreeSet<(usize, usize)> = loads.iter().map(|l| l.count).zip(0..).collect();
    let mut donors = all.clone();
    let (mut has_moved, mut first_topic) = (false, 0);
    while let Some((count, donor)) = donors.pop_last() {
        let mut lighter = all.iter().take_while(|(other, _)| other + 1 < count);
        let found = lighter.find_map(|&(other, receiver)| {
            let topic = topic_to_move(problem, loads, (donor, receiver), first_topic)?;
            Some((other, receiver, topic))
        });
        let Some((other, receiver, topic)) = found else {
            continue;
        };
        let Some(slot) = loads[donor].take(topic, |slot| racks.is_local(slot, receiver)) else {
            continue;
        };
        loads[receiver].add(slot);
        (has_moved, first_topic) = (true, topic + 1);
        for ordered in [&mut all, &mut donors] {
            ordered.remove(&(count, donor));
            ordered.remove(&(other, receiver));
            ordered.extend([(count - 1, donor), (other + 1, receiver)]);
        }
    }
    has_moved
}

/// The topic in which the donor is furthest ahead of the receiver, so that each topic is spread too. The search begins at
/// `first_topic` and wraps around.
fn topic_to_move(
    problem: &Problem<'_>,
    loads: &[Load],
    (donor, receiver): (usize, usize),
    first_topic: usize,
) -> Option<usize> {
    let lead = |topic: &usize| {
        let (own, other) = (
            loads[donor].of_topic(*topic),
            loads[receiver].of_topic(*topic),
        );
        own.cast_signed() - other.cast_signed()
    };
    let by_topic = &loads[donor].by_topic;
    let topics = by_topic
        .range(first_topic..)
        .chain(by_topic.range(..first_topic))
        .map(|(topic, _)| *topic);
    let possible = topics.filter(|topic| problem.members[receiver].subscribes_to(*topic));
    // The first of equals, so that the next search goes on from there.
    possible
        .take(TOPIC_SEARCH_MAX)
        .min_by_key(|topic| Reverse(lead(topic)))
}
