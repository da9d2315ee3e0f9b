//! Death histories: what they keep of a message that dies again and again, and where it is stopped. And that
//! nothing is lost on the way.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::sync::Arc;

use machine::metadata::command::Command;
use machine::metadata::image::{Destination, Image, Queue, QueueKind};
use machine::queue::Reason;
use machine::routing;
use machine::value::Value;
use model::BrokerId;

use super::Dead;
use super::fate::{self, Fate};
use super::letter::{cycles, letter};
use super::unconfirmed::{Pending, Tried, Unconfirmed};
use crate::testing::{Broker, Client, message};
use crate::{Death, Deaths, Message, Outcome};

/// `message`, given up by a queue of that name for the exchange "dead".
fn dead(message: &Message, queue: &str, reason: Reason) -> Dead {
    let queue = Queue {
        vhost: "/".into(),
        name: queue.into(),
        id: 1,
        kind: QueueKind::Classic { home: BrokerId(1) },
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: Arc::default(),
        overrides: None,
        moving_to: None,
        converting_to: None,
        move_attempt: 0,
    };
    Dead {
        queue: Arc::new(queue),
        exchange: Some("dead".into()),
        routing_key: None,
        message: message.clone(),
        reason,
        at_ms: 1,
        position: 1,
        permit: None,
    }
}

fn die(message: &Message, queue: &str, reason: Reason) -> Message {
    let dead = dead(message, queue, reason);
    letter(&dead, &"dead".into(), &message.routing_key)
}

#[test]
fn a_message_rejected_round_and_round_keeps_one_death_per_queue_and_reason() {
    let mut poison = message("poison");
    for _ in 0..50 {
        poison = die(&poison, "a", Reason::Rejected);
        poison = die(&poison, "b", Reason::Rejected);
        assert!(!cycles(&poison, "a"), "somebody rejects it each time");
    }
    let deaths = poison.deaths.as_ref().map(|d| d.entries.as_slice());
    let count = |death: &Death| (death.queue.to_string(), death.count);
    let deaths: Vec<_> = deaths.unwrap_or_default().iter().map(count).collect();
    assert_eq!(deaths, [("b".to_owned(), 50), ("a".to_owned(), 50)]);
}

#[test]
fn a_message_that_nobody_rejects_does_not_come_to_a_queue_twice() {
    for reason in [Reason::Expired, Reason::MaxLen, Reason::DeliveryLimit] {
        let letter = die(&message("old"), "a", reason);
        assert!(cycles(&letter, "a") && !cycles(&letter, "b"));
        let letter = die(&letter, "b", reason);
        assert!(cycles(&letter, "a"));
        let rejected = die(&letter, "c", Reason::Rejected);
        assert!(!cycles(&rejected, "a"));
        assert!(cycles(&die(&rejected, "c", reason), "c"));
    }
}

#[test]
fn queues_that_are_never_full_share_a_publish_until_it_is_refused() {
    let dead = Box::new(dead(&message("m"), "q", Reason::Rejected));
    let queue = |id| {
        Arc::new(Queue {
            id,
            ..Queue::clone(&dead.queue)
        })
    };
    let targets = routing::Routed {
        queues: [1, 2, 3].map(queue).into(),
        ..routing::Routed::default()
    };
    let (mut pending, mut unconfirmed) = (Pending::from(dead), Unconfirmed::default());
    // Queue 1 may be full. The first publish of each try is confirmed, the second refused.
    for expected in [[vec![1], vec![2, 3]], [vec![2], vec![3]]] {
        let publishes = pending.publishes(&targets, |queue| queue.id != 1);
        let ids = publishes
            .iter()
            .map(|publish| Vec::from_iter(publish.queues.iter().map(|queue| queue.id)));
        assert_eq!(Vec::from_iter(ids), expected);
        let seq = unconfirmed.next_seq();
        unconfirmed.open(pending, publishes);
        assert!(unconfirmed.answer(seq, true).is_none());
        let Some(Tried::Refused(again)) = unconfirmed.answer(seq + 1, false) else {
            panic!("not to be tried again");
        };
        pending = again;
    }
}

