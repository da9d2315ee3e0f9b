//! A model of a cluster that writes points: logs that grow, shrink and diverge, slab jobs, and a controller.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use futures::TryStreamExt;
use model::archive::{LogKey, ManifestRef, NamedPoint, PointRef, Window};
use uuid::Uuid;

use crate::{
    Body, Catalog, Chunk, Covered, Error, Head, Manifest, Parcels, Point, Position, Slab, Slabs,
    Store, Summary, Timeline, Written,
};

pub(super) const MINUTE_MS: i64 = 60_000;
const LOGS: usize = 4;
/// A longer log without a head is left to slabs.
const FIRST_PIECES_MAX: i64 = 30;

/// The records of each log, by position.
pub(super) type Content = BTreeMap<LogKey, BTreeMap<i64, i64>>;

pub(super) struct Dice(u64);

impl Dice {
    pub(super) fn below(&mut self, limit: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }

    pub(super) fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    fn between(&mut self, low: i64, high: i64) -> i64 {
        low + self.below((high - low + 1) as usize) as i64
    }
}

/// A record is the epoch in which it was written.
struct Log {
    records: Vec<i64>,
    start: i64,
    epoch: i64,
    has_base: bool,
    /// Set for a tiered log: the records below are only in its slabs.
    local_start: Option<i64>,
    is_idle: bool,
    is_leaderless: bool,
    /// A finished manifest, with the epoch in which it was written and its deadline.
    unpublished: Option<(ManifestRef, i64, i64)>,
}

impl Log {
    fn end(&self) -> i64 {
        self.records.len() as i64
    }

    fn epoch_before(&self, end: i64) -> Option<i64> {
        let last = usize::try_from(end - 1).ok();
        last.map_or(Some(0), |last| self.records.get(last).copied())
    }

    fn chunks(&self, from: i64, to: i64) -> impl Iterator<Item = Chunk> {
        assert!(Some(from) >= self.local_start, "{from} is not local");
        (from..to).step_by(7).map(move |from| {
            let to = to.min(from + 7);
            let records = self.records[from as usize..to as usize].iter();
            Chunk {
                from,
                to,
                max_time_ms: to,
                bytes: records.flat_map(|record| record.to_be_bytes()).collect(),
            }
        })
    }

    fn change(&mut self, dice: &mut Dice) {
        self.is_idle ^= dice.one_in(10);
        self.is_leaderless = dice.one_in(if self.is_leaderless { 2 } else { 30 });
        if dice.one_in(60) {
            let first = self.start.max(self.local_start.unwrap_or(0));
            self.records
                .truncate(dice.between(first, self.end()) as usize);
            self.epoch += 1;
        }
        if !self.is_idle {
            let epoch = self.epoch;
            self.records.extend((0..dice.below(12)).map(|_| epoch));
        }
        if dice.one_in(15) {
            self.start = dice.between(self.start, self.end());
        }
        // A new leader may have deleted less.
        if dice.one_in(60) && self.local_start.is_none() {
            self.start = (self.start - 3).max(0);
        }
    }

    async fn upload(
        &self,
        key: LogKey,
        head: Option<&Head>,
        manifest: Option<ManifestRef>,
        to: &mut Parcels,
    ) -> (Covered, u64) {
        let head = head.filter(|head| self.epoch_before(head.end) == Some(head.epoch));
        let manifest = manifest.filter(|of| self.epoch_before(of.end) == Some(of.epoch));
        let stored = head.map(|head| head.end).max(manifest.map(|of| of.end));
        let is_small = self.end() - self.start <= FIRST_PIECES_MAX;
        let first = if is_small { self.start } else { self.end() };
        let from = stored.map_or(first, |end| end.max(self.start));
        for chunk in self.chunks(from, self.end()) {
            to.put(key, chunk).await.unwrap();
        }
        let covered = Covered {
            from,
            continues: head.is_some(),
            trusts_manifest: manifest.is_some(),
        };
        (covered, 8 * (self.end() - from) as u64)
    }
}

