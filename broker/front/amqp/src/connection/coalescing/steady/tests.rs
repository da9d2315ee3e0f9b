use super::*;

const HOLD_US: u64 = 2_000;
const RUN_US: u64 = 60_000_000;

/// Runs a publisher for a minute, and returns its publishes and its reads.
///
/// `next` is told whether the read is held. It returns the time until that read, the read's publishes, and those unconfirmed.
fn run(window_shown: usize, next: impl Fn(bool) -> (u64, usize, usize)) -> (usize, usize) {
    let (mut steady, began) = (Steady::default(), Instant::now());
    let mut is_held = steady.read(window_shown, window_shown, began);
    let (mut time_us, mut all, mut reads) = (0, 0, 0);
    while time_us < RUN_US {
        let (wait_us, publishes, unconfirmed) = next(is_held);
        time_us += wait_us;
        all += publishes;
        reads += 1;
        let now = began + Duration::from_micros(time_us);
        is_held = steady.read(publishes, unconfirmed, now);
    }
    (all, reads)
}

fn at_5000(is_held: bool) -> (u64, usize, usize) {
    if is_held {
        (HOLD_US, 10, 10)
    } else {
        (200, 1, 2)
    }
}

#[test]
fn a_publisher_at_its_own_pace_is_read_in_batches() {
    let (publishes, reads) = run(21, at_5000);
    assert!(publishes >= 300_000, "{publishes}");
    assert!(reads * 6 < publishes, "{reads}");
}

#[test]
fn a_publisher_that_has_shown_no_room_in_its_window_is_never_held() {
    assert_eq!(run(19, at_5000), (300_000, 300_000));
}

#[test]
fn a_publisher_that_waits_for_each_confirm_is_never_held_whatever_it_did_before() {
    run(500, |is_held| {
        assert!(!is_held);
        (200, 1, 1)
    });
}

#[test]
fn low_rates_high_rates_and_large_reads_are_never_held() {
    for (wait_us, publishes) in [(1_000, 1), (100, 4), (1_000, 8)] {
        run(500, |is_held| {
            assert!(!is_held);
            (wait_us, publishes, 20)
        });
    }
}

#[test]
fn a_publisher_that_holds_would_slow_loses_less_than_a_hundredth() {
    let window_of_4 = |is_held| {
        if is_held {
            (HOLD_US, 4, 4)
        } else {
            (200, 1, 4)
        }
    };
    let (publishes, _) = run(500, window_of_4);
    assert!(publishes > 297_000, "{publishes}");
}

#[test]
fn another_method_or_a_full_window_ends_the_holds() {
    for fills_window in [false, true] {
        let (mut steady, mut now) = (Steady::default(), Instant::now());
        while !steady.read(1, 50, now) {
            now += Duration::from_micros(200);
        }
        assert!(steady.read(10, 10, now));
        if fills_window {
            steady.read(40, 50, now);
        } else {
            steady.interrupt(now);
        }
        assert!(!steady.read(1, 1, now));
    }
}
