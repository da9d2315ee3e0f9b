//! A move step by step, with something happening between the steps.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::atomic::Ordering;

use broker_runtime::disk::Disk;
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::{Destination, QueueKind};
use machine::metadata::topology::deletion;
use machine::value::{Table, Value};

use super::*;
use crate::moving::testing::{ALL, HOME, TARGET, THIRD, Trio, eventually};
use crate::testing::{Client, message, text, transient};
use crate::{Ask, Message, Outcome};

fn attempt<'a>(trio: &'a Trio, queue: &'a Arc<Queue>) -> Attempt<'a> {
    let QueueKind::Classic { home } = queue.kind else {
        panic!("not classic");
    };
    let links = &*trio.brokers[usize::try_from(home.0).unwrap()].queues.links;
    Attempt {
        links,
        queue,
        home: OnDriver::new(links, queue),
        target: queue.moving_to.unwrap(),
    }
}

/// Everything but the commit, which it returns.
async fn prepare(trio: &Trio, queue: &Queue, to: usize) -> Command {
    let queue = trio.request(queue, Some(to)).await;
    attempt(trio, &queue).copy().await.unwrap();
    attempt(trio, &queue).hand_over().await.unwrap();
    moving::end_command(&queue, true)
}

async fn move_to(trio: &Trio, queue: &Queue, to: usize) {
    let switch = prepare(trio, queue, to).await;
    assert_eq!(trio.apply(&switch).await, Reply::Done);
}

fn numbers(range: Range<u32>) -> Vec<String> {
    range.map(|number| number.to_string()).collect()
}

fn send(client: &mut Client, queue: &Arc<Queue>, range: Range<u32>) {
    for body in numbers(range) {
        client.send(queue, message(&body));
    }
    client.session.flush();
}

async fn await_acks(client: &mut Client) {
    client.hear(|of| of.confirms.len() as u64 == of.seq).await;
    assert!(client.confirms.values().all(|ack| *ack));
}

/// A queue with the messages 0 to 9, and the client of [`THIRD`] that has published them.
async fn filled() -> (Trio, Arc<Queue>, Client) {
    let trio = Trio::new().await;
    let queue = trio.declare("q", &[]).await;
    let mut client = trio.brokers[THIRD].client();
    send(&mut client, &queue, 0..10);
    await_acks(&mut client).await;
    (trio, queue, client)
}

/// All ready messages, taken through a broker that was not told of anything in between.
async fn contents(trio: &Trio, queue: &Queue) -> Vec<String> {
    let queue = trio.brokers[THIRD].find(&queue.name).unwrap();
    let (mut client, mut bodies) = (trio.brokers[THIRD].client(), Vec::new());
    eventually(async || client.session.stats(&queue).await.is_ok()).await;
    while let Some((delivery, _)) = client.get(&queue).await {
        bodies.push(text(&delivery.message));
    }
    bodies
}

