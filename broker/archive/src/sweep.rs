//! Deletes the objects that neither a point nor the metadata need.
//!
//! An object is first named before its deadline, and it is never named again once nothing names it. So an object whose
//! deadline lies before the window's oldest point is needed in the window only if that point names it. A pass therefore
//! reads the oldest point and the named ones, and not the whole window. A cluster that takes no points needs only the
//! objects that its metadata name.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use model::archive::{ManifestRef, ObjectName, PointRef, Window};
use object_store::path::Path;
use uuid::Uuid;

use crate::bucket::Modified;
use crate::read::ahead;
use crate::replay::Tally;
use crate::slabs::begun_ms;
use crate::store::path_of;
use crate::{Error, Timeline};

/// Further garbage waits for a later pass.
const CANDIDATES_MAX: usize = 200_000;
const MANIFESTS_AHEAD: usize = 8;
/// The clock of a broker that writes slabs may be so far ahead of the controller's.
const SKEW_MS_MAX: i64 = 300_000;

/// The state that the passes over one timeline share.
pub struct Sweeper {
    grace: Duration,
    timeline: Option<Uuid>,
    /// The garbage of the last pass, each with the time from which all passes have found it.
    candidates: BTreeMap<Garbage, i64>,
    /// The named points below the window, and what they need.
    named: (BTreeSet<u64>, Needs),
    /// The ids of the slabs of each manifest that was needed in the last pass.
    slabs: HashMap<ObjectName, Vec<Uuid>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Garbage {
    Object(ObjectName),
    Point(u64),
}

#[derive(Default)]
struct Needs {
    points: Vec<RangeInclusive<u64>>,
    objects: HashSet<Uuid>,
}

impl Sweeper {
    pub fn new(grace: Duration) -> Self {
        Self {
            grace,
            timeline: None,
            candidates: BTreeMap::new(),
            named: Default::default(),
            slabs: HashMap::new(),
        }
    }

    fn turn_to(&mut self, timeline: Uuid) {
        if self.timeline != Some(timeline) {
            *self = Self::new(self.grace);
            self.timeline = Some(timeline);
        }
    }

    /// Takes the garbage of a pass, and returns that which an earlier pass has found a grace period ago.
    fn agree(&mut self, garbage: Vec<Garbage>, now_ms: i64) -> Vec<Garbage> {
        let grace_ms = i64::try_from(self.grace.as_millis()).unwrap_or(i64::MAX);
        let before = std::mem::take(&mut self.candidates);
        let mut due = Vec::new();
        for item in garbage {
            let since_ms = before.get(&item).copied();
            if since_ms.is_some_and(|since_ms| now_ms - since_ms >= grace_ms) {
                due.push(item);
            }
            self.candidates.insert(item, since_ms.unwrap_or(now_ms));
        }
        due.sort_unstable();
        due
    }
}

impl Needs {
    fn has(&self, item: Garbage) -> bool {
        match item {
            Garbage::Object(object) => self.objects.contains(&object.id),
            Garbage::Point(number) => self.points.iter().any(|range| range.contains(&number)),
        }
    }
}

impl Timeline {
    /// One pass of deletion, which returns the number of deleted objects. `published` are the manifests in the metadata.
    ///
    /// Any failed read or listing ends the pass before a deletion.
    pub async fn sweep(
        &self,
        sweeper: &mut Sweeper,
        window: &Window,
        published: &[ManifestRef],
        now_ms: i64,
    ) -> Result<u64, Error> {
        sweeper.turn_to(self.id);
        let Some(oldest) = window.oldest else {
            sweeper.candidates.clear();
            return Ok(0);
        };
        let named = window.named.iter().map(|named| named.point.number);
        let named: BTreeSet<u64> = named.filter(|&number| number < oldest.number).collect();
        if !sweeper.named.0.is_subset(&named) {
            sweeper.named = Default::default();
        }
        for number in named {
            if !sweeper.named.0.contains(&number) {
                let (needs, slabs) = (&mut sweeper.named.1, &mut sweeper.slabs);
                let manifests = self.note_point(number, needs).await?;
                self.note_manifests(manifests, needs, slabs).await?;
                sweeper.named.0.insert(number);
            }
        }
        let mut needs = Needs::default();
        let mut manifests = self.note_point(oldest.number, &mut needs).await?;
        manifests.extend(published);
        let is_old = |item| match item {
            Garbage::Object(object) => object.deadline_ms < oldest.time_ms,
            Garbage::Point(number) => number < oldest.number,
        };
        self.delete_unneeded(sweeper, (needs, manifests), is_old, now_ms)
            .await
    }

    /// One pass for a cluster that takes no points. `published` must be from metadata that are newer than `now_ms`.
    ///
    /// `last` is the last point of a backup that was switched off. All points stay, and every object that they may name.
    pub async fn sweep_without_points(
        &self,
        sweeper: &mut Sweeper,
        last: Option<PointRef>,
        published: &[ManifestRef],
        now_ms: i64,
    ) -> Result<u64, Error> {
        sweeper.turn_to(self.id);
        // An object that was named once cannot be published again, so it need not wait for its deadline.
        let manifests = sweeper.slabs.keys().map(|object| object.id);
        let slabs = sweeper.slabs.values().flatten().copied();
        let earlier = sweeper.candidates.keys().filter_map(|item| match item {
            Garbage::Object(object) => Some(object.id),
            Garbage::Point(_) => None,
        });
        let past: HashSet<Uuid> = manifests.chain(slabs).chain(earlier).collect();
        let is_old = |item| {
            let Garbage::Object(object) = item else {
                return false;
            };
            let is_later = |last: PointRef| begun_ms(&object) > Some(last.time_ms + SKEW_MS_MAX);
            last.is_none_or(is_later) && (object.deadline_ms < now_ms || past.contains(&object.id))
        };
        let needs = (Needs::default(), published.to_vec());
        self.delete_unneeded(sweeper, needs, is_old, now_ms).await
    }

