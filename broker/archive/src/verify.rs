//! Reads everything back that the window and the named points need, and says which of them can be restored.
//!
//! Each parcel and each slab is read once. The points are read in order, and each is judged by the damage found so far.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use futures::{StreamExt, TryStreamExt, stream};
use model::archive::{LogKey, ManifestRef, NamedPoint};
use uuid::Uuid;

use crate::error::apart;
use crate::read::{self, Read, ahead, flat};
use crate::replay::Tally;
use crate::{Catalog, Error, Head, Overview, Parcel, Point, Slab, Timeline};

const READS_AHEAD: usize = 8;
/// So many points are read and checked together.
const POINTS_TOGETHER: usize = 8;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verified {
    /// The points of the window, in order.
    pub runs: Vec<Run>,
    pub named: Vec<(NamedPoint, Verdict)>,
    /// One error for each missing or damaged object.
    pub damage: Vec<Error>,
    /// The timelines in other stores from which points inherit objects.
    pub elsewhere: BTreeSet<Uuid>,
}

/// Consecutive points with one verdict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Run {
    pub numbers: RangeInclusive<u64>,
    /// The times of the first and of the last point that can be read.
    pub times_ms: Option<(i64, i64)>,
    pub verdict: Verdict,
    /// The names of the logs that these points have as of an earlier time. Either all of the points have such logs, or none.
    pub behind: BTreeSet<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Restorable,
    /// It was taken while the older part of a log was still being uploaded.
    Incomplete,
    /// It needs a missing or damaged object.
    Damaged,
    /// It needs objects of a timeline that this store does not have.
    Dependent,
}

/// A range of a log.
type Span = (i64, i64);
const WHOLE: Span = (i64::MIN, i64::MAX);

struct Check {
    timeline: Timeline,
    /// The parcels and slabs that were read.
    seen: HashSet<Uuid>,
    damage: BTreeMap<String, Error>,
    bad_points: BTreeSet<u64>,
    /// With the number of their point.
    bad_pieces: HashMap<LogKey, Vec<(u64, Span)>>,
    bad_slabs: HashMap<Uuid, Vec<Span>>,
    /// Every manifest that was read.
    manifests: HashMap<Uuid, Vec<Span>>,
    /// The timelines of the store.
    here: Vec<Uuid>,
    elsewhere: BTreeSet<Uuid>,
    /// For each manifest, the ranges that lie in another store.
    inherited: HashMap<Uuid, Vec<Span>>,
}

impl Timeline {
    /// Fails only if a request fails. Damage is part of the result.
    pub async fn verify(&self, overview: &Overview) -> Result<Verified, Error> {
        let mut check = Check {
            timeline: self.clone(),
            seen: HashSet::new(),
            damage: BTreeMap::new(),
            bad_points: BTreeSet::new(),
            bad_pieces: HashMap::new(),
            bad_slabs: HashMap::new(),
            manifests: HashMap::new(),
            here: self.store.timelines().await?,
            elsewhere: BTreeSet::new(),
            inherited: HashMap::new(),
        };
        let runs = check.walk(overview.numbers()).await?;
        let mut named = Vec::new();
        for backup in &overview.window.named {
            let number = backup.point.number;
            let verdict = match runs.iter().find(|run| run.numbers.contains(&number)) {
                Some(run) => run.verdict,
                None => check.walk(number..=number).await?[0].verdict,
            };
            named.push((backup.clone(), verdict));
        }
        let with_origin = |error: Error| match error.timeline().filter(|id| *id != self.id) {
            Some(id) => error.noting(&format!("inherited from timeline {id}")),
            None => error,
        };
        Ok(Verified {
            runs,
            named,
            damage: check.damage.into_values().map(with_origin).collect(),
            elsewhere: check.elsewhere,
        })
    }
}

