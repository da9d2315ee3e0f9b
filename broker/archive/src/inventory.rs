//! Checks with few requests that the store still has the objects of the newest point and of the published manifests.
//!
//! Objects never change, so each point and each manifest is read once. After that, listings show what is missing.
//! An object that was written later than the one that names it, or again since the last listing, is a suspect.
//! Content is read for suspects, and for one object after the other as far as the caller allows.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;

use model::archive::{LogKey, ManifestRef, ObjectName};
use uuid::Uuid;

use crate::bucket::Modified;
use crate::error::apart;
use crate::pauses::{self, Pauses};
use crate::store::path_of;
use crate::{Catalog, Error, Head, Parcel, Piece, Slab, Store, Timeline, read};

/// The names in one answer of a listing.
const PAGE_NAMES: i64 = 1_000;
/// The objects of this last period tell how densely the folder is filled.
const RECENT_MS: i64 = 3_600_000;

/// The results of earlier checks of one timeline.
pub struct Inventory {
    timeline: Timeline,
    /// The store of a restore, which may have the objects of other timelines.
    parent: Option<Store>,
    parcels: BTreeMap<u64, Vec<ObjectName>>,
    slabs: HashMap<ObjectName, Vec<Slab>>,
    /// Each check reads their content, until it is sound or not needed.
    suspects: BTreeSet<Item>,
    sampled: Option<Item>,
    listed: Listed,
}

/// The needed points and objects that one check has found.
#[derive(Default)]
struct Listed {
    points: BTreeMap<u64, Modified>,
    objects: HashMap<ObjectName, Modified>,
}

/// The objects that must be there.
pub struct Needed<'a> {
    pub catalog: Option<&'a Catalog>,
    /// Each with the position below which its slabs are not needed.
    pub manifests: Vec<(LogKey, ManifestRef, i64)>,
}

