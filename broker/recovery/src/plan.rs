//! Plans a forced recovery from the longest metadata log and the brokers' reports.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use api::admin::{PartitionName, QueueName, QuorumGroup, RecoveredGroup, RecoveryReport};
use broker_raft::{Forced, GroupId, Report};
use machine::metadata::image::{Image, QueueKind};
use machine::metadata::restarted::Kept;
use model::BrokerId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A forced recovery. Every broker of the new history stores the latest one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Order {
    /// Counts the recoveries of this history, from 1.
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) name: String,
    /// The data directories that go on.
    pub(crate) kept: Vec<(BrokerId, Uuid)>,
    /// The registered directories that do not.
    pub(crate) lost: Vec<(BrokerId, Uuid)>,
    /// The directories that this broker has admitted since. They stay admitted if they lose their copy of the order.
    #[serde(default)]
    pub(crate) joined: Vec<(BrokerId, Uuid)>,
    pub(crate) groups: Vec<Forced>,
    /// The metadata are at a level that knows of recoveries.
    pub(crate) resumes: bool,
    pub(crate) cuts_metadata: bool,
}

impl Order {
    pub(crate) fn is_newer_than(&self, other: Option<&Self>) -> bool {
        other.is_none_or(|other| self.number > other.number)
    }

    pub(crate) fn keeps(&self, incarnation: Uuid) -> bool {
        let mut members = self.kept.iter().chain(&self.joined);
        members.any(|(_, member)| *member == incarnation)
    }

    pub(crate) fn admit(&mut self, broker: BrokerId, incarnation: Uuid) {
        if !self.keeps(incarnation) {
            self.joined.retain(|(id, _)| *id != broker);
            self.joined.push((broker, incarnation));
        }
    }
}

/// A broker that answers.
#[derive(Clone, Debug)]
pub(crate) struct Survivor {
    pub(crate) incarnation: Uuid,
    pub(crate) is_empty: bool,
    /// How much of its last life's data it has. The metadata know no better, because it could not register again.
    pub(crate) kept: Kept,
    /// It has not registered in this life, so the other brokers may have gone on long after its last one.
    pub(crate) is_restarted: bool,
    pub(crate) groups: Vec<Report>,
}

pub(crate) type Survivors = BTreeMap<BrokerId, Survivor>;

/// The reports of one group.
struct Copies<'a>(Vec<(BrokerId, &'a Report)>);

impl<'a> Copies<'a> {
    fn of(survivors: &'a Survivors, group: GroupId, carries: impl Fn(BrokerId) -> bool) -> Self {
        let reports =
            survivors
                .iter()
                .filter(|(id, _)| carries(**id))
                .filter_map(|(id, survivor)| {
                    Some((
                        *id,
                        survivor
                            .groups
                            .iter()
                            .find(|report| report.group == group)?,
                    ))
                });
        Self(reports.collect())
    }

    /// Among equal logs a voter's wins, and then the lowest id.
    fn longest(&self) -> Option<(BrokerId, &'a Report)> {
        let usable = |(_, report): &(_, &Report)| {
            !report.is_damaged && report.last.is_some_and(|(_, index)| index > 0)
        };
        let copies = self.0.iter().rev().copied().filter(usable);
        copies.max_by_key(|(id, report)| (report.last, report.voters.contains(id)))
    }

    /// The voters that the member with the longest log reports, or `known` if its group does not run.
    fn voters(&self, known: &[BrokerId]) -> Vec<BrokerId> {
        let told = self.longest().map(|(_, report)| &report.voters[..]);
        told.filter(|voters| !voters.is_empty())
            .unwrap_or(known)
            .to_vec()
    }

    /// `None` while a majority remembers.
    fn force(&self, group: GroupId, voters: &[BrokerId]) -> Option<Forced> {
        let remembering = self
            .0
            .iter()
            .filter(|(id, report)| report.remembers && voters.contains(id));
        let damaged = self.0.iter().filter(|(_, report)| report.is_damaged);
        (remembering.count() * 2 <= voters.len()).then(|| Forced {
            group,
            directory: None,
            source: self
                .longest()
                .and_then(|(id, report)| Some((id, report.last?))),
            term: self
                .0
                .iter()
                .map(|(_, report)| report.term)
                .max()
                .unwrap_or(0),
            discards: damaged.map(|(id, report)| (*id, report.last)).collect(),
        })
    }
}

/// The broker whose metadata the recovery goes on from.
pub(crate) fn metadata_source(survivors: &Survivors) -> Option<BrokerId> {
    let copies = Copies::of(survivors, GroupId::METADATA, |_| true);
    copies.longest().map(|(id, _)| id)
}

/// The source knows the voters once its metadata group has started.
pub(crate) fn knows_voters(survivors: &Survivors) -> bool {
    !Copies::of(survivors, GroupId::METADATA, |_| true)
        .voters(&[])
        .is_empty()
}

