use std::pin::pin;
use std::sync::Arc;

use super::*;

const MIB: usize = 1 << 20;

fn budget_at(used_mib: usize) -> &'static Budget {
    let budget = Box::leak(Box::new(Budget::new(512 * MIB)));
    budget.record(used_mib * MIB, 0);
    budget
}

#[test]
fn a_level_begins_at_its_mark_and_ends_below_it() {
    let (budget, changes) = (budget_at(0), Arc::new(AtomicUsize::new(0)));
    let (heard, began) = (changes.clone(), Instant::now());
    budget.follow(move || heard.fetch_add(1, Relaxed) < usize::MAX);
    for (used_mib, level) in [
        (287, Level::Ample),
        (288, Level::Tight),
        (416, Level::Exhausted),
        (408, Level::Exhausted),
        (407, Level::Short),
        (343, Level::Tight),
        (279, Level::Ample),
    ] {
        assert_eq!(budget.record(used_mib * MIB, 0), level, "{used_mib}");
        let later = Instant::now() + PATIENCE;
        assert_eq!(
            budget.admit_metadata(later).is_err(),
            level == Level::Exhausted
        );
        assert_eq!(budget.admit_metadata(began), Ok(()));
    }
    assert_eq!(changes.load(Relaxed), 5);
}

#[test]
fn a_waiting_reservation_slows_senders_and_refuses_none() {
    assert_eq!(budget_at(0).record(250 * MIB, 200 * MIB), Level::Short);
}

#[test]
fn reservations_and_what_they_keep_stay_out_of_the_reserve() {
    let budget = budget_at(200);
    let first = budget.try_reserve(110 * MIB);
    assert!(first.is_some() && budget.try_reserve(110 * MIB).is_none());
    first.into_iter().for_each(|first| first.keep(100 * MIB));
    assert!(budget.try_reserve(117 * MIB).is_none());
    assert!(budget.try_reserve(116 * MIB).is_some());
}

#[test]
fn one_late_reservation_takes_half_of_the_reserve_or_a_nearly_empty_broker() {
    let budget = budget_at(420);
    assert!(budget.try_reserve_late(45 * MIB).is_none());
    let late = budget.try_reserve_late(44 * MIB);
    assert!(late.is_some() && budget.try_reserve_late(MIB).is_none());
    assert!(budget_at(100).try_reserve_late(600 * MIB).is_some());
}

#[tokio::test(start_paused = true)]
async fn a_read_begins_only_when_its_largest_result_fits() {
    let (budget, begun) = (budget_at(460), AtomicUsize::new(0));
    let read = || std::future::ready(begun.fetch_add(1, Relaxed));
    let mut waiting = pin!(budget.bound_read(16 * MIB, read, |_| 0));
    assert!(
        tokio::time::timeout(PATIENCE * 2, &mut waiting)
            .await
            .is_err()
    );
    assert_eq!(begun.load(Relaxed), 0);
    budget.record(400 * MIB, 0);
    waiting.await;
    let _at_once = budget.bound_read(16 * MIB, read, |_| 0);
    assert_eq!(begun.load(Relaxed), 2);
}
