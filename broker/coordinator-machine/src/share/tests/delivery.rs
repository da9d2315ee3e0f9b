//! The life of records in one share partition.

use super::*;

struct Scene {
    partition: SharePartition,
    log: Vec<Extent>,
    rules: Rules,
    now_ms: i64,
}

impl Scene {
    /// A log of batches of ten records.
    fn new(batches: i64, rules: Rules) -> Self {
        Self {
            partition: SharePartition::load(&Stored::starting_at(0), &rules),
            log: (0..batches).map(|n| batch(n * 10..n * 10 + 10)).collect(),
            rules,
            now_ms: 0,
        }
    }

    /// First offset, last offset and delivery count of each run.
    fn fetch_as(&mut self, member: &str, records_max: i64, is_exact: bool) -> Vec<(i64, i64, i16)> {
        let ask = Acquire {
            member: member.into(),
            records_max,
            is_exact,
        };
        let acquired = fetch(
            &mut self.partition,
            &self.log,
            &ask,
            &self.rules,
            self.now_ms,
        );
        acquired
            .iter()
            .map(|run| (run.offsets.start, run.offsets.end - 1, run.deliveries))
            .collect()
    }

    fn fetch(&mut self, member: &str, records_max: i64) -> Vec<(i64, i64, i16)> {
        self.fetch_as(member, records_max, false)
    }

    fn ack(&mut self, member: &str, batches: &[(i64, i64, &[i8])]) -> Result<(), Refusal> {
        let parsed = Acknowledgements::parse(batches.iter().copied(), true).unwrap();
        self.partition
            .acknowledge(&member.into(), &parsed, &self.rules, self.now_ms)
    }

    fn wait(&mut self, ms: i64) {
        self.now_ms += ms;
        self.partition.expire(&self.rules, self.now_ms);
    }

    fn start(&self) -> i64 {
        self.partition.stored().start
    }

    fn fail_over(&mut self) {
        self.partition = SharePartition::load(&self.partition.stored(), &self.rules);
    }
}

#[test]
fn a_fetch_takes_whole_batches_unless_it_is_exact() {
    let mut scene = Scene::new(5, RULES);
    assert_eq!(scene.fetch("a", 11), [(0, 19, 1)]);
    assert_eq!(scene.fetch_as("b", 13, true), [(20, 32, 1)]);
    assert_eq!(scene.fetch("c", 1), [(33, 39, 1)]);
    assert_eq!(scene.fetch("c", 0), []);
}

#[test]
fn the_start_moves_over_finished_records_only() {
    let mut scene = Scene::new(1, RULES);
    scene.fetch("a", 10);
    scene
        .ack("a", &[(0, 4, &[ACCEPT, GAP, REJECT, RELEASE, ACCEPT])])
        .unwrap();
    assert_eq!((scene.start(), scene.partition.stored().complete()), (3, 1));
    assert_eq!(scene.fetch("b", 10), [(3, 3, 2)]);
    scene.ack("b", &[(3, 3, &[ACCEPT])]).unwrap();
    assert_eq!(scene.start(), 5);
}

#[test]
fn acknowledgements_apply_together_or_not_at_all() {
    let mut scene = Scene::new(2, RULES);
    assert_eq!(
        scene.ack("a", &[(0, 0, &[ACCEPT])]),
        Err(Refusal::NothingInFlight)
    );
    scene.fetch("a", 10);
    scene.fetch("b", 10);
    assert_eq!(
        scene.ack("a", &[(0, 4, &[ACCEPT]), (8, 12, &[ACCEPT])]),
        Err(Refusal::NotHeld(10))
    );
    assert_eq!(
        scene.ack("b", &[(15, 20, &[ACCEPT])]),
        Err(Refusal::NeverAcquired(20))
    );
    assert_eq!(scene.partition.version(), 0);
    scene
        .ack("a", &[(0, 4, &[ACCEPT]), (7, 7, &[ACCEPT])])
        .unwrap();
    assert_eq!(
        scene.ack("a", &[(0, 5, &[ACCEPT])]),
        Ok(()),
        "offsets below the start are ignored"
    );
    assert_eq!(
        scene.ack("a", &[(7, 7, &[ACCEPT])]),
        Err(Refusal::NotHeld(7))
    );
}

#[test]
fn malformed_acknowledgements_are_named() {
    let parse = |batches: &[(i64, i64, &[i8])]| {
        Acknowledgements::parse(batches.iter().copied(), false).unwrap_err()
    };
    assert_eq!(parse(&[(3, 2, &[ACCEPT])]), Malformed::Offsets);
    assert_eq!(parse(&[(i64::MIN, 2, &[ACCEPT])]), Malformed::Offsets);
    assert_eq!(parse(&[(0, i64::MAX, &[ACCEPT])]), Malformed::Offsets);
    assert_eq!(
        parse(&[(0, 2, &[ACCEPT]), (2, 3, &[ACCEPT])]),
        Malformed::Order
    );
    assert_eq!(parse(&[(0, 2, &[])]), Malformed::TypeCount);
    assert_eq!(parse(&[(0, 2, &[ACCEPT, ACCEPT])]), Malformed::TypeCount);
    assert_eq!(parse(&[(0, 2, &[5])]), Malformed::Type(5));
    assert_eq!(parse(&[(0, 2, &[RENEW])]), Malformed::Renewal);
}

