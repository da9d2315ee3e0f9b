//! The count of held dead letters.

use super::*;

/// A shard at `level` whose queue has given up two messages that no destination has confirmed.
fn with_letters(broker: &Broker, level: i16, strategy: &str) -> Shard {
    let text = |text: &str| Value::String(text.to_owned());
    let arguments = [
        ("x-dead-letter-exchange", text("missing")),
        ("x-dead-letter-strategy", text(strategy)),
        ("x-message-ttl", Value::Int(0)),
    ];
    let arguments = arguments
        .map(|(name, value)| (name.to_owned(), value))
        .into();
    let commands = vec![
        Command::Adopt { level }.encode(),
        declare(),
        Command::Configure {
            queue: 7,
            arguments,
        }
        .encode(),
        batch(1, 1, vec![publish(1), publish(2)]),
    ];
    let mut shard = shard(broker);
    apply(&mut shard, &entry(1, commands));
    apply(&mut shard, &entry(2, vec![Command::Tick.encode()]));
    assert_eq!(shard.state.letters.len(), 2);
    shard
}

fn messages(shard: &mut Shard, index: u64) -> u64 {
    let asked = batch(1, index, vec![Op::Stats { call: 1 }]);
    match &responses(apply(shard, &entry(index, vec![asked])))[..] {
        [
            Response::Called {
                reply: Reply::Stats(stats),
                ..
            },
        ] => stats.messages(),
        other => panic!("expected counts, got {other:?}"),
    }
}

#[tokio::test]
async fn they_count_as_messages_until_they_are_confirmed_also_after_a_restore() {
    let broker = Broker::new();
    let mut original = with_letters(&broker, 9, "at-least-once");
    let mut restored = shard(&broker);
    restored.restore(&mut &*bytes_of(&original)).unwrap();
    for shard in [&mut original, &mut restored] {
        assert_eq!(messages(shard, 3), 2);
        let positions = shard.state.letters.keys().take(1).copied().collect();
        apply(
            shard,
            &entry(4, vec![Command::Buried { positions }.encode()]),
        );
        assert_eq!(messages(shard, 5), 1);
    }
}

#[tokio::test]
async fn they_do_not_count_with_the_default_strategy_or_below_level_9() {
    let broker = Broker::new();
    for (level, strategy) in [(9, "at-most-once"), (8, "at-least-once")] {
        assert_eq!(messages(&mut with_letters(&broker, level, strategy), 3), 0);
    }
}

/// Whether the queue of [`with_letters`] takes one more message, which dies at once.
fn takes(shard: &mut Shard, index: u64) -> bool {
    let before = shard.state.letters.len();
    let published = batch(1, index, vec![publish(index)]);
    apply(shard, &entry(index, vec![published]));
    shard.state.letters.len() > before
}

#[tokio::test]
async fn from_level_10_on_they_fill_the_length_limits_until_they_are_confirmed() {
    let broker = Broker::new();
    let size = with_letters(&broker, 10, "at-least-once").state.letters[&0].size;
    assert!(size > 0);
    for limit in [
        ("x-max-length", 2),
        ("x-max-length-bytes", 2 * i64::from(size)),
    ] {
        let limited = |level| {
            let mut shard = with_letters(&broker, level, "at-least-once");
            let mut arguments = Table::clone(&shard.state.queues[&7].queue.arguments);
            arguments.insert(limit.0.to_owned(), Value::Int(limit.1));
            let configure = Command::Configure {
                queue: 7,
                arguments,
            };
            apply(&mut shard, &entry(3, vec![configure.encode()]));
            shard
        };
        assert!(takes(&mut limited(9), 4));
        let (mut original, mut restored) = (limited(10), shard(&broker));
        restored.restore(&mut &*bytes_of(&original)).unwrap();
        for shard in [&mut original, &mut restored] {
            assert!(!takes(shard, 4));
            assert_eq!(shard.state.letters.len(), 2);
            let buried = Command::Buried { positions: vec![0] };
            apply(shard, &entry(5, vec![buried.encode()]));
            assert_eq!([takes(shard, 6), takes(shard, 7)], [true, false]);
        }
    }
}
