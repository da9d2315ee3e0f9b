//! Reads from the store what a broker lacks for one step. The logs that it holds stay as they are.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use archive::{Catalog, Chunk, Store};
use broker_partition::tier::Stores;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use machine::metadata::image::Image;
use machine::metadata::restore::places::places;
use machine::metadata::restore::standby::Step;
use model::archive::LogKey;
use uuid::Uuid;

use super::super::copy::check_room;
use super::super::report::Tracked;
use super::super::tiered::Tiered;
use super::super::trouble::Trouble;
use super::super::{contents, inherited};
use super::holdings::Shared;
use super::intake::Intake;
use super::plan::{self, Move, Target};
use super::spool::Spool;
use super::state::{Folder, Held, Place, State};
use crate::source::partitions;

type Chunks = BoxStream<'static, Result<(LogKey, Chunk, bool), archive::Error>>;

pub(super) struct Fetch<'a> {
    pub(super) holdings: &'a Shared,
    pub(super) store: &'a Store,
    pub(super) has_own_store: bool,
    pub(super) lineage: Uuid,
    pub(super) step: &'a Step,
    pub(super) catalog: Arc<Catalog>,
    pub(super) tracked: &'a Tracked,
}

/// The reads for some logs.
#[derive(Default)]
struct Reads {
    /// With the first point of each log.
    pieces: BTreeMap<LogKey, u64>,
    /// With the position from which each log is read.
    rests: BTreeMap<LogKey, i64>,
    fresh: Vec<LogKey>,
}

