//! Rack awareness: swaps partitions between members so that more are read from a replica in the member's rack.
//! A swap leaves the balance as it is.

use std::collections::BTreeMap;

use super::{Problem, Slot};

/// Candidates that one partition examines in each rack. Only different subscriptions make a candidate unfit.
const CANDIDATES_MAX: usize = 64;

/// Racks are numbered. Only the racks of members count.
pub(super) struct Racks {
    of_member: Vec<Option<usize>>,
    /// Partitions without a replica in such a rack have no entry.
    of_slot: BTreeMap<Slot, Vec<usize>>,
    /// All members subscribe to the same topics.
    is_uniform: bool,
}

/// Positions in the list of owners. The key is the owner's rack, and a rack with a replica or `None` for a partition
/// that is remote to its owner.
type Candidates = BTreeMap<(Option<usize>, Option<usize>), Vec<usize>>;

impl Racks {
    pub(super) fn new(problem: &Problem<'_>) -> Self {
        let mut numbers: BTreeMap<&str, usize> = BTreeMap::new();
        let of_member = problem.members.iter().map(|member| {
            let next = numbers.len();
            Some(*numbers.entry(member.rack?).or_insert(next))
        });
        let of_member = of_member.collect();
        let mut of_slot = BTreeMap::new();
        if !numbers.is_empty() {
            for slot in (0..problem.topics.len()).flat_map(|topic| problem.slots(topic)) {
                let names = problem.cluster.racks(problem.partition(slot));
                let racks = names.iter().filter_map(|name| numbers.get(name).copied());
                let racks: Vec<_> = racks.collect();
                if !racks.is_empty() {
                    of_slot.insert(slot, racks);
                }
            }
        }
        let is_uniform = problem
            .members
            .windows(2)
            .all(|pair| pair[0].topics == pair[1].topics);
        Self {
            of_member,
            of_slot,
            is_uniform,
        }
    }

    pub(super) fn is_local(&self, slot: Slot, member: usize) -> bool {
        self.of_member[member].is_some_and(|rack| self.replicas(slot).contains(&rack))
    }

    fn replicas(&self, slot: Slot) -> &[usize] {
        self.of_slot.get(&slot).map_or(&[], Vec::as_slice)
    }

    /// Each swap raises the number of local partitions, so this ends.
    pub(super) fn improve(&self, owners: &mut [(Slot, usize)]) {
        if self.of_slot.is_empty() {
            return;
        }
        // Swaps of two remote partitions come first: they disturb no partition that is well placed.
        while self.swap_all(owners, false) || self.swap_all(owners, true) {}
    }

    /// Moves each remote partition into a rack that has a replica. The partition that comes back was remote too, or with
    /// `take_local` it stays local. Returns whether there was a swap.
    fn swap_all(&self, owners: &mut [(Slot, usize)], take_local: bool) -> bool {
        let mut candidates = self.candidates(owners);
        let mut is_swapped = vec![false; owners.len()];
        for at in 0..owners.len() {
            let (slot, owner) = owners[at];
            let own_rack = self.of_member[owner];
            if is_swapped[at] || self.is_local(slot, owner) || (take_local && own_rack.is_none()) {
                continue;
            }
            for rack in self.replicas(slot) {
                let key = (Some(*rack), own_rack.filter(|_| take_local));
                let Some(list) = candidates.get_mut(&key) else {
                    continue;
                };
                while list.pop_if(|last| is_swapped[*last]).is_some() {}
                let fits = |other: &&usize| {
                    let (other_slot, _) = owners[**other];
                    // With different subscriptions, a swap across topics could make another move necessary.
                    !is_swapped[**other] && (other_slot.topic == slot.topic || self.is_uniform)
                };
                if let Some(&other) = list.iter().rev().take(CANDIDATES_MAX).find(fits) {
                    owners[at].1 = std::mem::replace(&mut owners[other].1, owner);
                    (is_swapped[at], is_swapped[other]) = (true, true);
                    break;
                }
            }
        }
        is_swapped.contains(&true)
    }

    fn candidates(&self, owners: &[(Slot, usize)]) -> Candidates {
        let mut candidates = Candidates::new();
        for (at, (slot, owner)) in owners.iter().enumerate() {
            let mut add = |rack| {
                let key = (self.of_member[*owner], rack);
                candidates.entry(key).or_default().push(at);
            };
            if self.is_local(*slot, *owner) {
                self.replicas(*slot)
                    .iter()
                    .for_each(|rack| add(Some(*rack)));
            } else {
                add(None);
            }
        }
        candidates
    }
}
