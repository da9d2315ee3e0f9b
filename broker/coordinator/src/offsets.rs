//! Finds the offsets for a reset, or for the start of a group, at the partitions' leaders.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::admin::{self, ChosenPartition, ErrorCode, GroupReset, ResetTarget};
use broker_coordinator_machine::{
    Command, Goal, GroupId, OffsetReset, Reply, ResetPhase, ResetPlan, State, Target, share,
};
use broker_partition::leaders::Leaders;
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use machine::metadata::group;
use machine::metadata::image::{Image, Topic};
use model::TopicPartition;

use super::clock::wall_ms;
use super::{Coordinators, Unavailable, remote, retry_while_unavailable};

/// All moves of a reset are one record.
const PARTITIONS_MAX: usize = 10_000;
const ASKED_AT_ONCE: usize = 64;
const LEADERS_TIMEOUT: Duration = Duration::from_secs(10);

/// A code of the admin API, and its message.
pub type ResetError = (ErrorCode, String);

/// A partition, and where the group is to go in it.
type Aim = (Arc<Topic>, i32, ResetTarget);

/// Whether `millrace.group.start.from` may have this value.
pub fn is_start_from(text: &str) -> bool {
    share::Reset::parse(text).is_some()
}

/// Tells [`Coordinators::commit_for`] whether to overwrite the group's commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Existing {
    Keep,
    Replace,
}

impl Coordinators {
    /// Without it, no offset is reset and no group gets a start offset.
    pub fn reach_leaders(&self, leaders: Leaders) {
        self.0.leaders.get_or_init(|| leaders);
    }

    /// Plans or applies a reset, whichever broker coordinates the group.
    pub async fn reset(
        &self,
        group: &str,
        reset: &GroupReset,
    ) -> Result<admin::ResetPlan, ResetError> {
        let attempt = || async {
            let answer = match self.find(group).await {
                Ok(coordinator) => remote::reset(&self.0.mesh, coordinator, group, reset).await,
                Err(_) => None,
            };
            answer.unwrap_or_else(|| Err(unavailable(Unavailable::NotAvailable)))
        };
        // The request id makes it safe to ask again.
        retry_while_unavailable(attempt, |(code, _)| *code == ErrorCode::Unavailable).await
    }

    /// Where `millrace.group.start.from` lets the group begin. `None` leaves that to its clients.
    pub fn start_of(&self, id: &str) -> Option<ResetTarget> {
        Some(
            match share::Reset::parse(group::config(
                &self.0.metadata.image(),
                id,
                group::START_FROM,
            )?)? {
                share::Reset::Earliest => ResetTarget::Earliest,
                share::Reset::Latest => ResetTarget::Latest,
                share::Reset::ByDuration(ms) => {
                    ResetTarget::TimeMs(wall_ms().saturating_sub(ms).max(0))
                }
            },
        )
    }

    /// Commits `target` on those of the partitions that have no commit. This broker coordinates the group.
    pub async fn commit_start(
        &self,
        group: &GroupId,
        mut partitions: Vec<(Arc<Topic>, i32)>,
        target: ResetTarget,
    ) -> Result<(), Unavailable> {
        let id = group.clone();
        let look = move |state: &State| {
            partitions.retain(|(topic, partition)| {
                state.committed(&id, &topic.name, *partition).is_none()
            });
            partitions
        };
        let uncommitted = self.query(group, look).await?;
        if !uncommitted.is_empty() {
            let aims = uncommitted
                .into_iter()
                .map(|(topic, partition)| (topic, partition, target));
            let goals = self
                .goals(aims.collect())
                .await
                .ok_or(Unavailable::Loading)?;
            self.submit(group, Command::Start(goals)).await?;
        }
        Ok(())
    }

    /// The group's commit on one partition. The outer `None` means that its coordinator does not answer.
    pub async fn commit_of(&self, group: &str, topic: &str, partition: i32) -> Option<Option<i64>> {
        let coordinator = self.find(group).await.ok()?;
        let commits = remote::committed(&self.0.mesh, coordinator, group, topic).await?;
        Some(
            commits
                .into_iter()
                .find(|(number, _)| *number == partition)
                .map(|(_, offset)| offset),
        )
    }

