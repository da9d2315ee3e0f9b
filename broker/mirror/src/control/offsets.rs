//! Copies the groups' offsets from the source to their coordinators here.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::admin::LinkFinding;
use broker_link::Reason;
use broker_link::finding::{blocker, counted, listed, warning};
use futures::future::BoxFuture;
use futures::stream::{self, StreamExt as _};
use model::{TopicId, TopicPartition};
use serde::{Deserialize, Serialize};

use super::groups::{self, Commits, Kind, SourceGroup};
use super::member::Member;
use super::{Control, Session, patterns, survey};
use crate::client::{Error, Source};

/// As many as the source's client keeps connections to one broker.
const FETCHED_AT_ONCE: usize = 4;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Position {
    pub(super) partition: TopicPartition,
    /// At most the mirror's end.
    pub(super) offset: i64,
    pub(super) source_offset: i64,
    pub(super) metadata: String,
    pub(super) may_rewind: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct GroupCopy {
    pub(super) group: String,
    pub(super) positions: Vec<Position>,
    /// For a group that is in use here, after a resync has discarded the topic.
    pub(super) is_restart: bool,
}

impl GroupCopy {
    /// Stores nothing. The answer tells whether the group is in use, and its offsets.
    pub(super) fn query(group: String) -> Self {
        Self {
            group,
            positions: Vec::new(),
            is_restart: false,
        }
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Stored {
    Done,
    /// The group's own offsets.
    InUse(Vec<(TopicId, i32, i64)>),
}

/// The last confirmed copy of each group. An equal one is not sent again.
pub(super) type Sent = BTreeMap<String, Vec<Position>>;

/// Has every copy sent again. The offsets stay, because they tell whether the source has gone back.
pub(super) fn expire(sent: &mut Sent) {
    sent.values_mut()
        .flatten()
        .for_each(|position| position.source_offset = -1);
}

/// The high watermarks of the mirrors.
pub(super) type Ends = BTreeMap<TopicPartition, i64>;

/// The commits on these mirrors, not yet capped.
pub(super) fn positions(commits: &Commits, members: &[Member]) -> Vec<Position> {
    let position = |((topic, partition), (offset, metadata)): (&(String, i32), &(i64, String))| {
        let index = members.binary_search_by(|of| (*of.name).cmp(topic)).ok()?;
        let member = members.get(index)?;
        let exists = usize::try_from(*partition).is_ok_and(|index| index < member.partition_count);
        exists.then(|| Position {
            partition: TopicPartition {
                topic: member.id,
                partition: *partition,
            },
            offset: *offset,
            source_offset: *offset,
            metadata: metadata.clone(),
            may_rewind: true,
        })
    };
    commits.iter().filter_map(position).collect()
}

/// Drops the partitions whose end is unknown. An offset may go back only if `before` does not show that it has advanced.
pub(super) fn capped(
    mut positions: Vec<Position>,
    ends: &Ends,
    before: &[Position],
) -> Vec<Position> {
    let before: BTreeMap<_, _> = before.iter().map(|of| (of.partition, of.offset)).collect();
    positions.retain_mut(|position| {
        let Some(end) = ends.get(&position.partition) else {
            return false;
        };
        position.offset = position.source_offset.min(*end);
        position.may_rewind = before
            .get(&position.partition)
            .is_none_or(|old| position.offset < *old);
        true
    });
    positions
}

/// The partitions on which a group that is in use here would read again what it has read at the source.
fn behind(positions: &[Position], own: &[(TopicId, i32, i64)]) -> usize {
    let own: BTreeMap<_, _> = own
        .iter()
        .map(|(topic, index, offset)| ((*topic, *index), *offset))
        .collect();
    let is_behind = |of: &&Position| {
        let here = own.get(&(of.partition.topic, of.partition.partition));
        here.is_none_or(|here| *here < of.offset)
    };
    positions.iter().filter(is_behind).count()
}

/// One pass over the source's groups.
pub(super) struct Pass<'a> {
    pub(super) session: &'a Session,
    pub(super) source: &'a Source,
    pub(super) brokers: &'a [i32],
    /// By name. The source still has their topics.
    pub(super) members: &'a [Member],
    pub(super) ends: &'a Ends,
    /// For a promotion: no offset may be in an open transaction.
    pub(super) is_final: bool,
}

fn failed(subject: &str, error: &Error) -> LinkFinding {
    let message = format!("Offsets are not copied: {error}.");
    match survey::is_denied(error) {
        true => blocker(
            Reason::MissingRight,
            subject,
            format!("{message} Allow the link's user Describe on the groups."),
        ),
        false => blocker(Reason::OffsetsNotCopied, subject, message),
    }
}

pub(super) fn share_groups(groups: &[SourceGroup]) -> Option<LinkFinding> {
    let shared = groups.iter().filter(|group| group.kind == Kind::Share);
    let names: Vec<&str> = shared.map(|group| group.id.as_str()).collect();
    (!names.is_empty()).then(|| {
        let message = format!("The state of share groups is not copied: {}. Set their start with `millrace group seek`.", listed(names));
        warning(Reason::ShareGroups, "", message)
    })
}

/// The commits of each group but the share groups, and a blocking finding for each failure.
pub(super) async fn fetch_all(
    source: &Source,
    groups: Vec<SourceGroup>,
    is_stable: bool,
) -> (Vec<(String, Commits)>, Vec<LinkFinding>) {
    let mut asked: Vec<BoxFuture<'_, _>> = Vec::new();
    for group in groups.into_iter().filter(|group| group.kind != Kind::Share) {
        asked.push(Box::pin(async move {
            let commits = groups::commits(source, group.coordinator, &group.id, is_stable).await;
            (group.id, commits)
        }));
    }
    let mut answers = stream::iter(asked).buffer_unordered(FETCHED_AT_ONCE);
    let (mut fetched, mut findings) = (Vec::new(), Vec::new());
    while let Some((group, commits)) = answers.next().await {
        match commits {
            Ok(commits) => fetched.push((group, commits)),
            Err(error) => findings.push(failed(&group, &error)),
        }
    }
    (fetched, findings)
}

/// The source's groups that the link selects.
pub(super) async fn selected(
    source: &Source,
    brokers: &[i32],
    filter: &api::admin::NameFilter,
) -> (Vec<SourceGroup>, Vec<LinkFinding>) {
    if filter.include.is_empty() {
        return Default::default();
    }
    let (mut groups, failure) = groups::list(source, brokers).await;
    let mut findings = match failure {
        Some(error) => vec![failed("", &error)],
        None => patterns::without_group(filter, &groups),
    };
    groups.retain(|group| filter.selects(&group.id));
    findings.extend(share_groups(&groups));
    (groups, findings)
}

impl Control {
    /// A finding is blocking if the copy is not complete.
    pub(super) async fn copy_offsets(&self, pass: Pass<'_>, sent: &mut Sent) -> Vec<LinkFinding> {
        let (groups, mut findings) =
            selected(pass.source, pass.brokers, &pass.session.spec.groups).await;
        let (fetched, failures) = fetch_all(pass.source, groups, pass.is_final).await;
        findings.extend(failures);
        let image = self.metadata.image();
        let link = image.links.by_name.get(&*pass.session.name);
        let is_released =
            |group: &str| link.is_some_and(|link| link.released_groups.contains(group));
        let mut before = std::mem::take(sent);
        let mut due = Vec::new();
        for (group, commits) in fetched {
            let before = before.remove(&group).unwrap_or_default();
            let uncapped = positions(&commits, pass.members);
            let count = uncapped.len();
            let positions = capped(uncapped, pass.ends, &before);
            if positions.len() < count {
                findings.push(blocker(
                    Reason::OffsetsNotCopied,
                    &group,
                    "Some offsets are not copied, because a mirror's leader has not answered.",
                ));
            }
            if positions != before {
                due.push(GroupCopy {
                    group,
                    positions,
                    is_restart: false,
                });
            } else if !positions.is_empty() {
                sent.insert(group, positions);
            }
        }
        // A released group is only compared. It may have been deleted here, and must not come back.
        let asked = due.iter().map(|copy| match is_released(&copy.group) {
            true => GroupCopy::query(copy.group.clone()),
            false => copy.clone(),
        });
        let mut answers = self.store_offsets(asked.collect()).await;
        let mut released: Vec<Arc<str>> = Vec::new();
        for GroupCopy {
            group, positions, ..
        } in due
        {
            match answers.remove(&group) {
                None => findings.push(blocker(
                    Reason::OffsetsNotCopied,
                    &group,
                    "The group's coordinator here has not answered.",
                )),
                Some(Stored::Done) => drop(sent.insert(group, positions)),
                Some(Stored::InUse(own)) => {
                    released.extend((!is_released(&group)).then(|| group.as_str().into()));
                    match behind(&positions, &own) {
                        0 => drop(sent.insert(group, positions)),
                        count => findings.push(group_behind(&group, count)),
                    }
                }
            }
        }
        self.release_groups(pass.session.id, released).await;
        findings
    }
}

fn group_behind(group: &str, count: usize) -> LinkFinding {
    let partitions = counted(count, "partition");
    let message = format!(
        "The group '{group}' is in use here, so its offsets are not copied. On {partitions} its offset here is missing or below the source's, so it may repeat or skip records. Stop its members at the source, and set its position with `millrace group seek`."
    );
    warning(Reason::GroupBehind, group, message)
}

#[cfg(test)]
mod tests {
    use machine::metadata::link::Phase;

    use super::*;

    fn copied(offset: i64, before: &[Position]) -> Vec<Position> {
        let members = [Member::example("a", 2, Phase::Following)];
        let keys = [("a", 0), ("a", 1), ("a", 2), ("other", 0)];
        let commits =
            keys.map(|(topic, index)| ((topic.to_owned(), index), (offset, String::new())));
        let ends = members[0]
            .partitions()
            .take(1)
            .map(|of| (of, 100))
            .collect();
        capped(positions(&commits.into(), &members), &ends, before)
    }

    #[test]
    fn an_offset_is_capped_and_goes_back_only_when_the_source_does() {
        let shown = |of: &[Position]| {
            of.iter()
                .map(|of| (of.offset, of.may_rewind))
                .collect::<Vec<_>>()
        };
        let first = copied(50, &[]);
        assert_eq!(shown(&first), [(50, true)]);
        assert_eq!(shown(&copied(150, &first)), [(100, false)]);
        assert_eq!(shown(&copied(10, &first)), [(10, true)]);
    }

    #[test]
    fn a_group_in_use_is_behind_without_an_offset_or_with_a_lower_one() {
        let (positions, topic) = (copied(50, &[]), TopicId::default());
        assert_eq!(behind(&positions, &[]), 1);
        assert_eq!(behind(&positions, &[(topic, 0, 49)]), 1);
        assert_eq!(behind(&positions, &[(topic, 0, 50)]), 0);
    }
}
