use std::collections::BTreeSet;

use super::*;

#[test]
fn it_agrees_with_a_set_in_any_order_and_at_any_distance() {
    let mut state = 1_u64;
    let mut draw = |below: u64| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (state >> 24) % below
    };
    for spread in [100, 30_000, 1 << 36] {
        let (mut live, mut set) = (Live::default(), BTreeSet::new());
        for step in 0..3_000 {
            let position = step * spread / 300 + draw(spread);
            match set.range(position / 2..).next().copied() {
                Some(held) if draw(2) == 0 => {
                    set.remove(&held);
                    live.remove(held);
                    live.remove(held);
                }
                _ => {
                    set.insert(position);
                    live.add(position);
                }
            }
            assert_eq!(live.first(), set.first().copied());
            let start = position.saturating_sub(draw(130));
            let range = start..start + draw(130);
            let expected = set.range(range.clone()).next().is_some();
            assert_eq!(live.any_in(range), expected);
        }
    }
}

#[test]
fn one_old_message_keeps_no_memory_for_later_ones() {
    let mut live = Live::from_iter([3]);
    for position in 4..200_000 {
        live.add(position);
        live.remove(position);
    }
    assert!(live.words.len() + live.old.len() < 100);
    assert_eq!(live.first(), Some(3));
}