impl Check {
    async fn walk(&mut self, numbers: RangeInclusive<u64>) -> Result<Vec<Run>, Error> {
        let first = *numbers.start();
        let mut runs = Vec::new();
        let mut catalog: Option<Catalog> = None;
        let mut has_looked_back = false;
        let points = self.timeline.points(numbers.clone());
        let mut batches = stream::iter(numbers).zip(points).chunks(POINTS_TOGETHER);
        while let Some(batch) = batches.next().await {
            let mut points = Vec::new();
            let mut parcels = Vec::new();
            for (number, point) in batch {
                let point = self.readable(number, point)?;
                for parcel in point.iter().flat_map(|point| &point.body.parcels) {
                    parcels.push((number, parcel.clone()));
                }
                points.push((number, point));
            }
            // Of its own parcels, the first point may need only some.
            parcels.retain(|(number, _)| *number != first);
            self.read_parcels(parcels).await?;
            for (number, point) in points {
                let time_ms = point.as_ref().map(|point| point.summary.point.time_ms);
                catalog = match point {
                    Some(point) => self.advance(catalog, point, number == first).await?,
                    None => None,
                };
                if let Some(catalog) = catalog.as_ref().filter(|_| !has_looked_back) {
                    self.look_back(catalog).await?;
                    has_looked_back = true;
                }
                let verdict = catalog.as_ref().map(|catalog| self.judge(catalog));
                let verdict = verdict.unwrap_or(Verdict::Damaged);
                let restorable = catalog.iter().filter(|_| verdict == Verdict::Restorable);
                let behind = restorable.flat_map(|catalog| &catalog.behind);
                let behind = behind.map(|(_, name)| name.clone()).collect();
                extend(&mut runs, (number, time_ms), verdict, behind);
            }
        }
        Ok(runs)
    }

    /// The catalog of `point`, whose new manifests are then checked. `None` if a point since its checkpoint is damaged.
    async fn advance(
        &mut self,
        before: Option<Catalog>,
        point: Point,
        is_first: bool,
    ) -> Result<Option<Catalog>, Error> {
        let number = point.summary.point.number;
        let is_checkpoint = point.summary.checkpoint == number;
        if let Some(before) = &before {
            for log in wrong_sizes(before, &point) {
                self.note_wrong_size(number, log);
            }
        }
        let changed = point.body.heads.iter();
        let mut manifests: Vec<_> = changed
            .filter_map(|(_, head)| head.as_ref()?.manifest)
            .collect();
        // The tiered records of an excluded topic have no head.
        manifests.extend(&point.body.reserved);
        let catalog = if before.is_some() || is_checkpoint {
            Some(Catalog::of(before, point))
        } else if is_first {
            let catalog = apart(self.timeline.catalog(number).await)?;
            let catalog = catalog.map_err(|error| self.note(error)).ok();
            let heads = catalog.iter().flat_map(|catalog| catalog.heads.values());
            manifests.extend(heads.filter_map(|head| head.manifest));
            catalog
        } else {
            None
        };
        self.read_manifests(manifests).await?;
        Ok(catalog)
    }

    /// Checks the pieces that a point has in earlier points.
    async fn look_back(&mut self, catalog: &Catalog) -> Result<(), Error> {
        let last = catalog.summary.point.number;
        let mut tally = Tally::new(Arc::new(catalog.clone()), catalog.heads.keys().copied());
        let numbers = tally.first_point()..=last;
        let points = self.timeline.points(numbers.clone());
        let mut batches = stream::iter(numbers).zip(points).chunks(POINTS_TOGETHER);
        let mut is_all_read = true;
        while let Some(batch) = batches.next().await {
            let mut parcels = Vec::new();
            for (number, point) in batch {
                let point = self.readable(number, point)?;
                is_all_read &= point.is_some();
                for parcel in point.into_iter().flat_map(|point| point.body.parcels) {
                    let pieces = parcel.pieces.iter();
                    if pieces.filter(|piece| tally.count(number, piece)).count() > 0 {
                        parcels.push((number, parcel));
                    }
                }
            }
            self.read_parcels(parcels).await?;
        }
        for log in tally.wrong().filter(|_| is_all_read) {
            self.note_wrong_size(last, log);
        }
        Ok(())
    }

    async fn read_parcels(&mut self, parcels: Vec<(u64, Parcel)>) -> Result<(), Error> {
        let mut reads = Vec::new();
        for (number, parcel) in parcels {
            if self.seen.insert(parcel.object.id) {
                let tagged = parcel
                    .pieces
                    .into_iter()
                    .map(|piece| (piece.extent, (number, piece)));
                reads.extend(read::plan(parcel.object, tagged));
            }
        }
        for ((number, piece), error) in self.damage_of(reads).await? {
            let bad = self.bad_pieces.entry(piece.log).or_default();
            bad.push((number, (piece.from, piece.to)));
            self.note(error);
        }
        Ok(())
    }

