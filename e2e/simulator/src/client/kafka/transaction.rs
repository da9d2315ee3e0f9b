//! One instance of a transactional producer, in either version of the protocol.

use std::collections::{BTreeMap, BTreeSet};

use kafka_wire::messages::{
    add_offsets_to_txn, add_partitions_to_txn, end_txn, find_coordinator, init_producer_id,
    offset_fetch, txn_offset_commit,
};
use kafka_wire::{ApiKey, Request, Str};
use model::Offset;
use model::batch::{Builder, Record};
use simulated_os::random;

use super::produce::Producer;
use super::{Client, Error, Partition};
use crate::client::back_off;

const NO_PRODUCER: Producer = Producer { id: -1, epoch: -1 };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    V1,
    V2,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Coordinated {
    Group(Str),
    Transaction(Str),
}

/// Each request is repeated while its error is retriable.
pub(crate) struct Transactor {
    pub(crate) id: Str,
    pub(crate) protocol: Protocol,
    pub(crate) producer: Producer,
    /// The kinds of request that a coordinator has left unanswered in this epoch. They may still arrive.
    unanswered: BTreeSet<i16>,
    /// The last request to a coordinator was sent more than once.
    pub(crate) has_repeated: bool,
    client: Client,
    coordinators: BTreeMap<Coordinated, i32>,
    sequences: BTreeMap<Partition, i32>,
    added: BTreeSet<Partition>,
}

impl Transactor {
    pub(crate) fn new(client: Client, id: &str, protocol: Protocol) -> Self {
        Self {
            id: id.into(),
            protocol,
            producer: NO_PRODUCER,
            unanswered: BTreeSet::new(),
            has_repeated: false,
            client,
            coordinators: BTreeMap::new(),
            sequences: BTreeMap::new(),
            added: BTreeSet::new(),
        }
    }

    /// The first call fences all other instances. A later one raises the epoch, unless this instance is fenced.
    pub(crate) async fn init(&mut self, timeout_ms: i32) -> Result<(), Error> {
        let request = init_producer_id::Request {
            transactional_id: Some(self.id.clone()),
            transaction_timeout_ms: timeout_ms,
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            ..Default::default()
        };
        let version = self.version(3, 4, 5);
        let answer = self
            .insist(self.own(), version, &request, |answer| answer.error_code)
            .await?;
        self.begin_epoch(answer.producer_id, answer.producer_epoch);
        Ok(())
    }

    /// Returns the first offset. After an error or a cancellation, the next transaction needs a new epoch.
    pub(crate) async fn write(
        &mut self,
        partition: &Partition,
        records: &[Record],
    ) -> Result<i64, Error> {
        if self.protocol == Protocol::V1 && self.added.insert(partition.clone()) {
            self.add_partition(partition).await?;
        }
        let sequence = self.sequences.entry(partition.clone()).or_default();
        let mut batch = Builder::new(Offset(0))
            .producer(self.producer.id, self.producer.epoch, *sequence)
            .transactional();
        for record in records {
            batch.push_record(record);
            *sequence += 1;
        }
        let (batch, version) = (
            batch.build().expect("it has records"),
            self.version(3, 11, 12),
        );
        loop {
            match self
                .client
                .produce_as(Some(self.id.clone()), version, partition, batch.clone())
                .await
            {
                Err(error) if error.is_retriable() => back_off().await,
                answer => return answer,
            }
        }
    }

    pub(crate) async fn send_offset(
        &mut self,
        group: &str,
        partition: &Partition,
        offset: i64,
    ) -> Result<(), Error> {
        if self.protocol == Protocol::V1 {
            self.add_group(group).await?;
        }
        let position = txn_offset_commit::TxnOffsetCommitRequestPartition {
            partition_index: partition.index,
            committed_offset: offset,
            ..Default::default()
        };
        let request = txn_offset_commit::Request {
            transactional_id: self.id.clone(),
            group_id: group.into(),
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            topics: vec![txn_offset_commit::TxnOffsetCommitRequestTopic {
                name: partition.topic.clone(),
                partitions: vec![position],
                ..Default::default()
            }],
            ..Default::default()
        };
        let (group, version) = (Coordinated::Group(group.into()), self.version(0, 4, 5));
        self.insist(group, version, &request, |answer| {
            answer.topics[0].partitions[0].error_code
        })
        .await
        .map(drop)
    }