pub(super) struct Cluster {
    pub(super) dice: Dice,
    pub(super) timeline: Timeline,
    pub(super) now_ms: i64,
    pub(super) window: Window,
    pub(super) published: BTreeMap<LogKey, ManifestRef>,
    /// The content to which each restorable point must replay.
    pub(super) expected: BTreeMap<u64, Content>,
    /// New logs without a base are tiered.
    pub(super) has_tiers: bool,
    /// Inherited slabs are copied to the present timeline.
    pub(super) copies_inherited: bool,
    logs: BTreeMap<LogKey, Log>,
    next_log: u64,
    catalog: Option<Catalog>,
    content: Content,
}

impl Cluster {
    pub(super) fn new(seed: u64, timeline: Timeline) -> Self {
        Self {
            dice: Dice(seed),
            timeline,
            now_ms: 1_800_000_000_000,
            window: Window::default(),
            published: BTreeMap::new(),
            expected: BTreeMap::new(),
            has_tiers: false,
            copies_inherited: true,
            logs: BTreeMap::new(),
            next_log: 0,
            catalog: None,
            content: Content::new(),
        }
    }

    /// Lets up to 20 minutes pass, and writes a point. The window keeps `window_ms`.
    pub(super) async fn step(&mut self, window_ms: i64) {
        self.step_without_point().await;
        if let Some((oldest, newest)) = self.window.oldest.zip(self.window.newest) {
            let start_ms = newest.time_ms - window_ms;
            let start = self
                .timeline
                .restorable_at(start_ms, oldest.number, newest.number);
            let start = start.await.unwrap().map(|summary| summary.point);
            self.window.oldest = start.or(Some(oldest));
        }
        self.write_point().await;
    }

    pub(super) async fn step_without_point(&mut self) {
        self.now_ms += self.dice.between(1, 20 * MINUTE_MS);
        self.change_logs();
        self.write_slabs().await;
    }

    pub(super) fn last_point(&self) -> Option<PointRef> {
        self.catalog.as_ref().map(|of| of.summary.point)
    }

    /// Only the manifests of tiered logs stay.
    pub(super) fn begin_timeline(&mut self) {
        self.timeline = self.timeline.store.timeline(Uuid::new_v4());
        (self.window, self.catalog) = Default::default();
        self.expected.clear();
        self.content.clear();
        self.published
            .retain(|log, _| self.logs[log].local_start.is_some());
        self.logs
            .values_mut()
            .for_each(|log| log.unpublished = None);
    }

    /// Reads the slabs of each tiered log, and returns the number of records that exist nowhere else.
    pub(super) async fn assert_tiers(&self) -> i64 {
        let (store, mut count) = (&self.timeline.store, 0);
        for (key, log) in &self.logs {
            let Some(end) = log.local_start.filter(|end| *end > log.start) else {
                continue;
            };
            let (manifest, mut bytes) = (self.published[key], Vec::new());
            for slab in store.manifest(&manifest).await.unwrap().slabs {
                for block in store.footer(&slab).await.unwrap().blocks {
                    bytes.extend(store.block(&slab, &block).await.unwrap().bytes);
                }
            }
            let records = log.records[manifest.start as usize..end as usize].iter();
            assert!(manifest.start <= log.start, "{key}");
            assert_eq!(
                bytes,
                Vec::from_iter(records.flat_map(|of| of.to_be_bytes()))
            );
            count += end - log.start;
        }
        count
    }

    /// Names the newest restorable point. The next point records the name.
    pub(super) fn name(&mut self, name: &str) {
        let named = self.window.newest.map(|point| NamedPoint {
            name: name.to_owned(),
            asked: 0,
            point,
            keep_until_ms: None,
        });
        self.window.named.extend(named);
    }

    /// The restorable points of the window, and the named ones.
    pub(super) fn promised(&self) -> Vec<u64> {
        let oldest = self.window.oldest.map_or(1, |oldest| oldest.number);
        let named = self.window.named.iter().map(|named| named.point.number);
        let window = self.expected.range(oldest..).map(|(number, _)| *number);
        named.chain(window).collect()
    }

