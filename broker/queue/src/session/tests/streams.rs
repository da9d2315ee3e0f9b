//! Link credit and predicates on a stream of two partitions, whose leader is a stand-in on another broker.

use broker_partition::Roster;
use broker_partition::leaders::Leaders;
use broker_partition::leaders::simulated::Leader;
use broker_peer::{Handler, Mesh, Service};
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::metadata::command::{Assignment, Command};
use machine::value::Value;
use model::TopicId;

use super::*;
use crate::Ask;
use crate::stream::{self, Defaults, Predicate, Selection, Start};
use crate::testing::{Broker, Client};

#[derive(Clone)]
struct Topic(Arc<Leader>, Mesh);

impl Handler for Topic {
    fn call(&self, _: BrokerId, request: Bytes) -> BoxFuture<'static, Bytes> {
        Box::pin(std::future::ready(self.0.answer(request)))
    }

    fn message(&self, from: BrokerId, message: Bytes) {
        let Self(leader, mesh) = self.clone();
        tokio::spawn(async move {
            mesh.send(from, Service::Leader, leader.wake(message).await?)
                .ok()
        });
    }
}

struct Reading {
    _brokers: (Broker, Broker),
    leader: Arc<Leader>,
    client: Client,
    link: Consumer,
}

impl Reading {
    async fn new(no_ack: bool, predicate: Option<Predicate>) -> Self {
        let (home, other) = Broker::pair().await;
        let leader = Arc::new(Leader::new(2));
        home.mesh.serve(
            Service::Leader,
            Arc::new(Topic(leader.clone(), home.mesh.clone())),
        );
        let metadata = &other.metadata;
        other.queues.start_streams(Leaders::start(
            metadata.clone(),
            Roster::default(),
            other.mesh.clone(),
        ));
        let create = Command::CreateTopic {
            name: "topic".into(),
            id: TopicId(uuid::Uuid::from_u128(7)),
            assignment: Assignment::Manual(vec![vec![home.mesh.this_broker()]; 2]),
            configs: Vec::new(),
        };
        metadata.submit(create).await.unwrap();
        let arguments = [("x-topic".to_owned(), Value::String("topic".to_owned()))];
        let defaults = Defaults {
            replication_factor: 1,
            message_bytes_max: 1 << 20,
        };
        let declare = stream::command(&metadata.image(), "/", "s", arguments.into(), defaults);
        metadata.submit(declare.unwrap()).await.unwrap();
        let mut client = other.client();
        let request = client.request(&other.find("s").unwrap(), no_ack);
        let selection = Selection {
            start: Start::First,
            filter: None,
            predicate,
        };
        let attaching = client.session.read_on_credit(request, selection);
        attaching.attached.await.unwrap();
        Self {
            _brokers: (home, other),
            leader,
            client,
            link: attaching.consumer,
        }
    }

    fn append(&self, count: usize, body: &[u8]) {
        for number in 0..count {
            self.leader.append(number % 2, body);
        }
    }

    async fn ask(&mut self, limit: u64, ask: Ask) -> (usize, u64, u64) {
        self.client.ask(self.link, limit, ask).await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_drain_ends_with_the_credit_or_at_the_end_of_every_partition() {
    let mut reading = Reading::new(false, None).await;
    assert_eq!(reading.ask(5, Ask::Drain).await, (0, 5, 0));
    reading.append(20, b"m");
    assert_eq!(reading.ask(5, Ask::Echo).await, (0, 5, 20));
    assert_eq!(reading.ask(8, Ask::Drain).await, (3, 8, 17));
    reading.client.settle_all(Outcome::Ack);
    assert_eq!(reading.ask(8, Ask::Echo).await, (0, 8, 17));
    assert_eq!(reading.ask(99, Ask::Drain).await, (17, 99, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_drain_gets_more_than_may_be_unwritten_at_a_time() {
    let body =
        vec![0; usize::try_from(Config::default().consumer_unwritten_bytes_max).unwrap() / 16];
    for no_ack in [false, true] {
        let mut reading = Reading::new(no_ack, None).await;
        reading.append(20, &body);
        let limit = u32::MAX.into();
        assert_eq!(reading.ask(limit, Ask::Drain).await, (20, limit, 0));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_that_a_predicate_refuses_use_no_credit() {
    let predicate = Predicate::new(|message| message.body == "wanted");
    let mut reading = Reading::new(false, Some(predicate)).await;
    for (count, body) in [(300, "other"), (3, "wanted"), (30, "other")] {
        reading.append(count, body.as_bytes());
    }
    assert_eq!(reading.ask(2, Ask::Drain).await.0, 2);
    assert_eq!(reading.ask(9, Ask::Drain).await, (3, 9, 0));
    assert_eq!(reading.client.bodies(3).await, ["wanted"; 3]);
}
