//! A member of a share group. It fetches from one partition at a time, and never prefetches.

use std::collections::BTreeMap;
use std::rc::Rc;

use kafka_wire::Str;
use kafka_wire::messages::incremental_alter_configs::{
    self, AlterConfigsResource, AlterableConfig,
};
use kafka_wire::messages::{share_acknowledge, share_fetch, share_group_heartbeat};
use model::batch::Record;
use simulated_os::random;

use super::fetch::whole_batches;
use super::group::Group;
use super::group::member::{Subscription, must_rejoin, new_member_id};
use super::{Client, Error, Partition};
use crate::check::ensure;
use crate::client::back_off;
use crate::cluster::Cluster;

pub(crate) const STATE_TOPIC: &str = "__share_group_state";
const GROUP_RESOURCE: i8 = 32;
const RECORD_LIMIT_MODE: i8 = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,
}

pub(crate) struct Delivery {
    pub(crate) offset: i64,
    pub(crate) count: i16,
    /// `None` for an offset without a record.
    pub(crate) record: Option<Record>,
}

pub(crate) struct ShareMember {
    pub(crate) group: Group,
    pub(crate) id: Str,
    pub(crate) assigned: Vec<i32>,
    epoch: i32,
    subscription: Subscription,
    /// Its connections hold the sessions.
    fetcher: Client,
    /// The next epoch of the session on each broker.
    sessions: BTreeMap<i32, i32>,
}

impl ShareMember {
    pub(crate) fn new(cluster: &Rc<Cluster>, group: &str, subscription: Subscription) -> Self {
        Self {
            group: Group::new(cluster, group),
            id: new_member_id(),
            assigned: Vec::new(),
            epoch: 0,
            subscription,
            fetcher: Client::new(cluster, group),
            sessions: BTreeMap::new(),
        }
    }

    /// Joins, or sends a heartbeat.
    pub(crate) async fn beat(&mut self) -> Result<(), Error> {
        let answer = self.send_heartbeat(self.epoch).await;
        let answer = answer.inspect_err(|error| {
            if must_rejoin(*error) {
                (self.epoch, self.assigned) = (0, Vec::new());
            }
        })?;
        self.epoch = answer.member_epoch;
        if let Some(assignment) = answer.assignment {
            let topics = assignment.topic_partitions.into_iter();
            self.assigned = topics.flat_map(|topic| topic.partitions).collect();
        }
        Ok(())
    }

    pub(crate) async fn leave(&mut self) -> Result<(), Error> {
        (self.epoch, self.assigned) = (0, Vec::new());
        self.send_heartbeat(-1).await.map(drop)
    }

    pub(crate) async fn leader(&mut self, index: i32) -> i32 {
        self.fetcher.leader(&self.partition(index)).await.broker
    }

    /// Returns the result of the acknowledgements, and the new deliveries.
    pub(crate) async fn fetch(
        &mut self,
        (broker, index): (i32, i32),
        verdicts: &[(i64, Verdict)],
    ) -> (Result<(), Error>, Result<Vec<Delivery>, Error>) {
        let epoch = self.sessions.remove(&broker).unwrap_or(0);
        let request = self.fetch_request(epoch, index, verdicts);
        let answer = self.fetcher.call(broker, 2, &request).await;
        let partition = self.partition(index);
        let data = answer.and_then(|answer| {
            Error::of(answer.error_code)?;
            self.sessions.insert(broker, epoch + 1);
            let mut all = answer
                .responses
                .into_iter()
                .flat_map(|topic| topic.partitions);
            Ok(all.find(|answered| answered.partition_index == index))
        });
        let (acknowledged, delivered) = match data {
            Ok(Some(data)) => (
                Error::of(data.acknowledge_error_code),
                Error::of(data.error_code).map(|()| deliveries(&partition, data)),
            ),
            Ok(None) => (Err(Error::Unanswered), Ok(Vec::new())),
            Err(error) => (Err(error), Err(error)),
        };
        if delivered.is_err() {
            self.fetcher.forget_leader(&partition);
        }
        (acknowledged, delivered)
    }

