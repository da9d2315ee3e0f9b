//! A member of a shard whose queue retains what was acknowledged.

use machine::metadata::topology::retention::{BYTES, topic_id};

use super::*;
use crate::quorum::retention::{ACKNOWLEDGED_MAX, Recall};
use crate::quorum::source::{Feed, Part};

fn run(shard: &mut Shard, command: &Command) -> Bytes {
    apply(shard, &entry(1, vec![command.encode()])).remove(0)
}

/// Message "1" is acknowledged, "2" is ready.
fn retaining(broker: &Broker, level: i16) -> Shard {
    let mut shard = shard(broker);
    let arguments = Table::from([(BYTES.to_owned(), Value::Int(1 << 20))]);
    let commands = vec![
        Command::Adopt { level }.encode(),
        declare(),
        Command::Configure {
            queue: 7,
            arguments,
        }
        .encode(),
        batch(1, 1, vec![publish(1), publish(2), get(1)]),
    ];
    apply(&mut shard, &entry(1, commands));
    shard
}

/// Another member, from a snapshot.
fn copy(broker: &Broker, of: &Shard) -> Shard {
    let mut other = shard(broker);
    other.restore(&mut Cursor::new(bytes_of(of))).unwrap();
    other
}

fn recall(from: i64, end: i64) -> Command {
    Command::Recall(Recall {
        queue: 7,
        from,
        end,
    })
}

fn feed(from: i64, to: i64) -> Command {
    let messages = (from..to).map(|offset| (offset, message(&format!("r{offset}"))));
    let part = Part {
        partition: 0,
        from: Some(from),
        to,
        messages: messages.collect(),
    };
    Command::Feed(Feed {
        queue: 7,
        topic: topic_id(7),
        parts: vec![part],
    })
}

#[tokio::test]
async fn an_acknowledged_message_is_kept_until_its_topic_has_it_or_its_queue_is_gone() {
    let broker = Broker::new();
    for end in [
        Command::Buried { positions: vec![0] },
        Command::Remove { queue: 7 },
    ] {
        let mut shard = copy(&broker, &retaining(&broker, 5));
        assert_eq!(counts(&shard), (1, 0));
        assert_eq!(text(&shard.body(0).unwrap()), "1");
        run(&mut shard, &end);
        assert!(shard.state.bodies.get(0).is_none());
        assert_eq!(shard.state.retention, Retention::default());
    }
}

#[tokio::test]
async fn below_level_5_nothing_is_retained() {
    let broker = Broker::new();
    let mut shard = retaining(&broker, 4);
    assert_eq!(run(&mut shard, &recall(0, 1)), [0_u8][..]);
    assert_eq!(shard.state.retention, Retention::default());
}

#[tokio::test]
async fn a_recall_brings_its_range_once_behind_what_waits() {
    let broker = Broker::new();
    let mut first = retaining(&broker, 5);
    run(&mut first, &recall(3, 5));
    run(&mut first, &feed(3, 4));
    let mut shard = copy(&broker, &first);
    assert!(shard.outlook.fed.borrow().queues.contains_key(&7));
    for proposed in [feed(3, 4), feed(4, 7), feed(7, 8)] {
        run(&mut shard, &proposed);
    }
    assert!(shard.outlook.fed.borrow().queues.is_empty(), "it is over");
    assert_eq!(counts(&shard), (3, 0));
    let gets = batch(1, 2, vec![get(1), get(2), get(3)]);
    assert_eq!(
        bodies(apply(&mut shard, &entry(2, vec![gets]))),
        ["2", "r3", "r4"]
    );
    let retention = &shard.state.retention;
    assert!(retention.acknowledged.keys().eq(&[0, 1]), "not twice");
    assert!(retention.recalled.is_empty());
}

#[tokio::test]
async fn an_empty_recall_ends_the_one_under_way() {
    let broker = Broker::new();
    let mut shard = retaining(&broker, 5);
    run(&mut shard, &recall(0, 5));
    run(&mut shard, &recall(5, 5));
    assert_eq!(run(&mut shard, &feed(0, 1)), [0_u8][..]);
}

#[tokio::test]
async fn a_recall_pushes_nothing_out_of_a_queue_with_a_limit() {
    let broker = Broker::new();
    let mut shard = retaining(&broker, 5);
    let arguments = [(BYTES, 1 << 20), ("x-max-length", 2)];
    let arguments = arguments
        .map(|(name, value)| (name.to_owned(), Value::Int(value)))
        .into();
    run(
        &mut shard,
        &Command::Configure {
            queue: 7,
            arguments,
        },
    );
    run(&mut shard, &recall(0, 5));
    assert_eq!(run(&mut shard, &feed(0, 5)), [0_u8][..]);
    let gets = batch(1, 2, vec![get(1), get(2)]);
    assert_eq!(
        bodies(apply(&mut shard, &entry(2, vec![gets]))),
        ["2", "r0"]
    );
}

#[tokio::test]
async fn publishes_are_refused_while_too_much_waits_for_the_topic() {
    let broker = Broker::new();
    let mut shard = retaining(&broker, 5);
    let waiting = (10_u64..).take(ACKNOWLEDGED_MAX - 1).map(|at| (at, 7_u64));
    shard.state.retention.acknowledged.extend(waiting);
    apply(&mut shard, &entry(2, vec![batch(1, 2, vec![publish(3)])]));
    assert_eq!(counts(&shard), (1, 0));
    run(&mut shard, &Command::Buried { positions: vec![0] });
    apply(&mut shard, &entry(3, vec![batch(1, 3, vec![publish(4)])]));
    assert_eq!(counts(&shard), (2, 0));
}
