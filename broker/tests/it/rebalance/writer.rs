//! A producer with `acks=all` that follows the leaders of topic `t`, and the check that its records are all there.

use std::collections::HashMap;

use broker_metadata::Handle;
use kafka_wire::messages::produce::PartitionProduceResponse;
use machine::metadata::image::{Image, Listener};
use model::batch;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::cluster::LONG;
use crate::kafka::client::{Client, produce};
use crate::kafka::{batch, fetch, only};

const NOT_ENOUGH_REPLICAS: i16 = 19;
const VALUE_BYTES: usize = 1 << 10;

pub(super) struct Writer {
    metadata: Handle,
    stop: CancellationToken,
    acknowledged: watch::Receiver<usize>,
    task: JoinHandle<Written>,
}

#[derive(Default)]
struct Written {
    /// Partition and offset of each record, by its number.
    records: Vec<(usize, i64)>,
    refused_for_replicas: usize,
}

impl Writer {
    /// `metadata` belongs to a broker that runs until the end.
    pub(super) fn start(metadata: &Handle) -> Self {
        let stop = CancellationToken::new();
        let (count, acknowledged) = watch::channel(0);
        let task = tokio::spawn(write(metadata.clone(), stop.clone(), count));
        Self {
            metadata: metadata.clone(),
            stop,
            acknowledged,
            task,
        }
    }

    /// Waits until `count` more records are acknowledged.
    pub(super) async fn advances(&mut self, count: usize) {
        let goal = *self.acknowledged.borrow() + count;
        let reached = self
            .acknowledged
            .wait_for(|acknowledged| *acknowledged >= goal);
        timeout(LONG, reached).await.unwrap().unwrap();
    }

    /// Stops, and reads every acknowledged record back. Returns how often too few replicas were in sync.
    pub(super) async fn verify(self) -> usize {
        self.stop.cancel();
        let written = self.task.await.unwrap();
        let mut found: HashMap<(usize, i64), String> = HashMap::new();
        for (number, place) in written.records.iter().enumerate() {
            let reading = async {
                while !found.contains_key(place) {
                    found.extend(read(&self.metadata.image(), *place).await);
                }
            };
            timeout(LONG, reading)
                .await
                .unwrap_or_else(|_| panic!("record {number} at {place:?} is lost"));
            assert_eq!(found[place], value(number), "{place:?}");
        }
        written.refused_for_replicas
    }
}

fn value(number: usize) -> String {
    format!("{number:0>VALUE_BYTES$}")
}

fn leader_address(image: &Image, partition: usize) -> Option<String> {
    let leader = image.topics[&image.topic_names["t"]].partitions[partition].leader?;
    let mut endpoints = image.brokers[&leader].endpoints.iter();
    let kafka = endpoints.find(|endpoint| endpoint.listener == Listener::Kafka)?;
    Some(format!("{}:{}", kafka.host, kafka.port))
}

async fn write(metadata: Handle, stop: CancellationToken, count: watch::Sender<usize>) -> Written {
    let mut written = Written::default();
    let mut clients = HashMap::new();
    // The pace leaves the processors to the brokers.
    let mut pace = tokio::time::interval(std::time::Duration::from_millis(10));
    pace.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    while !stop.is_cancelled() {
        pace.tick().await;
        let (image, number) = (metadata.image(), written.records.len());
        let partition = number % image.topics[&image.topic_names["t"]].partitions.len();
        match attempt(&mut clients, &image, partition, number).await {
            Some(answer) if answer.error_code == 0 => {
                written.records.push((partition, answer.base_offset));
                count.send_replace(written.records.len());
            }
            Some(answer) => {
                written.refused_for_replicas +=
                    usize::from(answer.error_code == NOT_ENOUGH_REPLICAS)
            }
            None => {}
        }
    }
    written
}

async fn attempt(
    clients: &mut HashMap<String, Client>,
    image: &Image,
    partition: usize,
    number: usize,
) -> Option<PartitionProduceResponse> {
    let address = leader_address(image, partition)?;
    let mut client = match clients.remove(&address) {
        Some(client) => client,
        None => Client::try_connect(&address).await.ok()?,
    };
    let mut request = produce("t", -1, Some(batch(&[&value(number)])));
    request.topic_data[0].partition_data[0].index = i32::try_from(partition).unwrap();
    let mut response = client.try_call(9, &request).await.ok()?;
    clients.insert(address, client);
    Some(response.responses.remove(0).partition_responses.remove(0))
}

async fn read(image: &Image, (partition, offset): (usize, i64)) -> Vec<((usize, i64), String)> {
    let address = leader_address(image, partition).unwrap();
    let mut request = fetch(offset, 500);
    request.topics[0].partitions[0].partition = i32::try_from(partition).unwrap();
    let mut client = Client::try_connect(&address).await.unwrap();
    let bytes = only(client.call(12, &request).await)
        .records
        .map(|records| records.into_bytes());
    let mut found = Vec::new();
    for batch in batch::split(bytes.unwrap_or_default()).unwrap() {
        for record in batch.records().map(Result::unwrap) {
            let text = String::from_utf8(record.value.unwrap().to_vec()).unwrap();
            found.push(((partition, record.offset.0), text));
        }
    }
    found
}