    pub(super) async fn restore(&self, number: u64) -> Result<Content, Error> {
        let catalog = Arc::new(self.timeline.catalog(number).await?);
        let logs = catalog.heads.keys().copied();
        let mut content: Content = logs.clone().map(|log| (log, BTreeMap::new())).collect();
        let mut chunks = self.timeline.replay(Arc::clone(&catalog), logs.collect());
        let mut last = BTreeMap::new();
        while let Some((log, chunk, is_from_slab)) = chunks.try_next().await? {
            let place = (!is_from_slab, chunk.from);
            assert!(
                last.insert(log, place) < Some(place),
                "{log} is out of order"
            );
            let start = catalog.heads[&log].start;
            let records = chunk
                .bytes
                .as_chunks()
                .0
                .iter()
                .copied()
                .map(i64::from_be_bytes);
            let records = (chunk.from..).zip(records).filter(|(at, _)| *at >= start);
            content.entry(log).or_default().extend(records);
        }
        Ok(content)
    }

    fn change_logs(&mut self) {
        self.logs.retain(|_, _| !self.dice.one_in(100));
        while self.logs.len() < LOGS {
            self.next_log += 1;
            let (records, has_base) = (vec![1; self.dice.below(35)], self.dice.one_in(2));
            let log = Log {
                records,
                start: 0,
                epoch: 1,
                has_base,
                local_start: (self.has_tiers && !has_base).then_some(0),
                is_idle: false,
                is_leaderless: false,
                unpublished: None,
            };
            self.logs.insert(LogKey::Classic(self.next_log), log);
        }
        for log in self.logs.values_mut() {
            log.change(&mut self.dice);
        }
        self.published.retain(|log, _| self.logs.contains_key(log));
    }

    /// A job may cover only a part, be published late, or never.
    async fn write_slabs(&mut self) {
        for (&key, log) in &mut self.logs {
            let head = self.catalog.as_ref().and_then(|of| of.heads.get(&key));
            let is_asked = head.is_some_and(|head| head.wanted.is_some()) || self.dice.one_in(20);
            let is_due = log.local_start.is_some() && self.dice.one_in(2);
            if (is_asked || is_due) && log.unpublished.is_none() {
                let mut slabs = match self.published.get(&key).filter(|_| !log.has_base) {
                    Some(before) => self.timeline.store.manifest(before).await.unwrap().slabs,
                    None => Vec::new(),
                };
                slabs.retain(|of| of.to > log.start && log.epoch_before(of.to) == Some(of.epoch));
                if slabs.first().is_some_and(|first| first.from > log.start) {
                    slabs.clear();
                }
                let from = slabs.last().map_or(log.start, |last| last.to);
                let to = if self.dice.one_in(4) {
                    self.dice.between(from, log.end())
                } else {
                    log.end()
                };
                let job = self.timeline.slabs(self.now_ms);
                let is_inherited = |slab: &&mut Slab| slab.object.timeline != job.timeline();
                let inherited = slabs.iter_mut().rfind(is_inherited);
                let inherited = inherited.filter(|_| self.copies_inherited);
                let is_copied = inherited.is_some();
                if let Some(slab) = inherited {
                    *slab = copy(&self.timeline.store, slab, &job).await;
                }
                if from < to {
                    let mut slab = job.begin();
                    for chunk in log.chunks(from, to) {
                        slab.put(chunk).await.unwrap();
                    }
                    let epoch = log.epoch_before(to).unwrap();
                    slabs.push(slab.finish(epoch, Bytes::new()).await.unwrap());
                }
                if from < to || is_copied {
                    let manifest = job.manifest(&Manifest { log: key, slabs }).await.unwrap();
                    log.unpublished = Some((manifest, log.epoch, job.deadline_ms()));
                }
            }
            if let Some((manifest, epoch, deadline_ms)) =
                log.unpublished.take_if(|_| self.dice.one_in(2))
                && epoch == log.epoch
                && self.now_ms < deadline_ms
            {
                self.published.insert(key, manifest);
                log.local_start = log.local_start.map(|_| manifest.end);
            }
        }
    }

