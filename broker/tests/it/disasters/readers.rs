//! Readers go on after a forced recovery in which a partition starts empty.

use amqp_wire::method::basic;
use api::admin::Listener;
use kafka_wire::messages::add_partitions_to_txn::{self, AddPartitionsToTxnTopic};
use kafka_wire::messages::{find_coordinator, init_producer_id};
use model::Offset;
use model::batch::Builder;
use serde_json::{from_value, json};
use tokio::time::timeout;

use super::{Scene, until};
use crate::cluster::LONG;
use crate::kafka::client::{Client, produce};

impl Scene {
    async fn feed(&self, topic: &str, length_max: u32) {
        let arguments = json!({"x-source-topic": topic, "x-source-offset": "first", "x-max-length": length_max});
        let spec = from_value(json!({"kind": "quorum", "arguments": arguments})).unwrap();
        self.any().put_queue("/", "fed", &spec).await.unwrap();
    }

    async fn produce(&self, topic: &str, count: usize) {
        let records = from_value(json!({"records": vec![json!({"headers": []}); count]})).unwrap();
        let produced = self.any().produce(topic, &records).await.unwrap();
        assert_eq!(produced.failure, None);
    }

    async fn await_fed(&self, count: u64) {
        let has_them =
            async || (self.any().queue("/", "fed").await.ok()?.ready? == count).then_some(());
        until(&format!("{count} messages"), has_them).await;
    }

    async fn leader_of(&self, topic: &str) -> usize {
        let leader = async || self.any().topic(topic).await.ok()?.partitions[0].leader;
        until("a leader", leader).await.try_into().unwrap()
    }

    async fn kafka(&self, id: usize) -> Client {
        let cluster = self.any().cluster().await.unwrap();
        let endpoint = cluster.brokers[id].endpoint(Listener::Kafka).unwrap();
        let address = format!("{}:{}", endpoint.host, endpoint.port);
        Client::try_connect(&address).await.unwrap()
    }

    /// Loses the disk of the only replica of `topic`, and one more.
    async fn lose(&mut self, topic: &str) {
        let holder = self.leader_of(topic).await;
        let (lost, survivor) = ([holder, (holder + 1) % 3], (holder + 2) % 3);
        self.await_health().await;
        // The survivor has the shard's log up to the last command of the feeder.
        self.kill(&lost[1..]);
        crate::shards::publish(&mut self.amqp().await, 0..1).await;
        self.kill(&lost[..1]);
        self.empty(&lost);
        self.recover(survivor, false).await;
        self.start_brokers(&lost);
        self.await_health().await;
    }
}

#[tokio::test]
async fn a_transaction_that_its_coordinator_has_lost_is_aborted() {
    let settings = ["num.partitions", "replication.factor", "min.isr"]
        .map(|key| format!("transaction.state.log.{key}=1"));
    let mut scene = Scene::start_with(3, &settings.each_ref().map(String::as_str)).await;
    scene.feed("t", 100).await;
    let find = find_coordinator::Request {
        key: "x".into(),
        key_type: 1,
        ..Default::default()
    };
    scene.kafka(0).await.call(1, &find).await;
    let coordinator = scene.leader_of("__transaction_state").await;
    let mut client = scene.kafka(coordinator).await;
    let init = init_producer_id::Request {
        transactional_id: Some("x".into()),
        transaction_timeout_ms: 900_000,
        ..Default::default()
    };
    let granted =
        async || Some(client.call(1, &init).await).filter(|answer| answer.error_code == 0);
    let producer = until("a producer id", granted).await;
    let add = add_partitions_to_txn::Request {
        v3_and_below_transactional_id: "x".into(),
        v3_and_below_producer_id: producer.producer_id,
        v3_and_below_producer_epoch: producer.producer_epoch,
        v3_and_below_topics: vec![AddPartitionsToTxnTopic {
            name: "t".into(),
            partitions: vec![0],
        }],
        ..Default::default()
    };
    client.call(1, &add).await;
    let mut batch = Builder::new(Offset(0))
        .producer(producer.producer_id, producer.producer_epoch, 0)
        .transactional();
    batch.push(broker_runtime::clock::wall_ms(), None, Some(b"open"));
    let mut request = produce("t", -1, batch.build());
    request.transactional_id = Some("x".into());
    let leader = scene.leader_of("t").await;
    let answer = scene.kafka(leader).await.call(9, &request).await;
    assert_eq!(answer.responses[0].partition_responses[0].error_code, 0);
    scene.produce("t", 2).await;
    scene.await_fed(10).await;

    scene.lose("__transaction_state").await;
    scene.await_fed(12).await;
}

#[tokio::test]
async fn a_full_queue_skips_no_record_of_a_partition_that_starts_empty() {
    let mut scene = Scene::start(3).await;
    scene.create("single", 1).await;
    scene.feed("single", 2).await;
    scene.produce("single", 2).await;
    scene.await_fed(2).await;

    scene.lose("single").await;
    let has_noticed = |id| {
        let errors = std::fs::read_to_string(scene.cluster.errors(id)).unwrap();
        errors.contains("the queue goes back")
    };
    until("the cursor", async || (0..3).any(has_noticed).then_some(())).await;
    scene.produce("single", 5).await;
    let mut client = scene.amqp().await;
    let consume = basic::Consume {
        queue: "fed".into(),
        no_ack: true,
        ..basic::Consume::default()
    };
    client.ask(consume).await;
    for _ in 0..2 + 5 {
        timeout(LONG, client.delivery()).await.unwrap();
    }
}
