//! A topic's zone rules: the configs `millrace.placement.*`. Needs level 9.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::BrokerId;

use crate::metadata::image::{ConfigResource, Image};

pub const PREFIX: &str = "millrace.placement.";
pub const REQUIRED: &str = "millrace.placement.required.zones";
pub const AVOIDED: &str = "millrace.placement.avoided.zones";
pub const LEADER: &str = "millrace.placement.leader.zones";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rules {
    /// Every partition has a replica in each of these zones.
    pub required: BTreeSet<String>,
    /// No partition has a replica in these zones.
    pub avoided: BTreeSet<String>,
    /// The preferred leader of every partition is in one of these zones. Empty allows all.
    pub leader: BTreeSet<String>,
}

impl Rules {
    pub fn of(image: &Image, topic: &Arc<str>) -> Self {
        let configs = image.configs.get(&ConfigResource::Topic(Arc::clone(topic)));
        let configs = configs.into_iter().flatten();
        Self::parse(configs.map(|(key, value)| (&**key, &**value)))
    }

    /// Reads the rules from a topic's configs, and ignores its other keys. A later value of a key wins.
    pub fn parse<'a>(configs: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let mut rules = Self::default();
        for (key, value) in configs {
            let zones = match key {
                REQUIRED => &mut rules.required,
                AVOIDED => &mut rules.avoided,
                LEADER => &mut rules.leader,
                _ => continue,
            };
            let named = value.split(',').map(str::trim).filter(|z| !z.is_empty());
            *zones = named.map(str::to_owned).collect();
        }
        rules
    }

    pub fn is_empty(&self) -> bool {
        self.required.is_empty() && self.avoided.is_empty() && self.leader.is_empty()
    }

    pub fn may_lead(&self, zone: &str) -> bool {
        self.leader.is_empty() || self.leader.contains(zone)
    }

    /// Whether a partition with these replicas keeps the rules.
    pub fn are_kept(&self, image: &Image, replicas: &[BrokerId]) -> bool {
        let zones = || replicas.iter().map(|id| image.zone(*id));
        let is_covered = |required: &String| zones().any(|zone| zone == required);
        self.required.iter().all(is_covered)
            && !zones().any(|zone| self.avoided.contains(zone))
            && zones().next().is_none_or(|zone| self.may_lead(zone))
    }

    /// Checks the rules against each other, whatever the cluster is.
    ///
    /// # Errors
    /// A phrase that continues "topic NAME".
    pub fn check_alone(&self, factor: usize) -> Result<(), String> {
        let mut wanted = self.required.iter().chain(&self.leader);
        if let Some(zone) = wanted.find(|zone| self.avoided.contains(*zone)) {
            return Err(format!(
                "both avoids zone {zone} and asks for it; remove it from one of the rules"
            ));
        }
        let leads_elsewhere = !self.leader.is_empty() && self.leader.is_disjoint(&self.required);
        let needed = self.required.len() + usize::from(leads_elsewhere);
        if needed > factor {
            return Err(format!(
                "needs {needed} replicas for its required and leader zones, and has {factor}; raise the replication factor or name fewer zones"
            ));
        }
        Ok(())
    }

    /// Checks that `factor` replicas can be placed by the rules on the brokers that accept replicas.
    ///
    /// # Errors
    /// A phrase that continues "topic NAME".
    pub fn check(&self, image: &Image, factor: usize) -> Result<(), String> {
        self.check_alone(factor)?;
        let zones = || image.accepting().map(|id| image.zone(id));
        let exists = |wanted: &String| zones().any(|zone| zone == wanted);
        if let Some(zone) = self.required.iter().find(|zone| !exists(zone)) {
            return Err(format!("requires zone {zone}, which has no broker"));
        }
        if !self.leader.is_empty() && !self.leader.iter().any(exists) {
            let named = Vec::from_iter(self.leader.iter().map(String::as_str)).join(", ");
            return Err(format!("has no broker in its leader zones ({named})"));
        }
        let usable = zones().filter(|zone| !self.avoided.contains(*zone)).count();
        match usable < factor {
            true if self.avoided.is_empty() => Err(format!(
                "needs {factor} brokers for its replication factor, and has {usable}"
            )),
            true => Err(format!(
                "needs {factor} brokers outside its avoided zones, and has {usable}"
            )),
            false => Ok(()),
        }
    }
}

/// Whether a partition with these replicas uses fewer zones than it could.
pub fn is_crowded(image: &Image, rules: &Rules, replicas: &[BrokerId]) -> bool {
    let is_used = |zone: &str| replicas.iter().any(|id| image.zone(*id) == zone);
    let shares_zone = |(at, id): (usize, &BrokerId)| {
        let mut earlier = replicas.iter().take(at);
        earlier.any(|other| image.zone(*other) == image.zone(*id))
    };
    let mut zones = image.accepting().map(|id| image.zone(id));
    replicas.iter().enumerate().any(shares_zone)
        && zones.any(|zone| !is_used(zone) && !rules.avoided.contains(zone))
}
