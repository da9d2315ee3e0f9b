//! When a rebalance is due, and how it starts and ends.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Cause, LEVEL, Purpose, Run, State, moves};
use crate::metadata::image::Image;
use crate::metadata::partition;

/// A zone that returns sooner causes no rebalance, unless replicas were placed meanwhile. A restart takes less.
pub const ZONE_OUTAGE_MS: i64 = 60_000;

pub(super) fn start(image: &mut Image, id: Option<String>, now_ms: i64) {
    if let Some(id) = id {
        if image.rebalance.request.as_deref() == Some(&id) {
            return;
        }
        image.rebalance.request = Some(id.into());
    }
    if !image.rebalance.is_running() {
        begin(image, Cause::Request, State::Running, now_ms);
    }
}

pub(super) fn advance(image: &mut Image, seen: Run, to: State, now_ms: i64) {
    if image.rebalance.run == Some(seen) {
        enter(image, to, now_ms);
    }
}

pub(super) fn cancel(image: &mut Image, now_ms: i64) {
    if let Some(State::Waiting | State::Running) = image.rebalance.state() {
        enter(image, State::Cancelled, now_ms);
    }
    let optional = partition::all(image, |p| p.moved_for == Some(Purpose::Balance));
    moves::cancel(image, optional);
}

/// A broker accepts replicas that did not before. A cluster without data has nothing to give it.
pub(in crate::metadata) fn broker_added(image: &mut Image, now_ms: i64) {
    schedule(image, Cause::ScaleOut, now_ms);
}

/// New replicas were placed. They avoid the zones that are down, so each of those is rebalanced on its return.
pub(in crate::metadata) fn placed(image: &mut Image) {
    let zones: Vec<Arc<str>> = image.rebalance.outages.keys().cloned().collect();
    for zone in zones {
        image.rebalance.outages.insert(zone, i64::MIN);
    }
}

/// Records the zones that have lost their last active broker, and schedules a rebalance for those that return.
pub(in crate::metadata) fn zones_changed(image: &mut Image, now_ms: i64) {
    if image.level < LEVEL {
        return;
    }
    let mut is_up: BTreeMap<Arc<str>, bool> = BTreeMap::new();
    for id in image.accepting().filter(|id| !image.zone(*id).is_empty()) {
        *is_up.entry(image.zone(id).into()).or_default() |= image.is_active(id);
    }
    let before = std::mem::take(&mut image.rebalance.outages);
    for (zone, is_up) in is_up {
        match (is_up, before.get(&zone).copied()) {
            (false, since_ms) => {
                let since_ms = since_ms.unwrap_or(now_ms);
                image.rebalance.outages.insert(zone, since_ms);
            }
            (true, Some(since_ms)) if now_ms.saturating_sub(since_ms) >= ZONE_OUTAGE_MS => {
                schedule(image, Cause::ZoneReturned, now_ms);
            }
            (true, _) => {}
        }
    }
}

/// A rebalance that runs covers the new cause too. One that waits begins its delay again.
fn schedule(image: &mut Image, cause: Cause, now_ms: i64) {
    let has_data = !image.topics.is_empty() || !image.shards.is_empty();
    if image.level >= LEVEL && has_data && !image.rebalance.is_running() {
        begin(image, cause, State::Waiting, now_ms);
    }
}

fn begin(image: &mut Image, cause: Cause, state: State, now_ms: i64) {
    image.rebalance.run = Some(Run {
        cause,
        state,
        since_ms: now_ms,
        moves_started: 0,
    });
}

fn enter(image: &mut Image, state: State, now_ms: i64) {
    if let Some(run) = &mut image.rebalance.run {
        run.state = state;
        run.since_ms = now_ms;
    }
}
