//! The places of the brokers, and the majorities that share one. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use api::admin::{Shard, Topic};

use crate::cluster::report::count;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Place {
    pub(super) node: String,
    pub(super) zone: Option<String>,
}

/// The numbers of nodes and zones that the brokers may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Domains {
    pub(super) nodes: usize,
    pub(super) zones: usize,
}

impl Domains {
    pub(super) const PLENTY: Self = Self {
        nodes: usize::MAX,
        zones: usize::MAX,
    };
}

#[derive(Clone, Debug)]
pub(super) struct Layout {
    places: BTreeMap<i32, Place>,
    /// By their members, in order.
    groups: BTreeMap<Vec<i32>, Groups>,
}

/// Some of the replicated things of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Groups {
    has_metadata: bool,
    shards: usize,
    partitions: usize,
    /// A partition of a user's topic.
    example: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Domain {
    Node(String),
    Zone(String),
}

/// One node or zone, and the majorities in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Risk {
    domain: Domain,
    brokers: BTreeSet<i32>,
    groups: Groups,
}

impl Layout {
    /// Leaves out the shards and topics whose replicas are moving, because those have more members for a while.
    pub(super) fn new(
        places: BTreeMap<i32, Place>,
        voters: &[i32],
        shards: &[Shard],
        topics: &[Topic],
    ) -> Self {
        let mut groups: BTreeMap<Vec<i32>, Groups> = BTreeMap::new();
        groups.entry(sorted(voters)).or_default().has_metadata = true;
        for shard in shards.iter().filter(|shard| !shard.is_changing()) {
            groups.entry(sorted(&shard.members)).or_default().shards += 1;
        }
        let is_still = |topic: &&Topic| topic.placement.as_ref().is_none_or(|p| p.moving == 0);
        for topic in topics.iter().filter(is_still) {
            for partition in &topic.partitions {
                let group = groups.entry(sorted(&partition.replicas)).or_default();
                group.partitions += 1;
                if group.example.is_none() && !topic.internal {
                    group.example = Some(format!("{}-{}", topic.name, partition.partition));
                }
            }
        }
        Self { places, groups }
    }

    pub(super) fn uses(&self, node: &str) -> bool {
        self.places.values().any(|place| place.node == node)
    }

    /// Counts the brokers' own places and `others`.
    pub(super) fn domains(&self, others: impl Iterator<Item = Place>) -> Domains {
        let (mut nodes, mut zones) = (BTreeSet::new(), BTreeSet::new());
        for place in self.places.values().cloned().chain(others) {
            nodes.insert(place.node);
            zones.extend(place.zone);
        }
        Domains {
            nodes: nodes.len(),
            zones: zones.len(),
        }
    }

    /// Nodes come first. A majority on one node is not named again for its zone.
    pub(super) fn risks(&self, domains: Domains) -> Vec<Risk> {
        let mut risks: BTreeMap<Domain, Risk> = BTreeMap::new();
        for (members, groups) in &self.groups {
            if let Some((domain, brokers)) = self.majorities(members, domains).into_iter().next() {
                let risk = risks.entry(domain.clone()).or_insert_with(|| Risk {
                    domain,
                    brokers: BTreeSet::new(),
                    groups: Groups::default(),
                });
                risk.brokers.extend(brokers);
                risk.groups.add(groups);
            }
        }
        risks.into_values().collect()
    }