    /// Commits in the group's name, whichever broker coordinates it. Returns whether that is confirmed.
    pub async fn commit_for(
        &self,
        group: &str,
        partition: TopicPartition,
        offset: i64,
        existing: Existing,
    ) -> bool {
        match self.find(group).await {
            Ok(coordinator) => remote::commit(
                &self.0.mesh,
                coordinator,
                group,
                partition,
                offset,
                existing,
            )
            .await
            .is_some(),
            Err(_) => false,
        }
    }

    pub(super) async fn reset_here(
        &self,
        group: GroupId,
        asked: GroupReset,
    ) -> Result<admin::ResetPlan, ResetError> {
        // A known request id needs neither its topics nor their leaders.
        let probe = OffsetReset {
            request_id: asked.request_id.as_str().into(),
            goals: None,
            is_dry_run: true,
            fences: false,
        };
        if let Reply::Reset(Ok(plan)) = self
            .submit(&group, Command::Reset(probe.into()))
            .await
            .map_err(unavailable)?
            && plan.phase == ResetPhase::AppliedBefore
        {
            return Ok(shown(plan));
        }
        let goals = match asked.to {
            ResetTarget::Undo => None,
            target => Some(
                self.goals_in(&group, asked.topics, asked.partitions, target)
                    .await?,
            ),
        };
        let reset = OffsetReset {
            request_id: asked.request_id.into(),
            goals,
            is_dry_run: asked.dry_run,
            fences: asked.fence,
        };
        match self
            .submit(&group, Command::Reset(reset.into()))
            .await
            .map_err(unavailable)?
        {
            Reply::Reset(plan) => plan
                .map(shown)
                .map_err(|refusal| (ErrorCode::Invalid, refusal.to_string())),
            _ => Err(unavailable(Unavailable::NotAvailable)),
        }
    }

    /// The place of `target` in the partitions of `topics`, and in `chosen`. Without either, this broker must coordinate the group.
    pub async fn goals_in(
        &self,
        group: &GroupId,
        topics: Vec<String>,
        chosen: Vec<ChosenPartition>,
        target: ResetTarget,
    ) -> Result<Vec<Goal>, ResetError> {
        let mut aims = BTreeMap::new();
        if chosen.is_empty() || !topics.is_empty() {
            for (topic, partition) in self.partitions(group, topics).await? {
                aims.insert((topic.name.clone(), partition), (topic, partition, target));
            }
        }
        let image = self.0.metadata.image();
        for one in chosen {
            let topic = holder(&image, &one)?;
            let target = one.offset.map_or(target, ResetTarget::Offset);
            aims.insert(
                (topic.name.clone(), one.partition),
                (topic, one.partition, target),
            );
        }
        if aims.len() > PARTITIONS_MAX {
            return Err((
                ErrorCode::Invalid,
                format!("a reset has at most {PARTITIONS_MAX} partitions; name fewer"),
            ));
        }
        let aims: Vec<Aim> = aims.into_values().collect();
        let goals = self.goals(aims.clone()).await;
        let goals = goals.ok_or_else(|| {
            (
                ErrorCode::Unavailable,
                "a partition has no leader; try again".to_owned(),
            )
        })?;
        aims.iter()
            .zip(&goals)
            .try_for_each(|((.., target), goal)| check_offset(*target, goal))?;
        Ok(goals)
    }

    /// Of the named topics, or else of those with a commit. A reset of the group's inbox would skip or repeat retries.
    async fn partitions(
        &self,
        group: &GroupId,
        mut names: Vec<String>,
    ) -> Result<Vec<(Arc<Topic>, i32)>, ResetError> {
        if names.is_empty() {
            let id = group.clone();
            let look = move |state: &State| {
                state
                    .offsets(&id)
                    .map(|(topic, ..)| topic.to_string())
                    .collect()
            };
            names = self.query(group, look).await.map_err(unavailable)?;
            let image = self.0.metadata.image();
            names.retain(|name| !machine::metadata::failure::is_inbox(&image, group, name));
        }
        names.sort_unstable();
        names.dedup();
        let (image, mut partitions) = (self.0.metadata.image(), Vec::new());
        for name in names {
            let topic = image
                .topic_names
                .get(name.as_str())
                .and_then(|id| image.topics.get(id));
            let topic = topic.ok_or_else(|| (ErrorCode::NotFound, format!("no topic '{name}'")))?;
            partitions.extend(
                (0..)
                    .zip(&topic.partitions)
                    .map(|(partition, _)| (topic.clone(), partition)),
            );
            if partitions.len() > PARTITIONS_MAX {
                return Err((
                    ErrorCode::Invalid,
                    format!("a reset has at most {PARTITIONS_MAX} partitions; name fewer topics"),
                ));
            }
        }
        Ok(partitions)
    }