/// `image` is that of the [`metadata_source`]. The order has no number, id or name yet. `None` if every group has its majority.
pub(crate) fn plan(image: &Image, survivors: &Survivors) -> Option<(Order, RecoveryReport)> {
    let metadata = (QuorumGroup::Metadata, GroupId::METADATA, None);
    let shards = image.shards.values();
    let shards = shards.map(|shard| {
        (
            QuorumGroup::Shard(shard.id.0),
            GroupId::shard(shard.id),
            Some(shard),
        )
    });
    let (mut order, mut report) = (Order::default(), RecoveryReport::default());
    let mut to_start = BTreeSet::new();
    let has_data = |id: &&BrokerId| survivors.get(id).is_some_and(|survivor| !survivor.is_empty);
    for (name, group, shard) in [metadata].into_iter().chain(shards) {
        let copies = Copies::of(survivors, group, |id| {
            shard.is_none_or(|shard| shard.is_carried_by(id))
        });
        let voters = copies.voters(shard.map_or(&[], |shard| &shard.members));
        let Some(mut forced) = copies.force(group, &voters) else {
            continue;
        };
        forced.directory = forced
            .source
            .and_then(|(id, _)| Some(survivors.get(&id)?.incarnation));
        // An empty voter answers only between its start and its exit.
        to_start.extend(voters.iter().filter(|id| !has_data(id)).copied());
        report.groups.push(RecoveredGroup {
            group: name,
            source: forced.source.map(|(id, _)| id.0),
            last_index: forced.source.map(|(_, (_, index))| index),
        });
        order.groups.push(forced);
    }
    if order.groups.is_empty() {
        return None;
    }
    order.kept = survivors
        .iter()
        .map(|(id, survivor)| (*id, survivor.incarnation))
        .collect();
    let registered = image
        .brokers
        .values()
        .map(|broker| (broker.id, broker.incarnation));
    order.lost = registered
        .filter(|directory| !order.kept.contains(directory))
        .collect();
    order.cuts_metadata = order
        .groups
        .iter()
        .any(|forced| forced.group == GroupId::METADATA);
    order.resumes = image.has_forced_recovery();
    report.kept = survivors.keys().filter(has_data).map(|id| id.0).collect();
    report.fenced = image
        .brokers
        .keys()
        .filter(|id| !has_data(id))
        .map(|id| id.0)
        .collect();
    report.to_start = to_start.iter().map(|id| id.0).collect();
    count_losses(image, survivors, &order, &mut report);
    report.needs_unclean_election =
        !order.resumes && report.partitions_at_risk.count + report.partitions_lost.count > 0;
    Some((order, report))
}

fn count_losses(image: &Image, survivors: &Survivors, order: &Order, report: &mut RecoveryReport) {
    let has_files = |id: &BrokerId| survivors.get(id).is_some_and(|survivor| !survivor.is_empty);
    let has_kept = |id: &BrokerId, least: Kept| {
        has_files(id)
            && survivors
                .get(id)
                .is_some_and(|survivor| survivor.kept >= least)
            && !order.lost.iter().any(|(lost, _)| lost == id)
    };
    let is_current = |id: &BrokerId| {
        !order.cuts_metadata
            || survivors
                .get(id)
                .is_some_and(|survivor| !survivor.is_restarted)
    };
    for topic in image
        .topic_names
        .values()
        .filter_map(|id| image.topics.get(id))
    {
        for (number, partition) in (0..).zip(&topic.partitions) {
            let name = || PartitionName {
                topic: topic.name.to_string(),
                partition: number,
            };
            let has_all_replicas = partition
                .replicas
                .iter()
                .all(|id| has_kept(id, Kept::Synced));
            if partition
                .isr
                .iter()
                .chain(&partition.elr)
                .any(|id| has_kept(id, Kept::All) && (is_current(id) || has_all_replicas))
            {
                report.partitions_kept += 1;
            } else if partition.replicas.iter().any(has_files) {
                report.partitions_at_risk.add(name);
            } else {
                report.partitions_lost.add(name);
            }
        }
    }
    for queue in image
        .vhosts
        .values()
        .flat_map(|vhost| vhost.queues.values())
    {
        let (is_whole, has_copy) = match queue.kind {
            // A classic queue syncs a message before it confirms it.
            QueueKind::Classic { home } if queue.durable => {
                (has_kept(&home, Kept::Synced), has_files(&home))
            }
            QueueKind::Quorum { shard } => {
                let forced = order
                    .groups
                    .iter()
                    .find(|order| order.group == GroupId::shard(shard));
                (
                    forced.is_none(),
                    forced.is_some_and(|order| order.source.is_some()),
                )
            }
            QueueKind::Classic { .. } | QueueKind::Stream { .. } => continue,
        };
        let name = || QueueName {
            vhost: queue.vhost.to_string(),
            name: queue.name.to_string(),
        };
        match (is_whole, has_copy) {
            (true, _) => report.queues_kept += 1,
            (false, true) => report.queues_at_risk.add(name),
            (false, false) => report.queues_lost.add(name),
        }
    }
}
