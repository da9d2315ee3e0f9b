use super::*;

fn published(count: u64) -> Counts {
    Counts {
        published: count,
        ..Counts::default()
    }
}

fn stats(ready: u64) -> Stats {
    Stats {
        ready,
        ..Stats::default()
    }
}

#[test]
fn steady_traffic_has_its_rate_and_none_has_none() {
    let mut traffic = Traffic::new(0, &stats(0), &published(0));
    for second in 1..=60_u64 {
        let at_ms = i64::try_from(second).unwrap() * 1_000;
        traffic.observe(at_ms, &stats(second * 2), &published(second * 10));
    }
    let rates = traffic.rates(60_000);
    assert!((9.0..=11.0).contains(&rates.published), "{rates:?}");
    assert!((1.8..=2.2).contains(&rates.ready), "{rates:?}");
    assert_eq!(traffic.rates(80_000), Rates::default());
}

#[test]
fn a_burst_after_a_quiet_time_is_seen_at_once() {
    let mut traffic = Traffic::new(0, &stats(0), &published(0));
    traffic.observe(3_600_000, &stats(500), &published(500));
    assert_eq!(traffic.rates(3_600_100).published, 100.0);
    assert_eq!(traffic.rates(3_604_000).published, 100.0);
    assert_eq!(traffic.rates(3_620_000).published, 0.0);
}

#[test]
fn a_queue_that_is_emptied_shrinks() {
    let mut traffic = Traffic::new(0, &stats(100), &published(0));
    traffic.observe(1_000, &stats(0), &published(0));
    assert_eq!(traffic.rates(1_000).ready, -20.0);
}