    pub(crate) async fn end(&mut self, is_commit: bool) -> Result<(), Error> {
        let request = end_txn::Request {
            transactional_id: self.id.clone(),
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            committed: is_commit,
        };
        let version = self.version(0, 4, 5);
        let answer = self
            .insist(self.own(), version, &request, |answer| answer.error_code)
            .await?;
        self.added.clear();
        if self.protocol == Protocol::V2 {
            self.begin_epoch(answer.producer_id, answer.producer_epoch);
        }
        Ok(())
    }

    /// One try. It fails while a transaction has an offset of this partition. A group without an offset has -1.
    pub(crate) async fn stable_offset(
        &mut self,
        group: &str,
        partition: &Partition,
    ) -> Result<i64, Error> {
        let request = offset_fetch::Request {
            group_id: group.into(),
            topics: Some(vec![offset_fetch::OffsetFetchRequestTopic {
                name: partition.topic.clone(),
                partition_indexes: vec![partition.index],
            }]),
            require_stable: true,
            ..Default::default()
        };
        let code = |answer: &offset_fetch::Response| match answer.error_code {
            0 => answer.topics[0].partitions[0].error_code,
            code => code,
        };
        let answer = self
            .ask(&Coordinated::Group(group.into()), 7, &request, code)
            .await?;
        Ok(answer.topics[0].partitions[0].committed_offset)
    }

    pub(crate) fn may_arrive_late(&self, key: ApiKey) -> bool {
        self.unanswered.contains(&(key as i16))
    }

    async fn add_partition(&mut self, partition: &Partition) -> Result<(), Error> {
        let request = add_partitions_to_txn::Request {
            v3_and_below_transactional_id: self.id.clone(),
            v3_and_below_producer_id: self.producer.id,
            v3_and_below_producer_epoch: self.producer.epoch,
            v3_and_below_topics: vec![add_partitions_to_txn::AddPartitionsToTxnTopic {
                name: partition.topic.clone(),
                partitions: vec![partition.index],
            }],
            ..Default::default()
        };
        let code = |answer: &add_partitions_to_txn::Response| {
            answer.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code
        };
        self.insist(self.own(), random::within(0..=3) as i16, &request, code)
            .await
            .map(drop)
    }

    async fn add_group(&mut self, group: &str) -> Result<(), Error> {
        let request = add_offsets_to_txn::Request {
            transactional_id: self.id.clone(),
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            group_id: group.into(),
        };
        self.insist(
            self.own(),
            random::within(0..=4) as i16,
            &request,
            |answer| answer.error_code,
        )
        .await
        .map(drop)
    }

    fn begin_epoch(&mut self, id: i64, epoch: i16) {
        self.producer = Producer { id, epoch };
        self.sequences.clear();
        self.added.clear();
        self.unanswered.clear();
    }

    fn own(&self) -> Coordinated {
        Coordinated::Transaction(self.id.clone())
    }

    fn version(&self, v1_min: u64, v1_max: u64, v2: i16) -> i16 {
        match self.protocol {
            Protocol::V1 => random::within(v1_min..=v1_max) as i16,
            Protocol::V2 => v2,
        }
    }

    async fn insist<R: Request>(
        &mut self,
        key: Coordinated,
        version: i16,
        request: &R,
        code: fn(&R::Response) -> i16,
    ) -> Result<R::Response, Error> {
        self.has_repeated = false;
        loop {
            match self.ask(&key, version, request, code).await {
                Err(error) if error.is_retriable() => back_off().await,
                answer => return answer,
            }
            self.has_repeated = true;
        }
    }

    async fn ask<R: Request>(
        &mut self,
        key: &Coordinated,
        version: i16,
        request: &R,
        code: fn(&R::Response) -> i16,
    ) -> Result<R::Response, Error> {
        let broker = match self.coordinators.remove(key) {
            Some(broker) => broker,
            None => self.find_coordinator(key).await?,
        };
        let answer = self.client.call(broker, version, request).await;
        let answer = answer.inspect_err(|_| _ = self.unanswered.insert(R::KEY as i16))?;
        Error::of(code(&answer))?;
        self.coordinators.insert(key.clone(), broker);
        Ok(answer)
    }

    async fn find_coordinator(&mut self, key: &Coordinated) -> Result<i32, Error> {
        let (key, key_type) = match key {
            Coordinated::Group(group) => (group.clone(), 0),
            Coordinated::Transaction(id) => (id.clone(), 1),
        };
        let request = find_coordinator::Request {
            key,
            key_type,
            ..Default::default()
        };
        let answer = self
            .client
            .call(self.client.cluster.any_broker().id, 3, &request)
            .await?;
        Error::of(answer.error_code).map(|()| answer.node_id)
    }
}
