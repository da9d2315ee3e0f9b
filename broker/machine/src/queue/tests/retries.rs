//! When a message is tried again, and one that was published for later.

use super::*;
use crate::value::{Table, Value};

fn arguments(given: &[(&str, i64)], kind: &str) -> Table {
    let given = given.iter();
    let given = given.map(|(name, value)| (format!("x-delayed-retry-{name}"), Value::Int(*value)));
    let kind = Value::String(kind.to_owned());
    given
        .chain([("x-delayed-retry-type".to_owned(), kind)])
        .collect()
}

/// Milliseconds after each of four failures until the message comes again.
fn delays(given: &[(&str, i64)]) -> Vec<i64> {
    let config = Config::from_arguments(Kind::Quorum, &arguments(given, "all")).unwrap();
    let mut scene = Scene::new(Kind::Quorum, |of| *of = config);
    scene.put([1]).attach(1, 1).says("1<1");
    let mut delays = Vec::new();
    for count in 1..=4 {
        scene.settle(1, &[1], Outcome::Fail).says("");
        assert_eq!(scene.machine.delayed_len(), 1);
        let due = scene.machine.next_deadline_ms().unwrap();
        delays.push(due - scene.now_ms);
        scene.tick(due - 1).says("");
        scene.tick(due).says(&format!("1<1r{count}"));
    }
    delays
}

#[test]
fn each_failure_waits_longer_than_the_last() {
    assert_eq!(delays(&[("min", 100)]), [100, 200, 300, 400]);
    let bounded = [("min", 100), ("max", 250)];
    assert_eq!(delays(&bounded), [100, 200, 250, 250]);
    let exponential = [("min", 100), ("multiplier", 3), ("max", 2_000)];
    assert_eq!(delays(&exponential), [100, 300, 900, 2_000]);
    assert_eq!(delays(&[("min", 100), ("multiplier", 1)]), [100; 4]);
}

#[test]
fn jitter_only_makes_delays_longer_and_differs_between_messages() {
    let jittered = delays(&[("min", 1_000), ("multiplier", 1), ("jitter", 50)]);
    assert!(jittered.iter().all(|delay| (1_000..=1_500).contains(delay)));
    assert!(jittered.iter().any(|delay| *delay != jittered[0]));
}

#[test]
fn jitter_of_a_year_does_not_overflow() {
    const YEAR_MS: i64 = 31_536_000_000;
    let jittered = delays(&[("min", YEAR_MS), ("multiplier", 1), ("jitter", 100)]);
    assert!(
        jittered
            .iter()
            .all(|delay| (YEAR_MS..=2 * YEAR_MS).contains(delay))
    );
}

#[test]
fn what_is_only_given_back_is_delayed_where_the_type_says_so() {
    for (kind, returned, failed) in [("returned", "", "1<1r1"), ("failed", "1<1r", "")] {
        let config = Config::from_arguments(Kind::Quorum, &arguments(&[("min", 10)], kind));
        for (outcome, said) in [(Outcome::Requeue, returned), (Outcome::Fail, failed)] {
            let mut scene = Scene::new(Kind::Quorum, |of| *of = config.clone().unwrap());
            scene.put([1]).attach(1, 1).says("1<1");
            scene.settle(1, &[1], outcome).says(said);
        }
    }
}

#[test]
fn a_message_published_for_later_comes_when_it_is_due() {
    for kind in [Kind::Classic, Kind::Quorum] {
        let mut scene = Scene::new(kind, |_| {});
        scene.attach(1, 0);
        let later = Arrival {
            position: 1,
            size: 10,
            expiration: Some(5),
            delay_ms: Some(100),
            ..Arrival::default()
        };
        let effects = &mut scene.effects;
        scene.machine.enqueue(NOW, later, effects);
        scene.put([2]).says("1<2");
        scene.tick(NOW + 99).says("");
        scene.tick(NOW + 100).says("1<1");
    }
}
