//! Reads of one partition, as a consumer makes them.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;

use bytes::Bytes;
use kafka_wire::ErrorCode;
use kafka_wire::messages::{fetch, list_offsets};
use model::batch::{Batch, Header, Record};
use simulated_os::random;

use super::{Client, Error, Leader, Partition, codec};
use crate::check::{self, ensure};
use crate::client::back_off;

const EARLIEST: i64 = -2;
const LATEST: i64 = -1;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Isolation {
    Uncommitted = 0,
    Committed = 1,
}

pub(crate) struct Fetched {
    /// Without markers. A committed read also lacks aborted records.
    pub(crate) records: Vec<Record>,
    /// The offset of the next read.
    pub(crate) next: i64,
    pub(crate) broker: i32,
}

impl Client {
    /// One try at the leader.
    pub(crate) async fn fetch(
        &mut self,
        partition: &Partition,
        offset: i64,
        isolation: Isolation,
    ) -> Result<Fetched, Error> {
        let leader = self.leader(partition).await;
        let version = random::within(4..=12) as i16;
        self.fetch_at(leader, version, partition, (offset, isolation))
            .await
    }

    /// One try at any replica, as after the leader has named it for the client's rack.
    pub(crate) async fn fetch_nearby(
        &mut self,
        broker: i32,
        partition: &Partition,
        offset: i64,
    ) -> Result<Fetched, Error> {
        let epoch = self.leader(partition).await.epoch;
        let (replica, version) = (Leader { broker, epoch }, random::within(11..=12) as i16);
        self.fetch_at(
            replica,
            version,
            partition,
            (offset, Isolation::Uncommitted),
        )
        .await
    }

    async fn fetch_at(
        &mut self,
        leader: Leader,
        version: i16,
        partition: &Partition,
        (offset, isolation): (i64, Isolation),
    ) -> Result<Fetched, Error> {
        let wanted = fetch::FetchPartition {
            partition: partition.index,
            current_leader_epoch: leader.epoch,
            fetch_offset: offset,
            partition_max_bytes: *random::pick(&[1, 2_000, 1 << 20, 1 << 20]),
            ..Default::default()
        };
        let request = fetch::Request {
            max_wait_ms: 500,
            min_bytes: 1,
            isolation_level: isolation as i8,
            topics: vec![fetch::FetchTopic {
                topic: partition.topic.clone(),
                partitions: vec![wanted],
                ..Default::default()
            }],
            ..Default::default()
        };
        let answer = self.call(leader.broker, version, &request).await;
        let data = answer.and_then(|mut answer| {
            Error::of(answer.error_code)?;
            let data = answer.responses.remove(0).partitions.remove(0);
            Error::of(data.error_code).map(|()| data)
        });
        let data = data.inspect_err(|_| self.forget_leader(partition))?;
        let (records, next) = visible(
            partition,
            data,
            offset,
            isolation,
            &mut self.compressed_batches_read,
        );
        Ok(Fetched {
            records,
            next,
            broker: leader.broker,
        })
    }

    /// The first offset, and the end that this isolation lets a consumer see.
    pub(crate) async fn offsets(
        &mut self,
        partition: &Partition,
        isolation: Isolation,
    ) -> Range<i64> {
        self.offset_at(partition, EARLIEST, isolation).await
            ..self.offset_at(partition, LATEST, isolation).await
    }

    /// Everything up to the present end. The result begins at the first offset, which may move meanwhile.
    pub(crate) async fn read_all(
        &mut self,
        partition: &Partition,
        isolation: Isolation,
    ) -> (Range<i64>, Vec<Record>) {
        let (mut offsets, mut records) = (self.offsets(partition, isolation).await, Vec::new());
        let mut next = offsets.start;
        while next < offsets.end {
            match self.fetch(partition, next, isolation).await {
                Ok(fetched) => {
                    records.extend(fetched.records);
                    next = fetched.next;
                }
                Err(Error::Code(ErrorCode::OffsetOutOfRange)) => {
                    back_off().await;
                    offsets = self.offsets(partition, isolation).await;
                    (next, records) = (offsets.start, Vec::new());
                }
                Err(_) => back_off().await,
            }
        }
        (offsets.start..next, records)
    }

