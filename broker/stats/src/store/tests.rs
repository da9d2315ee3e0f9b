use super::*;
use HistorySpan::{Day, Hour};

const LIMITS: Limits = Limits {
    series: 40,
    moving: 16,
    ring_bytes: 8_000,
};

fn record(store: &mut Store, end: u32, values: impl IntoIterator<Item = u32>) {
    store.record(
        end,
        (0_u32..)
            .zip(values)
            .map(|(n, value)| (Key::of(n), Some(value.into()))),
    );
}

fn known(store: &Store, n: u32, span: HistorySpan) -> Vec<f64> {
    store
        .read(Key::of(n), span, None)
        .into_iter()
        .flatten()
        .collect()
}

#[test]
fn a_constant_series_is_a_flat_line_without_rings() {
    let mut store = Store::new(LIMITS, 0);
    for end in 1..=90 {
        record(&mut store, end, [7]);
    }
    assert_eq!(known(&store, 0, Hour), [7.0; 90]);
    assert_eq!(known(&store, 0, Day), [7.0; 3]);
    assert_eq!(store.pasts().count(), 0);
    assert_eq!(size_of::<Series>(), 24);
}

#[test]
fn the_hour_has_the_newest_slots_and_the_day_their_means() {
    let value = |slot: u32| if slot % 500 < 200 { slot } else { slot / 100 };
    let mut store = Store::new(LIMITS, 7);
    for slot in 7..9_010 {
        record(&mut store, slot + 1, [value(slot)]);
    }
    assert_eq!(
        known(&store, 0, Hour),
        Vec::from_iter((8_651..9_010).map(value).map(f64::from))
    );
    let mean =
        |bucket: u32| f64::from((bucket * 30..bucket * 30 + 30).map(value).sum::<u32>()) / 30.0;
    assert_eq!(
        known(&store, 0, Day),
        Vec::from_iter((13..300).map(|bucket| f64::from(mean(bucket) as f32)))
    );
}

#[test]
fn a_late_sample_fills_the_missed_slots_and_an_early_one_is_ignored() {
    let mut store = Store::new(LIMITS, 0);
    for (end, value) in [(1, 1), (4, 2), (4, 9), (5, 3)] {
        record(&mut store, end, [value]);
    }
    assert_eq!(known(&store, 0, Hour), [1.0, 2.0, 2.0, 2.0, 3.0]);
}

#[test]
fn a_series_ends_with_its_object_and_its_rings_after_a_still_day() {
    let mut store = Store::new(LIMITS, 0);
    record(&mut store, 1, [1, 1]);
    record(&mut store, 2, [2, 2]);
    assert_eq!(store.pasts().count(), 2);
    record(&mut store, 9_000, [2]);
    record(&mut store, 9_001, [2]);
    assert_eq!((store.series.len(), store.pasts().count()), (1, 0));
    assert_eq!(known(&store, 0, Day), [2.0; 287]);
}

#[test]
fn the_limits_hold_when_everything_moves() {
    let mut store = Store::new(LIMITS, 0);
    for end in 1..=1_000 {
        record(&mut store, end, [end; 100]);
        let bytes = store
            .pasts()
            .map(|past| PAST_BYTES + 4 * (past.hour.words() + past.day.words()));
        assert!(bytes.sum::<usize>() <= LIMITS.ring_bytes);
        assert!(store.series.len() <= LIMITS.series && store.pasts().count() <= LIMITS.moving);
    }
    let all = Vec::from_iter((1..=1_000).map(f64::from));
    let kept = Vec::from_iter((0..100).map(|n| known(&store, n, Hour)));
    assert!(kept.iter().all(|points| all.ends_with(points)));
    assert_eq!(kept.iter().filter(|points| points.len() > 30).count(), 14);
}

#[test]
fn a_busy_series_takes_the_rings_of_a_still_one() {
    let mut store = Store::new(LIMITS, 0);
    record(&mut store, 1, [0; 31]);
    for busy in 0..4 {
        record(&mut store, 2 + busy, [1; 30].into_iter().chain([busy]));
    }
    assert_eq!(known(&store, 30, Hour), [0.0, 0.0, 1.0, 2.0, 3.0]);
}
