//! An idempotent producer whose answers get lost for a long time, so that it repeats batches which have left the disks.

use std::rc::Rc;

use bytes::Bytes;
use model::Offset;
use model::batch::Builder;
use simulated_os::{random, time};

use crate::check::{self, ensure};
use crate::client::kafka::produce::Producer;
use crate::client::kafka::{Client, Partition};
use crate::cluster::Cluster;
use crate::world::World;

pub(super) struct Retrier {
    client: Client,
    partition: Partition,
    producer: Producer,
    sequence: i32,
    /// The newest batch, and its offset.
    last: Option<(Bytes, i64)>,
}

pub(super) async fn run(world: &World, partition: &Partition) {
    let mut retrier = Retrier::new(&world.cluster, partition).await;
    while world.is_loading() {
        retrier.write().await;
        while world.is_loading() && !random::one_in(20) {
            retrier.repeat().await;
        }
    }
}

impl Retrier {
    pub(super) async fn new(cluster: &Rc<Cluster>, partition: &Partition) -> Self {
        let mut client = Client::new(cluster, "retrier");
        Self {
            producer: client.new_producer().await,
            client,
            partition: partition.clone(),
            sequence: 0,
            last: None,
        }
    }

    /// Returns the value of the new record.
    pub(super) async fn write(&mut self) -> Bytes {
        let (Producer { id, epoch }, sequence) = (self.producer, self.sequence);
        let value = Bytes::from(format!("{sequence} of {id} in {}", self.partition));
        let mut batch = Builder::new(Offset(0)).producer(id, epoch, sequence);
        batch.push(time::wall_ms(), None, Some(&value));
        let batch = batch.build().expect("it has a record");
        self.last = Some((batch.clone(), self.send(batch).await));
        self.sequence += 1;
        value
    }

    /// Sends the newest batch again after a pause.
    pub(super) async fn repeat(&mut self) {
        time::sleep(random::millis(0..=2_000)).await;
        let (batch, first) = self.last.clone().expect("it has written");
        let offset = self.send(batch).await;
        let (partition, id) = (&self.partition, self.producer.id);
        ensure!(
            offset == first,
            "a repeated batch is stored once",
            "{partition} has the last batch of {id} at {first} and at {offset}"
        );
        check::count("tiering: late retry");
    }

    async fn send(&mut self, batch: Bytes) -> i64 {
        let (partition, id) = (&self.partition, self.producer.id);
        match self.client.produce_until_answered(partition, batch).await {
            Ok(offset) => offset,
            Err(error) => {
                let detail = format_args!("{partition} answers {id} with {error:?}");
                check::fail("an idempotent producer gets no fatal error", detail);
                std::future::pending().await
            }
        }
    }
}
