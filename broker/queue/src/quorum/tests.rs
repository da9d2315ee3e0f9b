//! Quorum queues through sessions, over groups of one that live in memory.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

mod abandoned;
mod annotated;
mod backlog;
mod closed;
mod dumped;
mod held;
mod members;
mod reclaiming;
mod restored;
mod retained;

use std::io::Cursor;
use std::time::Duration;

use bytes::Bytes;
use machine::metadata::command::Command as Metadata;
use machine::metadata::image::{Image, QueueKind};
use machine::metadata::policy::{ApplyTo, Author, Policy};
use machine::value::{Table, Value};

use super::command::{Origin, encode_batch, superseding};
use super::*;
use crate::codec;
use crate::policies::Policies;
use crate::protocol::{
    Op, Outcome as Ends, Reply, Request, Response, Resume, SessionKey, response,
};
use crate::testing::{Broker, message, text};
use crate::{self as queue, ConsumeRequest, Outcome};

/// Applies an entry whose commands this build knows.
fn apply(shard: &mut Shard, entry: &Entry) -> Vec<Bytes> {
    shard.apply(entry).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_published_is_delivered_in_order_and_acked() {
    let broker = Broker::new();
    let queue = broker.declare_quorum("q", &[]).await;
    let mut client = broker.client();
    for number in 0..500 {
        client.send(&queue, message(&number.to_string()));
    }
    client.session.flush();
    client.hear(|client| client.confirms.len() == 500).await;
    assert!(client.confirms.values().all(|ack| *ack));
    client.consume(&queue, 0).await;
    let expected: Vec<String> = (0..500).map(|number| number.to_string()).collect();
    assert_eq!(client.bodies(500).await, expected);
    client.settle_all(Outcome::Ack);
    let stats = client.session.stats(&queue).await.unwrap();
    assert_eq!((stats.ready, stats.unacked, stats.consumers), (0, 0, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn poison_message_is_dead_lettered_after_its_limit() {
    let broker = Broker::new();
    let dead = broker.declare("dead", true, &[]).await;
    let arguments = [
        ("x-delivery-limit", Value::Int(2)),
        ("x-dead-letter-exchange", Value::String(String::new())),
        (
            "x-dead-letter-routing-key",
            Value::String("dead".to_owned()),
        ),
    ];
    let queue = broker.declare_quorum("q", &arguments).await;
    let mut client = broker.client();
    client.put(&queue, message("poison")).await;
    client.consume(&queue, 1).await;
    for count in [0, 1, 2] {
        assert_eq!(client.bodies(1).await, ["poison"]);
        assert_eq!(client.deliveries[0].delivery_count, count);
        client.settle_all(Outcome::Fail);
    }
    let mut other = broker.client();
    other.consume(&dead, 1).await;
    assert_eq!(other.bodies(1).await, ["poison"]);
    let headers = other.deliveries[0]
        .message
        .unpack()
        .deaths
        .unwrap()
        .headers();
    let reason = Value::String("delivery_limit".to_owned());
    assert_eq!(headers["x-last-death-reason"], reason);
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_expire_without_anyone_asking() {
    let broker = Broker::new();
    let dead = broker.declare("dead", true, &[]).await;
    let arguments = [
        ("x-message-ttl", Value::Int(5)),
        ("x-dead-letter-exchange", Value::String(String::new())),
        (
            "x-dead-letter-routing-key",
            Value::String("dead".to_owned()),
        ),
    ];
    let queue = broker.declare_quorum("q", &arguments).await;
    let mut client = broker.client();
    client.put(&queue, message("old")).await;
    client.consume(&dead, 1).await;
    assert_eq!(client.bodies(1).await, ["old"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_that_no_leader_can_read_is_refused_and_holds_up_nobody() {
    let broker = Broker::new();
    let queue = broker.declare_quorum("q", &[]).await;
    let QueueKind::Quorum { shard } = queue.kind else {
        panic!("it is a quorum queue");
    };
    let links = &broker.queues.links;
    let reply = links.command(shard, Bytes::from_static(b"\xff")).await;
    assert_eq!(reply, None);
    assert!(broker.client().put(&queue, message("next")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn get_and_channel_close_work_as_on_classic_queues() {
    let broker = Broker::new();
    let queue = broker.declare_quorum("q", &[]).await;
    let mut client = broker.client();
    for body in ["1", "2"] {
        client.put(&queue, message(body)).await;
    }
    let (got, left) = client.get(&queue).await.unwrap();
    assert_eq!((text(&got.message).as_str(), left), ("1", 1));
    let channel = client.channel;
    client.session.close_channel(channel);
    let mut other = broker.client();
    other.consume(&queue, 0).await;
    assert_eq!(other.bodies(2).await, ["1", "2"]);
    assert!(other.deliveries[0].redelivered);
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_queue_cancels_its_consumers() {
    let broker = Broker::new();
    let queue = broker.declare_quorum("q", &[]).await;
    let mut client = broker.client();
    let consumer = client.consume(&queue, 0).await;
    let delete = Metadata::DeleteQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
    };
    broker.metadata.submit(delete).await.unwrap();
    client.hear(|client| !client.cancelled.is_empty()).await;
    assert_eq!(client.cancelled, [(consumer, false)]);
    let missing = client.session.get(client.channel, &queue, true).await;
    assert_eq!(missing.unwrap_err(), queue::Error::NotFound("q".into()));
}

#[tokio::test(flavor = "multi_thread")]
async fn publishes_that_do_not_fit_one_command_are_split_and_too_large_ones_refused() {
    let broker = Broker::with_commands_of(4_096);
    let queue = broker.declare_quorum("q", &[]).await;
    let mut client = broker.client();
    let body = |letter: &str, len| message(&letter.repeat(len));
    for letter in ["a", "b", "c", "d", "e"] {
        client.send(&queue, body(letter, 1_500));
    }
    let too_large = client.send(&queue, body("x", 4_096));
    let last = client.send(&queue, body("f", 1));
    client.session.flush();
    client.hear(|client| client.confirms.len() == 7).await;
    for (seq, ack) in &client.confirms {
        assert_eq!(*ack, *seq != too_large, "{seq}");
    }
    assert!(client.confirms[&last]);
    client.consume(&queue, 0).await;
    let bodies = client.bodies(6).await;
    let order: String = bodies.iter().map(|body| &body[..1]).collect();
    assert_eq!(order, "abcdef");
}

// === the replicated machine by itself ===

fn shard(broker: &Broker) -> Shard {
    let dir = uuid::Uuid::new_v4().to_string();
    shard_in(broker, &dir)
}

/// Its bodies are in `dir` below that of the broker.
fn shard_in(broker: &Broker, dir: &str) -> Shard {
    let dir = broker.dir.path().join(dir);
    let links = Arc::new(Links::new(
        BrokerId(1),
        queue::Config::default(),
        Some(broker.metadata.clone()),
    ));
    Shard::new(ShardId(0), links, Metrics::default(), Arc::default(), dir)
}

fn entry(index: u64, commands: Vec<Bytes>) -> Entry {
    Entry {
        index,
        term: 1,
        now_ms: 1_000 + i64::try_from(index).unwrap(),
        commands,
        leading: false,
        is_recovered: false,
    }
}

fn declare() -> Bytes {
    Command::Declare {
        queue: 7,
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        arguments: Table::new(),
    }
    .encode()
}

fn batch(boot: u64, seq: u64, ops: Vec<Op>) -> Bytes {
    let origin = Origin {
        broker: BrokerId(2),
        boot,
        seq,
    };
    let requests = ops.into_iter().map(|op| Request { queue: 7, op });
    encode_batch(origin, &vec![(5, requests.collect())])
}

fn publish(publish: u64) -> Op {
    Op::Publish {
        first: publish,
        messages: (&message(&publish.to_string())).into(),
        copies: None,
    }
}

fn consume(consumer: u32, prefetch: u32) -> Op {
    let resume = Resume {
        consumer,
        holding: false,
        no_ack: false,
        exclusive: false,
        prefetch,
        priority: 0,
        token: 0,
        timeout_ms: None,
        credit: None,
    };
    Op::Consume(resume, 1)
}

#[tokio::test(flavor = "multi_thread")]
async fn publishes_have_the_same_effect_in_one_pack_and_each_by_itself() {
    let broker = Broker::new();
    let states = [40, 1].map(|together| {
        let arguments = [
            ("x-max-length", Value::Int(5)),
            ("x-dead-letter-exchange", Value::String("dead".to_owned())),
        ];
        let declare = Command::Declare {
            queue: 7,
            vhost: "/".to_owned(),
            name: "q".to_owned(),
            arguments: arguments
                .map(|(name, value)| (name.to_owned(), value))
                .into(),
        };
        let origin = Origin {
            broker: BrokerId(2),
            boot: 1,
            seq: 2,
        };
        let requests: Vec<_> = (1..=40)
            .map(|n| Request {
                queue: 7,
                op: publish(n),
            })
            .collect();
        let batches = requests.chunks(together).map(|part| (5, part.to_vec()));
        let commands = vec![
            Command::Adopt { level: 5 }.encode(),
            declare.encode(),
            batch(1, 1, vec![consume(1, 3)]),
            encode_batch(origin, &batches.collect()),
        ];
        let mut shard = shard(&broker);
        let replies = shard.apply(&entry(1, commands)).unwrap();
        assert_eq!((counts(&shard), shard.state.letters.len()), ((5, 3), 32));
        (replies, bytes_of(&shard))
    });
    assert_eq!(states[0], states[1]);
}

fn counts(shard: &Shard) -> (u64, u64) {
    let machine = &shard.state.queues[&7].machine;
    (machine.ready_len(), machine.unacked_len())
}

/// Its snapshot as another broker gets it.
pub(super) fn bytes_of(shard: &Shard) -> Vec<u8> {
    let Completion(complete) = shard.completion().unwrap();
    let mut whole = Vec::new();
    complete(&mut own_snapshot(shard).as_slice(), &mut whole).unwrap();
    whole
}

fn own_snapshot(shard: &Shard) -> Vec<u8> {
    let mut bytes = Vec::new();
    StateMachine::snapshot(shard)(&mut bytes).unwrap();
    bytes
}

#[tokio::test]
async fn a_batch_sent_twice_has_its_effect_once() {
    let broker = Broker::new();
    let mut shard = shard(&broker);
    apply(&mut shard, &entry(1, vec![declare()]));
    let sent = batch(1, 1, vec![publish(1), publish(2)]);
    let first = apply(&mut shard, &entry(2, vec![sent.clone()]));
    let again = apply(&mut shard, &entry(3, vec![sent]));
    assert_eq!(first, again);
    assert_eq!(counts(&shard), (2, 0));
}

#[tokio::test]
async fn a_batch_of_a_life_that_is_over_has_no_effect() {
    let broker = Broker::new();
    let mut shard = shard(&broker);
    let adopt = Command::Adopt { level: 4 }.encode();
    apply(&mut shard, &entry(1, vec![adopt, declare()]));
    apply(&mut shard, &entry(2, vec![batch(2, 1, vec![publish(1)])]));
    let late = apply(&mut shard, &entry(3, vec![batch(1, 1, vec![publish(1)])]));
    assert_eq!(superseding(late[0].slice(1..)), Some(2));
    assert_eq!(counts(&shard), (1, 0));
    // Of a build that drew its boots.
    let drawn = batch(u64::MAX, 1, vec![publish(2)]);
    apply(&mut shard, &entry(4, vec![drawn]));
    apply(&mut shard, &entry(5, vec![batch(3, 1, vec![publish(3)])]));
    assert_eq!(counts(&shard), (3, 0));
}

#[tokio::test]
async fn figures_show_that_the_last_consumer_went_with_its_broker() {
    let broker = Broker::new();
    let mut shard = shard(&broker);
    let mut lead = |index, commands| {
        let entry = Entry {
            leading: true,
            ..entry(index, commands)
        };
        apply(&mut shard, &entry);
        let stats = shard.metrics.figures_of("/", "q").unwrap().stats;
        (stats.ready, stats.unacked, stats.consumers)
    };
    let taken = batch(1, 1, vec![publish(1), consume(1, 1)]);
    assert_eq!(lead(1, vec![declare(), taken]), (0, 1, 1));
    assert_eq!(lead(2, vec![batch(2, 1, Vec::new())]), (1, 0, 0));
}

#[tokio::test]
async fn restored_snapshot_goes_on_as_the_original() {
    let broker = Broker::new();
    let mut original = shard(&broker);
    apply(&mut original, &entry(1, vec![declare()]));
    let ops = vec![publish(1), publish(2), publish(3), consume(1, 2)];
    apply(&mut original, &entry(2, vec![batch(1, 1, ops)]));
    let bytes = bytes_of(&original);
    let mut restored = shard(&broker);
    restored.restore(&mut Cursor::new(&bytes)).unwrap();
    assert_eq!(bytes_of(&restored), bytes);
    let settle = Op::Settle {
        consumer: 1,
        positions: vec![1, 0],
        outcome: Ends::Requeue,
    };
    for shard in [&mut original, &mut restored] {
        apply(
            shard,
            &entry(3, vec![batch(1, 2, vec![settle.clone(), publish(4)])]),
        );
    }
    assert_eq!(bytes_of(&restored), bytes_of(&original));
    for cut in (0..bytes.len()).step_by(7) {
        assert!(
            shard(&broker)
                .restore(&mut Cursor::new(&bytes[..cut]))
                .is_err()
        );
    }
}

#[tokio::test]
async fn a_backlog_of_several_chunks_is_restored_whole() {
    let broker = Broker::new();
    let mut original = shard(&broker);
    let adopt = Command::Adopt { level: 4 }.encode();
    let publishes = batch(1, 1, (1..=40_000).map(publish).collect());
    apply(&mut original, &entry(1, vec![adopt, declare(), publishes]));
    let mut restored = shard(&broker);
    restored
        .restore(&mut bytes_of(&original).as_slice())
        .unwrap();
    assert_eq!(counts(&restored), (40_000, 0));
    assert!(restored.state.queues[&7].machine == original.state.queues[&7].machine);
}

fn bodies(replies: Vec<Bytes>) -> Vec<String> {
    let got = responses(replies)
        .into_iter()
        .map(|response| match response {
            Response::Called {
                reply: Reply::Got(Some((delivered, _))),
                ..
            } => text(&delivered.message),
            other => panic!("expected a message, got {other:?}"),
        });
    got.collect()
}

fn get(call: u64) -> Op {
    Op::Get {
        consumer: 9,
        call,
        no_ack: true,
    }
}

#[tokio::test]
async fn after_a_restart_bodies_are_read_from_where_the_snapshot_has_left_them() {
    let broker = Broker::new();
    let adopt = Command::Adopt { level: 4 }.encode();
    let mut before = shard_in(&broker, "bodies");
    apply(&mut before, &entry(1, vec![adopt, declare()]));
    apply(
        &mut before,
        &entry(2, vec![batch(1, 1, (1..=900).map(publish).collect())]),
    );
    let first = apply(&mut before, &entry(3, vec![batch(1, 2, vec![get(1)])]));
    assert_eq!(bodies(first), ["1"]);
    let snapshot = own_snapshot(&before);
    drop(before);

    let mut after = shard_in(&broker, "bodies");
    after.restore(&mut snapshot.as_slice()).unwrap();
    assert_eq!(after.state.bodies.len(), 0);
    let since = batch(1, 3, vec![publish(901)]);
    apply(&mut after, &entry(4, vec![since]));
    let gets = (2..=901).map(get).collect();
    let rest = bodies(apply(&mut after, &entry(5, vec![batch(1, 4, gets)])));
    let expected: Vec<String> = (2..=901).map(|number: u64| number.to_string()).collect();
    assert_eq!(rest, expected);
    // What nobody needs goes, one snapshot later.
    own_snapshot(&after);
    after.snapshot_ended(true);
    own_snapshot(&after);
    assert_eq!(bytes_of(&after), bytes_of(&after));
}

#[tokio::test]
async fn a_member_that_has_lost_bodies_answers_nothing_more() {
    let broker = Broker::new();
    let adopt = Command::Adopt { level: 4 }.encode();
    let mut before = shard_in(&broker, "bodies");
    apply(&mut before, &entry(1, vec![adopt, declare()]));
    apply(&mut before, &entry(2, vec![batch(1, 1, vec![publish(1)])]));
    let snapshot = own_snapshot(&before);
    let mut after = shard_in(&broker, "others");
    after.restore(&mut snapshot.as_slice()).unwrap();
    let stuck = after.apply(&entry(3, vec![batch(1, 2, vec![get(1)])]));
    assert!(matches!(stuck, Err(Stuck::Damaged(_))), "{stuck:?}");
}

#[tokio::test]
async fn a_broker_that_starts_anew_has_lost_its_consumers() {
    let broker = Broker::new();
    let mut shard = shard(&broker);
    apply(&mut shard, &entry(1, vec![declare()]));
    apply(
        &mut shard,
        &entry(2, vec![batch(1, 1, vec![publish(1), consume(1, 1)])]),
    );
    assert_eq!(counts(&shard), (0, 1));
    apply(&mut shard, &entry(3, vec![batch(2, 1, vec![])]));
    assert_eq!(counts(&shard), (1, 0));
}

#[tokio::test]
async fn a_connection_or_a_broker_that_ends_gives_a_message_back_once() {
    let broker = Broker::new();
    let mut shard = shard(&broker);
    let adopt = Command::Adopt { level: 4 }.encode();
    apply(&mut shard, &entry(1, vec![adopt, declare()]));
    // More than the delivery limit.
    let consumers = || (1..=30).map(|consumer| consume(consumer, 1));
    let leave = (1..=30).map(|consumer| Op::Leave { consumer });
    let ops = consumers().chain([publish(1)]).chain(leave);
    let ops = ops.chain(consumers()).collect();
    apply(&mut shard, &entry(2, vec![batch(1, 1, ops)]));
    let got = apply(&mut shard, &entry(3, vec![batch(2, 1, vec![get(1)])]));
    match responses(got).as_slice() {
        [
            Response::Called {
                reply: Reply::Got(Some((delivered, _))),
                ..
            },
        ] => assert_eq!(delivered.delivery_count, 2),
        other => panic!("expected the message, got {other:?}"),
    }
}

#[tokio::test]
async fn resumed_consumer_keeps_what_it_holds_and_gets_the_rest_again() {
    let broker = Broker::new();
    let mut shard = shard(&broker);
    apply(&mut shard, &entry(1, vec![declare()]));
    let ops = vec![publish(1), publish(2), publish(3), consume(1, 3)];
    apply(&mut shard, &entry(2, vec![batch(1, 1, ops)]));
    let Op::Consume(resume, _) = consume(1, 3) else {
        unreachable!();
    };
    shard.leading = true;
    apply(
        &mut shard,
        &entry(3, vec![batch(1, 2, vec![Op::Resume(resume, vec![1])])]),
    );
    let machine = &shard.state.queues[&7].machine;
    assert_eq!((machine.ready_len(), machine.unacked_len()), (0, 3));
    assert_eq!(machine.consumer_count(), 1);
}

#[tokio::test]
async fn malformed_commands_change_nothing() {
    let broker = Broker::new();
    let mut shard = shard(&broker);
    apply(&mut shard, &entry(1, vec![declare()]));
    let before = bytes_of(&shard);
    let whole = batch(1, 1, vec![publish(1)]);
    for cut in 0..whole.len() {
        let refused = shard.apply(&entry(2, vec![whole.slice(..cut)]));
        assert!(refused.is_err(), "cut at {cut}");
    }
    assert_eq!(bytes_of(&shard), before);
}

#[tokio::test]
async fn publish_to_a_queue_that_the_shard_never_had_is_refused() {
    let broker = Broker::new();
    let mut shard = shard(&broker);
    let replies = apply(&mut shard, &entry(1, vec![batch(1, 1, vec![publish(1)])]));
    assert_eq!(
        responses(replies),
        [Response::Refused {
            publishes: vec![1],
            by: None
        }]
    );
}

#[tokio::test]
async fn publish_to_a_deleted_queue_is_confirmed_after_a_snapshot_too() {
    let broker = Broker::new();
    let mut original = shard(&broker);
    let remove = Command::Remove { queue: 7 }.encode();
    apply(&mut original, &entry(1, vec![declare(), remove]));
    let mut restored = shard(&broker);
    let bytes = bytes_of(&original);
    restored.restore(&mut Cursor::new(&bytes)).unwrap();
    for shard in [&mut original, &mut restored] {
        let replies = apply(shard, &entry(2, vec![batch(1, 1, vec![publish(1)])]));
        assert_eq!(
            responses(replies),
            [Response::Confirmed { publishes: vec![1] }]
        );
    }
}

/// Of the one session in the reply to one batch.
fn responses(replies: Vec<Bytes>) -> Vec<Response> {
    let mut reply = replies.into_iter().next().unwrap();
    assert_eq!(codec::count(&mut reply).unwrap(), 1);
    SessionKey::read(&mut reply).unwrap();
    response::responses(&mut reply).unwrap()
}

fn queue(id: u64) -> Arc<Queue> {
    Arc::new(Queue {
        vhost: "/".into(),
        name: "q".into(),
        id,
        kind: QueueKind::Quorum { shard: ShardId(0) },
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: Arc::default(),
        overrides: None,
        moving_to: None,
        converting_to: None,
        move_attempt: 0,
    })
}

#[tokio::test]
async fn a_dead_letter_is_kept_until_it_is_safe_elsewhere() {
    let broker = Broker::new();
    let mut original = shard(&broker);
    let adopt = Command::Adopt { level: 4 }.encode();
    let limit = [("x-delivery-limit".to_owned(), Value::Int(0))].into();
    let declare = Command::Declare {
        queue: 7,
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        arguments: limit,
    };
    apply(&mut original, &entry(1, vec![adopt, declare.encode()]));
    let returned = Op::Settle {
        consumer: 1,
        positions: vec![0],
        outcome: Ends::Fail,
    };
    let ops = vec![consume(1, 1), publish(1), returned];
    apply(&mut original, &entry(2, vec![batch(1, 1, ops)]));
    assert_eq!(counts(&original), (0, 0));
    let mut restored = shard(&broker);
    restored
        .restore(&mut Cursor::new(&bytes_of(&original)))
        .unwrap();
    for shard in [&mut original, &mut restored] {
        assert_eq!(
            (shard.state.letters.len(), shard.state.bodies.len()),
            (1, 1)
        );
        let positions = vec![0];
        apply(
            shard,
            &entry(3, vec![Command::Buried { positions }.encode()]),
        );
        assert_eq!(
            (shard.state.letters.len(), shard.state.bodies.len()),
            (0, 0)
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn who_keeps_a_delivery_for_too_long_loses_it_and_hears_so() {
    let broker = Broker::new();
    let timeout = [("x-consumer-timeout", Value::Int(100))];
    let queue = broker.declare_quorum("q", &timeout).await;
    let (mut late, mut other) = (broker.client(), broker.client());
    late.put(&queue, message("kept")).await;
    let consumer = late.consume(&queue, 1).await;
    late.bodies(1).await;
    late.hear(|client| !client.late.is_empty()).await;
    assert_eq!(late.late, [consumer]);
    other.consume(&queue, 1).await;
    other.bodies(1).await;
    let again = &other.deliveries[0];
    assert_eq!((again.delivery_count, again.acquired_count), (0, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_may_say_itself_for_how_long_it_keeps_a_delivery() {
    let broker = Broker::new();
    let queue = broker.declare_quorum("q", &[]).await;
    let mut client = broker.client();
    client.put(&queue, message("kept")).await;
    let request = ConsumeRequest {
        channel: client.channel,
        queue: queue.clone(),
        no_ack: false,
        exclusive: false,
        prefetch: 1,
        priority: 0,
        timeout_ms: Some(100),
    };
    let consumer = client.session.consume(request).await.unwrap();
    client.hear(|client| !client.late.is_empty()).await;
    assert_eq!(client.late, [consumer]);
    assert_eq!(client.session.stats(&queue).await.unwrap().ready, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_policy_holds_from_the_moment_that_it_is_set() {
    let broker = Broker::new();
    for quorum in [false, true] {
        let queue = if quorum {
            broker.declare_quorum("q2", &[]).await
        } else {
            broker.declare("q1", true, &[]).await
        };
        let mut client = broker.client();
        for body in ["1", "2", "3"] {
            client.put(&queue, message(body)).await;
        }
        let set = Metadata::SetPolicy {
            vhost: "/".to_owned(),
            author: Author::User,
            policy: Policy {
                name: "short".into(),
                pattern: "^q".into(),
                apply_to: ApplyTo::Queues,
                priority: 0,
                definition: [("max-length".to_owned(), Value::Int(1))].into(),
            },
        };
        broker.metadata.submit(set).await.unwrap();
        while client.session.stats(&queue).await.unwrap().ready != 1 {}
        client.put(&queue, message("4")).await;
        assert_eq!(text(&client.get(&queue).await.unwrap().0.message), "4");
        let clear = Metadata::ClearPolicy {
            vhost: "/".to_owned(),
            author: Author::User,
            name: "short".to_owned(),
        };
        broker.metadata.submit(clear).await.unwrap();
        let mut ready = 0;
        while ready < 2 {
            client.put(&queue, message("more")).await;
            ready = client.session.stats(&queue).await.unwrap().ready;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_publish_waits_for_a_majority_no_longer_than_it_may() {
    let broker = Broker::new();
    let mut client = broker.client();
    client.session.wait_at_most(Duration::from_millis(50));
    // Nobody carries its shard.
    let nowhere = Arc::new(Queue {
        kind: QueueKind::Quorum { shard: ShardId(99) },
        ..Queue::clone(&queue(7))
    });
    assert!(!client.put(&nowhere, message("late")).await);
    let here = broker.declare_quorum("q", &[]).await;
    client.session.wait_at_most(Duration::from_secs(3_600));
    assert!(client.put(&here, message("in time")).await);
}

#[test]
fn an_image_before_the_declaration_of_a_queue_does_not_remove_it() {
    let image = |queues| Image {
        index: 1_000,
        next_queue_id: queues,
        ..Image::genesis()
    };
    let outlook = Outlook::default();
    outlook.declared(&queue(7));
    let policies = Policies::default();
    let changes = |compared: Option<&Image>, image: &Image| {
        let ids = keeper::to_compare(ShardId(0), &outlook, compared, image);
        keeper::changes(ShardId(0), &outlook, ids, image, &policies)
    };
    assert_eq!(changes(None, &image(7)), []);
    assert_eq!(
        changes(Some(&image(7)), &image(8)),
        [Command::Remove { queue: 7 }]
    );
}

#[test]
fn the_keeper_compares_only_the_changed_queues_until_a_policy_changes() {
    let with = |image: &Image, edit: &dyn Fn(&mut machine::metadata::image::Vhost)| {
        let mut image = image.clone();
        edit(Arc::make_mut(&mut image.vhosts["/"]));
        image
    };
    let named = |id| {
        Arc::new(Queue {
            name: format!("q{id}").into(),
            ..Queue::clone(&queue(id))
        })
    };
    let many = with(&Image::genesis(), &|vhost| {
        vhost.queues = (0..5_000)
            .map(named)
            .map(|queue| (queue.name.clone(), queue))
            .collect();
    });
    let fewer = with(&many, &|vhost| drop(vhost.queues.remove("q7")));
    let with_policy = with(&fewer, &|vhost| {
        let policy = Policy {
            name: "p".into(),
            pattern: "^q".into(),
            apply_to: ApplyTo::Queues,
            priority: 0,
            definition: Default::default(),
        };
        vhost.policies.insert(policy.name.clone(), Arc::new(policy));
    });
    let outlook = Outlook::default();
    let compared = |before, image| keeper::to_compare(ShardId(0), &outlook, before, image);
    assert_eq!(compared(None, &many).len(), 5_000);
    assert_eq!(Vec::from_iter(compared(Some(&many), &fewer)), [7]);
    assert_eq!(compared(Some(&fewer), &with_policy).len(), 4_999);
    outlook.set_leading(true);
    assert_eq!(compared(Some(&fewer), &fewer).len(), 4_999);
    outlook.declared(&named(9));
    assert_eq!(Vec::from_iter(compared(Some(&fewer), &fewer)), [9]);
    assert!(compared(Some(&fewer), &fewer).is_empty());
}

#[test]
fn the_keeper_declares_before_it_configures_and_removes() {
    let named = |id, name: &str, arguments: Table| {
        Arc::new(Queue {
            name: name.into(),
            arguments: arguments.into(),
            ..Queue::clone(&queue(id))
        })
    };
    let outlook = Outlook::default();
    outlook.set_level(LEVEL_4);
    outlook.declared(&named(1, "again", Table::new()));
    outlook.declared(&named(2, "changed", Table::new()));
    let limit = Table::from([("x-max-length".to_owned(), Value::Int(1))]);
    let mut image = Image {
        next_queue_id: 4,
        ..Image::genesis()
    };
    let queues = [named(2, "changed", limit), named(3, "again", Table::new())];
    let queues = queues.map(|queue| (queue.name.clone(), queue));
    Arc::make_mut(&mut image.vhosts["/"]).queues.extend(queues);
    let ids = keeper::to_compare(ShardId(0), &outlook, None, &image);
    let commands = keeper::changes(ShardId(0), &outlook, ids, &image, &Policies::default());
    assert!(
        matches!(
            commands[..],
            [
                Command::Declare { queue: 3, .. },
                Command::Configure { queue: 2, .. },
                Command::Remove { queue: 1 }
            ]
        ),
        "{commands:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_does_not_compute_the_digests_in_its_log_again() {
    let broker = Broker::new();
    let mut shard = shard(&broker);
    let mut digest_index = |index: u64, is_recovered| {
        let entry = Entry {
            is_recovered,
            ..entry(index, vec![Command::Digest.encode()])
        };
        assert_eq!(apply(&mut shard, &entry), [index.to_be_bytes().as_slice()]);
        shard.outlook.digest.lock().as_ref().map(|(at, _)| *at)
    };
    assert_eq!(digest_index(1, true), None);
    assert_eq!(digest_index(2, false), Some(2));
}
