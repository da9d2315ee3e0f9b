use proptest::prelude::*;

use super::*;

proptest! {
    #[test]
    fn holds_what_a_tree_holds(
        filled in 0_u64..200,
        steps in prop::collection::vec((prop::bool::weighted(0.3), 0_u64..220), 0..600),
    ) {
        let mut tree: BTreeMap<u64, usize> = (0..filled).map(|number| (number, 0)).collect();
        let mut ring = Ring::default();
        ring.extend(tree.clone());
        for (value, (inserts, number)) in steps.into_iter().enumerate() {
            prop_assert_eq!(ring.get(number), tree.get(&number));
            if inserts {
                ring.insert(number, value);
                tree.insert(number, value);
            } else {
                prop_assert_eq!(ring.remove(number), tree.remove(&number));
            }
            prop_assert!(ring.iter().eq(tree.iter().map(|(number, value)| (*number, value))));
            prop_assert_eq!(ring.len(), tree.len());
            prop_assert_eq!(ring.values_mut().count(), tree.len());
        }
    }
}

#[test]
fn one_that_stays_keeps_no_room_for_those_that_pass_it() {
    let mut ring = Ring::default();
    ring.extend((0..10_000).map(|number| (number, ())));
    for number in 1..100_000 {
        ring.insert(number + 9_999, ());
        ring.remove(number);
    }
    assert!(ring.slots.len() <= 2 * (ring.len() + SLACK));
    for number in 100_000..110_000 {
        ring.remove(number);
    }
    assert_eq!(ring.numbers().collect::<Vec<_>>(), [0]);
    assert!(ring.slots.capacity() <= 2 * SLACK);
}
