//! A shard in a restored cluster.

use super::*;
use crate::quorum::arriving::{Arrive, Step};

/// A shard with three messages that live for 100 ms, of which a consumer holds two.
fn with_deliveries(broker: &Broker) -> Shard {
    let arguments = [("x-message-ttl", 100), ("x-expires", 500)];
    let arguments = arguments.map(|(name, ms)| (name.to_owned(), Value::Int(ms)));
    let commands = vec![
        Command::Adopt { level: 10 }.encode(),
        declare(),
        Command::Configure {
            queue: 7,
            arguments: arguments.into(),
        }
        .encode(),
        batch(
            9,
            1,
            vec![consume(1, 2), publish(1), publish(2), publish(3)],
        ),
    ];
    let mut shard = shard(broker);
    apply(&mut shard, &entry(1, commands));
    assert_eq!(counts(&shard), (1, 2));
    shard
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_shard_forgets_the_old_brokers_and_takes_their_deliveries_back() {
    let broker = Broker::new();
    let mut shard = with_deliveries(&broker);
    shard.leave_cluster(1_002).unwrap();
    let machine = &shard.state.queues[&7].machine;
    let ready = machine.browse().map(|of| (of.position, of.redelivered));
    assert_eq!(Vec::from_iter(ready), [(0, true), (1, true), (2, false)]);
    assert!(machine.consumers().is_empty() && machine.browse().all(|of| of.delivery_count == 0));
    // The new broker 2 has an earlier boot.
    apply(&mut shard, &entry(2, vec![batch(1, 1, vec![publish(4)])]));
    assert_eq!(counts(&shard), (4, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hold_is_in_the_snapshot_and_ends_at_one_entry() {
    let broker = Broker::new();
    let (mut first, mut second) = (with_deliveries(&broker), shard(&broker));
    first.leave_cluster(1_002).unwrap();
    second.restore(&mut bytes_of(&first).as_slice()).unwrap();
    for shard in [&mut first, &mut second] {
        apply(shard, &entry(9_000, vec![Command::Tick.encode()]));
        assert_eq!(counts(shard), (3, 0));
        assert_eq!(shard.deadlines.earliest_ms(), None);
        let end = Command::Hold { is_held: false };
        apply(shard, &entry(9_001, vec![end.encode()]));
        assert_eq!(counts(shard), (0, 0));
        assert_eq!(shard.deadlines.earliest_ms(), Some(10_001 + 500));
    }
    assert_eq!(bytes_of(&first), bytes_of(&second));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unfinished_conversion_does_not_reach_the_new_cluster() {
    let broker = Broker::new();
    let mut shard = with_deliveries(&broker);
    let begin = Command::Arrive(Arrive {
        queue: 8,
        attempt: 1_000_000,
        step: Step::Begin {
            vhost: "/".to_owned(),
            name: "converted".to_owned(),
        },
        bodies: Vec::new(),
    });
    apply(&mut shard, &entry(2, vec![begin.encode()]));
    assert!(shard.state.queues.contains_key(&8));
    shard.leave_cluster(1_002).unwrap();
    assert!(!shard.state.queues.contains_key(&8));
}
