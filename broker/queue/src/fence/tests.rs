#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn each_condition_counts_only_its_own_use() {
    let stats = Stats {
        unacked: 2,
        consumers: 1,
        ..Stats::default()
    };
    let check = |stats: Stats, if_unused, if_empty, ignores_unacked| {
        stats.check(Conditions {
            if_unused,
            if_empty,
            ignores_unacked,
        })
    };
    assert_eq!(check(stats, false, false, false), Ok(()));
    assert_eq!(check(stats, true, true, false), Err(Unmet::Consumers(1)));
    assert_eq!(check(stats, false, true, false), Err(Unmet::Messages(2)));
    assert_eq!(check(stats, false, true, true), Ok(()));
    let delayed = Stats {
        delayed: 1,
        ..stats
    };
    assert_eq!(check(delayed, false, true, true), Err(Unmet::Messages(1)));
}
