use std::cell::Cell;
use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;

thread_local! {
    static COMPARISONS: Cell<usize> = const { Cell::new(0) };
}

#[derive(Clone, Debug)]
struct Counted(u32);

impl PartialEq for Counted {
    fn eq(&self, other: &Self) -> bool {
        COMPARISONS.set(COMPARISONS.get() + 1);
        self.0 == other.0
    }
}

/// The values that were compared to find exactly one change.
fn comparisons(changes: impl Iterator) -> usize {
    COMPARISONS.set(0);
    assert_eq!(changes.count(), 1);
    COMPARISONS.get()
}

#[test]
fn one_changed_entry_is_found_with_the_comparisons_of_a_few_leaves() {
    for size in [100, 5_000, 100_000] {
        let before: OrdMap<u32, Counted> = (0..size).map(|n| (2 * n, Counted(n))).collect();
        for key in [0, size, 2 * size - 2] {
            let added = before.update(key + 1, Counted(0));
            let updated = before.update(key, Counted(u32::MAX));
            for after in [added, updated, before.without(&key)] {
                let compared = comparisons(Change::both(&before, &after).entries());
                assert!(compared <= 3 * 16, "{compared} at {key} of {size}");
            }
        }
    }
}

#[test]
fn one_changed_item_is_found_with_the_comparisons_of_one_chunk() {
    for size in [100, 5_000, 100_000] {
        let before: Vector<Counted> = (0..size).map(Counted).collect();
        for position in [0, before.len() / 2, before.len() - 1] {
            let after = before.update(position, Counted(u32::MAX));
            let compared = comparisons(Change::both(&before, &after).items());
            assert!(compared <= 64, "{compared} at {position} of {size}");
        }
    }
}

proptest! {
    #[test]
    fn changed_entries_turn_the_earlier_map_into_the_later(
        size in 0..2_000_u32,
        edits in proptest::collection::vec((0..2_000_u32, proptest::option::of(0..3_u32)), 0..200),
    ) {
        let before: OrdMap<u32, u32> = (0..size).map(|key| (key, 0_u32)).collect();
        let mut after = before.clone();
        for (key, value) in edits {
            match value {
                Some(value) => after.insert(key, value),
                None => after.remove(&key),
            };
        }
        let plain = |map: &OrdMap<u32, u32>| map.clone().into_iter().collect::<BTreeMap<_, _>>();
        let unshared: OrdMap<u32, u32> = plain(&after).into_iter().collect();
        for maps in [
            Change::both(&before, &after),
            Change::both(&before, &unshared),
            Change::created(&after),
            Change::deleted(&before),
        ] {
            let mut followed = maps.before.map(plain).unwrap_or_default();
            for (key, change) in maps.entries() {
                prop_assert_ne!(change.before, change.after);
                let replaced = match change.after {
                    Some(value) => followed.insert(*key, *value),
                    None => followed.remove(key),
                };
                prop_assert_eq!(replaced.as_ref(), change.before);
            }
            prop_assert_eq!(followed, maps.after.map(plain).unwrap_or_default());
        }
    }

    #[test]
    fn changed_items_are_those_that_differ_by_position(
        size in 1..600_usize,
        added in 0..200_usize,
        edits in proptest::collection::vec(any::<usize>(), 0..10),
    ) {
        let before: Vector<usize> = (0..size).collect();
        let mut after = before.clone();
        after.extend(0..added);
        for edit in edits {
            after.set(edit % size, edit);
        }
        // Its chunks begin at other positions.
        let mut unaligned = Vector::new();
        for item in after.iter().rev() {
            unaligned.push_front(*item);
        }
        for (before, after) in [(&before, &after), (&after, &before), (&before, &unaligned)] {
            let all = (0..size + added).map(|at| (at, Change { before: before.get(at), after: after.get(at) }));
            let expected: Vec<_> = all.filter(|(_, change)| change.before != change.after).collect();
            prop_assert_eq!(Change::both(before, after).items().collect::<Vec<_>>(), expected);
        }
    }
}