fn fate_of(dead: &Dead, image: &Image) -> String {
    match fate::of(dead, image, &mut routing::Cache::default(), BrokerId(1)) {
        Fate::To(..) => "goes on".to_owned(),
        Fate::Parked(letter) => format!("to {}", letter.routing_key),
        Fate::Held(_) => "held".to_owned(),
        Fate::Dropped(_) => "dropped".to_owned(),
    }
}

#[test]
fn what_is_parked_stays_where_it_is() {
    let reasons = [
        Reason::Rejected,
        Reason::DeliveryLimit,
        Reason::Expired,
        // Its queue would have no limit any more.
        Reason::MaxLen,
    ];
    let fates = |queue| {
        let dead = reasons.map(|reason| dead(&message("lost"), queue, reason));
        dead.map(|dead| fate_of(&dead, &Image::genesis()))
    };
    let parked = "to work.parked";
    assert_eq!(fates("work"), [parked, parked, parked, "dropped"]);
    assert_eq!(fates("work.parked"), [parked, parked, "dropped", "dropped"]);
}

/// A message that has died in so many queues, one after another.
fn died_in(queues: usize) -> Message {
    let death = |number| Death {
        queue: format!("q{number}").into(),
        reason: Reason::Rejected,
        count: 1,
        time_ms: 1,
        exchange: "".into(),
        routing_keys: vec!["key".into()],
        original_expiration: None,
    };
    let deaths = Deaths {
        entries: (0..queues).rev().map(death).collect(),
        first: ("q0".into(), Some(Reason::Rejected), "".into()),
    };
    Message {
        deaths: Some(Arc::new(deaths)),
        ..message("travelled")
    }
}

#[test]
fn a_message_remembers_its_first_death_and_its_last_ones() {
    let letter = die(&died_in(5_000), "last", Reason::Rejected);
    let deaths = letter.deaths.as_ref().unwrap();
    assert!(deaths.entries.len() <= 256, "{}", deaths.entries.len());
    assert_eq!(&*deaths.entries[0].queue, "last");
    assert_eq!(&*deaths.entries[1].queue, "q4999");
    assert_eq!(&*deaths.first.0, "q0");
}

