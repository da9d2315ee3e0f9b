#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::os::unix::fs::FileExt;
use std::sync::Arc;

use api::admin::SalvageOutcome;

use super::*;
use crate::testing::{Broker, message, text, transient};
use crate::{self as queue, Error, Outcome};

/// Changes a byte of the body `body` in the queue's log.
fn damage(broker: &Broker, queue: &Queue, body: &str) {
    let path = format!("queues/{}/{:020}.log", queue.id, 0);
    let path = broker.dir.path().join(path);
    let bytes = std::fs::read(&path).unwrap();
    let at = bytes.windows(body.len()).position(|w| w == body.as_bytes());
    let file = std::fs::File::options().write(true).open(path).unwrap();
    file.write_all_at(b"#", at.unwrap() as u64).unwrap();
}

/// Each message has a batch of its own.
async fn filled(broker: &Broker, bodies: &[&str]) -> Arc<Queue> {
    let queue = broker.declare("q", true, &[]).await;
    let mut client = broker.client();
    for body in bodies {
        assert!(client.put(&queue, message(body)).await);
    }
    queue
}

async fn drain(broker: &Broker, queue: &Arc<Queue>) -> Vec<String> {
    let (mut client, mut bodies) = (broker.client(), Vec::new());
    while let Some((delivery, _)) = client.get(queue).await {
        bodies.push(text(&delivery.message));
    }
    bodies
}

fn counts(salvaged: &Salvaged) -> (SalvageOutcome, u64, u64, u64) {
    let (min, max) = (salvaged.lost_min, salvaged.lost_max);
    (salvaged.outcome, salvaged.kept, min, max)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_that_cannot_be_opened_serves_what_is_intact() {
    let broker = Broker::new();
    let queue = filled(&broker, &["acked", "first", "second", "third"]).await;
    let mut client = broker.client();
    let (acked, _) = client.get(&queue).await.unwrap();
    client.session.settle([acked.receipt], Outcome::Ack);
    client.session.flush();
    client.session.stats(&queue).await.unwrap();
    drop(client);
    broker.queues.close();
    damage(&broker, &queue, "acked");
    damage(&broker, &queue, "second");
    let broker = broker.restart_cleanly();
    let stats = broker.queues.stats(&queue).await;
    assert!(matches!(stats, Err(Error::Crashed(_))), "{stats:?}");

    let salvaged = broker.queues.salvage(&queue).await.unwrap();
    assert_eq!(counts(&salvaged), (SalvageOutcome::Salvaged, 2, 0, 1));
    let ranges = salvaged.damaged.iter().map(|range| (range.from, range.to));
    assert_eq!(Vec::from_iter(ranges), [(0, 1), (2, 3)]);
    let again = broker.queues.salvage(&queue).await.unwrap();
    assert_eq!(counts(&again), (SalvageOutcome::SalvagedEarlier, 2, 0, 1));
    assert!(broker.client().put(&queue, message("new")).await);
    let broker = broker.restart();
    assert_eq!(drain(&broker, &queue).await, ["first", "third", "new"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_queue_keeps_what_memory_has_and_counts_its_losses() {
    let broker = Broker::new();
    let queue = filled(&broker, &["first", "second"]).await;
    // Those two are on the disk only from here on.
    let broker = broker.restart();
    let mut client = broker.client();
    assert!(client.put(&queue, message("cached")).await);
    assert!(client.put(&queue, message("last")).await);
    assert!(client.put(&queue, transient("transient")).await);
    damage(&broker, &queue, "first");
    damage(&broker, &queue, "cached");
    client.consume(&queue, 0).await;
    assert!(!client.put(&queue, message("refused")).await);

    let salvaged = broker.queues.salvage(&queue).await.unwrap();
    assert_eq!(counts(&salvaged), (SalvageOutcome::Salvaged, 4, 1, 1));
    let expected = ["second", "cached", "last", "transient"];
    assert_eq!(client.bodies(4).await, expected);
    drop(client);
    let broker = broker.restart();
    assert_eq!(drain(&broker, &queue).await, ["second", "cached", "last"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn any_broker_asks_the_home_and_damage_met_by_a_get_is_repaired() {
    let uncached = queue::Config {
        cache_bytes_max: 0,
        ..queue::Config::default()
    };
    let (home, other) = Broker::pair_with(uncached).await;
    let queue = filled(&home, &["first", "second"]).await;
    let salvaged = other.queues.salvage(&queue).await.unwrap();
    assert_eq!(salvaged.outcome, SalvageOutcome::InService);

    damage(&home, &queue, "first");
    let mut client = home.client();
    let got = client.session.get(client.channel, &queue, false).await;
    assert!(matches!(got, Err(Error::Crashed(_))));
    let salvaged = other.queues.salvage(&queue).await.unwrap();
    assert_eq!(counts(&salvaged), (SalvageOutcome::Salvaged, 1, 1, 1));
    assert_eq!(drain(&home, &queue).await, ["second"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn other_queues_and_other_failures_are_refused() {
    let broker = Broker::new();
    let quorum = broker.declare_quorum("quorum", &[]).await;
    let refused = broker.queues.salvage(&quorum).await;
    assert_eq!(refused, Err(SalvageError::NotClassic));

    let queue = broker.declare("q", true, &[]).await;
    broker.queues.stats(&queue).await.unwrap();
    let files = broker.dir.path().join(format!("queues/{}", queue.id));
    std::fs::write(files, "no directory").unwrap();
    assert!(!broker.client().put(&queue, message("refused")).await);
    let refused = broker.queues.salvage(&queue).await;
    assert!(matches!(refused, Err(SalvageError::Disk(_))), "{refused:?}");
}