/// One consequence of a missing or damaged object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    pub error: Error,
    pub part: Lost,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Lost {
    /// The heads in a point.
    Heads,
    Pieces(LogKey),
    Slabs {
        log: LogKey,
        manifest: ObjectName,
        positions: Range<i64>,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Item {
    /// A point with its parcels.
    Point(u64),
    Manifest(ObjectName),
    Slab(ObjectName),
}

impl<'a> Needed<'a> {
    /// The objects that a restore of this point reads.
    pub fn by_point(catalog: Option<&'a Catalog>) -> Self {
        let manifests = catalog.into_iter().flat_map(|catalog| {
            catalog.heads.iter().filter_map(|(log, head)| {
                Some((*log, catalog.needed_manifest(*log)?, Self::start_of(head)))
            })
        });
        Self {
            catalog,
            manifests: manifests.collect(),
        }
    }

    /// The position below which the log needs no slab.
    pub fn start_of(head: &Head) -> i64 {
        if head.has_base { i64::MIN } else { head.start }
    }
}

impl Inventory {
    pub fn new(timeline: Timeline, parent: Option<Store>) -> Self {
        Self {
            timeline,
            parent,
            parcels: BTreeMap::new(),
            slabs: HashMap::new(),
            suspects: BTreeSet::new(),
            sampled: None,
            listed: Listed::default(),
        }
    }

    /// Saves the read of a point that the caller has written.
    pub fn note_point(&mut self, number: u64, parcels: Vec<ObjectName>) {
        self.parcels.insert(number, parcels);
    }

    /// `is_suspect` gets the path of each object. Fails only if a request fails.
    pub async fn check(
        &mut self,
        needed: &Needed<'_>,
        is_suspect: &(dyn Fn(&str) -> bool + Sync),
    ) -> Result<Vec<Loss>, Error> {
        let mut losses = Vec::new();
        let mut suspects = BTreeSet::new();
        self.learn_manifests(needed, &mut losses).await?;
        let points = self.learn_points(needed, &mut suspects).await?;
        let mut objects = Vec::new();
        for (item, object) in self.objects(needed) {
            objects.push(object);
            if self.suspects.contains(&item) || is_suspect(&object.to_string()) {
                suspects.insert(item);
            }
        }
        let is_suspect_point = |number: &u64| {
            self.suspects.contains(&Item::Point(*number))
                || is_suspect(self.timeline.path(*number).as_ref())
        };
        suspects.extend(needed.points().filter(is_suspect_point).map(Item::Point));
        let objects = self.present(objects).await?;
        let listed = Listed { points, objects };
        suspects.extend(self.rewritten(needed, &listed));
        for (item, object) in self.objects(needed) {
            match item {
                _ if listed.objects.contains_key(&object) => {}
                // Only the point knows the logs of a parcel.
                Item::Point(_) => drop(suspects.insert(item)),
                Item::Manifest(_) | Item::Slab(_) => drop(suspects.remove(&item)),
            }
        }
        losses.extend(self.missing_slabs(needed, &listed));
        (self.suspects, self.listed) = (suspects.clone(), listed);
        for item in suspects {
            let found = self.read(needed, item, None).await?;
            if found.is_empty() {
                self.suspects.remove(&item);
            }
            losses.extend(found);
        }
        Ok(losses)
    }

    /// Reads the content of the next object. Returns whether it is sound. If not, the next check reports it.
    pub async fn sample(&mut self, needed: &Needed<'_>, pauses: &Pauses) -> Result<bool, Error> {
        let items = self.objects(needed).map(|(item, _)| item);
        let next = items.min_by_key(|item| (Some(*item) <= self.sampled, *item));
        let Some(item) = next else {
            return Ok(true);
        };
        let is_sound = self.read(needed, item, Some(pauses)).await?.is_empty();
        self.sampled = Some(item);
        self.suspects.extend((!is_sound).then_some(item));
        Ok(is_sound)
    }

    async fn learn_manifests(
        &mut self,
        needed: &Needed<'_>,
        losses: &mut Vec<Loss>,
    ) -> Result<(), Error> {
        let manifests = needed.manifests.iter().map(|(_, manifest, _)| manifest);
        let by_name: BTreeMap<_, _> = manifests.map(|of| (of.object, of)).collect();
        self.slabs.retain(|object, _| by_name.contains_key(object));
        for (object, manifest) in by_name {
            if self.slabs.contains_key(&object) {
                continue;
            }
            let mut read = apart(self.timeline.store.manifest(manifest).await)?;
            if let Some(parent) = self.parent_of(object.timeline).filter(|_| read.is_err()) {
                read = apart(parent.manifest(manifest).await)?.or(read);
            }
            match read {
                Ok(read) => drop(self.slabs.insert(object, read.slabs)),
                Err(error) => losses.extend(self.losses_of(needed, Item::Manifest(object), &error)),
            }
        }
        Ok(())
    }

    /// Returns the listed points. One that is not listed or cannot be read becomes a suspect.
    async fn learn_points(
        &mut self,
        needed: &Needed<'_>,
        suspects: &mut BTreeSet<Item>,
    ) -> Result<BTreeMap<u64, Modified>, Error> {
        let numbers = needed.points();
        self.parcels.retain(|number, _| *number >= numbers.start);
        let mut listed = BTreeMap::new();
        if numbers.is_empty() {
            return Ok(listed);
        }
        let each = |number, modified| _ = listed.insert(number, modified);
        let after = numbers.start - 1;
        self.timeline.list_points(Some(after), each).await?;
        listed.retain(|number, _| numbers.contains(number));
        let unlisted = numbers
            .clone()
            .filter(|number| !listed.contains_key(number));
        suspects.extend(unlisted.map(Item::Point));
        for number in numbers {
            if self.parcels.contains_key(&number) || suspects.contains(&Item::Point(number)) {
                continue;
            }
            match apart(self.timeline.point(number).await)? {
                Ok(point) => {
                    let parcels = point.body.parcels.iter();
                    self.note_point(number, parcels.map(|parcel| parcel.object).collect());
                }
                Err(_) => drop(suspects.insert(Item::Point(number))),
            }
        }
        Ok(listed)
    }

    /// Also the manifests that were read once, and are missing now.
    fn missing_slabs(&self, needed: &Needed<'_>, listed: &Listed) -> Vec<Loss> {
        let mut losses = Vec::new();
        for (log, manifest, start) in &needed.manifests {
            let Some(slabs) = self.slabs.get(&manifest.object) else {
                continue;
            };
            let slabs = slabs.iter().filter(|slab| slab.to > *start);
            let parts = slabs.map(|slab| (slab.object, slab.from..slab.to));
            let parts = parts.chain([(manifest.object, manifest.start..manifest.end)]);
            for (object, positions) in
                parts.filter(|(object, _)| !listed.objects.contains_key(object))
            {
                let part = Lost::Slabs {
                    log: *log,
                    manifest: manifest.object,
                    positions,
                };
                losses.push(Loss::new(&Error::missing(&object), part));
            }
        }
        losses
    }

    /// A parcel is written before its point, a point before the next one, and a slab before its manifest.
    fn rewritten(&self, needed: &Needed<'_>, now: &Listed) -> Vec<Item> {
        let is_later = |modified: Option<&Modified>, known: Option<&Modified>, next| {
            let limit = known.or(next);
            modified.zip(limit).is_some_and(|(at, limit)| at > limit)
        };
        let is_rewritten = |object: &ObjectName, next| {
            is_later(
                now.objects.get(object),
                self.listed.objects.get(object),
                next,
            )
        };
        let mut items = Vec::new();
        for (number, modified) in &now.points {
            let (known, next) = (
                self.listed.points.get(number),
                now.points.get(&(number + 1)),
            );
            let mut parcels = self.parcels.get(number).into_iter().flatten();
            if is_later(Some(modified), known, next)
                || parcels.any(|parcel| is_rewritten(parcel, Some(modified)))
            {
                items.push(Item::Point(*number));
            }
        }
        for (_, ManifestRef { object, .. }, _) in &needed.manifests {
            items.extend(is_rewritten(object, None).then_some(Item::Manifest(*object)));
            let slabs = self.slabs.get(object).into_iter().flatten();
            let slabs = slabs.filter(|slab| is_rewritten(&slab.object, now.objects.get(object)));
            items.extend(slabs.map(|slab| Item::Slab(slab.object)));
        }
        items
    }

    /// The parcels, manifests and slabs that are known to be needed. One may come twice.
    fn objects<'a>(&'a self, needed: &'a Needed<'_>) -> impl Iterator<Item = (Item, ObjectName)> {
        let of_point = |(number, parcels): (&'a u64, &'a Vec<ObjectName>)| {
            parcels.iter().map(|parcel| (Item::Point(*number), *parcel))
        };
        let of_manifest = |(_, manifest, start): &'a (LogKey, ManifestRef, i64)| {
            let slabs = self.slabs.get(&manifest.object);
            let itself = slabs.map(|_| (Item::Manifest(manifest.object), manifest.object));
            let slabs = slabs.into_iter().flatten().filter(|slab| slab.to > *start);
            let slabs = slabs.map(|slab| (Item::Slab(slab.object), slab.object));
            slabs.chain(itself)
        };
        let parcels = self.parcels.range(needed.points()).flat_map(of_point);
        parcels.chain(needed.manifests.iter().flat_map(of_manifest))
    }

    async fn present(
        &self,
        objects: Vec<ObjectName>,
    ) -> Result<HashMap<ObjectName, Modified>, Error> {
        let mut by_timeline: BTreeMap<Uuid, BTreeSet<ObjectName>> = BTreeMap::new();
        for object in objects {
            let of_timeline = by_timeline.entry(object.timeline).or_default();
            of_timeline.insert(object);
        }
        let mut present = HashMap::new();
        for (id, mut objects) in by_timeline {
            for store in std::iter::once(&self.timeline.store).chain(self.parent_of(id)) {
                present.extend(find(&store.timeline(id), &objects).await?);
                objects.retain(|object| !present.contains_key(object));
            }
        }
        Ok(present)
    }

    fn parent_of(&self, timeline: Uuid) -> Option<&Store> {
        let parent = self.parent.as_ref();
        parent.filter(|_| timeline != self.timeline.id)
    }

    /// The leaders read the objects of other timelines when they copy them.
    async fn read(
        &mut self,
        needed: &Needed<'_>,
        item: Item,
        pauses: Option<&Pauses>,
    ) -> Result<Vec<Loss>, Error> {
        let store = &self.timeline.store;
        let read = match item {
            Item::Point(number) => return self.read_point(needed, number, pauses).await,
            Item::Manifest(object) | Item::Slab(object) if object.timeline != self.timeline.id => {
                Ok(())
            }
            Item::Manifest(object) => {
                let mut manifests = needed.manifests.iter();
                match manifests.find(|(_, manifest, _)| manifest.object == object) {
                    Some((_, manifest, _)) => store.manifest(manifest).await.map(drop),
                    None => Ok(()),
                }
            }
            Item::Slab(object) => {
                let slab = self.entries(needed, object).next();
                match slab {
                    Some((_, _, slab)) => read_slab(store, &slab, pauses).await,
                    None => Ok(()),
                }
            }
        };
        let damage = apart(read)?.err();
        Ok(damage.map_or_else(Vec::new, |error| self.losses_of(needed, item, &error)))
    }

    async fn read_point(
        &mut self,
        needed: &Needed<'_>,
        number: u64,
        pauses: Option<&Pauses>,
    ) -> Result<Vec<Loss>, Error> {
        let Some(catalog) = needed.catalog else {
            return Ok(Vec::new());
        };
        let head_of = |log: &LogKey| {
            let head = catalog.heads.get(log);
            head.filter(|head| head.since.is_some_and(|since| since.number <= number))
        };
        let point = match apart(self.timeline.point(number).await)? {
            Ok(point) => point,
            Err(error) => {
                let logs = catalog.heads.keys().filter(|log| head_of(log).is_some());
                let parts = logs.map(|log| Lost::Pieces(*log)).chain([Lost::Heads]);
                return Ok(parts.map(|part| Loss::new(&error, part)).collect());
            }
        };
        let is_read = |piece: &Piece| {
            head_of(&piece.log).is_some_and(|head| head.reads_piece(piece.from, piece.to))
        };
        let (mut losses, mut parcels) = (Vec::new(), Vec::new());
        for Parcel { object, pieces } in point.body.parcels {
            let pieces = pieces.into_iter().filter(is_read);
            let reads = read::plan(object, pieces.map(|piece| (piece.extent, piece.log)));
            parcels.extend((!reads.is_empty()).then_some(object));
            for read in reads {
                let mut bytes = 0;
                for (log, piece) in read.fetch(self.timeline.store.clone()).await? {
                    match piece {
                        Ok(piece) => bytes += piece.len(),
                        Err(error) => losses.push(Loss::new(&error, Lost::Pieces(log))),
                    }
                }
                pauses::after(pauses, bytes).await;
            }
        }
        self.note_point(number, parcels);
        Ok(losses)
    }

    /// The entries of a slab, each with its log and its manifest.
    fn entries<'a>(
        &'a self,
        needed: &'a Needed<'_>,
        object: ObjectName,
    ) -> impl Iterator<Item = (LogKey, ObjectName, Slab)> {
        needed.manifests.iter().filter_map(move |(log, of, _)| {
            let mut slabs = self.slabs.get(&of.object)?.iter();
            Some((*log, of.object, *slabs.find(|slab| slab.object == object)?))
        })
    }

    fn losses_of(&self, needed: &Needed<'_>, item: Item, error: &Error) -> Vec<Loss> {
        let loss = |log, manifest, positions| {
            let part = Lost::Slabs {
                log,
                manifest,
                positions,
            };
            Loss::new(error, part)
        };
        match item {
            Item::Point(_) => Vec::new(),
            Item::Manifest(object) => (needed.manifests.iter())
                .filter(|(_, of, _)| of.object == object)
                .map(|(log, of, _)| loss(*log, object, of.start..of.end))
                .collect(),
            Item::Slab(object) => (self.entries(needed, object))
                .map(|(log, manifest, slab)| loss(log, manifest, slab.from..slab.to))
                .collect(),
        }
    }
}

