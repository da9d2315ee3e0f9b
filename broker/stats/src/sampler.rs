//! This broker's samples: one every 10 s for the history, and one for each survey. The methods block.

use std::sync::Arc;

use api::admin::{HistoryOf, HistorySpan};
use broker_runtime::clock::Clock;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep_until};

use crate::groups::Trends;
use crate::history::{self, Lines};
use crate::report::{GroupRow, Reading, Report};
use crate::store::{Limits, SLOT_MS, Store};
use crate::window::Window;
use crate::{Inner, Parts, reading, series};

/// The shortest time that the rates of a survey cover.
const RATE_SPAN_MS: i64 = 3_000;
/// A page asks for figures and for histories. One reading serves them all.
const REUSED_FOR_MS: i64 = 500;
/// Of each of three snapshots, at 16 bytes each.
const COUNTERS_MAX: usize = 64 << 10;
const HISTORY: Limits = Limits {
    series: 128 << 10,
    moving: 16 << 10,
    ring_bytes: 5 << 20,
};

pub(crate) struct Sampler {
    /// Starts at the wall clock, so that the brokers' slots align, and ignores its steps.
    clock: Clock,
    began: Instant,
    recent: Window,
    last_slot: Window,
    trends: Trends,
    objects: Store,
    /// A store of their own, so that they are never shortened.
    totals: Store,
    /// With its time. Dropped at the end of the slot.
    reusable: Option<(i64, Arc<Reading>)>,
}

/// Samples now, and at the end of each slot.
pub(crate) async fn run(inner: Arc<Inner>) {
    loop {
        let inner = Arc::clone(&inner);
        match spawn_blocking(move || inner.sampler.lock().end_slot(&inner.parts)).await {
            Ok(next) => sleep_until(next).await,
            Err(error) => {
                return tracing::error!(%error, "sampling has stopped; the history gets no new points");
            }
        }
    }
}

impl Sampler {
    pub(crate) fn new() -> Self {
        let clock = Clock::start();
        Self {
            clock,
            began: Instant::now(),
            recent: Window::new(RATE_SPAN_MS, RATE_SPAN_MS),
            last_slot: Window::new(0, 0),
            trends: Trends::new(),
            objects: Store::new(HISTORY, slot(clock.now_ms())),
            totals: Store::new(HISTORY, slot(clock.now_ms())),
            reusable: None,
        }
    }

    pub(crate) fn report(&mut self, parts: &Parts) -> Report {
        let mut groups = Vec::new();
        self.observe_groups(parts, |row| groups.push(row));
        Report {
            reading: self.present(parts),
            groups,
            parked_keys: parts.dead_letters.parked_keys_here(),
        }
    }

    /// Empty if this broker has no part of the object.
    pub(crate) fn history(&mut self, parts: &Parts, of: &HistoryOf, span: HistorySpan) -> Lines {
        if !parts.is_sampling {
            return Lines::new();
        }
        let (reading, lag) = (self.present(parts), parts.coordinators.report());
        let store = if *of == HistoryOf::Cluster {
            &self.totals
        } else {
            &self.objects
        };
        let read = |(key, present)| store.read(key, span, present);
        let values = series::of_one(of, &parts.metadata.image(), &reading, &lag.groups);
        let named = series::names(of).iter().zip(values.unwrap_or_default());
        let mut lines: Lines = named
            .map(|(name, value)| ((*name).to_owned(), read(value)))
            .collect();
        if let HistoryOf::Group(id) = of
            && let Some(group) = lag.groups.iter().find(|group| group.summary.id == *id)
        {
            lines.extend(history::highest(group.partitions.iter().map(|one| {
                (
                    format!("lag_seconds:{}-{}", one.topic, one.partition),
                    read(series::partition(group, one)),
                )
            })));
        }
        lines
    }

    /// Returns the end of the next slot.
    fn end_slot(&mut self, parts: &Parts) -> Instant {
        self.reusable = None;
        let (image, now_ms) = (parts.metadata.image(), self.clock.now_ms());
        parts.publishes.forget_deleted(&image);
        let mut meter = self.last_slot.meter(now_ms);
        let reading = reading::take(
            parts,
            &mut meter,
            self.ms_until(Instant::now()).unsigned_abs(),
        );
        let snapshot = meter.into_snapshot(COUNTERS_MAX);
        self.recent.push(Arc::clone(&snapshot));
        self.last_slot.push(snapshot);
        self.observe_groups(parts, drop);
        let lag = parts.coordinators.report();
        self.objects
            .record(slot(now_ms), series::of_all(&image, &reading, &lag.groups));
        self.totals
            .record(slot(now_ms), series::broker(&reading.broker));
        self.clock.instant((now_ms / SLOT_MS + 1) * SLOT_MS)
    }

    fn present(&mut self, parts: &Parts) -> Arc<Reading> {
        let now_ms = self.clock.now_ms();
        self.reusable
            .take_if(|(at_ms, _)| now_ms - *at_ms >= REUSED_FOR_MS);
        if let Some((_, reading)) = &self.reusable {
            return Arc::clone(reading);
        }
        let mut meter = self.recent.meter(now_ms);
        let reading = Arc::new(reading::take(
            parts,
            &mut meter,
            self.ms_until(Instant::now()).unsigned_abs(),
        ));
        if parts.is_sampling {
            self.recent.push(meter.into_snapshot(COUNTERS_MAX));
            self.reusable = Some((now_ms, Arc::clone(&reading)));
        }
        reading
    }

    fn observe_groups(&mut self, parts: &Parts, each: impl FnMut(GroupRow)) {
        let lag = parts.coordinators.report();
        let measured_ms = lag.measured_at.map_or(0, |at| self.ms_until(at));
        let trends = if parts.is_sampling {
            &mut self.trends
        } else {
            &mut Trends::new()
        };
        trends.observe(&lag.groups, measured_ms, each);
    }

    fn ms_until(&self, at: Instant) -> i64 {
        at.saturating_duration_since(self.began)
            .as_millis()
            .try_into()
            .unwrap_or(i64::MAX)
    }
}

fn slot(at_ms: i64) -> u32 {
    u32::try_from(at_ms / SLOT_MS).unwrap_or(0)
}
