//! Requests to a group's coordinator, and the group's offsets.

mod classic;
mod consumer;
pub(crate) mod member;

use std::collections::BTreeMap;
use std::rc::Rc;

use kafka_wire::messages::offset_commit::{
    self, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_wire::messages::offset_delete::{
    self, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use kafka_wire::messages::{delete_groups, find_coordinator, offset_fetch};
use kafka_wire::{ErrorCode, Request, Str};
use simulated_os::random;

use super::{Client, Error, Partition};
use crate::client::back_off;
use crate::cluster::Cluster;

pub(crate) const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// It keeps its coordinator until a request fails.
pub(crate) struct Group {
    pub(crate) id: Str,
    pub(crate) client: Client,
    coordinator: Option<i32>,
}

/// The client that commits.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    pub(crate) member: Str,
    pub(crate) instance: Option<Str>,
    /// The generation, or the member epoch.
    pub(crate) epoch: i32,
}

impl Identity {
    /// A client that is no member.
    pub(crate) fn tool() -> Self {
        Self {
            member: Str::default(),
            instance: None,
            epoch: -1,
        }
    }
}

impl Group {
    pub(crate) fn new(cluster: &Rc<Cluster>, id: &str) -> Self {
        Self {
            id: id.into(),
            client: Client::new(cluster, id),
            coordinator: None,
        }
    }

    pub(crate) fn assume_coordinator(&mut self, broker: i32) {
        self.coordinator = Some(broker);
    }

    /// Waits until a broker names one. That broker may be out of date.
    pub(crate) async fn coordinator(&mut self) -> i32 {
        loop {
            if let Some(broker) = self.coordinator {
                return broker;
            }
            let asked = self.client.cluster.any_broker().id;
            self.coordinator = self.coordinator_known_to(asked).await;
            if self.coordinator.is_none() {
                back_off().await;
            }
        }
    }

    pub(crate) async fn coordinator_known_to(&mut self, asked: i32) -> Option<i32> {
        let request = find_coordinator::Request {
            key: self.id.clone(),
            ..Default::default()
        };
        let found = self.client.call(asked, 3, &request).await.ok()?;
        (found.error_code == 0).then_some(found.node_id)
    }

    /// One try. `code` finds the error code in the answer.
    pub(crate) async fn call<R: Request>(
        &mut self,
        version: i16,
        request: &R,
        code: impl FnOnce(&R::Response) -> i16,
    ) -> Result<R::Response, Error> {
        let broker = self.coordinator().await;
        let answer = self.client.call(broker, version, request).await;
        let answer = answer.and_then(|answer| Error::of(code(&answer)).map(|()| answer));
        if let Err(
            Error::Unanswered
            | Error::Code(ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable),
        ) = answer
        {
            self.coordinator = None;
        }
        answer
    }

    pub(crate) async fn commit(
        &mut self,
        identity: &Identity,
        partition: &Partition,
        offset: i64,
    ) -> Result<(), Error> {
        let request = offset_commit::Request {
            group_id: self.id.clone(),
            generation_id_or_member_epoch: identity.epoch,
            member_id: identity.member.clone(),
            group_instance_id: identity.instance.clone(),
            topics: vec![OffsetCommitRequestTopic {
                name: partition.topic.clone(),
                partitions: vec![OffsetCommitRequestPartition {
                    partition_index: partition.index,
                    committed_offset: offset,
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        let version = match identity.epoch {
            -1 => random::within(2..=9) as i16,
            _ => 9,
        };
        let answer = self.call(version, &request, |answer| {
            answer.topics[0].partitions[0].error_code
        });
        answer.await.map(drop)
    }

    /// The group's offsets in `topic`, by partition.
    pub(crate) async fn committed(&mut self, topic: &str) -> Result<BTreeMap<i32, i64>, Error> {
        let request = offset_fetch::Request {
            group_id: self.id.clone(),
            topics: None,
            ..Default::default()
        };
        let version = random::within(2..=7) as i16;
        let answer = self.call(version, &request, |answer| answer.error_code);
        let topics = answer.await?.topics.into_iter();
        topics
            .filter(|answered| answered.name == topic)
            .flat_map(|answered| answered.partitions)
            .map(|partition| {
                Error::of(partition.error_code)
                    .map(|()| (partition.partition_index, partition.committed_offset))
            })
            .collect()
    }

    pub(crate) async fn delete(&mut self) -> Result<(), Error> {
        let request = delete_groups::Request {
            groups_names: vec![self.id.clone()],
        };
        let version = random::within(0..=2) as i16;
        let answer = self.call(version, &request, |answer| answer.results[0].error_code);
        answer.await.map(drop)
    }

    pub(crate) async fn delete_offset(&mut self, partition: &Partition) -> Result<(), Error> {
        let request = offset_delete::Request {
            group_id: self.id.clone(),
            topics: vec![OffsetDeleteRequestTopic {
                name: partition.topic.clone(),
                partitions: vec![OffsetDeleteRequestPartition {
                    partition_index: partition.index,
                }],
            }],
        };
        let answer = self.call(0, &request, |answer| match answer.error_code {
            0 => answer.topics[0].partitions[0].error_code,
            code => code,
        });
        answer.await.map(drop)
    }
}
