//! An idempotent producer of single records, for one partition.

use std::rc::Rc;

use model::Offset;
use model::batch::Builder;
use simulated_os::time;

use super::produce::Producer;
use super::{Client, Partition};
use crate::check;
use crate::cluster::Cluster;

pub(crate) struct Writer {
    client: Client,
    partition: Partition,
    producer: Producer,
    sequence: i32,
}

impl Writer {
    pub(crate) async fn new(cluster: &Rc<Cluster>, partition: &Partition) -> Self {
        let mut client = Client::new(cluster, "writer");
        Self {
            producer: client.new_producer().await,
            client,
            partition: partition.clone(),
            sequence: 0,
        }
    }

    /// Waits for the acknowledgement, and returns the record's offset.
    pub(crate) async fn write(
        &mut self,
        key: &[u8],
        value: &[u8],
        headers: &[(&[u8], Option<&[u8]>)],
    ) -> i64 {
        let (Producer { id, epoch }, partition) = (self.producer, &self.partition);
        let mut batch = Builder::new(Offset(0)).producer(id, epoch, self.sequence);
        batch.push_with_headers(time::wall_ms(), Some(key), Some(value), headers);
        let batch = batch.build().expect("it has a record");
        self.sequence += 1;
        match self.client.produce_until_answered(partition, batch).await {
            Ok(offset) => offset,
            Err(error) => {
                let rule = "an idempotent producer gets no fatal error";
                check::fail(rule, format_args!("{partition} answers with {error:?}"));
                std::future::pending().await
            }
        }
    }
}