    async fn read_manifests(&mut self, mut manifests: Vec<ManifestRef>) -> Result<(), Error> {
        manifests.retain(|manifest| !self.manifests.contains_key(&manifest.object.id));
        manifests.sort_unstable_by_key(|manifest| manifest.object);
        manifests.dedup();
        manifests.retain(|of| self.is_here(of.object.id, of.object.timeline, WHOLE));
        let store = self.timeline.store.clone();
        let read = move |manifest: ManifestRef| {
            let store = store.clone();
            async move { Ok((manifest.object.id, apart(store.manifest(&manifest).await)?)) }
        };
        let manifests = ahead(stream::iter(manifests).map(Ok), READS_AHEAD, read);
        let mut batches = manifests.try_chunks(READS_AHEAD);
        while let Some(batch) = batches.try_next().await.map_err(|failed| failed.1)? {
            let mut slabs = Vec::new();
            for (id, manifest) in &batch {
                let listed = manifest.iter().flat_map(|manifest| &manifest.slabs);
                slabs.extend(
                    listed.filter(|of| self.is_here(*id, of.object.timeline, (of.from, of.to))),
                );
            }
            self.read_slabs(slabs).await?;
            for (id, manifest) in batch {
                let bad = match manifest {
                    Ok(manifest) => {
                        let bad_of = |slab: &Slab| self.bad_slabs.get(&slab.object.id);
                        let bad = manifest.slabs.iter().filter_map(bad_of);
                        bad.flatten().copied().collect()
                    }
                    Err(error) => {
                        self.note(error);
                        vec![WHOLE]
                    }
                };
                self.manifests.insert(id, bad);
            }
        }
        Ok(())
    }

    /// Whether the store has the timeline with this part of a manifest. If not, the manifest depends on another store.
    fn is_here(&mut self, manifest: Uuid, timeline: Uuid, part: Span) -> bool {
        let is_here = timeline == self.timeline.id || self.here.contains(&timeline);
        if !is_here {
            self.elsewhere.insert(timeline);
            self.manifests.entry(manifest).or_default();
            self.inherited.entry(manifest).or_default().push(part);
        }
        is_here
    }

    async fn read_slabs(&mut self, mut slabs: Vec<Slab>) -> Result<(), Error> {
        slabs.retain(|slab| self.seen.insert(slab.object.id));
        let store = self.timeline.store.clone();
        let read = move |slab: Slab| {
            let store = store.clone();
            async move { Ok((slab, apart(store.footer(&slab).await)?)) }
        };
        let footers = ahead(stream::iter(slabs).map(Ok), READS_AHEAD, read);
        let mut batches = footers.try_chunks(READS_AHEAD);
        while let Some(batch) = batches.try_next().await.map_err(|failed| failed.1)? {
            let (mut reads, mut bad) = (Vec::new(), Vec::new());
            for (slab, footer) in batch {
                let id = slab.object.id;
                match footer {
                    Ok(footer) => {
                        let blocks = footer.blocks.into_iter();
                        let tagged = blocks.map(|of| (of.extent, (id, (of.from, of.to))));
                        reads.extend(read::plan(slab.object, tagged));
                    }
                    Err(error) => bad.push(((id, (slab.from, slab.to)), error)),
                }
            }
            bad.extend(self.damage_of(reads).await?);
            for ((id, span), error) in bad {
                self.bad_slabs.entry(id).or_default().push(span);
                self.note(error);
            }
        }
        Ok(())
    }

