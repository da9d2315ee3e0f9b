//! How far groups are behind: in records, and in seconds since the first record that they have not
//! committed was written.
//!
//! Measured every interval for the groups coordinated here. The ends of the logs and the times of
//! records come from the partitions' leaders, one question per broker. A partition whose leader does not answer
//! has no lag rather than a lag of zero. The same holds without a commit, unless the group is [`declared`].

mod declared;
mod held_back;
mod lookup;
mod membership;
mod position;
mod progress;
mod risk;
mod share;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::{Arc, Weak};

use api::admin::{Group, GroupMember, GroupPartition, GroupRisk, GroupSummary, MemberPartitions};
use broker_coordinator_machine::{Description, GroupId, State};
use machine::metadata::group;
use machine::metadata::image::Image;
use model::{BrokerId, Offset, TopicId, TopicPartition};
use tokio::time::Instant;

use super::clock::wall_ms;
use super::{Inner, remote};
use progress::{Progress, is_overtaken};
use risk::Trend;

pub use held_back::NAME_PRODUCERS;
pub(super) use position::{
    Ask, Position, Positions, get_asks, get_positions, put_asks, put_positions,
};

/// Standing of the groups coordinated here at one moment.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Report {
    pub groups: Vec<Group>,
    /// The partitions of the offsets topic that were read. One that is still loading is missing, and so are its groups.
    pub partitions: BTreeSet<i32>,
    /// When the commits were read. `None` before the first measurement.
    pub measured_at: Option<Instant>,
}

/// A group as its shard knows it.
#[derive(Clone, Debug)]
struct Standing {
    id: GroupId,
    description: Description,
    /// False for a declared group that no client has created.
    exists: bool,
    membership: Vec<GroupMember>,
    subscriptions: BTreeSet<Arc<str>>,
    offsets: Vec<Committed>,
    /// False while the state of a share group cannot be read.
    has_all_offsets: bool,
    unstarted: Vec<declared::Unstarted>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Committed {
    topic: Arc<str>,
    topic_id: TopicId,
    partition: i32,
    offset: i64,
    /// Records after the offset that a share group has finished. They are no lag.
    complete: i64,
}

/// The state that the coordinator keeps for each group and partition between two measurements of lag.
#[derive(Default)]
struct Memory {
    committed: HashMap<(GroupId, TopicPartition), (Progress, Trend)>,
    unstarted: declared::Trends,
}

/// One round of measuring.
struct Measurement<'a> {
    image: &'a Image,
    positions: HashMap<Ask, Position>,
    /// The commits that still stood after the leaders had answered. Empty unless a group looked overtaken.
    confirmed: HashSet<(GroupId, Ask)>,
    this: BrokerId,
    now_ms: i64,
}

/// Measures until the coordinators are dropped.
pub(super) async fn monitor(coordinators: Weak<Inner>) {
    let Some(inner) = coordinators.upgrade() else {
        return;
    };
    let mut ticks = tokio::time::interval(inner.config.lag_every);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    drop(inner);
    let mut memory = Memory::default();
    let mut seen = held_back::Seen::default();
    loop {
        ticks.tick().await;
        let Some(inner) = coordinators.upgrade() else {
            return;
        };
        let report = measure(&inner, &mut memory, &mut seen).await;
        inner.report.send_replace(Arc::new(report));
    }
}

async fn measure(inner: &Inner, memory: &mut Memory, seen: &mut held_back::Seen) -> Report {
    let (mut standings, partitions) = standings(inner).await;
    let measured_at = Some(Instant::now());
    declared::add(inner, &mut standings).await;
    let image = inner.metadata.image();
    let asks = by_leader(&standings, &image);
    let answers = asks.into_iter().map(|(leader, asks)| async move {
        let positions = remote::positions(&inner.mesh, leader, &asks).await;
        asks.into_iter().zip(positions.unwrap_or_default())
    });
    let positions: HashMap<Ask, Position> = futures::future::join_all(answers)
        .await
        .into_iter()
        .flatten()
        .filter_map(|(ask, position)| Some((ask, position?)))
        .collect();
    let confirmed = confirm_commits(inner, &image, &positions).await;
    let measurement = Measurement {
        image: &image,
        positions,
        confirmed,
        this: inner.metadata.this_broker(),
        now_ms: wall_ms(),
    };
    let before = std::mem::take(memory);
    let held =
        (measurement.positions.iter()).filter_map(|(ask, at)| Some((ask.place, at.held_back?)));
    seen.observe(held, measurement.now_ms);
    let mut groups: Vec<_> = standings
        .into_iter()
        .map(|standing| {
            let mut group = assess(standing, &measurement, &before, memory);
            group.held_back_by = seen.holding_back(&group, &image, measurement.now_ms);
            group
        })
        .collect();
    held_back::name(inner, &mut groups).await;
    Report {
        groups,
        partitions,
        measured_at,
    }
}

