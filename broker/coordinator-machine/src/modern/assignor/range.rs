//! The `range` assignor.

use super::{Partitions, Problem};

pub(super) fn assign(problem: &Problem<'_>) -> Vec<Partitions> {
    let mut targets = vec![Partitions::new(); problem.members.len()];
    for (topic, mut members) in problem.subscribers().into_iter().enumerate() {
        // Static members come first, by instance id, so that a restart does not change their ranges.
        members.sort_by_key(|member| {
            let instance = problem.members[*member].instance_id;
            (instance.is_none(), instance)
        });
        let mut slots = problem.slots(topic);
        let partitions = usize::try_from(problem.topics[topic].partitions).unwrap_or(0);
        for (rank, member) in members.iter().enumerate() {
            let share = partitions / members.len() + usize::from(rank < partitions % members.len());
            let range = slots.by_ref().take(share);
            targets[*member].extend(range.map(|slot| problem.partition(slot)));
        }
    }
    targets
}
