//! The stored form of a job's [`Reservation`].
//!
//! Below [`POSITIONS_LEVEL`] a job stores only how many letters it has reserved. A resumed job then takes none of them,
//! so it may stay one step below its limit.

use broker_queue::replay::Reservation;
use machine::metadata::feature::Level;

use crate::state::Job;

const POSITIONS_LEVEL: Level = Level(11);

pub(super) struct Stored {
    /// Letters that earlier runs have reserved without their positions.
    uncounted: u64,
}

impl Stored {
    pub(super) fn of(job: &Job) -> Self {
        let known = job.shown.done + job.positions.len() as u64;
        Self {
            uncounted: job.reserved.unwrap_or_default().saturating_sub(known),
        }
    }

    pub(super) fn reservation(&self, job: &Job, limit: u64) -> Reservation {
        // A job without a limit of its own must not leave letters behind.
        let spent = job.shown.spec.limit.map_or(0, |_| self.uncounted);
        let limit = limit.saturating_sub(spent);
        Reservation::new(limit, job.shown.done, &job.positions)
    }

    pub(super) fn update(&self, job: &mut Job, reservation: &Reservation, level: Level) {
        let positions = reservation.positions();
        job.shown.done = reservation.done();
        job.reserved = Some(reservation.done() + positions.len() as u64 + self.uncounted);
        if level >= POSITIONS_LEVEL {
            job.positions = positions;
        }
    }

    pub(super) fn note(&self, reservation: &Reservation) -> Option<String> {
        match (self.uncounted, reservation.unsure()) {
            (0, 0) => None,
            (0, count) => Some(format!(
                "the job was interrupted, and counts up to {count} messages that a consumer may have taken instead"
            )),
            (count, _) => Some(format!(
                "the job was interrupted, and may have taken up to {count} more messages than it counts"
            )),
        }
    }
}