/// The groups of this broker as they are now. No leader is asked, so they have no lag.
/// A group's first member also has each subscribed topic, without partitions.
pub(super) async fn unmeasured(inner: &Inner) -> Report {
    let (mut standings, partitions) = standings(inner).await;
    for standing in &mut standings {
        if let Some(first) = standing.membership.first_mut() {
            let subscribed = standing.subscriptions.iter().map(|topic| MemberPartitions {
                topic: topic.to_string(),
                partitions: Vec::new(),
            });
            first.assigned.extend(subscribed);
        }
    }
    let measurement = Measurement {
        image: &inner.metadata.image(),
        positions: HashMap::new(),
        confirmed: HashSet::new(),
        this: inner.metadata.this_broker(),
        now_ms: wall_ms(),
    };
    let (before, mut memory) = (Memory::default(), Memory::default());
    let groups = standings.into_iter();
    let groups = groups.map(|standing| assess(standing, &measurement, &before, &mut memory));
    Report {
        groups: groups.collect(),
        partitions,
        measured_at: None,
    }
}

/// Reads the commits again if a group looks overtaken. A client that commits and then deletes what it has read, as
/// Kafka Streams does, may have done both while the leaders were asked.
async fn confirm_commits(
    inner: &Inner,
    image: &Image,
    positions: &HashMap<Ask, Position>,
) -> HashSet<(GroupId, Ask)> {
    let mut confirmed = HashSet::new();
    if (positions.iter()).any(|(ask, position)| is_overtaken(ask.offset.0, *position)) {
        for standing in standings(inner).await.0 {
            let asks = standing.offsets.iter().filter_map(|c| question(c, image));
            confirmed.extend(asks.map(|ask| (standing.id.clone(), ask)));
        }
    }
    confirmed
}

/// The groups of this broker, and the partitions of the offsets topic from which they were read.
async fn standings(inner: &Inner) -> (Vec<Standing>, BTreeSet<i32>) {
    // A shard that is not ready is measured in a later round.
    let (standings, _) = inner
        .groups
        .each_by_partition(|groups| look(&groups.state))
        .await;
    let partitions = standings.keys().copied().collect();
    let mut standings: Vec<_> = standings.into_values().flatten().collect();
    let image = inner.metadata.image();
    for standing in &mut standings {
        standing.membership = membership::of(&standing.description, &image);
    }
    share::add_start_offsets(inner, &mut standings).await;
    (standings, partitions)
}

fn look(state: &State) -> Vec<Standing> {
    let offsets = |group: &GroupId| {
        state
            .offsets(group)
            .map(|(topic, partition, committed)| Committed {
                topic: Arc::clone(topic),
                topic_id: committed.topic_id,
                partition,
                offset: committed.offset,
                complete: 0,
            })
            .collect()
    };
    state
        .groups()
        .filter_map(|id| {
            Some(Standing {
                id: id.clone(),
                description: state.describe(id)?,
                exists: true,
                membership: Vec::new(),
                subscriptions: state.subscriptions(id),
                offsets: offsets(id),
                has_all_offsets: true,
                unstarted: Vec::new(),
            })
        })
        .collect()
}

/// One question for each offset that somebody committed, for the broker that can answer it.
/// An assigned partition without a commit gets one too, because an open transaction may keep the group from committing.
fn by_leader(standings: &[Standing], image: &Image) -> BTreeMap<BrokerId, Vec<Ask>> {
    let mut asks: BTreeMap<BrokerId, BTreeSet<Ask>> = BTreeMap::new();
    let mut asked = HashSet::new();
    let committed = standings.iter().flat_map(|s| &s.offsets);
    let committed = committed.filter_map(|c| question(c, image));
    let unstarted = standings.iter().flat_map(|s| &s.unstarted);
    for ask in committed.chain(unstarted.filter_map(declared::Unstarted::ask)) {
        if let Some(leader) = leader(ask.place, image) {
            asked.insert(ask.place);
            asks.entry(leader).or_default().insert(ask);
        }
    }
    for place in standings
        .iter()
        .flat_map(|s| assigned(&s.membership, image))
    {
        if asked.insert(place)
            && let Some(leader) = leader(place, image)
        {
            // An offset past the end makes the leader read nothing.
            let offset = Offset(i64::MAX);
            asks.entry(leader)
                .or_default()
                .insert(Ask { place, offset });
        }
    }
    asks.into_iter()
        .map(|(leader, asks)| (leader, asks.into_iter().collect()))
        .collect()
}

fn assigned<'a>(
    members: &'a [GroupMember],
    image: &'a Image,
) -> impl Iterator<Item = TopicPartition> + 'a {
    let topics = members.iter().flat_map(|member| &member.assigned);
    let topics =
        topics.filter_map(|of| Some((*image.topic_names.get(of.topic.as_str())?, &of.partitions)));
    topics.flat_map(|(topic, partitions)| {
        partitions
            .iter()
            .map(move |&partition| TopicPartition { topic, partition })
    })
}

