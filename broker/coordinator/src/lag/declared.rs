//! The lag of a declared group on the partitions where it has no commit.
//!
//! The manifest of a `ConsumerGroup` names the topics that the group must read. Without a commit, the lag counts from the
//! place where the group would start. A declared group that no client has created is reported in the state `Dead`.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use api::admin::{GroupPartition, GroupRisk};
use broker_coordinator_machine::share::Reset;
use broker_coordinator_machine::{Condition, Description, GroupId, GroupKind, State};
use futures::stream::{self, StreamExt};
use machine::metadata::group;
use machine::metadata::image::Image;
use machine::metadata::owner::{Kind, Owned};
use model::{BrokerId, Offset, TopicPartition};

use super::risk::Trend;
use super::{Ask, Position, Standing, question, seconds_behind};
use crate::Inner;
use crate::clock::wall_ms;
use crate::groups::Groups;
use crate::runtime::Runtime;

/// Kafka's state of a group that does not exist.
pub(super) const ABSENT: &str = "Dead";
/// Kafka's offset for a partition without a commit. As a question, it asks for the start of the log.
const NO_COMMIT: i64 = -1;
const ASKED_AT_ONCE: usize = 64;
/// For all searches by time in one round.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(2);

/// A partition of a declared topic on which the group has no commit.
#[derive(Clone, Debug)]
pub(super) struct Unstarted {
    topic: Arc<str>,
    place: TopicPartition,
    start: Reset,
    /// The offset of `start`. `None` if the search by time had no answer.
    offset: Option<Offset>,
}

/// The time without a commit, for each group and unstarted partition.
pub(super) type Trends = HashMap<(GroupId, TopicPartition), Trend>;

struct Declaration {
    topics: BTreeSet<String>,
    is_share: bool,
}

/// Adds the unstarted partitions to `standings`, and the declared groups of this broker that do not exist.
pub(super) async fn add(inner: &Inner, standings: &mut Vec<Standing>) {
    let image = inner.metadata.image();
    let this = Some(inner.metadata.this_broker());
    let known: HashMap<GroupId, usize> = standings.iter().map(|s| s.id.clone()).zip(0..).collect();
    let first = owned("");
    let owners = image.owners.range(first..).map(|(object, _)| object);
    let ids = owners.take_while(|object| object.kind == Kind::Group);
    let ids: Vec<GroupId> = ids.map(|object| object.name.as_str().into()).collect();
    for id in ids {
        if measurer(inner, &image, &id) != this {
            continue;
        }
        let Some(declaration) = declaration(&image, &id) else {
            continue;
        };
        let standing = match known.get(&id) {
            Some(index) => standings.get_mut(*index),
            None if is_absent(inner, &image, &id).await => {
                standings.push(absent(id, &declaration));
                standings.last_mut()
            }
            None => None,
        };
        if let Some(standing) = standing.filter(|standing| standing.has_all_offsets) {
            standing.unstarted = unstarted(&image, standing, &declaration);
        }
    }
    search_by_time(inner, standings).await;
}

/// The group's coordinator. Before the offsets topic exists, it is the serving broker with the lowest id.
pub(super) fn measurer(inner: &Inner, image: &Image, id: &str) -> Option<BrokerId> {
    match Runtime::<Groups>::topic(image) {
        Some(_) => inner.groups.coordinator(id).ok(),
        None => image.brokers.values().find(|b| !b.fenced).map(|b| b.id),
    }
}

pub(super) fn is_declared(image: &Image, id: &str) -> bool {
    image.applied.get(&owned(id)).is_some()
}

fn owned(id: &str) -> Owned {
    Owned {
        kind: Kind::Group,
        vhost: String::new(),
        name: id.to_owned(),
    }
}

fn declaration(image: &Image, id: &str) -> Option<Declaration> {
    let manifest: serde_json::Value = serde_json::from_str(image.applied.get(&owned(id))?).ok()?;
    let spec = manifest.get("spec")?;
    let topics = spec.get("topics")?.as_array()?.iter();
    Some(Declaration {
        topics: topics
            .filter_map(|t| Some(t.as_str()?.to_owned()))
            .collect(),
        is_share: spec.get("type").is_some_and(|kind| kind == "Share"),
    })
}

/// False while the coordinator loads, because the group may have commits then.
async fn is_absent(inner: &Inner, image: &Image, id: &GroupId) -> bool {
    let name = id.clone();
    let lacks = move |state: &State| state.describe(&name).is_none();
    Runtime::<Groups>::topic(image).is_none()
        || (inner
            .groups
            .query(id, move |groups| lacks(&groups.state))
            .await)
            == Ok(true)
}