    async fn damage_of<T: Send + 'static>(
        &self,
        reads: Vec<Read<T>>,
    ) -> Result<Vec<(T, Error)>, Error> {
        let store = self.timeline.store.clone();
        let fetch = move |read: Read<T>| read.fetch(store.clone());
        let mut extents = flat(ahead(stream::iter(reads).map(Ok), READS_AHEAD, fetch));
        let mut damage = Vec::new();
        while let Some((tag, bytes)) = extents.try_next().await? {
            damage.extend(bytes.err().map(|error| (tag, error)));
        }
        Ok(damage)
    }

    fn readable(
        &mut self,
        number: u64,
        read: Result<Point, Error>,
    ) -> Result<Option<Point>, Error> {
        let noted = apart(read)?.map_err(|error| {
            self.bad_points.insert(number);
            self.note(error);
        });
        Ok(noted.ok())
    }

    fn note_wrong_size(&mut self, number: u64, log: LogKey) {
        self.bad_pieces
            .entry(log)
            .or_default()
            .push((number, WHOLE));
        self.note(self.timeline.wrong_size(number, log));
    }

    fn note(&mut self, error: Error) {
        let object = error.object().unwrap_or_default().to_owned();
        self.damage.entry(object).or_insert(error);
    }

    /// The verdict is that of a replay of all logs.
    fn judge(&self, catalog: &Catalog) -> Verdict {
        if !catalog.summary.is_restorable() {
            return Verdict::Incomplete;
        }
        if self.damage.is_empty() && self.inherited.is_empty() {
            return Verdict::Restorable;
        }
        let last = catalog.summary.point.number;
        let is_hit = |(log, head): (&LogKey, &Head)| {
            let points = head.since.map_or(u64::MAX, |since| since.number)..=last;
            let mut pieces = self.bad_pieces.get(log).into_iter().flatten();
            let needed = catalog.needed_manifest(*log);
            let base = needed.and_then(|base| self.manifests.get(&base.object.id));
            let mut blocks = base.into_iter().flatten();
            pieces
                .any(|&(number, (from, to))| points.contains(&number) && head.reads_piece(from, to))
                || blocks.any(|&(from, to)| head.reads_block(from, to))
        };
        let mut bad_points = self.bad_points.range(catalog.first_needed()..=last);
        if bad_points.next().is_some() || catalog.heads.iter().any(is_hit) {
            return Verdict::Damaged;
        }
        let inherits = |(log, head): (&LogKey, &Head)| {
            let needed = catalog.needed_manifest(*log);
            let parts = needed.and_then(|of| self.inherited.get(&of.object.id));
            let mut parts = parts.into_iter().flatten();
            parts.any(|&(from, to)| head.reads_block(from, to))
        };
        match catalog.heads.iter().any(inherits) {
            true => Verdict::Dependent,
            false => Verdict::Restorable,
        }
    }
}

/// The logs whose size does not follow from the point before and the new pieces.
fn wrong_sizes(before: &Catalog, point: &Point) -> Vec<LogKey> {
    let mut added: BTreeMap<LogKey, u64> = BTreeMap::new();
    for piece in point.body.parcels.iter().flat_map(|parcel| &parcel.pieces) {
        *added.entry(piece.log).or_default() += u64::from(piece.extent.len);
    }
    let unchanged = added.keys().map(|log| (*log, before.heads.get(log)));
    let changed = point
        .body
        .heads
        .iter()
        .map(|(log, head)| (*log, head.as_ref()));
    let heads: BTreeMap<LogKey, Option<&Head>> = unchanged.chain(changed).collect();
    let is_wrong = |log: &LogKey, head: &Head| {
        let earlier = before.heads.get(log);
        let kept = match head.since.map(|since| since.number) {
            None => return false,
            Some(since) if since == point.summary.point.number => 0,
            Some(_) => earlier.map_or(0, |earlier| earlier.bytes),
        };
        let all = kept.saturating_add(added.get(log).copied().unwrap_or(0));
        let replaced = earlier.and_then(|earlier| earlier.wanted);
        head.bytes != all && replaced.is_none_or(|of| all.checked_sub(of.bytes) != Some(head.bytes))
    };
    let wrong = heads
        .into_iter()
        .filter(|(log, head)| head.is_some_and(|head| is_wrong(log, head)));
    wrong.map(|(log, _)| log).collect()
}

fn extend(
    runs: &mut Vec<Run>,
    (number, time_ms): (u64, Option<i64>),
    verdict: Verdict,
    behind: BTreeSet<String>,
) {
    let times_ms = time_ms.map(|time_ms| (time_ms, time_ms));
    let is_alike =
        |run: &&mut Run| run.verdict == verdict && run.behind.is_empty() == behind.is_empty();
    match runs.last_mut().filter(is_alike) {
        Some(run) => {
            run.behind.extend(behind);
            run.numbers = *run.numbers.start()..=number;
            let joined = run
                .times_ms
                .zip(time_ms)
                .map(|((first, _), last)| (first, last));
            run.times_ms = joined.or(run.times_ms).or(times_ms);
        }
        None => runs.push(Run {
            numbers: number..=number,
            times_ms,
            verdict,
            behind,
        }),
    }
}
