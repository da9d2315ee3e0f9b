//! Copies a group's offsets once more when it arrives here. It runs on the group's coordinator.
//!
//! A consumer may start here a moment after its last commit at the source, before the controller has copied that commit.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::admin::LinkFinding;
use broker_coordinator::{Arrival, OffsetSource, Unavailable};
use broker_coordinator_machine::GroupId;
use broker_link::Reason;
use broker_link::finding::warning;
use futures::future::BoxFuture;
use futures::stream::{self, StreamExt as _};
use kafka_wire::ErrorCode;
use machine::metadata::image::Image;
use machine::metadata::link::Link;
use model::TopicPartition;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::member::{Member, members};
use super::offsets::{Ends, GroupCopy, Position, capped, positions};
use super::{Control, Session, groups, survey};
use crate::client::Error;

/// The wait for the source, and the wait for the mirrors. Together they stay below the clients' timeouts.
const STEP_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
const ENDS_AT_ONCE: usize = 64;
const NOTES_MAX: usize = 100;
/// A group stops waiting for mirrors that have copied nothing for this long.
const STUCK_AFTER: Duration = Duration::from_secs(20);
const WAITS_MAX: usize = 10_000;

/// The partitions for which a group waits, each with its end. An offline one has none.
type Lacking = Vec<(TopicPartition, Option<i64>)>;
type Key = (u64, GroupId);

/// Findings about the groups that have arrived at this broker, by link and group.
#[derive(Default)]
pub(super) struct Arrivals {
    notes: Mutex<BTreeMap<Key, LinkFinding>>,
    /// With the time of the last change.
    waits: Mutex<BTreeMap<Key, (Lacking, Instant)>>,
}

impl Arrivals {
    pub(super) fn findings(&self, link: u64) -> Vec<LinkFinding> {
        let notes = self.notes.lock();
        let of_link = notes.iter().filter(|((own, _), _)| *own == link);
        of_link.map(|(_, finding)| finding.clone()).collect()
    }

    fn note(&self, link: u64, group: &GroupId, reason: Reason, message: &str) {
        let finding = warning(reason, group, message);
        let mut notes = self.notes.lock();
        if notes
            .insert((link, group.clone()), finding.clone())
            .as_ref()
            != Some(&finding)
        {
            tracing::warn!(group = finding.subject, "{}", finding.message);
        }
        if notes.len() > NOTES_MAX {
            notes.pop_first();
        }
    }

    fn clear(&self, link: u64, group: &GroupId) {
        let key = (link, group.clone());
        self.notes.lock().remove(&key);
        self.waits.lock().remove(&key);
    }

    /// Whether the group has waited for the same ends for [`STUCK_AFTER`].
    fn is_stuck(&self, link: u64, group: &GroupId, lacking: Lacking, now: Instant) -> bool {
        let (key, mut waits) = ((link, group.clone()), self.waits.lock());
        if let Some((before, since)) = waits.get(&key)
            && *before == lacking
        {
            return now.duration_since(*since) >= STUCK_AFTER;
        }
        if waits.len() >= WAITS_MAX {
            waits.pop_first();
        }
        waits.insert(key, (lacking, now));
        false
    }
}

/// The links that copy the group's offsets now, each with its mirrors that are not promoted.
fn links_of(image: &Image, group: &str) -> Vec<(Session, bool, Vec<Member>)> {
    let of_link = |(name, link): (&Arc<str>, &Arc<Link>)| {
        if link.released_groups.contains(group) {
            return None;
        }
        let session = Session::of(name, link).filter(|of| of.spec.groups.selects(group))?;
        let mut members = members(image, name);
        members.retain(Member::is_copying);
        (!members.is_empty()).then_some((session, link.is_paused, members))
    };
    image.links.by_name.iter().filter_map(of_link).collect()
}

impl OffsetSource for Control {
    fn follows(&self, image: &Image, group: &str) -> bool {
        !links_of(image, group).is_empty()
    }

    fn refresh(
        self: Arc<Self>,
        group: GroupId,
        arrival: Arrival,
    ) -> BoxFuture<'static, Result<(), Unavailable>> {
        Box::pin(async move { self.admit(&group, arrival).await })
    }
}