    /// `None` if a leader does not answer in time.
    async fn goals(&self, aims: Vec<Aim>) -> Option<Vec<Goal>> {
        let leaders = self.0.leaders.get()?;
        let asked: Vec<_> = aims
            .into_iter()
            .map(|(topic, partition, target)| goal(leaders.clone(), topic, partition, target))
            .collect();
        let all = stream::iter(asked).buffered(ASKED_AT_ONCE).try_collect();
        tokio::time::timeout(LEADERS_TIMEOUT, all).await.ok()?.ok()
    }
}

fn holder(image: &Image, chosen: &ChosenPartition) -> Result<Arc<Topic>, ResetError> {
    let ChosenPartition {
        topic: name,
        partition,
        ..
    } = chosen;
    let topic = image
        .topic_names
        .get(name.as_str())
        .and_then(|id| image.topics.get(id));
    let topic = topic.ok_or_else(|| (ErrorCode::NotFound, format!("no topic '{name}'")))?;
    let count = topic.partitions.len();
    if usize::try_from(*partition).is_ok_and(|number| number < count) {
        return Ok(topic.clone());
    }
    Err((
        ErrorCode::Invalid,
        format!(
            "the topic '{name}' has no partition {partition}; the last one is {}",
            count.saturating_sub(1)
        ),
    ))
}

/// An offset beyond the end is a mistake that would skip every record. One before the start has only expired.
fn check_offset(target: ResetTarget, goal: &Goal) -> Result<(), ResetError> {
    match target {
        ResetTarget::Offset(offset) if !(0..=goal.bounds.1).contains(&offset) => Err((
            ErrorCode::Invalid,
            format!(
                "{}-{} has no offset {offset}; choose one from {} to {}",
                goal.topic, goal.partition, goal.bounds.0, goal.bounds.1
            ),
        )),
        _ => Ok(()),
    }
}

async fn goal(
    leaders: Leaders,
    topic: Arc<Topic>,
    partition: i32,
    target: ResetTarget,
) -> Result<Goal, broker_partition::leaders::Gone> {
    let place = TopicPartition {
        topic: topic.id,
        partition,
    };
    let ends = leaders.ends(place).await?;
    let target = match target {
        ResetTarget::Earliest => Target::Offset(ends.start.0),
        ResetTarget::Latest => Target::Offset(ends.end.0),
        ResetTarget::TimeMs(time_ms) => {
            Target::Offset(leaders.offset_for_time(place, time_ms.max(0)).await?.0)
        }
        ResetTarget::Shift(records) => Target::Shift(records),
        ResetTarget::Offset(offset) => Target::Offset(offset),
        ResetTarget::Undo => Target::Shift(0),
    };
    Ok(Goal {
        topic: topic.name.clone(),
        topic_id: topic.id,
        partition,
        bounds: (ends.start.0, ends.end.0),
        target,
    })
}

fn shown(plan: ResetPlan) -> admin::ResetPlan {
    let partitions = plan.moves.iter().map(|one| admin::ResetPartition {
        topic: one.topic.to_string(),
        partition: one.partition,
        from: one.from,
        to: one.to,
    });
    let phase = match plan.phase {
        ResetPhase::Planned => admin::ResetPhase::Planned,
        ResetPhase::Waiting => admin::ResetPhase::Waiting,
        ResetPhase::Applied => admin::ResetPhase::Applied,
        ResetPhase::AppliedBefore => admin::ResetPhase::AppliedBefore,
    };
    admin::ResetPlan {
        phase,
        members: plan.members,
        partitions: partitions.collect(),
    }
}

fn unavailable(why: Unavailable) -> ResetError {
    (ErrorCode::Unavailable, why.to_string())
}
