use uuid::Uuid;

use super::*;
use crate::{Body, Point, Store};

const MINUTE_MS: i64 = 60_000;
const MONTH: i64 = 43_200;

/// One point for each minute of the ranges, with a break before each range.
async fn timeline(stretches: &[RangeInclusive<i64>]) -> Timeline {
    let (timeline, mut number) = (Store::in_memory().timeline(Uuid::nil()), 0);
    for stretch in stretches {
        timeline.mark_break(number + 1).await.unwrap();
        for minute in stretch.clone() {
            number += 1;
            let time_ms = minute * MINUTE_MS;
            let summary = Summary {
                timeline: timeline.id(),
                cluster_id: String::new(),
                point: PointRef { number, time_ms },
                writer: Uuid::nil(),
                level: 11,
                checkpoint: number,
                first_needed: number,
                incomplete: 0,
                behind: 0,
            };
            let body = Body::default();
            timeline.write(&Point { summary, body }).await.unwrap();
        }
    }
    timeline
}

async fn number_at(timeline: &Timeline, time_ms: i64) -> u64 {
    let newest = timeline.newest(0).await.unwrap().unwrap().point.number;
    let found = timeline.restorable_at(time_ms, 1, newest).await;
    found.unwrap().unwrap().point.number
}

/// The number and the minute at which a window of so many minutes begins.
async fn start(timeline: &Timeline, minutes: i64) -> (u64, i64) {
    let newest = timeline.newest(0).await.unwrap().unwrap().point.number;
    let start = timeline.window_start(minutes * MINUTE_MS, 1, newest).await;
    let start = start.unwrap().unwrap();
    (start.number, start.time_ms / MINUTE_MS)
}

#[tokio::test]
async fn a_time_is_found_on_both_sides_of_points_with_a_wrong_time() {
    for error in [MONTH, -MONTH] {
        let timeline = timeline(&[1..=10, error + 11..=error + 40, 41..=50]).await;
        for minute in (1..=10).chain(41..=50) {
            let found = number_at(&timeline, minute * MINUTE_MS + 1).await;
            assert_eq!(found, minute as u64, "{error}");
        }
        assert_eq!(number_at(&timeline, 20 * MINUTE_MS).await, 10);
    }
}

#[tokio::test]
async fn a_time_that_came_twice_is_the_later_one_unless_it_names_a_point() {
    let timeline = timeline(&[1..=20, 11..=14]).await;
    assert_eq!(number_at(&timeline, 12 * MINUTE_MS + 1).await, 22);
    assert_eq!(number_at(&timeline, 15 * MINUTE_MS).await, 15);
    assert_eq!(number_at(&timeline, 18 * MINUTE_MS + 1).await, 18);
}

#[tokio::test]
async fn a_jump_in_either_direction_does_not_move_the_window() {
    for error in [MONTH, -MONTH] {
        let during = timeline(&[1..=20, error + 21..=error + 25]).await;
        assert_eq!(start(&during, 100).await.0, 1, "{error}");
        let after = timeline(&[1..=20, error + 21..=error + 25, 26..=30]).await;
        assert_eq!(start(&after, 100).await, (1, 1), "{error}");
        assert_eq!(start(&after, 20).await, (8, 8), "{error}");
        assert_eq!(start(&after, 3).await, (27, 27), "{error}");
    }
}

#[tokio::test]
async fn a_window_that_begins_in_the_future_has_the_times_of_its_later_points() {
    let timeline = timeline(&[MONTH..=MONTH + 4, 6..=10]).await;
    assert_eq!(start(&timeline, 100).await, (1, 6));
}

#[tokio::test]
async fn a_window_of_nothing_but_breaks_still_moves() {
    let stretches: Vec<_> = (1..=150).map(|day| day * 1_440..=day * 1_440).collect();
    assert_eq!(start(&timeline(&stretches).await, 100).await.0, 50);
}

#[tokio::test]
async fn a_lost_point_at_a_break_stops_neither_the_window_nor_a_search_elsewhere() {
    let timeline = timeline(&[1..=20, MONTH..=MONTH + 5]).await;
    let lost = vec![timeline.path(21)];
    timeline.store.bucket.delete(lost).await.unwrap();
    assert_eq!(start(&timeline, 10).await, (14, 14));
    assert_eq!(number_at(&timeline, 5 * MINUTE_MS + 1).await, 5);
    assert!(
        timeline
            .restorable_at(MONTH * MINUTE_MS, 1, 26)
            .await
            .is_err()
    );
}