#[tokio::test(flavor = "multi_thread")]
async fn consumers_on_every_broker_keep_what_they_hold_and_go_on() {
    for at in ALL {
        let (trio, queue, _) = filled().await;
        let mut consumer = trio.brokers[at].client();
        consumer.consume(&queue, 3).await;
        let mut got = consumer.bodies(3).await;
        for (to, more) in [(TARGET, 3), (THIRD, 3), (HOME, 1)] {
            let switch = prepare(&trio, &queue, to).await;
            consumer.settle_all(Outcome::Ack);
            trio.apply(&switch).await;
            got.extend(consumer.bodies(more).await);
            assert!(consumer.deliveries.iter().all(|of| !of.redelivered));
            trio.await_files_only_on(Some(to), &queue).await;
        }
        assert_eq!(got, numbers(0..10));
        assert!(consumer.cancelled.is_empty());
        let stats = consumer.session.stats(&queue).await.unwrap();
        assert_eq!((stats.ready, stats.unacked, stats.consumers), (0, 1, 1));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn link_credit_goes_on_at_each_new_home() {
    for at in ALL {
        let (trio, queue, _) = filled().await;
        let mut client = trio.brokers[at].client();
        let link = client.link(&queue, false).await;
        assert_eq!(client.ask(link, 2, Ask::Echo).await, (2, 2, 8));
        for (to, limit) in [(TARGET, 4_u8), (THIRD, 7), (HOME, 9)] {
            let switch = prepare(&trio, &queue, to).await;
            client.session.grant(link, limit.into(), Ask::Drain);
            client.session.flush();
            trio.apply(&switch).await;
            let expected = (limit.into(), limit.into(), (10 - limit).into());
            assert_eq!(client.answer().await, expected);
            trio.await_files_only_on(Some(to), &queue).await;
        }
        assert_eq!(client.bodies(9).await, numbers(0..9));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_pauses_only_beside_live_traffic_and_a_hand_over_never() {
    for is_pinned in [false, true] {
        let (trio, queue, mut client) = filled().await;
        let background = trio.brokers[HOME].queues.links.background();
        if is_pinned {
            background.pin_lowest();
        }
        let body = "x".repeat(100_000);
        for _ in 0..25 {
            assert!(client.put(&queue, message(&body)).await);
        }
        let leaving = trio.request(&queue, Some(TARGET)).await;
        attempt(&trio, &leaving).copy().await.unwrap();
        let usage = background.usage(Kind::Rebalance);
        assert!(usage.bytes >= 2_500_000);
        assert_eq!(usage.paused > Duration::ZERO, is_pinned);

        for _ in 0..25 {
            assert!(client.put(&queue, message(&body)).await);
        }
        attempt(&trio, &leaving).hand_over().await.unwrap();
        assert_eq!(background.usage(Kind::Rebalance), usage);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_message_moves_and_the_persistent_ones_survive_a_restart_there() {
    let mut trio = Trio::new().await;
    let priorities = [("x-max-priority", Value::Int(5))];
    let queue = trio.declare("q", &priorities).await;
    let both = [queue.clone(), trio.declare("sharing", &[]).await];
    let mut client = trio.brokers[HOME].client();
    assert!(client.put(&queue, transient("in memory")).await);
    let shared = Vec::from_iter((0..300).map(|number| format!("{number:>8000}")));
    for body in &shared {
        client.seq += 1;
        let (channel, seq) = (client.channel, Some(client.seq));
        client.session.publish(channel, seq, &both, message(body));
    }
    let urgent = Message {
        priority: Some(5),
        ..message("urgent")
    };
    for message in [transient("on disk"), message("").delayed(3_600_000), urgent] {
        client.send(&queue, message);
    }
    client.session.flush();
    await_acks(&mut client).await;

    move_to(&trio, &queue, TARGET).await;
    trio.await_files_only_on(Some(TARGET), &queue).await;
    let mut all = [vec!["urgent".to_owned()], shared.clone()].concat();
    let persistent = all.clone();
    all.insert(1, "in memory".to_owned());
    all.push("on disk".to_owned());
    assert!(contents(&trio, &queue).await == all);
    assert!(contents(&trio, &both[1]).await == shared);
    trio.restart(TARGET, &[]).await;
    assert!(contents(&trio, &queue).await == persistent);
    assert_eq!(client.session.stats(&queue).await.unwrap().delayed, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn publishes_in_a_hand_over_wait_and_keep_their_order_whichever_broker_learns_last() {
    let orders = [[HOME, TARGET, THIRD], [THIRD, HOME, TARGET]];
    for (order, is_copied) in orders.into_iter().flat_map(|o| [(o, true), (o, false)]) {
        let (trio, queue, mut client) = filled().await;
        let moving = trio.request(&queue, Some(TARGET)).await;
        attempt(&trio, &moving).copy().await.unwrap();
        send(&mut client, &queue, 10..20);
        attempt(&trio, &moving).hand_over().await.unwrap();
        let end = moving::end_command(&moving, is_copied);
        for (broker, from) in order.into_iter().zip([20, 30, 40]) {
            send(&mut client, &queue, from..from + 10);
            trio.apply_at(&[broker], &end).await;
            // Gives a gate that opens too early the time to do so. A correct gate has no event to await.
            sleep(Duration::from_millis(50)).await;
        }
        send(&mut client, &trio.brokers[THIRD].find("q").unwrap(), 50..60);
        send(&mut client, &queue, 60..70);
        await_acks(&mut client).await;
        assert_eq!(contents(&trio, &queue).await, numbers(0..70));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_settled_or_purged_after_it_was_copied_does_not_come_back() {
    let (mut trio, queue, mut client) = filled().await;
    let moving = trio.request(&queue, Some(TARGET)).await;
    attempt(&trio, &moving).copy().await.unwrap();
    let (first, _) = client.get(&queue).await.unwrap();
    client.session.settle([first.receipt], Outcome::Ack);
    client.session.flush();
    assert_eq!(client.session.caller().purge(&queue).await, Ok(9));
    send(&mut client, &queue, 10..12);
    attempt(&trio, &moving).hand_over().await.unwrap();
    trio.apply(&moving::end_command(&moving, true)).await;
    await_acks(&mut client).await;
    trio.restart(TARGET, &[]).await;
    assert_eq!(contents(&trio, &queue).await, numbers(10..12));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancel_in_the_hand_over_leaves_the_queue_at_home_although_the_switch_comes_late() {
    let (trio, queue, mut client) = filled().await;
    let switch = prepare(&trio, &queue, TARGET).await;
    send(&mut client, &queue, 10..20);
    trio.request(&queue, None).await;
    await_acks(&mut client).await;
    trio.request(&queue, Some(TARGET)).await;
    assert!(matches!(trio.apply(&switch).await, Reply::Refused(_)));
    trio.await_files_only_on(Some(HOME), &queue).await;
    assert_eq!(contents(&trio, &queue).await, numbers(0..20));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_before_the_switch_leaves_the_queue_at_home() {
    for restarted in [HOME, TARGET] {
        let (mut trio, queue, _) = filled().await;
        let switch = prepare(&trio, &queue, TARGET).await;
        trio.restart(restarted, &[]).await;
        assert!(matches!(trio.apply(&switch).await, Reply::Refused(_)));
        trio.await_files_only_on(Some(HOME), &queue).await;
        assert_eq!(contents(&trio, &queue).await, numbers(0..10));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broker_that_stops_before_it_learns_of_the_switch_obeys_it_at_its_start() {
    for (restarted, other) in [(HOME, TARGET), (TARGET, HOME)] {
        let (mut trio, queue, _) = filled().await;
        let switch = prepare(&trio, &queue, TARGET).await;
        trio.apply_at(&[other, THIRD], &switch).await;
        trio.restart(restarted, &[switch]).await;
        trio.await_files_only_on(Some(TARGET), &queue).await;
        assert_eq!(contents(&trio, &queue).await, numbers(0..10));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_goes_on_when_the_former_home_stops_right_after_the_switch() {
    let (mut trio, queue, mut client) = filled().await;
    client.consume(&queue, 5).await;
    client.bodies(5).await;
    let switch = prepare(&trio, &queue, TARGET).await;
    client.settle_all(Outcome::Ack);
    trio.disconnect(HOME);
    trio.apply_at(&[TARGET, THIRD], &switch).await;
    trio.restart(HOME, &[switch]).await;
    client
        .hear(|of| of.deliveries.len() == 5 || !of.cancelled.is_empty())
        .await;
    assert_eq!(client.bodies(0).await, numbers(5..10));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deletion_in_the_hand_over_cancels_the_consumers_and_leaves_no_files() {
    for has_switched in [false, true] {
        let (trio, queue, mut client) = filled().await;
        client.consume(&queue, 1).await;
        let switch = prepare(&trio, &queue, TARGET).await;
        let delete = deletion::command(&trio.brokers[HOME].metadata.image(), &queue);
        if has_switched {
            trio.apply(&switch).await;
        }
        trio.apply(&delete).await;
        client.hear(|of| !of.cancelled.is_empty()).await;
        trio.await_files_only_on(None, &queue).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broker_that_has_missed_the_move_gets_no_confirm_from_the_former_home() {
    let (trio, queue, mut client) = filled().await;
    // The home does not ask a broker that it cannot reach.
    let moving = trio.request(&queue, Some(TARGET)).await;
    let attempt = attempt(&trio, &moving);
    attempt.copy().await.unwrap();
    attempt.home.freeze().await.unwrap();
    assert!(!client.put(&queue, message("frozen")).await);
    attempt.send_rest().await.unwrap();
    let switch = moving::end_command(&moving, true);
    trio.apply_at(&[HOME, TARGET], &switch).await;
    assert!(!client.put(&queue, message("moved")).await);
    trio.apply_at(&[THIRD], &switch).await;
    eventually(async || client.session.stats(&queue).await.is_ok()).await;
    assert!(client.put(&queue, message("10")).await);
    assert_eq!(contents(&trio, &queue).await, numbers(0..11));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_acknowledgement_that_reaches_the_frozen_queue_fails_the_attempt_and_counts() {
    let (trio, queue, mut client) = filled().await;
    client.consume(&queue, 1).await;
    client.bodies(1).await;
    let moving = trio.request(&queue, Some(TARGET)).await;
    let attempt = attempt(&trio, &moving);
    attempt.copy().await.unwrap();
    attempt.home.freeze().await.unwrap();
    client.settle_all(Outcome::Ack);
    client.session.stats(&queue).await.unwrap();
    let checked = attempt.home.check_undisturbed().await;
    assert!(matches!(checked, Err(MoveError::Disturbed)));
    trio.apply(&moving::end_command(&moving, false)).await;
    assert_eq!(client.bodies(1).await, ["1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_target_without_room_refuses_the_copy_and_keeps_nothing() {
    let (trio, queue, mut client) = filled().await;
    let moving = trio.request(&queue, Some(TARGET)).await;
    let attempt = attempt(&trio, &moving);
    attempt.copy().await.unwrap();
    assert!(trio.has_files(TARGET, &queue));
    let target = &trio.brokers[TARGET];
    let free = Disk::holding(target.dir.path()).unwrap().free_bytes;
    let limit = target.queues.links.disk_free_bytes_min();
    limit.store(free / 4 * 3, Ordering::Relaxed);
    send(&mut client, &queue, 10..11);
    let error = attempt.hand_over().await.unwrap_err().to_string();
    assert!(error.starts_with("broker 1 says: the disk has"), "{error}");
    assert!(!trio.has_files(TARGET, &queue));
    trio.apply(&moving::end_command(&moving, false)).await;
    assert_eq!(contents(&trio, &queue).await, numbers(0..11));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_letter_that_its_destination_refuses_is_sent_by_the_new_home() {
    let mut trio = Trio::new().await;
    let word = |word: &str| Value::String(word.to_owned());
    let full = [
        ("x-max-length", Value::Int(0)),
        ("x-overflow", word("reject-publish")),
    ];
    let letters = trio.declare("letters", &full).await;
    trio.apply(&Command::Bind {
        vhost: "/".to_owned(),
        source: "amq.fanout".to_owned(),
        destination: Destination::Queue("letters".into()),
        routing_key: String::new(),
        arguments: Table::new(),
    })
    .await;
    let dying = [
        ("x-message-ttl", Value::Int(0)),
        ("x-dead-letter-exchange", word("amq.fanout")),
    ];
    let queue = trio.declare("q", &dying).await;
    assert!(trio.brokers[HOME].client().put(&queue, message("m")).await);
    move_to(&trio, &queue, TARGET).await;
    trio.restart(HOME, &[]).await;
    trio.apply(&Command::OverrideQueue {
        vhost: "/".to_owned(),
        name: "letters".to_owned(),
        id: letters.id,
        overrides: [("x-max-length".to_owned(), Value::Void)].into(),
    })
    .await;
    let mut client = trio.brokers[HOME].client();
    client.consume(&letters, 1).await;
    assert_eq!(client.bodies(1).await, ["m"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn damage_that_the_copy_finds_can_be_salvaged_and_the_queue_then_moves() {
    let trio = Trio::new().await;
    let queue = trio.declare("q", &[]).await;
    let mut client = trio.brokers[HOME].client();
    for number in 0..100 {
        assert!(
            client
                .put(&queue, message(&format!("{number:>8000}")))
                .await
        );
    }
    let dir = trio.brokers[HOME].dir.path().join("queues");
    let files = std::fs::read_dir(dir.join(queue.id.to_string())).unwrap();
    let mut paths = files.map(|file| file.unwrap().path());
    let segment = paths.find(|path| path.extension() == Some("log".as_ref()));
    let segment = std::fs::File::options().write(true).open(segment.unwrap());
    segment.unwrap().write_all_at(b"damage", 400_000).unwrap();

    let moving = trio.request(&queue, Some(TARGET)).await;
    let copied = attempt(&trio, &moving).copy().await;
    assert!(matches!(copied, Err(MoveError::OutOfService)), "{copied:?}");
    trio.request(&queue, None).await;
    let salvaged = trio.brokers[HOME].queues.salvage(&queue).await.unwrap();
    assert_eq!((salvaged.kept, salvaged.lost_max), (99, 1));
    move_to(&trio, &queue, TARGET).await;
    assert_eq!(contents(&trio, &queue).await.len(), 99);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_is_cancelled_when_the_home_is_lost_before_the_switch() {
    let (mut trio, queue, mut client) = filled().await;
    client.consume(&queue, 1).await;
    client.bodies(1).await;
    prepare(&trio, &queue, TARGET).await;
    trio.restart(HOME, &[]).await;
    client.hear(|of| !of.cancelled.is_empty()).await;
    assert_eq!(contents(&trio, &queue).await, numbers(0..10));
}
