//! Dead letters on their way back.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use machine::metadata::command::Command;
use machine::value::Value;

use super::*;
use crate::Outcome;
use crate::testing::{Broker, message, text};

async fn ready(broker: &Broker, queue: &Arc<Queue>) -> u64 {
    broker.queues.stats(queue).await.unwrap().ready
}

#[tokio::test(flavor = "multi_thread")]
async fn letters_go_back_to_the_queue_that_gave_them_up_and_the_others_stay() {
    let broker = Broker::new();
    let dead = broker.declare_quorum("dead", &[]).await;
    let to_dead = [
        ("x-dead-letter-exchange", Value::String(String::new())),
        (
            "x-dead-letter-routing-key",
            Value::String("dead".to_owned()),
        ),
    ];
    let mut origins = Vec::new();
    for name in ["orders", "payments"] {
        let queue = broker.declare(name, true, &to_dead).await;
        let mut client = broker.client();
        for number in 0..3 {
            client
                .put(&queue, message(&format!("{name} {number}")))
                .await;
        }
        client.consume(&queue, 0).await;
        client.bodies(3).await;
        client.settle_all(Outcome::Reject);
        origins.push(queue);
    }
    while ready(&broker, &dead).await < 6 {}
    let mut selection = Selection {
        from: Some("orders".to_owned()),
        limit: u64::MAX,
        dry_run: true,
        ..Selection::default()
    };
    let replay = broker.queues.replay(&dead, &selection);
    let report = replay.await.unwrap();
    assert_eq!(
        (report.examined, report.replayed, report.refused),
        (6, 3, 0)
    );
    assert_eq!(&*report.shown[0].routing_key, "key");
    while ready(&broker, &dead).await < 6 {}
    selection.dry_run = false;
    let replay = broker.queues.replay(&dead, &selection);
    let report = replay.await.unwrap();
    assert_eq!(
        (report.examined, report.replayed, report.refused),
        (6, 3, 0)
    );
    let mut client = broker.client();
    client.consume(&origins[0], 0).await;
    assert_eq!(client.bodies(3).await, ["orders 0", "orders 1", "orders 2"]);
    assert!(
        client
            .deliveries
            .iter()
            .all(|d| !d.message.open().0.has_died())
    );
    let mut client = broker.client();
    client.consume(&dead, 0).await;
    let left = client.bodies(3).await;
    assert_eq!(left, ["payments 0", "payments 1", "payments 2"]);
    assert_eq!(text(&client.deliveries[0].message), "payments 0");
}

/// A queue with `x-group-key`, and one dead letter of each of these queues in it. All have the same key.
async fn keyed_letters(broker: &Broker, origins: &[&str]) -> Arc<Queue> {
    let text = |text: &str| Value::String(text.to_owned());
    let dead = broker
        .declare_quorum("dead", &[("x-group-key", text("routing-key"))])
        .await;
    let to_dead = [
        ("x-dead-letter-exchange", text("")),
        ("x-dead-letter-routing-key", text("dead")),
    ];
    for (count, name) in (1..).zip(origins) {
        let (queue, mut client) = (broker.declare(name, true, &to_dead).await, broker.client());
        client.put(&queue, message(&count.to_string())).await;
        client.consume(&queue, 0).await;
        client.bodies(1).await;
        client.settle_all(Outcome::Reject);
        while ready(broker, &dead).await < count {}
    }
    dead
}

