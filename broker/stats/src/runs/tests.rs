use super::*;

#[test]
fn it_holds_the_newest_points_of_a_plain_list() {
    let (mut runs, mut plain) = (Runs::default(), Vec::new());
    for n in 0..2_000_u32 {
        let value = (n % 7 != 0).then_some(f64::from(n % 5));
        let times = [1, 1, 2, 0, 3, 1, 17, 1, 1, 2, 60][n as usize % 11];
        runs.push(Point::new(value), times, 40);
        plain.extend(std::iter::repeat_n(value, times as usize));
        plain.drain(..plain.len().saturating_sub(40));
        assert_eq!(runs.points(), plain);
        assert!(runs.words.capacity() <= runs.words() + SPARE_WORDS);
    }
}

#[test]
fn shortening_drops_whole_runs() {
    let mut runs = Runs::default();
    for (value, times) in [(1.0, 9), (2.0, 2), (3.0, 1)] {
        runs.push(Point::new(Some(value)), times, 40);
    }
    runs.shorten(4);
    assert_eq!(runs.points(), [2.0, 2.0, 3.0].map(Some));
}

#[test]
fn no_value_is_taken_for_a_repeat() {
    for value in [-0.0, -1.0, -f64::NAN, f64::MAX] {
        assert_eq!(Point::new(Some(value)).0 & REPEAT, 0);
    }
}