    /// To the broker that has delivered the records.
    pub(crate) async fn acknowledge(
        &mut self,
        (broker, index): (i32, i32),
        verdicts: &[(i64, Verdict)],
    ) -> Result<(), Error> {
        let batch = |&(offset, verdict): &(i64, Verdict)| share_acknowledge::AcknowledgementBatch {
            first_offset: offset,
            last_offset: offset,
            acknowledge_types: vec![verdict as i8],
        };
        let epoch = self.sessions.remove(&broker).unwrap_or(0);
        let request = share_acknowledge::Request {
            group_id: Some(self.group.id.clone()),
            member_id: Some(self.id.clone()),
            share_session_epoch: epoch,
            is_renew_ack: false,
            topics: vec![share_acknowledge::AcknowledgeTopic {
                topic_id: self.subscription.topic_id,
                partitions: vec![share_acknowledge::AcknowledgePartition {
                    partition_index: index,
                    acknowledgement_batches: verdicts.iter().map(batch).collect(),
                }],
            }],
        };
        let version = random::within(1..=2) as i16;
        let answer = self.fetcher.call(broker, version, &request).await?;
        Error::of(answer.error_code)?;
        self.sessions.insert(broker, epoch + 1);
        Error::of(answer.responses[0].partitions[0].error_code)
    }

    fn fetch_request(
        &self,
        epoch: i32,
        index: i32,
        verdicts: &[(i64, Verdict)],
    ) -> share_fetch::Request {
        let batch = |&(offset, verdict): &(i64, Verdict)| share_fetch::AcknowledgementBatch {
            first_offset: offset,
            last_offset: offset,
            acknowledge_types: vec![verdict as i8],
        };
        let (topic_id, records) = (self.subscription.topic_id, *random::pick(&[1, 3, 20]));
        let others = (0..self.subscription.partitions).filter(|other| *other != index);
        let forgotten = (epoch > 0).then(|| share_fetch::ForgottenTopic {
            topic_id,
            partitions: others.collect(),
        });
        share_fetch::Request {
            group_id: Some(self.group.id.clone()),
            member_id: Some(self.id.clone()),
            share_session_epoch: epoch,
            max_wait_ms: 500,
            min_bytes: 1,
            max_records: records,
            batch_size: records,
            share_acquire_mode: *random::pick(&[0, RECORD_LIMIT_MODE]),
            topics: vec![share_fetch::FetchTopic {
                topic_id,
                partitions: vec![share_fetch::FetchPartition {
                    partition_index: index,
                    acknowledgement_batches: verdicts.iter().map(batch).collect(),
                }],
            }],
            forgotten_topics_data: Vec::from_iter(forgotten),
            ..Default::default()
        }
    }

    async fn send_heartbeat(
        &mut self,
        member_epoch: i32,
    ) -> Result<share_group_heartbeat::Response, Error> {
        let request = share_group_heartbeat::Request {
            group_id: self.group.id.clone(),
            member_id: self.id.clone(),
            member_epoch,
            rack_id: None,
            subscribed_topic_names: Some(vec![self.subscription.topic.clone()]),
        };
        let answer = self.group.call(1, &request, |answer| answer.error_code);
        answer.await
    }

    fn partition(&self, index: i32) -> Partition {
        let topic = self.subscription.topic.clone();
        Partition { topic, index }
    }
}

/// Sets configs of a group, and waits until they are stored.
pub(crate) async fn configure(cluster: &Rc<Cluster>, group: &str, configs: &[(&str, &str)]) {
    let config = |&(name, value): &(&str, &str)| AlterableConfig {
        name: name.into(),
        config_operation: 0,
        value: Some(value.into()),
    };
    let request = incremental_alter_configs::Request {
        resources: vec![AlterConfigsResource {
            resource_type: GROUP_RESOURCE,
            resource_name: group.into(),
            configs: configs.iter().map(config).collect(),
        }],
        validate_only: false,
    };
    let mut client = Client::new(cluster, "administrator");
    loop {
        if let Ok(answer) = client.call(cluster.any_broker().id, 1, &request).await {
            match Error::of(answer.responses[0].error_code) {
                Ok(()) => return,
                Err(error) => ensure!(
                    error.is_retriable(),
                    "a valid request is accepted",
                    "{configs:?}: {answer:?}"
                ),
            }
        }
        back_off().await;
    }
}

fn deliveries(partition: &Partition, data: share_fetch::PartitionData) -> Vec<Delivery> {
    let bytes = data.records.into_bytes();
    let mut records = BTreeMap::new();
    for batch in whole_batches(partition, bytes, &mut 0) {
        records.extend(
            batch
                .records()
                .flatten()
                .map(|record| (record.offset.0, record)),
        );
    }
    let acquired = data.acquired_records.iter().flat_map(|run| {
        (run.first_offset..=run.last_offset).map(|offset| (offset, run.delivery_count))
    });
    acquired
        .map(|(offset, count)| Delivery {
            offset,
            count,
            record: records.remove(&offset),
        })
        .collect()
}