    /// `is_old` says whether an item is garbage unless `needs` or `manifests` have it.
    async fn delete_unneeded(
        &self,
        sweeper: &mut Sweeper,
        (mut needs, manifests): (Needs, Vec<ManifestRef>),
        is_old: impl Fn(Garbage) -> bool + Send + Sync,
        now_ms: i64,
    ) -> Result<u64, Error> {
        let used: HashSet<ObjectName> = manifests.iter().map(|of| of.object).collect();
        self.note_manifests(manifests, &mut needs, &mut sweeper.slabs)
            .await?;
        let is_garbage = |item| is_old(item) && !needs.has(item) && !sweeper.named.1.has(item);
        let garbage = self.garbage(is_garbage, &sweeper.candidates).await?;
        sweeper.slabs.retain(|object, _| used.contains(object));
        let due = sweeper.agree(garbage, now_ms);
        let path = |item: &Garbage| match item {
            Garbage::Object(object) => path_of(object),
            Garbage::Point(number) => self.path(*number),
        };
        let paths: Vec<Path> = due.iter().map(path).collect();
        if !paths.is_empty() {
            self.store.bucket.delete(paths).await?;
        }
        Ok(due.len() as u64)
    }

    /// Notes the points and the parcels that a restore of this point reads, and returns the manifests that it names.
    async fn note_point(&self, number: u64, needs: &mut Needs) -> Result<Vec<ManifestRef>, Error> {
        let catalog = Arc::new(self.catalog(number).await?);
        needs.points.push(catalog.first_needed()..=number);
        let mut tally = Tally::new(Arc::clone(&catalog), catalog.heads.keys().copied());
        let mut points = self.points(tally.first_point()..=number);
        while let Some(point) = points.try_next().await? {
            let number = point.summary.point.number;
            for parcel in point.body.parcels {
                if parcel.pieces.iter().any(|piece| tally.count(number, piece)) {
                    needs.objects.insert(parcel.object.id);
                }
            }
        }
        let of_heads = catalog.heads.values().filter_map(|head| head.manifest);
        Ok(of_heads.chain(catalog.reserved.iter().copied()).collect())
    }

    async fn note_manifests(
        &self,
        mut manifests: Vec<ManifestRef>,
        needs: &mut Needs,
        slabs: &mut HashMap<ObjectName, Vec<Uuid>>,
    ) -> Result<(), Error> {
        // A parent's manifest names no object of this timeline.
        manifests.retain(|manifest| manifest.object.timeline == self.id);
        manifests.sort_unstable_by_key(|manifest| manifest.object);
        manifests.dedup();
        let mut unread = manifests.clone();
        unread.retain(|manifest| !slabs.contains_key(&manifest.object));
        let store = self.store.clone();
        let read = move |manifest: ManifestRef| {
            let store = store.clone();
            async move { Ok((manifest.object, store.manifest(&manifest).await?)) }
        };
        let mut read = ahead(stream::iter(unread).map(Ok), MANIFESTS_AHEAD, read);
        while let Some((object, manifest)) = read.try_next().await? {
            let ids = manifest.slabs.iter().map(|slab| slab.object.id);
            slabs.insert(object, ids.collect());
        }
        for ManifestRef { object, .. } in manifests {
            needs.objects.insert(object.id);
            needs.objects.extend(&slabs[&object]);
        }
        Ok(())
    }

    /// Earlier candidates are always taken, so that two passes can agree in whatever order the store lists.
    async fn garbage(
        &self,
        is_garbage: impl Fn(Garbage) -> bool + Send + Sync,
        candidates: &BTreeMap<Garbage, i64>,
    ) -> Result<Vec<Garbage>, Error> {
        let mut garbage = Vec::new();
        let mut room = CANDIDATES_MAX.saturating_sub(candidates.len());
        let mut consider = |item: Garbage| {
            let is_known = candidates.contains_key(&item);
            if (is_known || room > 0) && is_garbage(item) {
                room -= usize::from(!is_known);
                garbage.push(item);
            }
        };
        let each = |object, _| consider(Garbage::Object(object));
        self.list_objects(None, each).await?;
        let each = |number, _| consider(Garbage::Point(number));
        self.list_points(None, each).await?;
        Ok(garbage)
    }

    /// Calls `each` with the parcels, slabs and manifests. It may leave out those with a deadline before `from_ms`.
    pub(crate) async fn list_objects(
        &self,
        from_ms: Option<i64>,
        mut each: impl FnMut(ObjectName, Modified) + Send,
    ) -> Result<(), Error> {
        let folder = Path::from(format!("{}/objects", self.id));
        let after = from_ms.map(|from_ms| Path::from(format!("{folder}/{from_ms:013}")));
        let each = |name: &str, modified| {
            if let Some(object) = self.object_named(name) {
                each(object, modified);
            }
        };
        self.store.bucket.list(&folder, after.as_ref(), each).await
    }

    /// `None` for a file that somebody else has put there.
    fn object_named(&self, name: &str) -> Option<ObjectName> {
        let (deadline_ms, id) = name.split_once('-')?;
        let object = ObjectName {
            timeline: self.id,
            deadline_ms: deadline_ms.parse().ok()?,
            id: Uuid::try_parse(id).ok()?,
        };
        (path_of(&object).filename() == Some(name)).then_some(object)
    }
}
