//! Copies a group's offsets once more when it arrives here. It runs on the group's coordinator.
//!
//! A consumer may start here a moment after its last commit at the source, before the controller has copied that commit.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::admin::LinkFinding;
use broker_coordinator::{Arrival, OffsetSource, Unavailable};
use broker_coordinator_machine::GroupId;
use futures::future::BoxFuture;
use futures::stream::{self, StreamExt as _};
use kafka_wire::ErrorCode;
use machine::metadata::image::Image;
use machine::metadata::link::Link;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::finding::warning;
use super::member::{Member, members};
use super::offsets::{Ends, GroupCopy, Position, capped, positions};
use super::{Control, Session, groups, survey};
use crate::client::Error;

/// The wait for the source, and the wait for the mirrors. Together they stay below the clients' timeouts.
const STEP_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
const ENDS_AT_ONCE: usize = 64;
const NOTES_MAX: usize = 100;

/// Findings about the groups that have arrived at this broker, by link and group.
#[derive(Default)]
pub(super) struct Arrivals(Mutex<BTreeMap<(u64, GroupId), LinkFinding>>);

impl Arrivals {
    pub(super) fn findings(&self, link: u64) -> Vec<LinkFinding> {
        let notes = self.0.lock();
        let of_link = notes.iter().filter(|((own, _), _)| *own == link);
        of_link.map(|(_, finding)| finding.clone()).collect()
    }

    fn note(&self, link: u64, group: &GroupId, reason: &str, message: &str) {
        let finding = warning(reason, group, message);
        let mut notes = self.0.lock();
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
        self.0.lock().remove(&(link, group.clone()));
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
                    let message =
                        format!("The members of the group '{group}' wait here, because {why}.");
                    self.arrivals
                        .note(session.id, group, "GroupWaits", &message);
                }
                Err(Unavailable::Loading)
            };
            match newest {
                Ok(positions) if positions.is_empty() => self.arrivals.clear(session.id, group),
                Ok(positions) => {
                    let (ends, has_arrived) = self.await_mirrors(&positions).await;
                    if is_join && !has_arrived {
                        return waits("the mirrors have not reached its offsets at the source");
                    }
                    all.extend(capped(positions, &ends, &[]));
                    sources.extend(is_join.then_some(session.id));
                    self.arrivals.clear(session.id, group);
                }
                Err(error) if is_passing(&error) => return waits(&error.to_string()),
                Err(error) if is_join => {
                    let message = format!(
                        "The group '{group}' got its first member here without a last copy of its offsets: {error}. It repeats the records since the last copy. Without a copied offset it starts by auto.offset.reset, which can skip records."
                    );
                    self.arrivals
                        .note(session.id, group, "StaleOffsets", &message);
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

    /// The mirrors' ends, and whether they have reached all of the offsets.
    async fn await_mirrors(&self, positions: &[Position]) -> (Ends, bool) {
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
                return (ends, has_arrived);
            }
            sleep(RETRY_INTERVAL).await;
        }
    }
}

fn has_reached(ends: &Ends, position: &Position) -> bool {
    ends.get(&position.partition)
        .is_some_and(|end| *end >= position.source_offset)
}

/// The source answers, and will have the group's offsets in a moment.
fn is_passing(error: &Error) -> bool {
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
