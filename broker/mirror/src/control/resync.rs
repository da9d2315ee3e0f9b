//! Restarts stopped mirrors. It is the only action that discards records.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::admin::{LinkFinding, LinkReport, LinkSelection};
use broker_link::Reason;
use broker_link::finding::{blocker, counted, listed, report, warning};
use machine::metadata::command::Command;
use machine::metadata::image::ConfigResource;
use machine::metadata::link::{Cause, Phase, Request, Reread};
use model::TopicId;

use super::member::{self, Member, names};
use super::offsets::{GroupCopy, Position, Stored};
use super::topics::{Catalog, SourceTopic};
use super::{Control, Session, link_command, survey};
use crate::client::Source;

/// The groups that are in use here, by the topics in which they have offsets.
type Readers = BTreeMap<TopicId, BTreeSet<String>>;

#[derive(Debug, PartialEq, Eq)]
enum Remedy {
    /// The records are still the source's.
    Continue,
    /// The topic is deleted here, and created again as a mirror.
    CopyAgain,
}

fn remedy(member: &Member, cause: Cause, catalog: &Catalog) -> Remedy {
    let origin = catalog.origin(member);
    let has_same_id =
        origin.is_some_and(|of| of.id.is_some() && of.id == member.mirror.source_topic);
    match cause {
        Cause::OtherCluster | Cause::InvalidBatch if origin.is_some() => Remedy::Continue,
        Cause::Deleted | Cause::Recreated if has_same_id => Remedy::Continue,
        _ => Remedy::CopyAgain,
    }
}

/// The first offset of each partition of the new mirror. `None` while `member` is still the discarded one.
fn first_positions(reread: &Reread, member: &Member) -> Option<Vec<Position>> {
    let starts = reread.starts.iter().copied().chain(std::iter::repeat(0));
    let position = |(partition, start)| Position {
        partition,
        offset: start,
        source_offset: start,
        metadata: String::new(),
        may_rewind: true,
    };
    (member.id != reread.discarded).then(|| member.partitions().zip(starts).map(position).collect())
}

/// The source's first offset in each partition.
async fn starts(source: &Source, catalog: &Catalog, name: &str) -> Result<Vec<i64>, String> {
    let names = [name.to_owned()];
    let mut spans = survey::spans(source, catalog, &names).await;
    match spans.remove(name) {
        Some(Ok(spans)) => Ok(spans.iter().map(|span| span.start).collect()),
        Some(Err(error)) => Err(error.to_string()),
        None => Err("the source does not tell its offsets".to_owned()),
    }
}

impl Control {
    pub(super) async fn resync(&self, link: &str, selection: &LinkSelection) -> LinkReport {
        let (mut stopped, mut findings) = member::chosen(&self.metadata.image(), link, selection);
        stopped.retain(|member| member.problem().is_some());
        if findings.is_empty() && !stopped.is_empty() {
            findings = self
                .restart(link, &stopped)
                .await
                .unwrap_or_else(|finding| vec![finding]);
        }
        let done = match stopped.len() {
            // A former controller may have carried out this request.
            0 => "No chosen mirror is stopped now, so none needs a resync.".to_owned(),
            count => format!("Restarted {}.", counted(count, "mirror")),
        };
        report(
            names(&stopped),
            findings,
            &done,
            "Some mirrors were not restarted.",
        )
    }

