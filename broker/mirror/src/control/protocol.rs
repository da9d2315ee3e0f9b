//! The questions between brokers: to the mirrors' leaders, and to the groups' coordinators.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::admin::LinkFinding;
use broker_peer::{Encode, Json, Service};
use bytes::Bytes;
use futures::future::join_all;
use model::{BrokerId, TopicId, TopicPartition};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::Control;
use super::member::Member;
use super::offsets::GroupCopy;
use crate::copy::{Extent, PartitionProgress};

const PROGRESS_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Question {
    /// The answer is a `Vec<PartitionProgress>`.
    Progress { link: String },
    /// The answer is a `Vec<PartitionProgress>`.
    Seal { topics: Vec<TopicId> },
    /// Starts a comparison, or waits for the one with this id. The answer is an `Option<Verified>`.
    Verify {
        id: uuid::Uuid,
        partition: TopicPartition,
    },
    /// As `Verify`, for the mirror's last batch. It needs [`super::recovery::LEVEL`].
    VerifyEnd {
        id: uuid::Uuid,
        partition: TopicPartition,
    },
    /// The answer has an `Option<Stored>` for each group.
    CopyOffsets(Vec<GroupCopy>),
    /// The answer is a `Vec<LinkFinding>` about groups that have arrived at this broker.
    Arrivals { link: u64 },
}

impl broker_peer::Question for Question {
    const SERVICE: Service = Service::Mirror;
    type Codec = Json;
}

/// The partitions whose leaders have answered.
pub(super) type Progress = BTreeMap<TopicPartition, PartitionProgress>;

fn json<T: Serialize>(answer: &T) -> Option<Bytes> {
    Some(<Json as Encode<T>>::encode(answer))
}

impl Control {
    pub(super) async fn answer(self: Arc<Self>, question: Question) -> Option<Bytes> {
        match question {
            Question::Progress { link } => json(&self.copier.progress(&link).await),
            Question::Seal { topics } => json(&self.copier.seal(&topics).await),
            Question::Verify { id, partition } => {
                json(&self.verify_here(id, partition, Extent::Whole).await)
            }
            Question::VerifyEnd { id, partition } => {
                json(&self.verify_here(id, partition, Extent::End).await)
            }
            Question::CopyOffsets(groups) => json(&self.store_offsets_here(groups).await),
            Question::Arrivals { link } => json(&self.arrivals.findings(link)),
        }
    }

    pub(super) async fn ask<A: DeserializeOwned>(
        &self,
        broker: BrokerId,
        question: &Question,
        within: Duration,
    ) -> Option<A> {
        self.mesh.ask_within(broker, question, within).await.ok()
    }

    pub(super) async fn progress(&self, link: &str, members: &[Member]) -> Progress {
        let link = link.to_owned();
        self.ask_leaders(&Question::Progress { link }, members)
            .await
    }

    pub(super) async fn seal(&self, members: &[Member]) -> Progress {
        let topics = members.iter().map(|member| member.id).collect();
        self.ask_leaders(&Question::Seal { topics }, members).await
    }

    /// The answer of a former leader is dropped.
    async fn ask_leaders(&self, question: &Question, members: &[Member]) -> Progress {
        let image = self.metadata.image();
        let topics = members
            .iter()
            .filter_map(|member| image.topics.get(&member.id));
        let leaders: BTreeSet<BrokerId> = topics
            .flat_map(|topic| topic.partitions.iter().filter_map(|of| of.leader))
            .collect();
        let mut asked = Vec::new();
        for leader in leaders {
            asked.push(self.ask::<Vec<PartitionProgress>>(leader, question, PROGRESS_TIMEOUT));
        }
        let answers = join_all(asked).await.into_iter().flatten().flatten();
        let image = self.metadata.image();
        let is_current = |of: &PartitionProgress| {
            let index = usize::try_from(of.partition.partition).ok();
            let topic = image.topics.get(&of.partition.topic).zip(index);
            let partition = topic.and_then(|(topic, index)| topic.partitions.get(index));
            partition.is_some_and(|partition| partition.leader_epoch == of.leader_epoch)
        };
        answers
            .filter(is_current)
            .map(|of| (of.partition, of))
            .collect()
    }

    pub(super) async fn arrival_findings(&self, link: u64) -> Vec<LinkFinding> {
        let question = Question::Arrivals { link };
        let answers: Vec<(BrokerId, Vec<LinkFinding>)> =
            self.mesh.ask_all(&question, PROGRESS_TIMEOUT).await;
        answers
            .into_iter()
            .flat_map(|(_, findings)| findings)
            .collect()
    }
}