fn question(committed: &Committed, image: &Image) -> Option<Ask> {
    let topic = *image.topic_names.get(&committed.topic)?;
    let of_an_earlier_topic =
        committed.topic_id != TopicId::default() && committed.topic_id != topic;
    if of_an_earlier_topic {
        return None;
    }
    Some(Ask {
        place: TopicPartition {
            topic,
            partition: committed.partition,
        },
        offset: Offset(committed.offset),
    })
}

fn leader(place: TopicPartition, image: &Image) -> Option<BrokerId> {
    let topic = image.topics.get(&place.topic)?;
    let index = usize::try_from(place.partition).ok()?;
    topic.partitions.get(index)?.leader
}

fn assess(
    standing: Standing,
    measurement: &Measurement<'_>,
    before: &Memory,
    memory: &mut Memory,
) -> Group {
    let now_ms = measurement.now_ms;
    let paused = group::is_set(measurement.image, &standing.id, group::PAUSED);
    let mut partitions: Vec<GroupPartition> = standing
        .offsets
        .iter()
        .filter_map(|committed| {
            let ask = question(committed, measurement.image)?;
            let key = (standing.id.clone(), ask.place);
            let (mut progress, mut trend) = before.committed.get(&key).copied().unwrap_or_default();
            let position = measurement.position(&standing.id, ask).map(|position| {
                progress.observe(committed.offset, position, now_ms);
                Position {
                    written_ms: progress.behind_since_ms,
                    ..position
                }
            });
            let risk =
                position.map(|position| trend.observe(committed.offset, position, paused, now_ms));
            memory.committed.insert(key, (progress, trend));
            Some(GroupPartition {
                risk: risk.unwrap_or_default(),
                ..partition(committed, position, progress.lost, now_ms)
            })
        })
        .collect();
    for unstarted in &standing.unstarted {
        let key = (standing.id.clone(), unstarted.place());
        let mut trend = before.unstarted.get(&key).copied().unwrap_or_default();
        let position = (unstarted.ask()).and_then(|ask| measurement.positions.get(&ask).copied());
        partitions.push(unstarted.assess(position, &mut trend, paused, now_ms));
        memory.unstarted.insert(key, trend);
    }
    partitions.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
    let description = standing.description;
    let state = if standing.exists {
        description.condition.name()
    } else {
        declared::ABSENT
    };
    let lag_seconds = partitions
        .iter()
        .filter_map(|p| p.lag_seconds)
        .reduce(f64::max);
    Group {
        summary: GroupSummary {
            id: standing.id.to_string(),
            kind: description.kind.name().to_owned(),
            epoch: description.epoch,
            state: state.to_owned(),
            protocol_type: description.protocol_type.to_string(),
            members: description.members.len(),
            lag_records: partitions.iter().filter_map(|p| p.lag_records).sum(),
            lag_seconds,
            lost_records: partitions.iter().map(|p| p.lost_records).sum(),
            risk: partitions
                .iter()
                .map(|p| p.risk)
                .fold(GroupRisk::default(), GroupRisk::worst),
            paused,
        },
        coordinator: measurement.this.0,
        protocol: description.protocol.to_string(),
        membership: standing.membership,
        partitions,
        held_back_by: Vec::new(),
    }
}

impl Measurement<'_> {
    /// The leader's answer. Its log start is left out where it would prove a loss against an outdated commit.
    fn position(&self, group: &GroupId, ask: Ask) -> Option<Position> {
        let mut position = *self.positions.get(&ask)?;
        if is_overtaken(ask.offset.0, position) && !self.confirmed.contains(&(group.clone(), ask)) {
            position.start = None;
        }
        Some(position)
    }
}

fn partition(
    committed: &Committed,
    position: Option<Position>,
    lost_records: i64,
    now_ms: i64,
) -> GroupPartition {
    GroupPartition {
        topic: committed.topic.to_string(),
        partition: committed.partition,
        committed: committed.offset,
        start: position.and_then(|p| p.start).map(|start| start.0),
        end: position.map(|p| p.end.0),
        lag_records: position
            .map(|p| records_behind(committed.offset.saturating_add(committed.complete), p)),
        lag_seconds: position.and_then(|p| seconds_behind(committed.offset, p, now_ms)),
        lost_records,
        risk: GroupRisk::default(),
    }
}

/// A commit beyond the end (after an unclean election, or by hand) is not a negative lag.
fn records_behind(committed: i64, position: Position) -> i64 {
    position.end.0.saturating_sub(committed).max(0)
}

/// `None` when the first record that is behind has no time of its own.
fn seconds_behind(committed: i64, position: Position, now_ms: i64) -> Option<f64> {
    if records_behind(committed, position) == 0 {
        return Some(0.0);
    }
    let age_ms = now_ms.saturating_sub(position.written_ms?).max(0);
    #[allow(clippy::cast_precision_loss, reason = "ages are far below 2^52 ms")]
    Some(age_ms as f64 / 1000.0)
}
