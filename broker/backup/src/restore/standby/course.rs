//! Decides the next step of a standby. No IO.

use machine::metadata::restore::Source;
use machine::metadata::restore::standby::{Request, Standby, Start, Step};
use model::BrokerId;
use uuid::Uuid;

use super::super::report::{HeldSteps, Reports};

#[cfg(test)]
mod tests;

/// An absent broker becomes a member again when its point is at most this much older than the applied one.
const REJOIN_MS: i64 = 30_000;

/// The controller's view of the object store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum StoreView {
    /// It has not been read yet, or not since the order.
    Awaited,
    Away,
    Newest(Source),
}

pub(super) struct Course<'a> {
    pub(super) standby: &'a Standby,
    pub(super) reports: &'a Reports,
    /// The brokers that have not answered for too long.
    pub(super) lost: &'a [BrokerId],
    pub(super) store_view: &'a StoreView,
    /// The fetch of the next step has had a problem for a while.
    pub(super) is_stuck: bool,
    /// The id for a new step.
    pub(super) fresh: Uuid,
}

/// `None` unless the broker answers, has the standby's `millrace.restore` settings, and has read its disk.
pub(super) fn held_steps(standby: &Standby, reports: &Reports, id: BrokerId) -> Option<HeldSteps> {
    let report = reports.get(&id)?;
    (report.held_steps).filter(|_| report.keys.as_ref() == Some(&standby.keys))
}

impl Course<'_> {
    pub(super) fn decide(&self) -> Option<Request> {
        let standby = self.standby;
        match (&standby.next, &standby.applied, standby.start()) {
            (Some(next), ..) => self.await_next(next),
            (None, None, _) => self.aim(),
            (None, Some(applied), None) => {
                let is_regrouped = applied.ring != standby.ring || applied.absent != self.absent();
                self.aim()
                    .filter(|_| is_regrouped || self.has_newer(applied))
            }
            (None, Some(applied), Some(start)) => self.start(applied, start),
        }
    }

    fn await_next(&self, next: &Step) -> Option<Request> {
        let all_held_steps = || next.members().map(|id| self.held_steps(id));
        if all_held_steps().all(|of| of.is_some_and(|of| of.newest() == Some(next.id))) {
            let is_final = all_held_steps().flatten().all(|of| of.is_final);
            let step = next.id;
            return Some(Request::Commit { step, is_final });
        }
        let gives_up = self.is_stuck || *self.store_view == StoreView::Away;
        if let Some(applied) = &self.standby.applied
            && self.standby.start() == Some(Start::FailOver)
            && gives_up
            && let Some(seal) = self.seal(applied)
        {
            return Some(seal);
        }
        let (absent, mut work) = (self.absent(), self.reports.values());
        let has_failed = work.any(|of| of.work.get(&next.id).is_some_and(|of| of.has_failed));
        let has_lost = next.members().any(|id| absent.contains(&id));
        // The point may have left the window.
        self.aim()
            .filter(|_| has_lost || (has_failed && self.has_newer(next)))
    }

    fn start(&self, applied: &Step, start: Start) -> Option<Request> {
        let starting = self.standby.starting.as_deref();
        let stager = starting.and_then(|brokers| self.held_steps(*brokers.first()?));
        let lacks_logs = stager.is_some_and(|of| of.lacks_logs);
        let has_all = |brokers: &[BrokerId]| !brokers.iter().any(|id| self.is_out(*id, applied));
        if (starting.is_some_and(has_all) && !lacks_logs) || *self.store_view == StoreView::Awaited
        {
            return None;
        }
        let has_none = applied.members().all(|id| self.is_out(id, applied));
        let needs_step = lacks_logs || has_none || (starting.is_none() && self.has_newer(applied));
        match (start, self.aim()) {
            (Start::Promote, _) if !applied.is_final => Some(Request::Withdraw),
            (_, Some(aim)) if needs_step => Some(aim),
            // The store may have a later point, which shows that the handover was cancelled.
            (Start::Promote, None) => None,
            _ => self.seal(applied),
        }
    }

    /// Waits for a member that does not answer and does not count as lost yet.
    fn seal(&self, applied: &Step) -> Option<Request> {
        let members = applied.members();
        let brokers: Vec<BrokerId> = members.filter(|id| !self.is_out(*id, applied)).collect();
        let is_certain = brokers.iter().all(|id| self.held_steps(*id).is_some());
        let is_new = self.standby.starting.as_ref() != Some(&brokers);
        let step = applied.id;
        (is_certain && is_new && !brokers.is_empty()).then_some(Request::Seal { step, brokers })
    }

    fn aim(&self) -> Option<Request> {
        let StoreView::Newest(source) = self.store_view else {
            return None;
        };
        let step = Step {
            id: self.fresh,
            source: source.clone(),
            ring: self.standby.ring.clone(),
            absent: self.absent(),
            is_final: false,
        };
        let has_members = step.members().next().is_some();
        has_members.then(|| Request::Aim(Box::new(step)))
    }

    fn has_newer(&self, step: &Step) -> bool {
        let known = &step.source;
        matches!(self.store_view, StoreView::Newest(of) if of.timeline != known.timeline || of.point > known.point)
    }

    /// The brokers that a new step does not wait for.
    fn absent(&self) -> Vec<BrokerId> {
        let (standby, applied) = (self.standby, self.standby.applied.as_ref());
        // Each broker of a former primary must remove its old logs.
        if standby.was_primary && applied.is_none() {
            return Vec::new();
        }
        let was_absent = |id| standby.newest().is_some_and(|of| of.absent.contains(&id));
        let is_gone =
            |id| self.held_steps(id).is_none() && (self.lost.contains(&id) || was_absent(id));
        let is_far = |id| {
            let both = self.held_steps(id).zip(applied);
            both.is_some_and(|(held_steps, applied)| {
                let near_ms = applied.source.point.time_ms - REJOIN_MS;
                !held_steps.has(applied) && held_steps.time_ms < Some(near_ms)
            })
        };
        let ring = || standby.ring.iter().copied();
        let has_member = ring().any(|id| !is_gone(id) && !is_far(id));
        ring()
            .filter(|id| is_gone(*id) || (has_member && is_far(*id)))
            .collect()
    }

    fn is_out(&self, id: BrokerId, applied: &Step) -> bool {
        match self.held_steps(id) {
            Some(held_steps) => !held_steps.has(applied),
            None => self.lost.contains(&id),
        }
    }

    fn held_steps(&self, id: BrokerId) -> Option<HeldSteps> {
        held_steps(self.standby, self.reports, id)
    }
}