#[test]
fn a_lock_ends_unless_it_is_renewed() {
    let mut scene = Scene::new(1, RULES);
    scene.fetch("a", 10);
    scene.wait(999);
    scene.ack("a", &[(2, 3, &[RENEW])]).unwrap();
    assert_eq!(scene.fetch("b", 10), []);
    scene.wait(1);
    assert_eq!(scene.partition.deadline_ms(), Some(1_999));
    assert_eq!(scene.fetch("b", 10), [(0, 1, 2), (4, 9, 2)]);
    assert_eq!(
        scene.ack("a", &[(0, 0, &[ACCEPT])]),
        Err(Refusal::NotHeld(0))
    );
    scene.rules.may_renew = false;
    assert_eq!(
        scene.ack("a", &[(2, 3, &[RENEW])]),
        Err(Refusal::RenewalDisabled)
    );
}

#[test]
fn the_end_of_a_session_releases_that_members_records() {
    let mut scene = Scene::new(2, RULES);
    scene.fetch("a", 10);
    scene.fetch("b", 10);
    scene.partition.release_member("b", &RULES);
    assert_eq!(scene.fetch("c", 100), [(10, 19, 2)]);
}

#[test]
fn records_that_keep_failing_come_in_smaller_fetches_and_are_archived_at_the_limit() {
    let mut scene = Scene::new(1, RULES);
    for expected in [(0, 9, 1), (0, 9, 2), (0, 9, 3), (0, 4, 4), (0, 0, 5)] {
        assert_eq!(scene.fetch("a", 100), [expected]);
        scene
            .ack("a", &[(expected.0, expected.1, &[RELEASE])])
            .unwrap();
    }
    assert_eq!(scene.start(), 1);
    assert_eq!(scene.partition.take_tally().exhausted, 1);
}

#[test]
fn one_unfinished_record_bounds_the_records_in_flight() {
    let mut scene = Scene::new(
        20,
        Rules {
            in_flight_max: 25,
            ..RULES
        },
    );
    assert_eq!(scene.fetch_as("a", 500, true), [(0, 24, 1)]);
    scene.ack("a", &[(1, 24, &[ACCEPT])]).unwrap();
    assert_eq!(scene.partition.next_offset(&scene.rules), None);
    scene.ack("a", &[(0, 0, &[ACCEPT])]).unwrap();
    assert_eq!(scene.fetch("a", 500), [(25, 49, 1)]);
}

#[test]
fn a_huge_batch_is_acquired_in_parts() {
    let mut scene = Scene::new(0, RULES);
    scene.log = vec![batch(0..5_000_000), batch(5_000_000..5_000_001)];
    assert_eq!(scene.fetch("a", i64::MAX), [(0, 32_867, 1)]);
}

#[test]
fn markers_and_compacted_offsets_are_never_delivered() {
    let mut scene = Scene::new(0, RULES);
    let marker = Extent {
        offsets: 9_000_000_002..9_000_000_003,
        is_deliverable: false,
    };
    scene.log = vec![
        batch(9_000_000_000..9_000_000_002),
        marker,
        batch(9_000_000_005..9_000_000_006),
    ];
    assert_eq!(
        scene.fetch("a", 10),
        [
            (9_000_000_000, 9_000_000_001, 1),
            (9_000_000_005, 9_000_000_005, 1)
        ]
    );
    assert_eq!(
        (scene.start(), scene.partition.stored().complete()),
        (9_000_000_000, 3)
    );
}

#[test]
fn a_new_leader_keeps_outcomes_and_counts_but_no_locks() {
    let mut scene = Scene::new(1, RULES);
    scene.fetch("a", 10);
    scene
        .ack("a", &[(2, 3, &[RELEASE]), (6, 7, &[ACCEPT])])
        .unwrap();
    scene.fail_over();
    assert_eq!(
        scene.fetch("b", 10),
        [(0, 1, 1), (2, 3, 2), (4, 5, 1), (8, 9, 1)]
    );
}

#[test]
fn a_record_is_archived_only_after_its_dead_letter() {
    let mut scene = Scene::new(
        2,
        Rules {
            has_dead_letters: true,
            deliveries_max: 2,
            ..RULES
        },
    );
    scene.fetch("a", 10);
    scene
        .ack("a", &[(0, 0, &[REJECT]), (2, 9, &[ACCEPT])])
        .unwrap();
    scene.wait(1_000);
    assert_eq!(scene.fetch("a", 1), [(1, 1, 2)]);
    scene.wait(1_000);
    scene.fail_over();
    scene.partition.follow_log_start(15, &RULES);
    let due = [
        DeadLetters {
            offsets: 0..1,
            deliveries: 1,
            cause: Cause::Rejected,
        },
        DeadLetters {
            offsets: 1..2,
            deliveries: 2,
            cause: Cause::DeliveryLimit,
        },
    ];
    assert_eq!(scene.partition.dead_letters().collect::<Vec<_>>(), due);
    assert_eq!(scene.start(), 0);
    scene.partition.dead_letters_written(0..i64::MAX);
    assert_eq!(scene.start(), 15);
}

#[test]
fn retention_moves_the_start_past_locked_records() {
    let mut scene = Scene::new(3, RULES);
    scene.fetch("a", 10);
    scene.partition.follow_log_start(4, &RULES);
    assert_eq!(scene.start(), 4);
    scene.ack("a", &[(0, 5, &[RELEASE])]).unwrap();
    assert_eq!(scene.fetch("b", 1), [(4, 5, 2)]);
    scene.partition.follow_log_start(25, &RULES);
    assert_eq!(scene.fetch("b", 1), [(25, 29, 1)]);
}
