use std::sync::Arc;

use machine::queue::{Config, Kind};
use machine::value::{Table, Value};
use model::ShardId;

use super::*;
use crate::dead_letter::Dead;
use crate::dead_letter::letter::letter;
use crate::host;
use crate::testing::{message, queue_of};

const OVERDUE_MS: i64 = 11_000;

/// A queue for three messages, with one ready.
struct Case {
    queue: Arc<Queue>,
    machine: Machine,
    tally: Tally,
}

impl Case {
    fn new(strategy: &str, overflow: Overflow, letters: &[Reason]) -> Self {
        let strategy = Value::String(strategy.to_owned());
        let arguments = Table::from([("x-dead-letter-strategy".to_owned(), strategy)]);
        let config = Config {
            length_max: Some(3),
            overflow,
            ..Config::new(Kind::Quorum)
        };
        let mut machine = Machine::new(config, 0);
        let arrival = host::arrival(0, &(&message("ready")).into(), machine.config());
        machine.enqueue(0, arrival, &mut Vec::new());
        let mut tally = Tally::default();
        for reason in letters {
            tally.add(*reason, 1, 0);
        }
        Self {
            queue: queue_of(ShardId(0), 1, arguments),
            machine,
            tally,
        }
    }

    fn refuses(&self, message: &crate::Message, now_ms: i64) -> bool {
        let message = (&message.into(), 1);
        self.tally
            .refuses(&self.queue, &self.machine, message, now_ms)
    }
}

#[test]
fn letters_count_at_once_with_at_least_once_and_otherwise_when_one_is_overdue() {
    use Overflow::{DropHead, RejectPublish};
    use Reason::{MaxLen, Rejected};
    let cases: [(_, _, &[Reason], _); 7] = [
        ("at-least-once", RejectPublish, &[Rejected], [false, false]),
        ("at-least-once", RejectPublish, &[Rejected; 2], [true, true]),
        ("at-least-once", DropHead, &[Rejected; 2], [false, false]),
        ("at-least-once", DropHead, &[Rejected; 3], [true, true]),
        ("at-least-once", DropHead, &[MaxLen; 3], [false, true]),
        ("at-most-once", RejectPublish, &[Rejected; 2], [false, true]),
        ("at-most-once", DropHead, &[MaxLen; 3], [false, true]),
    ];
    for (strategy, overflow, letters, expected) in cases {
        let case = Case::new(strategy, overflow, letters);
        let refuses = [0, OVERDUE_MS].map(|now_ms| case.refuses(&message("new"), now_ms));
        assert_eq!(refuses, expected, "{strategy} {overflow:?} {letters:?}");
    }
}

#[test]
fn the_confirm_of_the_overdue_letter_ends_the_refusals() {
    let mut case = Case::new("at-most-once", Overflow::DropHead, &[Reason::Expired]);
    for _ in 0..5 {
        case.tally.add(Reason::Expired, 1, OVERDUE_MS);
    }
    assert!(case.refuses(&message("new"), OVERDUE_MS));
    case.tally.remove(Reason::Expired, 1, 0);
    assert!(!case.refuses(&message("new"), OVERDUE_MS));
}

#[test]
fn a_queue_that_is_full_of_letters_takes_its_own_back() {
    let case = Case::new(
        "at-least-once",
        Overflow::RejectPublish,
        &[Reason::Rejected; 3],
    );
    let died_in = |queue: &Arc<Queue>| {
        let dead = Dead::new(
            queue,
            case.machine.config(),
            message("m"),
            Reason::Rejected,
            0,
            0,
        );
        letter(&dead, &"".into(), &"key".into())
    };
    assert!(!case.refuses(&died_in(&case.queue), 0));
    let foreign = died_in(&queue_of(ShardId(0), 2, Table::new()));
    assert!(case.refuses(&message("new"), 0) && !case.refuses(&foreign, 0));
    let twice_full = Case::new(
        "at-least-once",
        Overflow::RejectPublish,
        &[Reason::Rejected; 5],
    );
    assert!(twice_full.refuses(&foreign, 0) && !twice_full.refuses(&died_in(&case.queue), 0));
}