    async fn restart(
        &self,
        link: &str,
        stopped: &[Member],
    ) -> Result<Vec<LinkFinding>, LinkFinding> {
        let deleted = || {
            blocker(
                Reason::LinkDeleted,
                "",
                "The link is deleted. Create it again first.",
            )
        };
        let (session, stored) = self.link(link).ok_or_else(deleted)?;
        let unavailable = |error: crate::client::Error| {
            blocker(
                Reason::SourceUnavailable,
                "",
                format!("Nothing was discarded: {error}."),
            )
        };
        let source = self.sources.of(link).await.map_err(unavailable)?;
        let catalog = survey::catalog(&source).await.map_err(unavailable)?;
        let pinned = stored.source_id.as_deref();
        if !catalog.is_cluster(pinned) {
            return Err(blocker(
                Reason::OtherCluster,
                "",
                catalog.other_cluster(pinned),
            ));
        }
        let mut findings = Vec::new();
        let mut readers: Option<Result<Readers, String>> = None;
        for member in stopped {
            let (Phase::Stopped(stop), name) = (&member.mirror.phase, &member.name) else {
                continue;
            };
            let Some(of) = catalog
                .topics
                .get(&**name)
                .filter(|of| !of.leaders.is_empty())
            else {
                let message = format!(
                    "The source has no topic '{name}', so its records here stay. Run `millrace link fail-over`, or delete the topic."
                );
                findings.push(blocker(Reason::Deleted, name, message));
                continue;
            };
            let outcome = match remedy(member, stop.cause, &catalog) {
                Remedy::Continue => self.continue_copy(member).await.map(|()| None),
                Remedy::CopyAgain => {
                    if let Some(finding) = self.streams_in_the_way(member) {
                        findings.push(finding);
                        continue;
                    }
                    let known = match readers.take() {
                        Some(known) => known,
                        None => self.readers_here(link).await,
                    };
                    let starts = starts(&source, &catalog, name).await;
                    let outcome = match (&known, starts) {
                        (Ok(known), Ok(starts)) => {
                            let groups = known.get(&member.id).cloned().unwrap_or_default();
                            self.copy_again(&session, member, of, &starts, groups).await
                        }
                        (Err(why), _) => Err(why.clone()),
                        (_, Err(why)) => Err(why),
                    };
                    readers = Some(known);
                    outcome.map(Some)
                }
            };
            let failed = |why| {
                Some(blocker(
                    Reason::NotRestarted,
                    name,
                    format!("The mirror '{name}' was not restarted: {why}."),
                ))
            };
            findings.extend(outcome.unwrap_or_else(failed));
        }
        Ok(findings)
    }

    /// Deleting a topic deletes the streams that show it, and their bindings.
    fn streams_in_the_way(&self, member: &Member) -> Option<LinkFinding> {
        let streams = self.metadata.image().indexes().queues.streams_of(member.id);
        if streams.is_empty() {
            return None;
        }
        let labels = streams
            .iter()
            .map(|of| format!("'{}' in '{}'", of.name, of.vhost));
        let message = format!(
            "Discarding '{}' would delete these streams and their bindings: {}. Delete them, run the resync, and then declare them again.",
            member.name,
            listed(labels)
        );
        Some(blocker(Reason::HasStreams, &member.name, message))
    }

    pub(super) async fn continue_copy(&self, member: &Member) -> Result<(), String> {
        let from = Default::default();
        self.move_mirrors(vec![member.moved(Phase::Resyncing { from })])
            .await?;
        let member = Member::of(&self.metadata.image(), member.id);
        self.move_mirrors(member.iter().map(|of| of.moved(Phase::Following)).collect())
            .await
    }

    async fn readers_here(&self, link: &str) -> Result<Readers, String> {
        let listed = self.coordinators.current_groups().await;
        let listed = listed.map_err(|why| why.to_string())?;
        let mut groups: BTreeSet<String> = listed.into_iter().map(|of| of.summary.id).collect();
        // The list of an older broker lacks a group that has only just arrived.
        if let Some((_, stored)) = self.link(link) {
            groups.extend(stored.released_groups.iter().map(ToString::to_string));
        }
        let count = groups.len();
        let asked = groups.into_iter().map(GroupCopy::query).collect();
        let answers = self.store_offsets(asked).await;
        if answers.len() < count {
            return Err("a coordinator of groups here has not answered".to_owned());
        }
        let mut readers = Readers::new();
        for (group, answer) in answers {
            if let Stored::InUse(own) = answer {
                for (topic, ..) in own {
                    readers.entry(topic).or_default().insert(group.clone());
                }
            }
        }
        Ok(readers)
    }

    async fn note_reread(&self, topic: &Arc<str>, reread: Reread) -> Result<(), String> {
        let (topic, reread) = (topic.clone(), Arc::new(reread));
        self.submit(link_command(Request::NoteReread { topic, reread }))
            .await
    }

    /// Also finishes those of a former controller. A failure is tried again at the next poll.
    pub(super) async fn finish_rereads(&self, link: &str) {
        let mut due = Vec::new();
        for (topic, reread) in &self.metadata.image().links.rereads {
            if *reread.link == *link {
                due.push((topic.clone(), Reread::clone(reread)));
            }
        }
        for (topic, reread) in due {
            self.finish_reread(&topic, reread).await;
        }
    }

    /// The groups' old offsets may name other records now, and without any they could skip records.
    async fn finish_reread(&self, topic: &Arc<str>, mut reread: Reread) {
        let image = self.metadata.image();
        let Some(id) = image.topic_names.get(&**topic).copied() else {
            return;
        };
        let count = reread.groups.len();
        match Member::of(&image, id) {
            Some(member) => match first_positions(&reread, &member) {
                Some(positions) => self.restart_groups(&positions, &mut reread.groups).await,
                None if member.is_promoted() => reread.groups.clear(),
                // A deletion that got no answer may still be carried out.
                None => {}
            },
            None => reread.groups.clear(),
        }
        if reread.groups.len() < count {
            drop(self.note_reread(topic, reread).await);
        }
    }

