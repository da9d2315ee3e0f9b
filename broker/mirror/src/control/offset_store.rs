//! Hands copied offsets to the groups' coordinators in this cluster.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use broker_coordinator_machine::{Command, CopiedOffset, CopyOutcome, OffsetCopy, Reply};
use futures::future::join_all;
use machine::metadata::link::Request;
use model::BrokerId;

use super::Control;
use super::offsets::{GroupCopy, Position, Stored};
use super::protocol::Question;

const GROUPS_PER_QUESTION: usize = 64;
const STORE_TIMEOUT: Duration = Duration::from_secs(10);

impl Control {
    pub(super) async fn release_groups(&self, link: u64, groups: Vec<Arc<str>>) {
        for groups in groups.chunks(GROUPS_PER_QUESTION) {
            let groups = groups.to_vec();
            let command = super::link_command(Request::ReleaseGroups { link, groups });
            if let Err(why) = self.metadata.submit(command).await {
                tracing::debug!(%why, "the release of a link's groups is not logged yet");
            }
        }
    }

    /// A group whose coordinator has not answered is left out.
    pub(super) async fn store_offsets(&self, copies: Vec<GroupCopy>) -> BTreeMap<String, Stored> {
        let mut by_coordinator: BTreeMap<BrokerId, Vec<GroupCopy>> = BTreeMap::new();
        for copy in copies {
            if let Ok(coordinator) = self.coordinators.find(&copy.group).await {
                by_coordinator.entry(coordinator).or_default().push(copy);
            }
        }
        let mut asked = Vec::new();
        for (coordinator, copies) in by_coordinator {
            asked.push(self.store_offsets_at(coordinator, copies));
        }
        join_all(asked).await.into_iter().flatten().collect()
    }

    async fn store_offsets_at(
        &self,
        coordinator: BrokerId,
        copies: Vec<GroupCopy>,
    ) -> Vec<(String, Stored)> {
        let mut stored = Vec::new();
        for copies in copies.chunks(GROUPS_PER_QUESTION) {
            let question = Question::CopyOffsets(copies.to_vec());
            let answers: Option<Vec<Option<Stored>>> =
                self.ask(coordinator, &question, STORE_TIMEOUT).await;
            let Some(answers) = answers else { break };
            let answers = copies.iter().zip(answers);
            stored.extend(answers.filter_map(|(copy, answer)| Some((copy.group.clone(), answer?))));
        }
        stored
    }

    pub(super) async fn store_offsets_here(&self, copies: Vec<GroupCopy>) -> Vec<Option<Stored>> {
        let mut storing = Vec::new();
        for copy in copies {
            storing.push(self.store_group(copy, false));
        }
        join_all(storing).await
    }

    /// `None` if this broker cannot coordinate the group now.
    pub(super) async fn store_group(&self, copy: GroupCopy, is_last: bool) -> Option<Stored> {
        let image = self.metadata.image();
        let offset = |position: Position| {
            Some(CopiedOffset {
                topic: image.topics.get(&position.partition.topic)?.name.clone(),
                topic_id: position.partition.topic,
                partition: position.partition.partition,
                offset: position.offset,
                metadata: position.metadata.into(),
                may_rewind: position.may_rewind,
            })
        };
        let offsets = copy
            .positions
            .into_iter()
            .map(offset)
            .collect::<Option<_>>()?;
        let command = Command::Copy(OffsetCopy {
            offsets,
            is_last,
            is_restart: copy.is_restart,
        });
        match self.coordinators.submit(&copy.group.into(), command).await {
            Ok(Reply::Copy(CopyOutcome::Stored)) => Some(Stored::Done),
            Ok(Reply::Copy(CopyOutcome::InUse(own))) => Some(Stored::InUse(own)),
            _ => None,
        }
    }
}