#[tokio::test(flavor = "multi_thread")]
async fn letters_of_one_key_go_back_up_to_one_that_stays_and_the_rest_counts_as_blocked() {
    let broker = Broker::new();
    let dead = keyed_letters(&broker, &["a", "a", "a", "b", "a", "b"]).await;
    for (from, dry_run, expected) in [
        (Some("a"), true, (6, 3, 1)),
        (Some("a"), false, (6, 3, 1)),
        (None, true, (3, 3, 0)),
        (None, false, (3, 3, 0)),
    ] {
        let selection = Selection {
            from: from.map(str::to_owned),
            limit: u64::MAX,
            dry_run,
            ..Selection::default()
        };
        let report = broker.queues.replay(&dead, &selection).await.unwrap();
        let found = (report.examined, report.replayed, report.blocked);
        assert_eq!(found, expected, "{selection:?}");
    }
    let mut client = broker.client();
    client.consume(&broker.find("a").unwrap(), 0).await;
    assert_eq!(client.bodies(4).await, ["1", "2", "3", "5"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_letter_stays_whose_queue_was_deleted_while_it_was_under_way() {
    let broker = Broker::new();
    for quorum in [false, true] {
        let name = if quorum { "quorum" } else { "classic" };
        let declare = async || {
            if quorum {
                broker.declare_quorum(name, &[]).await
            } else {
                broker.declare(name, true, &[]).await
            }
        };
        let dead = broker.declare(&format!("{name} dead"), true, &[]).await;
        broker.client().put(&dead, message("letter")).await;
        let deleted = declare().await;
        let delete = Command::DeleteQueue {
            vhost: "/".to_owned(),
            name: name.to_owned(),
        };
        broker.metadata.submit(delete).await.unwrap();
        declare().await;
        // Its host has heard of it.
        while broker.queues.stats(&deleted).await.is_ok() {}

        let mut replaying = Replaying::new(&broker.queues);
        let got = replaying.session.get(replaying.channel, &dead, false);
        let (delivery, _) = got.await.unwrap().unwrap();
        let letter = delivery.message.unpack();
        replaying.send(&deleted, letter, delivery.receipt);
        replaying.hear(0).await.unwrap();
        let report = &replaying.report;
        assert_eq!((report.replayed, report.refused), (0, 1), "{name}");
        assert_eq!(replaying.kept.len(), 1);
    }
}

/// A drop that owes the positions 0 to 3, and whose filter admits the letters of the queue `a`.
struct ResumedDrop(Mutex<Reservation>);

impl Supervisor for ResumedDrop {
    fn drops(&self) -> bool {
        true
    }

    fn moves_to(&self) -> Option<&Arc<Queue>> {
        None
    }

    fn admits(&self, letter: &Message) -> bool {
        origin(letter).is_none_or(|origin| &*origin.queue == "a")
    }

    fn chooses(&self, _: &Message) -> bool {
        true
    }

    fn reservation(&self) -> &Mutex<Reservation> {
        &self.0
    }

    fn store(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    fn goes_on(&self, _: &Report) -> bool {
        true
    }

    fn is_cancelled(&self) -> bool {
        false
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_resumed_drop_leaves_other_messages_at_its_stored_positions() {
    let broker = Broker::new();
    let dead = broker.declare("dead", true, &[]).await;
    let to_dead = [
        ("x-dead-letter-exchange", Value::String(String::new())),
        (
            "x-dead-letter-routing-key",
            Value::String("dead".to_owned()),
        ),
    ];
    let mut client = broker.client();
    client.put(&dead, message("no dead letter")).await;
    for (count, name) in (2..).zip(["a", "b"]) {
        let (queue, mut client) = (broker.declare(name, true, &to_dead).await, broker.client());
        client.put(&queue, message(name)).await;
        client.consume(&queue, 0).await;
        client.bodies(1).await;
        client.settle_all(Outcome::Reject);
        while ready(&broker, &dead).await < count {}
    }
    let job = ResumedDrop(Mutex::new(Reservation::new(4, 0, &[0, 1, 2, 3])));
    let selection = Selection {
        limit: u64::MAX,
        ..Selection::default()
    };
    let dropping = broker.queues.replay_under(&dead, &selection, Some(&job));
    assert_eq!(dropping.await.unwrap().replayed, 1);
    client.consume(&dead, 0).await;
    assert_eq!(client.bodies(2).await, ["no dead letter", "b"]);
}
