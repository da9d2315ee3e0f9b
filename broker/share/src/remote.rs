//! Calls between brokers: to a group's state store, to its coordinator, and to the leaders of its partitions.

use std::time::Duration;

use broker_coordinator::Unavailable;
use broker_coordinator_machine::share::{Command, Reply};
use broker_coordinator_machine::{GroupId, ShareGroupStatus};
use bytes::Bytes;
use model::{BrokerId, TopicPartition};
use tokio::time::timeout;

use crate::frame::{Field, Question, Request};
use crate::{Error, Shares};

/// The time that brokers get to unload a group. One that misses the call is fenced at its next write or probe.
const UNLOAD_TIMEOUT: Duration = Duration::from_secs(1);

impl Shares {
    /// One attempt. Creates `__share_group_state` at the first call. A command that fails may have taken effect.
    pub(crate) async fn ask_store(
        &self,
        group: &GroupId,
        command: Command,
    ) -> Result<Reply, Unavailable> {
        let attempt = async {
            let coordinator = self.0.stores.find(group).await?;
            if coordinator == self.0.metadata.this_broker() {
                return self.0.stores.submit(group, command).await;
            }
            let reply = self.ask(coordinator, group, Question::Store(command)).await;
            reply.ok_or(Unavailable::NotAvailable)
        };
        timeout(self.0.write_timeout, attempt)
            .await
            .unwrap_or(Err(Unavailable::NotAvailable))
    }

    /// `None` while the group's coordinator does not answer.
    pub async fn ask_status(&self, group: &GroupId) -> Option<ShareGroupStatus> {
        let coordinator = self.0.groups.find(group).await.ok()?;
        let asked = self.ask(coordinator, group, Question::Status);
        timeout(self.0.write_timeout, asked).await.ok()?
    }

    /// Makes every broker drop the group's loaded share partitions.
    pub(crate) async fn unload_everywhere(&self, group: &GroupId) {
        let request = Request(group.clone(), Question::Unload);
        let mesh = &self.0.mesh;
        mesh.ask_all::<_, ()>(&request, UNLOAD_TIMEOUT).await;
    }

    pub(crate) async fn ask<T: Field>(
        &self,
        broker: BrokerId,
        group: &GroupId,
        question: Question,
    ) -> Option<T> {
        let request = Request(group.clone(), question);
        self.0.mesh.ask(broker, &request).await.ok()
    }

    fn knows_topics(&self, command: &Command) -> bool {
        let is_known = |partition: &TopicPartition| {
            self.0
                .metadata
                .image()
                .topics
                .contains_key(&partition.topic)
        };
        match command {
            Command::Open { partition, .. } => is_known(partition),
            Command::Alter(starts) => starts.iter().all(|(partition, _)| is_known(partition)),
            _ => true,
        }
    }

    pub(crate) async fn answer(self, Request(group, question): Request) -> Option<Bytes> {
        match question {
            // A state store that is loaded again would take a topic that this broker does not know yet for a deleted one.
            Question::Store(command) if !self.knows_topics(&command) => None,
            Question::Store(command) => {
                Some(self.0.stores.submit(&group, command).await.ok()?.encode())
            }
            Question::Status => Some(
                self.0
                    .groups
                    .share_group_status(&group)
                    .await
                    .ok()?
                    .encode(),
            ),
            Question::Held(partition, request) => Some(
                self.answer_held(&group, partition, &request)
                    .await?
                    .encode(),
            ),
            Question::Unload => {
                let all = self.0.hosted.read();
                for hosted in all.values().filter(|hosted| hosted.group == group) {
                    hosted.close(Error::Unloaded);
                }
                None
            }
        }
    }
}