    async fn write_point(&mut self) {
        let last = self.catalog.as_ref().map(|before| &before.summary);
        let point = PointRef {
            number: last.map_or(1, |last| last.point.number + 1),
            time_ms: self.now_ms,
        };
        let checkpoint = last
            .filter(|_| !self.dice.one_in(6))
            .map_or(point.number, |last| last.checkpoint);
        let before = self
            .catalog
            .as_ref()
            .map(|of| of.heads.clone())
            .unwrap_or_default();
        let mut parcels = self.timeline.parcels(self.now_ms);
        let heads = self.heads(&before, point, &mut parcels).await;
        let incomplete = heads.values().filter(|head| !head.is_complete()).count() as u64;
        if incomplete == 0 {
            self.window.oldest.get_or_insert(point);
            self.window.newest = Some(point);
            self.expected.insert(point.number, self.content.clone());
        }
        let is_changed = |(log, head): &(&LogKey, &Head)| {
            checkpoint == point.number || before.get(log) != Some(head)
        };
        let changed = heads
            .iter()
            .filter(is_changed)
            .map(|(log, head)| (*log, Some(head.clone())));
        let deleted = before.keys().filter(|log| !heads.contains_key(log));
        let is_named =
            |manifest: &&ManifestRef| heads.values().any(|head| head.manifest == Some(**manifest));
        let firsts = heads.values().filter_map(|head| Some(head.since?.number));
        let summary = Summary {
            timeline: self.timeline.id(),
            cluster_id: "model".to_owned(),
            point,
            writer: Uuid::nil(),
            level: 10,
            checkpoint,
            first_needed: firsts.fold(checkpoint, u64::min),
            incomplete,
            behind: 0,
        };
        let body = Body {
            window: self.window.clone(),
            behind: Vec::new(),
            heads: changed.chain(deleted.map(|log| (*log, None))).collect(),
            parcels: parcels.finish().await.unwrap(),
            reserved: self
                .published
                .values()
                .filter(|of| !is_named(of))
                .copied()
                .collect(),
        };
        let point = Point { summary, body };
        assert_eq!(self.timeline.write(&point).await, Ok(Written::Created));
        self.catalog = Some(Catalog::of(self.catalog.take(), point));
    }

    async fn heads(
        &mut self,
        before: &BTreeMap<LogKey, Head>,
        point: PointRef,
        parcels: &mut Parcels,
    ) -> BTreeMap<LogKey, Head> {
        let mut heads = BTreeMap::new();
        self.content.retain(|log, _| self.logs.contains_key(log));
        for (&key, log) in &self.logs {
            let (head, manifest) = (before.get(&key), self.published.get(&key).copied());
            if log.is_leaderless {
                heads.extend(head.map(|head| (key, head.clone())));
                continue;
            }
            let position = Position {
                log: key,
                start: log.start,
                end: log.end(),
                epoch: log.epoch_before(log.end()).unwrap(),
                state: Bytes::new(),
                has_base: log.has_base,
            };
            let head = match head.filter(|head| !head.differs(&position, manifest)) {
                Some(same) => same.unchanged(&position, point),
                None => {
                    let uploaded = log.upload(key, head, manifest, parcels).await;
                    Head::after(head, &position, manifest, uploaded, point)
                }
            };
            heads.insert(key, head);
            let records = (0..).zip(log.records.iter().copied());
            self.content
                .insert(key, records.skip(log.start as usize).collect());
        }
        heads
    }
}

async fn copy(store: &Store, slab: &Slab, to: &Slabs) -> Slab {
    let mut writer = to.begin();
    for block in store.footer(slab).await.unwrap().blocks {
        let chunk = store.block(slab, &block).await.unwrap();
        writer.put(chunk).await.unwrap();
    }
    writer.finish(slab.epoch, Bytes::new()).await.unwrap()
}