    async fn offset_at(
        &mut self,
        partition: &Partition,
        timestamp: i64,
        isolation: Isolation,
    ) -> i64 {
        loop {
            let leader = self.leader(partition).await;
            let wanted = list_offsets::ListOffsetsPartition {
                partition_index: partition.index,
                current_leader_epoch: leader.epoch,
                timestamp,
                ..Default::default()
            };
            let request = list_offsets::Request {
                replica_id: -1,
                isolation_level: isolation as i8,
                topics: vec![list_offsets::ListOffsetsTopic {
                    name: partition.topic.clone(),
                    partitions: vec![wanted],
                }],
                ..Default::default()
            };
            let answer = self.call(leader.broker, 7, &request).await;
            match answer.map(|mut answer| answer.topics.remove(0).partitions.remove(0)) {
                Ok(found) if found.error_code == 0 => return found.offset,
                _ => self.forget_leader(partition),
            }
            back_off().await;
        }
    }
}

/// The records that a consumer gives to its application, and its next position.
fn visible(
    partition: &Partition,
    data: fetch::PartitionData,
    from: i64,
    isolation: Isolation,
    compressed: &mut usize,
) -> (Vec<Record>, i64) {
    let mut aborted = data.aborted_transactions.unwrap_or_default();
    let (mut records, mut next, mut aborting) = (Vec::new(), from, BTreeSet::new());
    for batch in whole_batches(
        partition,
        data.records
            .map(|records| records.into_bytes())
            .unwrap_or_default(),
        compressed,
    ) {
        let header = batch.header;
        next = next.max(header.next_offset().0);
        let end = match isolation {
            Isolation::Uncommitted => data.high_watermark,
            Isolation::Committed => data.last_stable_offset,
        };
        ensure!(
            header.last_offset().0 < end,
            "a read ends at the offset that its answer names",
            "{partition} sent {next} with the end {end}"
        );
        let begun = aborted.extract_if(.., |transaction| {
            transaction.first_offset <= header.last_offset().0
        });
        aborting.extend(begun.map(|transaction| transaction.producer_id));
        if header.is_control() {
            let is_abort = |key: Bytes| key.ends_with(&[0, 0]);
            if batch
                .records()
                .flatten()
                .any(|marker| marker.key.is_some_and(is_abort))
            {
                aborting.remove(&header.producer_id);
            }
        } else if !(header.is_transactional() && aborting.contains(&header.producer_id)) {
            records.extend(
                batch
                    .records()
                    .flatten()
                    .filter(|record| record.offset.0 >= from),
            );
        }
    }
    (records, next)
}

/// An answer may end inside a batch. The results are not compressed, and `compressed` counts those that were.
pub(crate) fn whole_batches(
    partition: &Partition,
    mut bytes: Bytes,
    compressed: &mut usize,
) -> Vec<Batch> {
    let mut batches = Vec::new();
    while let Some(header) = Header::parse(&bytes)
        .ok()
        .filter(|header| header.size_bytes() <= bytes.len())
    {
        if header.compression() != 0 {
            *compressed += 1;
            count_compressed(partition, &header);
        }
        match Batch::parse(&bytes.split_to(header.size_bytes()))
            .and_then(|batch| batch.verify_crc().map(|()| batch))
            .map_err(io::Error::other)
            .and_then(|batch| codec::inflate(&batch))
        {
            Ok(batch) => batches.push(batch),
            Err(error) => check::fail(
                "no damaged batch reaches a client",
                format_args!("{partition} at {}: {error}", header.base_offset.0),
            ),
        }
    }
    batches
}

fn count_compressed(partition: &Partition, header: &Header) {
    check::count(format!(
        "compressed: read from {}",
        partition.topic_family()
    ));
    if (1..=header.last_offset_delta).contains(&header.record_count) {
        check::count("compressed: rewritten by compaction");
    }
}