fn absent(id: GroupId, declaration: &Declaration) -> Standing {
    let kind = if declaration.is_share {
        GroupKind::Share
    } else {
        GroupKind::Classic
    };
    Standing {
        id,
        description: Description {
            kind,
            epoch: 0,
            condition: Condition::Empty,
            protocol_type: "".into(),
            protocol: "".into(),
            members: Vec::new(),
        },
        exists: false,
        membership: Vec::new(),
        subscriptions: BTreeSet::new(),
        offsets: Vec::new(),
        has_all_offsets: true,
        unstarted: Vec::new(),
    }
}

fn unstarted(image: &Image, standing: &Standing, declaration: &Declaration) -> Vec<Unstarted> {
    let commits = standing.offsets.iter().filter_map(|c| question(c, image));
    let committed: HashSet<TopicPartition> = commits.map(|ask| ask.place).collect();
    let start = start(image, standing);
    let offset = match start {
        Reset::Earliest => Some(Offset(NO_COMMIT)),
        Reset::Latest => Some(Offset(i64::MAX)),
        Reset::ByDuration(_) => None,
    };
    let names = declaration.topics.iter();
    let topics = names.filter_map(|name| image.topics.get(image.topic_names.get(name.as_str())?));
    let partitions = topics.flat_map(|topic| {
        let numbers = (0..).take(topic.partitions.len());
        numbers.map(move |partition| Unstarted {
            topic: topic.name.clone(),
            place: TopicPartition {
                topic: topic.id,
                partition,
            },
            start,
            offset,
        })
    });
    partitions
        .filter(|p| !committed.contains(&p.place))
        .collect()
}

/// The brokers do not know the `auto.offset.reset` of a consumer, so every record counts as unread for it.
fn start(image: &Image, standing: &Standing) -> Reset {
    let config = |key: &str| Reset::parse(group::config(image, &standing.id, key)?);
    let default = match standing.description.kind {
        GroupKind::Share => config("share.auto.offset.reset").unwrap_or(Reset::Latest),
        GroupKind::Classic | GroupKind::Consumer => Reset::Earliest,
    };
    config(group::START_FROM).unwrap_or(default)
}

async fn search_by_time(inner: &Inner, standings: &mut [Standing]) {
    let Some(leaders) = inner.leaders.get() else {
        return;
    };
    let mut searches = Vec::new();
    for partition in standings.iter_mut().flat_map(|s| &mut s.unstarted) {
        if let Reset::ByDuration(ms) = partition.start {
            searches.push(async move {
                let time_ms = wall_ms().saturating_sub(ms).max(0);
                partition.offset = leaders
                    .offset_near_time(partition.place, time_ms)
                    .await
                    .ok();
            });
        }
    }
    let all = stream::iter(searches)
        .buffer_unordered(ASKED_AT_ONCE)
        .count();
    if tokio::time::timeout(SEARCH_TIMEOUT, all).await.is_err() {
        tracing::debug!("a leader did not find the start of a declared group in time");
    }
}

impl Unstarted {
    pub(super) fn ask(&self) -> Option<Ask> {
        let (place, offset) = (self.place, self.offset?);
        Some(Ask { place, offset })
    }

    pub(super) fn place(&self) -> TopicPartition {
        self.place
    }

    /// Deleted records are no loss here: the group never had a position before them.
    pub(super) fn assess(
        &self,
        position: Option<Position>,
        trend: &mut Trend,
        is_paused: bool,
        now_ms: i64,
    ) -> GroupPartition {
        // Offsets count from the group's start. That start follows retention and time, and its moves are no commits.
        let unread = position.zip(self.offset).map(|(position, offset)| {
            let from = offset.max(position.start.unwrap_or(Offset(0)));
            Position {
                start: None,
                end: Offset(position.end.0.saturating_sub(from.0).max(0)),
                ..position
            }
        });
        GroupPartition {
            topic: self.topic.to_string(),
            partition: self.place.partition,
            committed: NO_COMMIT,
            start: position.and_then(|p| p.start).map(|start| start.0),
            end: position.map(|p| p.end.0),
            lag_records: unread.map(|unread| unread.end.0),
            lag_seconds: unread.and_then(|unread| seconds_behind(0, unread, now_ms)),
            lost_records: 0,
            risk: unread.map_or_else(GroupRisk::default, |unread| {
                trend.observe(0, unread, is_paused, now_ms)
            }),
        }
    }
}