impl Fetch<'_> {
    /// On success the step is on the disk, and can be adopted without the store.
    pub(super) async fn run(&self) -> Result<(), Trouble> {
        contents::check_level(&self.catalog)?;
        let before = self.holdings.work(|of| of.begin_fetch()).await?;
        let (before, restores) = (before.as_deref(), &self.holdings.restores);
        let intake = Intake::new(Folder::of(&restores.0.directory));
        // The image says which other logs this broker gets.
        let first = (&Arc::<Image>::default(), &Tiered::default());
        let intake = (self.logs(intake, before, first, &[LogKey::Metadata])).await?;
        let metadata = intake.logs.get(&LogKey::Metadata).cloned();
        let metadata =
            metadata.ok_or_else(|| Trouble::Damage("the point has no metadata".into()))?;
        let parent = Arc::new(self.holdings.work(move |of| of.image(&metadata)).await?);
        let tiered = match self.has_own_store {
            true => Tiered::of(&parent, &self.catalog),
            false => Tiered::default(),
        };
        let mut own = places(&parent, self.step);
        own.retain(|_, replicas| replicas.contains(&restores.this()));
        let own: Vec<LogKey> = own.into_keys().collect();
        let intake = self.logs(intake, before, (&parent, &tiered), &own).await?;
        let is_closed = parent.restore.handover.is_some_and(|of| of.is_closed());
        let state = State {
            lineage: self.lineage,
            step: self.step.id,
            timeline: self.step.source.timeline,
            point: self.step.source.point,
            is_final: is_closed && self.catalog.summary.is_whole(),
            logs: intake.logs,
            tiers: tiered.all().collect(),
            bytes: tiered.local_bytes(&self.catalog, own.into_iter()),
            added_bytes: intake.added_bytes,
        };
        let written = intake.written;
        (self.holdings.work(move |of| of.end_fetch(state, &written))).await
    }

    async fn logs(
        &self,
        mut intake: Intake,
        before: Option<&State>,
        (parent, tiered): (&Arc<Image>, &Tiered),
        logs: &[LogKey],
    ) -> Result<Intake, Trouble> {
        let mut reads = Reads::default();
        for &log in logs {
            self.plan(log, (before, tiered), &mut intake, &mut reads);
        }
        let timeline = self.store.timeline(self.step.source.timeline);
        let pieces = timeline.pieces(reads.pieces, self.step.source.point.number);
        let intake = self.drain(intake, pieces).await?;
        let mut intake = self.drain(intake, self.replay(reads.rests)).await?;
        for log in intake.incomplete() {
            tracing::warn!(%log, "the primary has replaced records, so the log is copied again");
            reads.fresh.push(log);
        }
        match reads.fresh.is_empty() {
            true => Ok(intake),
            false => self.fresh(intake, (parent, tiered), reads.fresh).await,
        }
    }

    /// A log without a head was never uploaded, and begins empty.
    fn plan(
        &self,
        log: LogKey,
        (before, tiered): (Option<&State>, &Tiered),
        intake: &mut Intake,
        reads: &mut Reads,
    ) {
        let Some(head) = self.catalog.heads.get(&log) else {
            return;
        };
        let source = &self.step.source;
        let earlier =
            before.filter(|of| of.timeline == source.timeline && of.point <= source.point);
        let target = Target {
            log,
            head,
            local_from: tiered.local_from(log, head),
        };
        let held = before.and_then(|state| state.logs.get(&log));
        let planned = plan::decide(target, held, earlier.map(|of| of.point.number));
        let held = match (planned, held) {
            (Move::Drop, _) => {
                let empty = Held::of(head, head.start, Place::Nowhere);
                intake.logs.insert(log, empty);
                return;
            }
            (Move::Fresh, _) | (_, None) => return reads.fresh.push(log),
            (_, Some(held)) => held,
        };
        let place = held.spool().map(Place::Spool);
        let place = place.unwrap_or(Place::Log { is_fresh: false });
        let start = target.start().max(held.start);
        intake.logs.insert(log, Held::of(head, start, place));
        if let Move::Pieces { first } = planned {
            intake.continue_at(log, held.end, None);
            reads.pieces.insert(log, first);
        } else if let Move::Read { epoch } = planned {
            intake.continue_at(log, held.end, epoch);
            let from = held.end - i64::from(epoch.is_some());
            reads.rests.insert(log, from);
        }
    }

    async fn fresh(
        &self,
        mut intake: Intake,
        (parent, tiered): (&Arc<Image>, &Tiered),
        logs: Vec<LogKey>,
    ) -> Result<Intake, Trouble> {
        let (restores, stores) = (self.holdings.restores.clone(), self.stores());
        let bytes = tiered.local_bytes(&self.catalog, logs.iter().copied());
        check_room(&restores, bytes, 0).await?;
        self.tracked.edit(|progress| progress.bytes_total += bytes);
        let local_starts = tiered.local_starts((&stores, &self.catalog), logs.iter().copied());
        let mut local_starts = local_starts.await?;
        let (mut starts, mut heads) = (BTreeMap::new(), BTreeMap::new());
        let mut producers = partitions::Inherited::new();
        for (log, head) in logs
            .iter()
            .filter_map(|of| self.catalog.heads.get_key_value(of))
        {
            let local_start = local_starts.remove(log);
            let start = local_start.as_ref().map_or(head.start, |of| of.offset);
            producers.extend(local_start.map(|of| (*log, of.producers)));
            let held = Held::of(head, start, fresh_place(*log));
            if held.spool().is_none() {
                heads.insert(*log, held.head());
            }
            intake.logs.insert(*log, held);
            starts.insert(*log, start);
        }
        if !heads.is_empty() {
            let (parent, next) = (Arc::clone(parent), Folder::of(&restores.0.directory).next());
            let begin =
                move || partitions::layout(&next, &restores.0.config, &parent, (heads, producers));
            intake.layout = Some(self.holdings.beside(begin).await?);
        }
        let mut intake = self.drain(intake, self.replay(starts)).await?;
        if let Some(layout) = intake.layout.take() {
            self.holdings.beside(move || layout.finish()).await?;
        }
        Ok(intake)
    }

    /// The chunks of each log from its position on.
    fn replay(&self, starts: BTreeMap<LogKey, i64>) -> Chunks {
        let head = |(log, &start): (&LogKey, &i64)| {
            let head = self.catalog.heads.get(log)?.clone();
            Some((*log, archive::Head { start, ..head }))
        };
        let catalog = Catalog {
            summary: self.catalog.summary.clone(),
            window: Default::default(),
            behind: Vec::new(),
            heads: starts.iter().filter_map(head).collect(),
            reserved: Vec::new(),
        };
        let logs: BTreeSet<LogKey> = starts.into_keys().collect();
        let timeline = self.store.timeline(self.step.source.timeline);
        inherited::replay((&timeline, &self.stores()), Arc::new(catalog), logs)
    }

    async fn drain(&self, mut intake: Intake, mut chunks: Chunks) -> Result<Intake, Trouble> {
        while let Some((log, chunk, is_from_slab)) = chunks.next().await.transpose()? {
            let bytes = chunk.bytes.len() as u64;
            let take = move || intake.take(log, chunk, is_from_slab).map(|()| intake);
            intake = self.holdings.beside(take).await?;
            self.tracked.edit(|progress| progress.bytes += bytes);
        }
        Ok(intake)
    }

    fn stores(&self) -> Stores {
        Stores {
            own: None,
            parent: Some(self.store.clone()),
        }
    }
}

fn fresh_place(log: LogKey) -> Place {
    match log {
        LogKey::Partition(_) => Place::Log { is_fresh: true },
        _ => Place::Spool(Spool {
            id: Uuid::new_v4(),
            bytes: 0,
        }),
    }
}