    /// Leaves the groups that got no offsets.
    async fn restart_groups(&self, positions: &[Position], groups: &mut Vec<String>) {
        // A coordinator must know the topic, and a consumer must find the offset in it.
        self.metadata.await_others().await;
        self.await_mirrors(positions).await;
        let mut copies = Vec::new();
        for group in groups.as_slice() {
            copies.push(GroupCopy {
                group: group.clone(),
                positions: positions.to_vec(),
                is_restart: true,
            });
        }
        let stored = self.store_offsets(copies).await;
        groups.retain(|group| !stored.contains_key(group));
    }

    /// After a failure between the two commands, the next poll creates the mirror with the cluster's defaults.
    async fn copy_again(
        &self,
        session: &Session,
        member: &Member,
        of: &SourceTopic,
        starts: &[i64],
        mut groups: BTreeSet<String>,
    ) -> Result<LinkFinding, String> {
        let (image, name) = (self.metadata.image(), &member.name);
        let configs = image.configs_of(&ConfigResource::Topic(name.clone()));
        let factor = image.topics.get(&member.id).and_then(|topic| {
            i16::try_from(machine::placement::factor_of(
                &image,
                topic,
                topic.partitions.front()?,
            ))
            .ok()
        });
        // An earlier resync may still owe offsets to some groups.
        if let Some(earlier) = image.links.rereads.get(name) {
            groups.extend(earlier.groups.iter().cloned());
        }
        let reread = Reread {
            link: session.name.clone(),
            discarded: member.id,
            starts: starts.to_vec(),
            groups: groups.iter().cloned().collect(),
        };
        self.note_reread(name, reread.clone()).await?;
        self.submit(Command::DeleteTopic { id: member.id }).await?;
        tracing::warn!(link = %session.name, topic = %name, "a resync has discarded the records of a mirror");
        self.create_mirror(session, name, of, factor.unwrap_or(1), configs)
            .await?;
        let mut sentences = vec![format!(
            "The records of '{name}' here are discarded, and the copy starts again."
        )];
        if !groups.is_empty() {
            sentences.push(format!(
                "These groups read it again from its start: {}.",
                listed(&groups)
            ));
            Box::pin(self.finish_reread(name, reread)).await;
            if let Some(left) = self.metadata.image().links.rereads.get(name) {
                sentences.push(format!(
                    "The offsets of {} are not stored yet, and the link tries again. Their members wait until then, unless you pause or delete the link.",
                    listed(&left.groups)
                ));
            }
        }
        let message = sentences.join(" ");
        Ok(warning(Reason::Discarded, name, message))
    }
}

#[cfg(test)]
mod tests {
    use super::super::topics::tests::catalog;
    use super::*;

    #[test]
    fn a_reread_waits_for_the_new_mirror_and_covers_all_of_its_partitions() {
        let mut member = Member::example("a", 2, Phase::Following);
        let reread = Reread {
            link: "l".into(),
            discarded: member.id,
            starts: vec![3],
            groups: vec!["g".to_owned()],
        };
        assert_eq!(first_positions(&reread, &member), None);
        member.id = TopicId(uuid::Uuid::from_u128(9));
        let positions = first_positions(&reread, &member).unwrap();
        let offsets: Vec<i64> = positions.iter().map(|of| of.offset).collect();
        assert_eq!(offsets, [3, 0]);
    }

    #[test]
    fn records_stay_only_where_they_are_known_to_be_the_sources() {
        let member = Member::example("a", 1, Phase::Following);
        for (cause, cluster, id, expected) in [
            (Cause::OtherCluster, "old", 7, Remedy::Continue),
            (Cause::OtherCluster, "other", 7, Remedy::CopyAgain),
            (Cause::InvalidBatch, "old", 7, Remedy::Continue),
            (Cause::Deleted, "old", 7, Remedy::Continue),
            (Cause::Deleted, "old", 0, Remedy::CopyAgain),
            (Cause::Recreated, "old", 8, Remedy::CopyAgain),
            (Cause::Diverged, "old", 7, Remedy::CopyAgain),
            (Cause::Overtaken, "old", 7, Remedy::CopyAgain),
        ] {
            assert_eq!(
                remedy(&member, cause, &catalog(cluster, &[("a", id, 1)])),
                expected,
                "{cause:?}"
            );
        }
    }
}
