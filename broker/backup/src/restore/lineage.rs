//! How the timelines of a store descend from each other, and whether a new cluster would start behind its own backup. No IO.

use std::collections::BTreeSet;

use machine::metadata::image::Image;
use model::archive::PointRef;
use uuid::Uuid;

#[cfg(test)]
mod tests;

/// A timeline that has a restorable point, as the metadata at the newest such point describe it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Lineage {
    pub(super) timeline: Uuid,
    pub(super) newest_ms: i64,
    /// The timelines of one cluster have the same. `None` if the metadata are damaged.
    origin: Option<Uuid>,
    pub(super) began_ms: i64,
    /// The timeline and the point from which the cluster was restored.
    parent: Option<(Uuid, PointRef)>,
    /// No client has left a trace.
    pub(super) is_blank: bool,
    /// The cluster goes on taking points, and serves no client.
    has_handed_over: bool,
    was_promoted: bool,
}

impl Lineage {
    pub(super) fn new(timeline: Uuid, newest_ms: i64, image: Option<&Image>) -> Self {
        let unknown = Self {
            timeline,
            newest_ms,
            ..Self::default()
        };
        let Some(image) = image else {
            return unknown;
        };
        let restore = &image.restore;
        let source = restore.cluster.as_ref().map(|attempt| &attempt.source);
        Self {
            origin: image.origin.map(|origin| origin.incarnation),
            began_ms: (image.archive.timeline.as_ref()).map_or(newest_ms, |own| own.began_ms),
            parent: source.map(|source| (source.timeline, source.point)),
            is_blank: image.is_blank(),
            has_handed_over: image.is_handing_over(),
            was_promoted: restore.taken_over.is_some_and(|order| order.is_lossless),
            ..unknown
        }
    }

    fn is_of_same_cluster(&self, other: &Self) -> bool {
        self.timeline == other.timeline || (self.origin.is_some() && self.origin == other.origin)
    }

    /// Whether this is a later timeline of the same cluster, or was restored from `earlier`.
    fn continues(&self, earlier: &Self) -> bool {
        let is_child = self.parent.is_some_and(|(id, _)| id == earlier.timeline);
        is_child || (self.is_of_same_cluster(earlier) && self.began_ms > earlier.began_ms)
    }

    /// A copy or a drill continues a timeline too, but runs beside it.
    fn replaces(&self, earlier: &Self) -> bool {
        let took_over = self.was_promoted && earlier.has_handed_over;
        // This needs no agreement between the clocks of two clusters.
        let has_all = (self.parent).is_some_and(|(id, point)| {
            id == earlier.timeline && earlier.newest_ms <= point.time_ms
        });
        self.continues(earlier) && (earlier.newest_ms <= self.began_ms || took_over || has_all)
    }

    /// Whether this began after `earlier` had ended, and a link between them is damaged or removed.
    fn may_replace(&self, earlier: &Self, all: &[Self]) -> bool {
        let is_removed = |(id, _): (Uuid, PointRef)| all.iter().all(|other| other.timeline != id);
        let lacks_link = earlier.origin.is_none() || self.parent.is_some_and(is_removed);
        lacks_link && earlier.newest_ms < self.began_ms
    }
}

/// The timeline that holds the newest data of the store. `None` unless the timelines with data form one history.
pub(super) fn head(all: &[Lineage]) -> Option<Uuid> {
    let with_data = || all.iter().filter(|lineage| !lineage.is_blank);
    let mut heads = with_data().filter(|earlier| {
        !with_data().any(|later| later.replaces(earlier) || later.may_replace(earlier, all))
    });
    let first = heads.next()?;
    heads.next().is_none().then_some(first.timeline)
}

/// The timeline with the newest point, if its metadata are damaged. Its restore names the damage, where a list of timelines would hide it.
pub(super) fn damaged_last(all: &[Lineage]) -> Option<Uuid> {
    let last = all.iter().max_by_key(|lineage| lineage.newest_ms)?;
    last.origin.is_none().then_some(last.timeline)
}

/// The newest of the `own` timelines that began from this point, or that descend from one that did.
pub(super) fn grown_from(start: (Uuid, PointRef), own: &[Lineage]) -> Option<&Lineage> {
    let children = own.iter().filter(|lineage| lineage.parent == Some(start));
    let family = closure(children, own.iter(), Lineage::continues);
    let family = own
        .iter()
        .filter(|lineage| family.contains(&lineage.timeline));
    family.max_by_key(|lineage| lineage.newest_ms)
}

/// The newest of the `own` timelines that have gone on from the cluster of `start`, and have newer data.
///
/// `source` has the timelines of the store of `start`.
pub(super) fn ahead_of<'a>(
    start: Uuid,
    source: &[Lineage],
    own: &'a [Lineage],
) -> Option<&'a Lineage> {
    let start = source.iter().find(|lineage| lineage.timeline == start)?;
    let all = || source.iter().chain(own);
    let same_cluster = all().filter(|lineage| lineage.is_of_same_cluster(start));
    let descendants = closure(same_cluster, all(), Lineage::continues);
    let ancestors = closure([start], all(), |earlier, later| later.continues(earlier));
    let is_ahead = |lineage: &&Lineage| {
        let took_over = lineage.was_promoted && start.has_handed_over;
        descendants.contains(&lineage.timeline)
            && !ancestors.contains(&lineage.timeline)
            && (lineage.newest_ms > start.newest_ms || took_over)
    };
    let ahead = own.iter().filter(is_ahead);
    ahead.max_by_key(|lineage| lineage.newest_ms)
}

/// One of the `own` timelines that is newer than the start, and whose damaged metadata do not tell whether it descends from there.
pub(super) fn undecided(start: Uuid, start_ms: i64, own: &[Lineage]) -> Option<&Lineage> {
    let mut unknown = own.iter().filter(|lineage| lineage.origin.is_none());
    unknown.find(|lineage| lineage.timeline != start && lineage.newest_ms > start_ms)
}

/// The timelines of `seeds`, and of each `candidate` for which `is_linked(candidate, member)` holds.
fn closure<'a>(
    seeds: impl IntoIterator<Item = &'a Lineage>,
    candidates: impl Iterator<Item = &'a Lineage> + Clone,
    is_linked: impl Fn(&Lineage, &Lineage) -> bool,
) -> BTreeSet<Uuid> {
    let (mut members, mut open) = (BTreeSet::new(), Vec::from_iter(seeds));
    while let Some(member) = open.pop() {
        if members.insert(member.timeline) {
            open.extend(candidates.clone().filter(|other| is_linked(other, member)));
        }
    }
    members
}
