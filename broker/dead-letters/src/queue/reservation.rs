//! Keeps a drop within its limit across failures. The stored count of a job lags behind its drops, so the job stores a
//! reservation before it drops. A resumed job treats all that was reserved as dropped.

use api::admin::LetterAction;
use broker_queue::replay::Allowance;

use crate::state::Job;

/// Letters of one reservation. A failure can leave so many of the limit unused.
const STEP_MAX: u64 = 32;
/// A job with a rate reserves the letters of this many seconds.
const STEP_SECONDS: f64 = 0.25;

pub(super) struct Reservation {
    pub(super) allowance: Allowance,
    /// Of the limit, by earlier runs of the job.
    pub(super) spent: u64,
    /// What earlier runs may have dropped beyond their count.
    uncounted: u64,
    step: u64,
    limit: u64,
}

impl Reservation {
    /// `None` unless the job is a drop with a limit.
    pub(super) fn of(job: &Job) -> Option<Self> {
        let (spec, done) = (&job.shown.spec, job.shown.done);
        let spent = job.reserved.unwrap_or_default().max(done);
        let of_rate = |rate: f64| ((rate * STEP_SECONDS) as u64).clamp(1, STEP_MAX);
        Some(Self {
            limit: spec.limit.filter(|_| spec.action == LetterAction::Drop)?,
            allowance: Allowance::default(),
            spent,
            uncounted: spent - done,
            step: spec.rate.map_or(STEP_MAX, of_rate),
        })
    }

    /// Returns the letters to grant once `job` is stored.
    pub(super) fn extend(&self, job: &mut Job) -> u64 {
        let before = job.reserved.unwrap_or_default().max(self.spent);
        let more = self.step.min(self.limit.saturating_sub(before));
        job.reserved = Some(before + more);
        more
    }

    pub(super) fn note(&self) -> Option<String> {
        let count = self.uncounted;
        (count > 0).then(|| {
            format!("the job was interrupted, and may have dropped up to {count} more letters than it counts")
        })
    }
}