impl Control {
    async fn admit(&self, group: &GroupId, arrival: Arrival) -> Result<(), Unavailable> {
        let is_join = arrival == Arrival::Join;
        let (mut all, mut sources) = (Vec::new(), Vec::<u64>::new());
        for (session, is_paused, members) in links_of(&self.metadata.image(), group) {
            let newest = match is_paused {
                true => Err(Error::Connect("the link is paused".to_owned())),
                false => self.newest(&session, &members, group).await,
            };
            let waits = |why: &str| {
                if is_join {
                    let message = format!(
                        "The members of the group '{group}' wait here, because {why}. To start them at the last copied offsets, pause the link."
                    );
                    self.arrivals
                        .note(session.id, group, Reason::GroupWaits, &message);
                }
                Err(Unavailable::Loading)
            };
            match newest {
                Ok(positions) if positions.is_empty() => self.arrivals.clear(session.id, group),
                Ok(positions) => {
                    let ends = self.await_mirrors(&positions).await;
                    let lacking = lacking(&ends, &positions);
                    let has_arrived = lacking.is_empty();
                    let is_early = is_join && !has_arrived;
                    if is_early
                        && !(self.arrivals).is_stuck(session.id, group, lacking, Instant::now())
                    {
                        return waits("the mirrors have not reached its offsets at the source");
                    }
                    all.extend(capped(positions, &ends, &[]));
                    sources.extend(is_join.then_some(session.id));
                    if is_early {
                        let message = format!(
                            "The group '{group}' got its first member here before the mirrors had reached its offsets, because they copy nothing. It repeats the records from their ends on. On an offline partition it starts at the last copied offset, or else by auto.offset.reset."
                        );
                        self.arrivals
                            .note(session.id, group, Reason::StaleOffsets, &message);
                    } else if has_arrived {
                        self.arrivals.clear(session.id, group);
                    }
                }
                Err(error) if is_transient(&error) => return waits(&error.to_string()),
                Err(error) if is_join => {
                    let message = format!(
                        "The group '{group}' got its first member here without a last copy of its offsets: {error}. It repeats the records since the last copy. Without a copied offset it starts by auto.offset.reset, which can skip records."
                    );
                    self.arrivals
                        .note(session.id, group, Reason::StaleOffsets, &message);
                }
                Err(_) => {}
            }
        }
        if all.is_empty() {
            return Ok(());
        }
        let copy = GroupCopy {
            group: group.to_string(),
            positions: all,
            is_restart: false,
        };
        self.store_group(copy, is_join)
            .await
            .ok_or(Unavailable::Loading)?;
        for link in sources {
            self.release_groups(link, vec![group.clone()]).await;
        }
        Ok(())
    }

    async fn newest(
        &self,
        session: &Session,
        members: &[Member],
        group: &str,
    ) -> Result<Vec<Position>, Error> {
        let asking = async {
            let source = self.sources.of(&session.name).await?;
            let catalog = survey::catalog(&source).await?;
            let mut members = members.to_vec();
            members.retain(|member| catalog.origin(member).is_some());
            let coordinator = source.coordinator(group).await?;
            let mut commits = groups::commits(&source, coordinator, group, true).await?;
            let mut topics: Vec<String> = commits.keys().map(|(topic, _)| topic.clone()).collect();
            topics.dedup();
            // A group can commit an offset beyond the source's end. No mirror would ever reach that one.
            let spans = survey::spans(&source, &catalog, &topics).await;
            for ((topic, partition), (offset, _)) in &mut commits {
                let spans = spans.get(topic).and_then(|of| of.as_ref().ok());
                let span = spans.and_then(|of| of.get(usize::try_from(*partition).ok()?));
                *offset = span.map_or(*offset, |span| span.end.min(*offset));
            }
            Ok(positions(&commits, &members))
        };
        let late = || Error::Connect("the source has not answered in time".to_owned());
        timeout(STEP_TIMEOUT, asking)
            .await
            .unwrap_or_else(|_| Err(late()))
    }

    /// The mirrors' ends, once they have reached all of the offsets or the time is up.
    pub(super) async fn await_mirrors(&self, positions: &[Position]) -> Ends {
        let deadline = Instant::now() + STEP_TIMEOUT;
        let mut ends = Ends::new();
        loop {
            let mut asked: Vec<BoxFuture<'_, _>> = Vec::new();
            for position in positions.iter().filter(|of| !has_reached(&ends, of)) {
                let partition = position.partition;
                asked.push(Box::pin(async move {
                    let ends = timeout_at(deadline, self.leaders.ends(partition)).await;
                    Some((partition, ends.ok()?.ok()?.end.0))
                }));
            }
            let answers: Vec<_> = stream::iter(asked)
                .buffer_unordered(ENDS_AT_ONCE)
                .collect()
                .await;
            ends.extend(answers.into_iter().flatten());
            let has_arrived = positions.iter().all(|of| has_reached(&ends, of));
            if has_arrived || Instant::now() >= deadline {
                return ends;
            }
            sleep(RETRY_INTERVAL).await;
        }
    }
}

fn has_reached(ends: &Ends, position: &Position) -> bool {
    ends.get(&position.partition)
        .is_some_and(|end| *end >= position.source_offset)
}

fn lacking(ends: &Ends, positions: &[Position]) -> Lacking {
    let behind = positions.iter().filter(|of| !has_reached(ends, of));
    behind
        .map(|of| (of.partition, ends.get(&of.partition).copied()))
        .collect()
}

/// The source answers, and will have the group's offsets in a moment.
fn is_transient(error: &Error) -> bool {
    use ErrorCode::{
        CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnstableOffsetCommit,
    };
    survey::is_code(
        error,
        &[
            CoordinatorLoadInProgress,
            CoordinatorNotAvailable,
            NotCoordinator,
            UnstableOffsetCommit,
        ],
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_waits_only_while_its_mirrors_advance() {
        let (arrivals, group, began) = (Arrivals::default(), GroupId::from("g"), Instant::now());
        let is_stuck = |end: i64, seconds: u64| {
            let lacking = vec![(TopicPartition::default(), Some(end))];
            arrivals.is_stuck(1, &group, lacking, began + Duration::from_secs(seconds))
        };
        assert!(!is_stuck(5, 0));
        assert!(!is_stuck(6, 30));
        assert!(!is_stuck(6, 49));
        assert!(is_stuck(6, 50));
        arrivals.clear(1, &group);
        assert!(!is_stuck(6, 99));
    }
}
