use model::BrokerId;

use super::*;
use crate::Config;

/// The backlog after 40 intervals, and in how many of them the consumer paused. It takes 1,000 messages in those.
fn course(published: u64, unpaced: u64) -> (u64, usize) {
    let (mut gain, mut paused) = (Gain::new(1_000_000, 0), 0);
    for _ in 0..40 {
        let taken = if gain.may_pause() { 1_000 } else { unpaced };
        paused += usize::from(gain.may_pause());
        let backlog = gain.backlog + published - taken;
        gain = gain.next(backlog, gain.taken_messages + taken);
    }
    (gain.backlog, paused)
}

#[test]
fn a_consumer_pauses_only_while_it_is_twice_as_fast_as_the_publishers() {
    assert_eq!(course(0, 20_000), (960_000, 40));
    assert_eq!(course(500, 20_000), (980_000, 40));
    let (backlog, paused) = course(3_000, 20_000);
    assert!(backlog < 900_000 && paused > 20, "{backlog}, {paused}");
    assert_eq!(course(15_000, 20_000).1, 1);
    assert_eq!(course(30_000, 20_000).1, 1);
}

/// Whether the second step of a consumer pauses, and the bytes that the budget has counted.
async fn second_step(kind: Kind, backlog: Option<u64>, is_pinned: bool) -> (bool, u64) {
    let links = Links::new(BrokerId(1), Config::default(), None);
    if is_pinned {
        links.background().pin_lowest();
    }
    let mut drain = Drain::new(&links, kind);
    drain.add(1, 1_000);
    assert!(!drain.wants_measurement());
    drain.add(STEP_BYTES / MESSAGE_BYTES, 0);
    assert!(drain.pause(&links).is_none() && drain.wants_measurement());
    drain.measure(&links, std::future::ready(backlog));
    while drain.measuring.is_some() {
        tokio::task::yield_now().await;
        drain.collect();
    }
    drain.add(STEP_BYTES / MESSAGE_BYTES, 0);
    let pauses = drain.pause(&links).is_some();
    (pauses, links.background().usage(kind).bytes)
}

#[tokio::test]
async fn only_a_backlog_beside_live_traffic_pauses_and_empty_messages_count() {
    let step = STEP_BYTES as u64;
    for kind in [Kind::Drain, Kind::CatchUp] {
        assert_eq!(second_step(kind, Some(9), true).await, (true, step));
        assert_eq!(second_step(kind, Some(9), false).await, (false, step));
        assert_eq!(second_step(kind, None, true).await, (false, 0));
    }
}
