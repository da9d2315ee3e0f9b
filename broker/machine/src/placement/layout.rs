//! The planner's working copy of a cluster: brokers as nodes, and partitions or shards as units of replicas.

use model::BrokerId;

use super::zones::Rules;
use crate::metadata::image::Image;

/// Sizes are compared in whole MiB, so that small partitions count as equal.
const SIZE_SHIFT: u32 = 20;
/// A cluster with fewer MiB for each broker is treated as if it had this many. Counts then outweigh sizes.
const MEAN_SIZE_MIN: f64 = 64.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    Usable,
    /// Registered, but fenced or draining.
    Down,
    Cordoned,
    Unregistered,
}

#[derive(Clone, Debug)]
pub(super) struct Node<'a> {
    pub id: BrokerId,
    pub zone: &'a str,
    /// Equal for the nodes of one zone.
    pub zone_number: usize,
    pub status: Status,
    pub replicas: i64,
    /// MiB.
    pub size: i64,
    /// Units whose first replica it has.
    pub leaders: i64,
}

#[derive(Clone, Debug)]
pub(super) struct Unit<'a> {
    /// Indexes of nodes. The first is the preferred leader.
    pub replicas: Vec<usize>,
    /// MiB of one replica.
    pub size: i64,
    pub rules: &'a Rules,
    /// It counts as load, and stays where it is.
    pub pinned: bool,
}

pub(super) struct Layout<'a> {
    pub nodes: Vec<Node<'a>>,
    pub units: Vec<Unit<'a>>,
}

/// The load of a node in an even cluster. Counts and sizes are compared as fractions of it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Mean {
    pub replicas: f64,
    pub size: f64,
}

impl<'a> Layout<'a> {
    pub(super) fn new(image: &'a Image) -> Self {
        let mut layout = Self {
            nodes: Vec::new(),
            units: Vec::new(),
        };
        for id in image.brokers.keys() {
            layout.node(image, *id);
        }
        layout
    }

    /// The index of a broker's node. An unregistered broker gets one when it is first named.
    pub(super) fn node(&mut self, image: &'a Image, id: BrokerId) -> usize {
        if let Some(known) = self.nodes.iter().position(|node| node.id == id) {
            return known;
        }
        let status = if image.cordoned.contains(&id) {
            Status::Cordoned
        } else if image.is_active(id) {
            Status::Usable
        } else if image.brokers.contains_key(&id) {
            Status::Down
        } else {
            Status::Unregistered
        };
        let (zone, index) = (image.zone(id), self.nodes.len());
        let first_of_zone = self.nodes.iter().position(|node| node.zone == zone);
        self.nodes.push(Node {
            id,
            zone,
            zone_number: first_of_zone.unwrap_or(index),
            status,
            replicas: 0,
            size: 0,
            leaders: 0,
        });
        index
    }

    pub(super) fn add(
        &mut self,
        image: &'a Image,
        replicas: &[BrokerId],
        bytes: u64,
        rules: &'a Rules,
        pinned: bool,
    ) {
        let replicas = replicas.iter().map(|id| self.node(image, *id)).collect();
        self.units.push(Unit {
            replicas,
            size: (bytes >> SIZE_SHIFT).cast_signed(),
            rules,
            pinned,
        });
        self.count(self.units.len() - 1, 1);
    }

    pub(super) fn assign(&mut self, unit: usize, replicas: Vec<usize>) {
        self.count(unit, -1);
        self.units[unit].replicas = replicas;
        self.count(unit, 1);
    }

    /// Moves one replica. It keeps its position in the list.
    pub(super) fn shift(&mut self, unit: usize, from: usize, to: usize) {
        let replicas = self.units[unit].replicas.iter();
        let replicas = replicas.map(|node| if *node == from { to } else { *node });
        self.assign(unit, replicas.collect());
    }

    pub(super) fn brokers(&self, unit: usize) -> Vec<BrokerId> {
        let replicas = self.units[unit].replicas.iter();
        replicas.map(|node| self.nodes[*node].id).collect()
    }

    pub(super) fn usable(&self) -> impl Iterator<Item = usize> {
        (0..self.nodes.len()).filter(|node| self.nodes[*node].status == Status::Usable)
    }

    pub(super) fn mean(&self) -> Mean {
        let usable = self.usable().count().max(1) as f64;
        let total = |of: fn(&Node<'_>) -> i64| self.nodes.iter().map(of).sum::<i64>() as f64;
        Mean {
            replicas: (total(|node| node.replicas) / usable).max(1.0),
            size: (total(|node| node.size) / usable).max(MEAN_SIZE_MIN),
        }
    }

    /// How much one more replica of `size` on `node` adds to the imbalance.
    pub(super) fn cost(&self, node: usize, size: i64, mean: Mean) -> f64 {
        let node = &self.nodes[node];
        node.replicas as f64 / mean.replicas.powi(2)
            + size as f64 * node.size as f64 / mean.size.powi(2)
    }

    /// How many of `replicas` are in the zone of `node`.
    pub(super) fn in_zone_of(&self, replicas: &[usize], node: usize) -> usize {
        let zone = self.nodes[node].zone_number;
        let replicas = replicas.iter();
        replicas
            .filter(|n| self.nodes[**n].zone_number == zone)
            .count()
    }

    /// Whether a replica can go to the usable node `to` without breaking a rule or crowding a zone.
    pub(super) fn may_shift(&self, unit: usize, from: usize, to: usize) -> bool {
        let Unit {
            replicas, rules, ..
        } = &self.units[unit];
        let (source, target) = (&self.nodes[from], &self.nodes[to]);
        if replicas.contains(&to) {
            return false;
        }
        if source.zone_number == target.zone_number {
            return true;
        }
        let in_source = self.in_zone_of(replicas, from);
        let mut after = replicas.iter().filter(|n| **n != from).chain([&to]);
        self.in_zone_of(replicas, to) < in_source
            && (rules.is_empty()
                || !rules.avoided.contains(target.zone)
                    && (in_source > 1 || !rules.required.contains(source.zone))
                    && after.any(|node| rules.may_lead(self.nodes[*node].zone)))
    }

    fn count(&mut self, unit: usize, sign: i64) {
        let unit = &self.units[unit];
        for (position, node) in unit.replicas.iter().enumerate() {
            let node = &mut self.nodes[*node];
            node.replicas += sign;
            node.size += sign * unit.size;
            node.leaders += sign * i64::from(position == 0);
        }
    }
}

/// A fixed pseudo-random rank. Ties that it breaks mix the topics, and the brokers that share partitions.
pub(super) fn shuffled(unit: usize, node: usize) -> u64 {
    let mixed = (unit as u64 + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ (node as u64) << 32;
    (mixed ^ mixed >> 29).wrapping_mul(0xbf58_476d_1ce4_e5b9)
}
