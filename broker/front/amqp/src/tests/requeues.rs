//! Whether a client's requeue counts towards the delivery limit of a quorum queue.

use amqp_wire::method::{Method, basic, queue};
use amqp_wire::{Properties, Table, Value};
use machine::metadata::command::Command;
use machine::metadata::policy::{ApplyTo, Author, Policy};
use machine::value;
use model::BrokerId;

use super::{Client, Config, Fixture};

const LIMIT: usize = 2;
/// More deliveries than the limit allows.
const ENDLESS: usize = LIMIT + 3;

/// A broker with that setting, and a client that has declared the quorum queue `q`.
async fn start(nacks_count: bool, argument: Option<bool>) -> (Fixture, Client) {
    let config = Config {
        nacks_count,
        ..Config::default()
    };
    let fixture = Fixture::with(config).await;
    fixture.register(BrokerId(0)).await;
    let mut client = fixture.client().await;
    let mut arguments = vec![
        ("x-queue-type".into(), "quorum".into()),
        ("x-delivery-limit".into(), Value::I64(LIMIT as i64)),
    ];
    arguments.extend(argument.map(|counts| ("x-nack-counts".into(), Value::Bool(counts))));
    let declare = queue::Declare {
        queue: "q".into(),
        durable: true,
        arguments: Table(arguments),
        ..queue::Declare::default()
    };
    client.ask(declare).await;
    (fixture, client)
}

async fn set_policy(fixture: &Fixture, author: Author, counts: bool) {
    let definition = value::Table::from([("nack-counts".to_owned(), value::Value::Bool(counts))]);
    assert_eq!(machine::policy::check(author, &definition), Ok(()));
    let policy = Policy {
        name: "p".into(),
        pattern: "^q$".into(),
        apply_to: ApplyTo::Queues,
        priority: 0,
        definition,
    };
    let command = Command::SetPolicy {
        vhost: "/".to_owned(),
        author,
        policy,
    };
    fixture.front.metadata.submit(command).await.unwrap();
}

fn nack() -> Method {
    let everything = basic::Nack {
        delivery_tag: 0,
        multiple: true,
        requeue: true,
    };
    everything.into()
}

/// How often a new message comes that is given back each time, up to [`ENDLESS`]. Leaves the queue empty.
async fn deliveries(client: &mut Client, give_back: Method) -> usize {
    let publish = basic::Publish {
        routing_key: "q".into(),
        ..basic::Publish::default()
    };
    client.publish(publish, &Properties::default(), b"").await;
    for count in 0..ENDLESS {
        let is_last = count + 1 == ENDLESS;
        let get = basic::Get {
            queue: "q".into(),
            no_ack: is_last,
            ..basic::Get::default()
        };
        match client.ask(get).await {
            Method::Basic(basic::Method::GetOk(_)) => drop(client.content().await),
            Method::Basic(basic::Method::GetEmpty(_)) => return count,
            other => panic!("expected the answer to a get, got {other:?}"),
        }
        client.say(1, give_back.clone()).await;
    }
    ENDLESS
}

#[tokio::test]
async fn a_requeue_counts_only_with_the_broker_setting() {
    for (setting, expected) in [(false, ENDLESS), (true, LIMIT + 1)] {
        let (_fixture, mut client) = start(setting, None).await;
        assert_eq!(deliveries(&mut client, nack()).await, expected);
        let recover = basic::RecoverAsync { requeue: true };
        assert_eq!(deliveries(&mut client, recover.into()).await, expected);
    }
}

#[tokio::test]
async fn a_policy_overrides_the_broker_setting_on_open_channels() {
    for setting in [false, true] {
        let (fixture, mut client) = start(setting, None).await;
        for (author, counts, expected) in [
            (Author::User, true, LIMIT + 1),
            (Author::User, false, ENDLESS),
            (Author::Operator, true, LIMIT + 1),
        ] {
            set_policy(&fixture, author, counts).await;
            assert_eq!(deliveries(&mut client, nack()).await, expected);
        }
    }
}

#[tokio::test]
async fn the_queue_argument_overrides_a_policy() {
    let (fixture, mut client) = start(false, Some(true)).await;
    set_policy(&fixture, Author::User, false).await;
    assert_eq!(deliveries(&mut client, nack()).await, LIMIT + 1);
}
