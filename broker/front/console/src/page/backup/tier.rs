//! The part of a topic that is in the object store.

use std::collections::BTreeMap;

use machine::metadata::failure::named;
use machine::metadata::tier::Tier;

use crate::object::Object;
use crate::view::unit::{bytes, count};
use crate::view::{Span, Tile};
use crate::visit::Visit;

/// The tiered partitions of one topic, by number.
pub(crate) struct Tiers(BTreeMap<i32, Tier>);

impl Tiers {
    pub(crate) fn of(visit: &Visit, topic: Object<'_>) -> Self {
        let id = named(&visit.image, topic.name).map(|topic| topic.id);
        let archive = &visit.image.archive;
        let own = archive.tiers.keys().filter(|at| Some(at.topic) == id);
        let tiers = own.filter_map(|at| Some((at.partition, archive.tier(*at)?)));
        Self(tiers.collect())
    }

    pub(crate) fn badge(&self) -> Option<Span> {
        (!self.0.is_empty()).then(|| Span::tag("tiered"))
    }

    pub(crate) fn tile(&self) -> Option<Tile> {
        let manifests = self.0.values().filter_map(|tier| tier.manifest);
        let size = bytes(manifests.map(|manifest| manifest.bytes).sum());
        (!self.0.is_empty()).then(|| Tile::new("Tiered", size).note("in the object store"))
    }

    /// The first offset that only the replicas have.
    pub(crate) fn end(&self, partition: i32) -> Option<String> {
        self.0.get(&partition).map(|tier| count(tier.end().0))
    }
}
