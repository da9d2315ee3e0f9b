//! The positions that a shard has given to the copied messages of a classic queue.

use std::collections::VecDeque;

/// Old and new positions ascend together, so each command of the copy mostly adds one run.
#[derive(Default)]
pub(super) struct Renumbering {
    runs: VecDeque<Run>,
    /// The new position behind the last run that is forgotten.
    floor: u64,
}

struct Run {
    old: u64,
    new: u64,
    len: u64,
}

impl Renumbering {
    pub(super) fn add(&mut self, old: u64, new: u64) {
        match self.runs.back_mut() {
            Some(run) if (run.old + run.len, run.new + run.len) == (old, new) => run.len += 1,
            _ => self.runs.push_back(Run { old, new, len: 1 }),
        }
    }

    pub(super) fn get(&self, old: u64) -> Option<u64> {
        let at = self.runs.partition_point(|run| run.old + run.len <= old);
        let run = self.runs.get(at)?;
        Some(run.new + old.checked_sub(run.old)?)
    }

    /// The messages below `old` are settled. Returns the new position below which no copy is needed.
    pub(super) fn forget_below(&mut self, old: u64) -> u64 {
        while let Some(run) = self.runs.pop_front_if(|run| run.old + run.len <= old) {
            self.floor = run.new + run.len;
        }
        self.get(old).unwrap_or(self.floor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_found_across_gaps_and_the_floor_spares_what_is_needed() {
        let mut positions = Renumbering::default();
        for (old, new) in [(3, 10), (4, 11), (7, 12), (8, 20), (9, 21)] {
            positions.add(old, new);
        }
        let found = [2, 3, 4, 5, 7, 9, 10].map(|old| positions.get(old));
        assert_eq!(
            found,
            [None, Some(10), Some(11), None, Some(12), Some(21), None]
        );
        let floors = [0, 4, 6, 9, 50].map(|old| positions.forget_below(old));
        assert_eq!(floors, [0, 11, 12, 21, 22]);
    }
}