impl Needed<'_> {
    fn points(&self) -> Range<u64> {
        let points = |of: &Catalog| of.first_needed().max(1)..of.summary.point.number + 1;
        self.catalog.map_or(0..0, points)
    }
}

impl Loss {
    fn new(error: &Error, part: Lost) -> Self {
        let error = error.clone();
        Self { error, part }
    }
}

async fn read_slab(store: &Store, slab: &Slab, pauses: Option<&Pauses>) -> Result<(), Error> {
    for block in store.footer(slab).await?.blocks {
        let chunk = store.block(slab, &block).await?;
        pauses::after(pauses, chunk.bytes.len()).await;
    }
    Ok(())
}

async fn find(
    timeline: &Timeline,
    objects: &BTreeSet<ObjectName>,
) -> Result<Vec<(ObjectName, Modified)>, Error> {
    let ordered: Vec<ObjectName> = objects.iter().copied().collect();
    let deadlines: Vec<i64> = ordered.iter().map(|object| object.deadline_ms).collect();
    let (asked, listed) = ordered.split_at(asked_singly(&deadlines));
    let mut found = Vec::new();
    for object in asked {
        let modified = timeline.store.bucket.modified(&path_of(object)).await?;
        found.extend(modified.map(|modified| (*object, modified)));
    }
    if let Some(first) = listed.first() {
        let each = |object, at| found.extend(objects.contains(&object).then_some((object, at)));
        timeline.list_objects(Some(first.deadline_ms), each).await?;
    }
    Ok(found)
}

/// How many of the oldest objects cost fewer requests one by one than as part of the listing, which then begins behind them.
fn asked_singly(deadlines_ms: &[i64]) -> usize {
    let newest_ms = deadlines_ms.last().copied().unwrap_or(0);
    let is_recent = |deadline_ms: &&i64| newest_ms - **deadline_ms < RECENT_MS;
    let recent = deadlines_ms.iter().filter(is_recent).count() as i64;
    let requests = |count: &usize| {
        let listed_ms = newest_ms - deadlines_ms[*count];
        *count as i64 + listed_ms.saturating_mul(recent) / (RECENT_MS * PAGE_NAMES)
    };
    (0..deadlines_ms.len()).min_by_key(requests).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_old_slabs_do_not_make_the_listing_cover_the_whole_window() {
        let week_ms = 168 * RECENT_MS;
        let parcels = (0..1_000).map(|count| week_ms + count * 3_600);
        for (slabs, expected) in [(0, 0), (10, 10), (10_000, 0)] {
            let old = (0..slabs).map(|count| count * (week_ms / 2) / slabs);
            let deadlines = Vec::from_iter(old.chain(parcels.clone()));
            assert_eq!(asked_singly(&deadlines), expected, "{slabs}");
        }
    }
}