/// Builds that kept all deaths of a message have written longer ones than they could read.
#[tokio::test(flavor = "multi_thread")]
async fn a_classic_queue_reads_whatever_history_is_in_its_log() {
    let broker = Broker::new();
    let queue = broker.declare("q", true, &[]).await;
    let mut client = broker.client();
    assert!(client.put(&queue, died_in(5_000)).await);
    assert!(client.put(&queue, message("ordinary")).await);
    drop(client);
    let broker = broker.restart();
    let mut client = broker.client();
    client.consume(&queue, 0).await;
    assert_eq!(client.bodies(2).await, ["travelled", "ordinary"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_shard_takes_a_message_whatever_its_history() {
    let broker = Broker::new();
    let queue = broker.declare_quorum("q", &[]).await;
    let mut client = broker.client();
    assert!(client.put(&queue, died_in(5_000)).await);
    assert!(client.put(&queue, message("ordinary")).await);
    client.consume(&queue, 0).await;
    assert_eq!(client.bodies(2).await, ["travelled", "ordinary"]);
}

/// Arguments that send dead letters to the queue `key` by the default exchange.
fn dead_to(key: &str) -> [(&'static str, Value); 2] {
    [
        ("x-dead-letter-exchange", Value::String(String::new())),
        ("x-dead-letter-routing-key", Value::String(key.to_owned())),
    ]
}

/// The one message in a queue that is made when somebody needs it.
async fn parked(broker: &Broker, name: &str) -> Message {
    let mut images = broker.metadata.watch();
    let there = |image: &Arc<Image>| {
        let vhost = image.vhosts.get("/");
        vhost.is_some_and(|vhost| vhost.queues.contains_key(name))
    };
    images.wait_for(there).await.unwrap();
    let mut client = broker.client();
    client.consume(&broker.find(name).unwrap(), 1).await;
    client.bodies(1).await;
    client.deliveries[0].message.unpack()
}

async fn reject(client: &mut Client, queue: &Arc<Queue>) {
    client.consume(queue, 1).await;
    client.bodies(1).await;
    client.settle_all(Outcome::Reject);
}

#[tokio::test(flavor = "multi_thread")]
async fn poison_without_a_dead_letter_exchange_is_parked_and_not_lost() {
    let broker = Broker::new();
    let limit = [("x-delivery-limit", Value::Int(0))];
    let queue = broker.declare_quorum("work", &limit).await;
    let mut client = broker.client();
    client.put(&queue, message("poison")).await;
    client.consume(&queue, 1).await;
    client.bodies(1).await;
    client.settle_all(Outcome::Fail);
    let parked = parked(&broker, "work.parked").await;
    assert_eq!(parked.body, "poison");
    let death = &parked.deaths.as_ref().unwrap().entries[0];
    assert_eq!(
        (&*death.queue, death.reason),
        ("work", Reason::DeliveryLimit)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn what_would_go_round_is_parked() {
    let broker = Broker::new();
    let mut arguments = dead_to("circle").to_vec();
    arguments.push(("x-message-ttl", Value::Int(1)));
    for quorum in [false, true] {
        let queue = if quorum {
            broker.declare_quorum("circle", &arguments).await
        } else {
            broker.declare("circle", true, &arguments).await
        };
        broker.client().put(&queue, message("round")).await;
        assert_eq!(parked(&broker, "circle.parked").await.body, "round");
        for name in ["circle", "circle.parked"] {
            let delete = Command::DeleteQueue {
                vhost: "/".to_owned(),
                name: name.to_owned(),
            };
            broker.metadata.submit(delete).await.unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_letter_exchange_that_is_not_there_loses_nothing() {
    let broker = Broker::new();
    let missing = [(
        "x-dead-letter-exchange",
        Value::String("nowhere".to_owned()),
    )];
    let queue = broker.declare("q", true, &missing).await;
    let mut client = broker.client();
    client.put(&queue, message("kept")).await;
    reject(&mut client, &queue).await;
    assert_eq!(parked(&broker, "q.parked").await.body, "kept");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_letter_that_its_queue_refuses_comes_when_there_is_room() {
    let broker = Broker::new();
    let full = [
        ("x-max-length", Value::Int(1)),
        ("x-overflow", Value::String("reject-publish".to_owned())),
    ];
    let dead = broker.declare("dead", true, &full).await;
    for quorum in [false, true] {
        let name = if quorum { "quorum" } else { "classic" };
        let queue = if quorum {
            broker.declare_quorum(name, &dead_to("dead")).await
        } else {
            broker.declare(name, true, &dead_to("dead")).await
        };
        let mut client = broker.client();
        assert!(client.put(&dead, message("first")).await);
        client.put(&queue, message(name)).await;
        reject(&mut client, &queue).await;
        let mut reader = broker.client();
        reader.consume(&dead, 1).await;
        for expected in ["first", name] {
            assert_eq!(reader.bodies(1).await, [expected]);
            reader.settle_all(Outcome::Ack);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_letter_that_one_queue_refuses_comes_to_the_others_once() {
    let broker = Broker::new();
    let limited = [
        ("x-max-length", Value::Int(1)),
        ("x-overflow", Value::String("reject-publish".to_owned())),
    ];
    let full = broker.declare("full", true, &limited).await;
    let roomy = broker.declare("roomy", true, &[]).await;
    for queue in [&full, &roomy] {
        let bind = Command::Bind {
            vhost: "/".to_owned(),
            source: "amq.fanout".to_owned(),
            destination: Destination::Queue(queue.name.clone()),
            routing_key: String::new(),
            arguments: Default::default(),
        };
        broker.metadata.submit(bind).await.unwrap();
    }
    let to_both = [(
        "x-dead-letter-exchange",
        Value::String("amq.fanout".to_owned()),
    )];
    let queue = broker.declare("work", true, &to_both).await;
    let mut client = broker.client();
    assert!(client.put(&full, message("first")).await);
    assert!(client.put(&queue, message("dead")).await);
    reject(&mut client, &queue).await;

    let (mut of_full, mut of_roomy) = (broker.client(), broker.client());
    of_roomy.consume(&roomy, 0).await;
    of_roomy.bodies(1).await;
    of_full.consume(&full, 1).await;
    for expected in ["first", "dead"] {
        assert_eq!(of_full.bodies(1).await, [expected]);
        of_full.settle_all(Outcome::Ack);
    }
    assert!(client.put(&roomy, message("last")).await);
    assert_eq!(of_roomy.bodies(2).await, ["dead", "last"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_parked_stays_whatever_policies_say() {
    let broker = Broker::new();
    let round = [
        ("message-ttl", Value::Int(1)),
        ("dead-letter-exchange", Value::String(String::new())),
        ("dead-letter-routing-key", Value::String("work".to_owned())),
    ];
    broker.set_policy("", &round).await;
    let queue = broker.declare("work", true, &[]).await;
    broker.client().put(&queue, message("round")).await;
    assert_eq!(parked(&broker, "work.parked").await.body, "round");
    let parked = broker.find("work.parked").unwrap();
    let policies = broker.queues.links.policies();
    let goes_by = policies.arguments_of(&broker.metadata.image(), &parked);
    assert_eq!(goes_by, *parked.arguments);
}

fn at_least_once() -> (&'static str, Value) {
    let strategy = Value::String("at-least-once".to_owned());
    ("x-dead-letter-strategy", strategy)
}

#[test]
fn an_at_least_once_letter_without_a_route_is_held() {
    let fate = |exchange: Option<&str>, reason| {
        let (name, strategy) = at_least_once();
        let arguments = [(name.to_owned(), strategy)].into();
        let dead = Dead {
            queue: crate::testing::queue_of(model::ShardId(0), 1, arguments),
            exchange: exchange.map(Arc::from),
            ..dead(&message("m"), "q1", reason)
        };
        fate_of(&dead, &Image::genesis())
    };
    for exchange in ["", "amq.direct", "missing"] {
        for reason in [Reason::Rejected, Reason::Expired, Reason::DeliveryLimit] {
            assert_eq!(fate(Some(exchange), reason), "held");
        }
        assert_eq!(fate(Some(exchange), Reason::MaxLen), "dropped");
    }
    assert_eq!(fate(None, Reason::DeliveryLimit), "to q1.parked");
}

#[tokio::test(flavor = "multi_thread")]
async fn held_letters_come_in_order_when_their_queue_is_declared() {
    // More than one entry resends, and more than may be under way.
    const LETTERS: usize = 1_500;
    for by_policy in [false, true] {
        let broker = Broker::new();
        let to_default = ("x-dead-letter-exchange", Value::String(String::new()));
        let mut arguments = vec![to_default, ("x-message-ttl", Value::Int(0))];
        if by_policy {
            let policy = [("dead-letter-strategy", at_least_once().1)];
            broker.set_policy("^work$", &policy).await;
        } else {
            arguments.push(at_least_once());
        }
        let work = broker.declare_quorum("work", &arguments).await;
        let witness = broker.declare("witness", true, &[]).await;
        let mut client = broker.client();
        let bodies = Vec::from_iter((0..LETTERS).map(|number| format!("{number:04000}")));
        for body in &bodies {
            client.send(&work, message(body));
        }
        let last = Message {
            routing_key: "witness".into(),
            ..message("last")
        };
        assert!(client.put(&work, last).await);
        // Letters are routed in order: all others have found no queue by now.
        client.consume(&witness, 0).await;
        client.bodies(1).await;

        let late = broker.declare("key", true, &[]).await;
        let mut reader = broker.client();
        reader.consume(&late, 0).await;
        let all = tokio::time::timeout(std::time::Duration::from_secs(60), reader.bodies(LETTERS));
        assert!(all.await.expect("the letters were dropped") == bodies);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deletion_does_not_overtake_a_reject_that_was_sent_before_it() {
    let broker = Broker::new();
    let dead = broker.declare("dead", true, &[]).await;
    let mut reader = broker.client();
    reader.consume(&dead, 0).await;
    for round in 1..=50 {
        let queue = broker.declare("work", false, &dead_to("dead")).await;
        let mut client = broker.client();
        assert!(client.put(&queue, message("rejected")).await);
        reject(&mut client, &queue).await;
        let delete = Command::DeleteQueue {
            vhost: "/".to_owned(),
            name: "work".to_owned(),
        };
        broker.metadata.submit(delete).await.unwrap();
        // The driver has the deletion behind the reject, often in the same turn.
        let driver = broker.queues.links.driver_of(queue.id);
        assert!(broker.queues.links.tell_image(driver));
        let letter = tokio::time::timeout(std::time::Duration::from_secs(20), reader.bodies(round));
        assert!(letter.await.is_ok(), "no dead letter in round {round}");
    }
}
