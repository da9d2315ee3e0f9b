use super::*;

fn look<T>(window: &mut Window, second: i64, read: impl FnOnce(&mut Meter) -> T) -> T {
    let mut meter = window.meter(second * 1_000);
    let seen = read(&mut meter);
    window.push(meter.into_snapshot(4));
    seen
}

#[test]
fn a_rate_follows_a_change_within_two_spans() {
    let mut window = Window::new(3_000, 3_000);
    let rates = [
        (0, 0),
        (10, 1_000),
        (12, 1_200),
        (14, 1_200),
        (16, 1_200),
        (18, 1_200),
    ]
    .map(|(second, count)| look(&mut window, second, |meter| meter.rate(Key::of("q"), count)));
    assert_eq!(
        rates,
        [
            None,
            Some(100.0),
            Some(100.0),
            Some(50.0),
            Some(200.0 / 6.0),
            Some(0.0)
        ]
    );
    assert_eq!(window.snapshots.len(), 2);
}

#[test]
fn a_counter_that_starts_again_has_no_negative_rate() {
    let mut window = Window::new(0, 0);
    look(&mut window, 0, |meter| meter.rate(Key::of("q"), 9_000));
    assert_eq!(
        look(&mut window, 10, |meter| meter.rate(Key::of("q"), 50)),
        Some(5.0)
    );
}

#[test]
fn a_value_that_moved_here_has_no_slope_until_its_second_sample() {
    let mut window = Window::new(60_000, 10_000);
    look(&mut window, 0, |_| ());
    let slopes = [(10, 9_000), (10, 9_000), (20, 8_000)]
        .map(|(second, lag)| look(&mut window, second, |meter| meter.slope(Key::of("g"), lag)));
    assert_eq!(slopes, [None, None, Some(-100.0)]);
}

#[test]
fn a_counter_that_did_not_fit_has_no_rate() {
    let mut window = Window::new(0, 0);
    let read =
        |meter: &mut Meter| Vec::from_iter((0..6).filter_map(|n| meter.rate(Key::of(n), 100)));
    look(&mut window, 0, read);
    assert_eq!(look(&mut window, 10, read), [0.0; 4]);
}