    /// The node and the zone that have a majority of `members`, each with its brokers.
    ///
    /// A zone counts only if the zones allow a better spread. A node counts unless it is the only one, because one more
    /// node is the remedy.
    fn majorities(&self, members: &[i32], domains: Domains) -> Vec<(Domain, Vec<i32>)> {
        let mut shares: BTreeMap<Domain, Vec<i32>> = BTreeMap::new();
        for (id, place) in members
            .iter()
            .filter_map(|id| self.places.get_key_value(id))
        {
            let zone = place.zone.clone().map(Domain::Zone);
            for domain in zone.into_iter().chain([Domain::Node(place.node.clone())]) {
                shares.entry(domain).or_default().push(*id);
            }
        }
        let is_risk = |(domain, brokers): &(Domain, Vec<i32>)| {
            let can_be_better = match domain {
                Domain::Node(_) => domains.nodes > 1 && brokers.len() > 1,
                Domain::Zone(_) => brokers.len() > members.len().div_ceil(domains.zones.max(1)),
            };
            can_be_better && brokers.len() * 2 > members.len()
        };
        shares.into_iter().filter(is_risk).collect()
    }

    /// Pairs of brokers on one node, plus pairs in one zone. Each successful move lowers it, so the moves end.
    pub(super) fn shared_pairs(&self) -> i64 {
        let mut pairs = 0;
        for (id, a) in &self.places {
            for (_, b) in self.places.range(..*id) {
                pairs += usize::from(a.node == b.node)
                    + usize::from(a.zone.is_some() && a.zone == b.zone);
            }
        }
        count(pairs)
    }

    /// Whether the majorities shrink if `broker` moves to `place`. The pods must get more even too, because the scheduler
    /// makes no other move.
    pub(super) fn is_improved(&self, domains: Domains, broker: i32, place: Place) -> bool {
        let mut after = self.clone();
        after.places.insert(broker, place);
        after.shared_pairs() < self.shared_pairs() && after.weight(domains) < self.weight(domains)
    }

    /// The members in majorities: of the metadata group, and then of all groups.
    fn weight(&self, domains: Domains) -> (usize, usize) {
        let (mut metadata, mut all) = (0, 0);
        for (members, groups) in &self.groups {
            let majorities = self.majorities(members, domains);
            let weight: usize = majorities.iter().map(|(_, brokers)| brokers.len()).sum();
            metadata += weight * usize::from(groups.has_metadata);
            all += weight * (groups.shards + groups.partitions);
        }
        (metadata, all)
    }
}

fn sorted(members: &[i32]) -> Vec<i32> {
    let mut members = members.to_vec();
    members.sort_unstable();
    members
}

/// The brokers that take part in a majority.
pub(super) fn brokers_of(risks: &[Risk]) -> BTreeSet<i32> {
    risks
        .iter()
        .flat_map(|risk| &risk.brokers)
        .copied()
        .collect()
}

impl Groups {
    fn add(&mut self, other: &Self) {
        self.has_metadata |= other.has_metadata;
        self.shards += other.shards;
        self.partitions += other.partitions;
        self.example = self.example.take().or_else(|| other.example.clone());
    }
}

impl Risk {
    pub(super) fn reason(&self) -> &'static str {
        match self.domain {
            Domain::Node(_) => "OnOneNode",
            Domain::Zone(_) => "InOneZone",
        }
    }
}

impl fmt::Display for Risk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let groups = &self.groups;
        let counted = |n: usize, noun: &str| format!("{n} {noun}{}", if n == 1 { "" } else { "s" });
        let example = groups
            .example
            .as_ref()
            .map(|name| format!(" such as {name}"));
        let parts = [
            groups
                .has_metadata
                .then(|| "the metadata voters".to_owned()),
            (groups.shards > 0).then(|| counted(groups.shards, "shard")),
            (groups.partitions > 0)
                .then(|| counted(groups.partitions, "partition") + &example.unwrap_or_default()),
        ];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        let brokers: Vec<String> = self.brokers.iter().map(ToString::to_string).collect();
        let (kind, name) = match &self.domain {
            Domain::Node(name) => ("node", name),
            Domain::Zone(name) => ("zone", name),
        };
        let (brokers, parts) = (brokers.join(", "), parts.join(", of "));
        write!(
            f,
            "{kind} {name} has the brokers {brokers}, and with them a majority of {parts}"
        )
    }
}
