//! Fan-out through sessions, on a disk, over restarts.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::collections::BTreeMap;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use machine::metadata::image::Queue;
use machine::value::Value;

use crate::testing::{Broker, Client, message, transient};
use crate::{Message, Outcome};

fn body(number: usize, bytes: usize) -> String {
    number.to_string().repeat(bytes)[..bytes].to_owned()
}

async fn declare(broker: &Broker, count: usize) -> Vec<Arc<Queue>> {
    let mut queues = Vec::new();
    for number in 0..count {
        queues.push(broker.declare(&number.to_string(), true, &[]).await);
    }
    queues
}

/// Whether all are confirmed.
async fn fan_out(
    client: &mut Client,
    queues: &[Arc<Queue>],
    messages: impl Iterator<Item = Message>,
) -> bool {
    client.confirms.clear();
    let mut count = 0;
    for message in messages {
        count += 1;
        let channel = client.channel;
        client
            .session
            .publish(channel, Some(count), queues, message);
    }
    client.session.flush();
    client
        .hear(|client| client.confirms.len() as u64 == count)
        .await;
    client.confirms.values().all(|ack| *ack)
}

/// A name and the size of each file below `dir`, however many names it has.
fn files(dir: &Path) -> BTreeMap<u64, (PathBuf, u64)> {
    let mut found = BTreeMap::new();
    for entry in std::fs::read_dir(dir).unwrap().flatten() {
        match entry.metadata() {
            Ok(about) if about.is_dir() => found.append(&mut files(&entry.path())),
            Ok(about) => drop(found.insert(about.ino(), (entry.path(), about.len()))),
            Err(_removed) => {}
        }
    }
    found
}

fn stored_bytes(broker: &Broker) -> usize {
    let mut files = files(&broker.dir.path().join("queues"));
    files.retain(|_, (path, _)| !path.ends_with("reserve"));
    usize::try_from(files.values().map(|(_, bytes)| bytes).sum::<u64>()).unwrap()
}

async fn drain(broker: &Broker, queue: &Arc<Queue>, count: usize) -> Vec<String> {
    let mut client = broker.client();
    client.consume(queue, 0).await;
    let bodies = client.bodies(count).await;
    client.settle_all(Outcome::Ack);
    let stats = client.session.stats(queue).await.unwrap();
    assert_eq!((stats.ready, stats.unacked), (0, 0));
    bodies
}

#[tokio::test(flavor = "multi_thread")]
async fn a_body_is_on_the_disk_once_for_as_long_as_one_queue_needs_it() {
    let broker = Broker::new();
    let queues = declare(&broker, 5).await;
    // Of several files.
    let bodies: Vec<String> = (0..400).map(|number| body(number, 100_000)).collect();
    let messages = bodies.iter().map(|body| message(body));
    assert!(fan_out(&mut broker.client(), &queues, messages).await);
    let once = 40_000_000..41_000_000;
    assert!(
        once.contains(&stored_bytes(&broker)),
        "{}",
        stored_bytes(&broker)
    );
    assert!(drain(&broker, &queues[0], 400).await == bodies);
    let broker = broker.restart();
    let stats = broker.client().session.stats(&queues[1]).await.unwrap();
    assert_eq!((stats.ready, stats.ready_bytes), (400, 40_000_000));
    for queue in &queues[1..] {
        assert!(once.contains(&stored_bytes(&broker)));
        assert!(drain(&broker, queue, 400).await == bodies);
    }
    assert!(
        stored_bytes(&broker) < 1_000_000,
        "{}",
        stored_bytes(&broker)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn queues_of_another_broker_share_what_is_sent_to_each() {
    let (home, here) = Broker::pair().await;
    declare(&here, 4).await;
    let queues = declare(&home, 4).await;
    let bodies: Vec<String> = (0..2_000).map(|number| body(number, 2_000)).collect();
    let messages = bodies.iter().map(|body| message(body));
    assert!(fan_out(&mut here.client(), &queues, messages).await);
    assert!(stored_bytes(&home) < 5_000_000, "{}", stored_bytes(&home));
    assert!(drain(&home, &queues[3], 2_000).await == bodies);
}

#[tokio::test(flavor = "multi_thread")]
async fn small_and_transient_messages_keep_their_places_among_shared_ones() {
    let broker = Broker::new();
    let queues = declare(&broker, 2).await;
    let bodies = (0..3_000).map(|number| (number, body(number, [10, 300, 300][number % 3])));
    let messages = bodies.clone().map(|(number, body)| match number % 5 {
        0 => transient(&body),
        _ => message(&body),
    });
    assert!(fan_out(&mut broker.client(), &queues, messages).await);
    let kept = bodies.filter(|(number, _)| number % 5 != 0);
    let kept: Vec<String> = kept.map(|(_, body)| body).collect();
    let broker = broker.restart_cleanly();
    for queue in &queues {
        assert_eq!(drain(&broker, queue, kept.len()).await, kept);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_body_that_is_cut_off_or_changed_is_not_delivered_and_the_others_are() {
    let broker = Broker::new();
    let queues = declare(&broker, 2).await;
    let bodies: Vec<String> = (0..4).map(|number| body(number, 100_000)).collect();
    let messages = bodies.iter().map(|body| message(body));
    assert!(fan_out(&mut broker.client(), &queues, messages).await);
    let mut files = files(&broker.dir.path().join("queues")).into_values();
    let (path, _) = files.find(|(_, bytes)| *bytes == 400_000).unwrap();
    let file = std::fs::File::options().write(true).open(path).unwrap();
    file.write_all_at(b"x", 100_001).unwrap();
    file.set_len(399_999).unwrap();
    let broker = broker.restart();
    assert!(drain(&broker, &queues[0], 2).await == [bodies[0].clone(), bodies[2].clone()]);
}

#[tokio::test(flavor = "multi_thread")]
async fn queues_store_bodies_themselves_where_no_file_can_be_made() {
    let broker = Broker::new();
    let queues = declare(&broker, 2).await;
    std::fs::write(broker.dir.path().join("queues/shared"), "no directory").unwrap();
    let large = body(1, 100_000);
    assert!(fan_out(&mut broker.client(), &queues, [message(&large)].into_iter()).await);
    assert!(stored_bytes(&broker) > 200_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn drained_queues_let_go_of_a_file_that_gets_no_more() {
    let broker = Broker::new();
    let queues = declare(&broker, 2).await;
    let messages = std::iter::once(message(&body(1, 1_000_000)));
    assert!(fan_out(&mut broker.client(), &queues, messages).await);
    for queue in &queues {
        drain(&broker, queue, 1).await;
    }
    let gone = async {
        // Nobody tells of it.
        while stored_bytes(&broker) > 100_000 {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), gone)
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_that_refuses_messages_keeps_no_file_of_them() {
    let broker = Broker::new();
    let mut queues = declare(&broker, 1).await;
    let full = [
        ("x-max-length", Value::Int(1)),
        ("x-overflow", Value::String("reject-publish".to_owned())),
    ];
    queues.push(broker.declare("full", true, &full).await);
    let messages = (0..3).map(|number| message(&body(number, 100_000)));
    assert!(!fan_out(&mut broker.client(), &queues, messages).await);
    let own = files(&broker.dir.path().join(format!("queues/{}", queues[1].id)));
    assert!(own.values().map(|(_, bytes)| bytes).sum::<u64>() < 200_000);
}
