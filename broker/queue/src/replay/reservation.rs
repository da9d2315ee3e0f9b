//! Keeps a job within its limit across failures, and its count true.
//!
//! A replay takes letters in steps. The job stores the positions of a step before any letter of it leaves. A resumed
//! job *owes* the stored positions: it takes those letters that are still in the queue, and counts the others as taken.
//! Neither needs more of the limit.

use std::collections::BTreeSet;

#[derive(Debug, Default)]
pub struct Reservation {
    /// Further letters that may be chosen.
    room: u64,
    done: u64,
    /// Of the present step.
    open: BTreeSet<u64>,
    /// Of earlier runs, and not seen in this one.
    owed: BTreeSet<u64>,
    /// The replay has come to a letter behind all owed ones.
    has_passed_owed: bool,
    /// The last step. A restart of the queue's home voids acknowledgements without notice.
    last_taken: BTreeSet<u64>,
    /// Owed letters may still be with a consumer.
    is_unsure: bool,
    unsure: u64,
}

impl Reservation {
    /// `done` and `owed` are what the job has stored.
    pub fn new(limit: u64, done: u64, owed: &[u64]) -> Self {
        Self {
            room: limit.saturating_sub(done + owed.len() as u64),
            done,
            owed: owed.iter().copied().collect(),
            ..Self::default()
        }
    }

    /// The letters that have left the queue.
    pub fn done(&self) -> u64 {
        self.done
    }

    /// The letters that may have left the queue beyond [`Self::done`].
    pub fn positions(&self) -> Vec<u64> {
        self.open.union(&self.owed).copied().collect()
    }

    /// The part of [`Self::done`] that a consumer may have instead.
    pub fn unsure(&self) -> u64 {
        self.unsure
    }

    pub(super) fn room(&self) -> u64 {
        self.room
    }

    /// The most letters that the replay may still choose.
    pub(super) fn wanted(&self) -> u64 {
        let owed = if self.has_passed_owed {
            0
        } else {
            self.owed.len()
        };
        self.room.saturating_add(owed as u64)
    }

    pub(super) fn owes(&self) -> bool {
        !self.owed.is_empty()
    }

    pub(super) fn mark_unsure(&mut self) {
        self.is_unsure = true;
    }

    /// Returns whether the letter has its part of the limit already. It then belongs to the present step.
    pub(super) fn reclaim(&mut self, position: u64, is_admitted: impl FnOnce() -> bool) -> bool {
        self.has_passed_owed |= self.owed.last().is_some_and(|last| position > *last);
        let is_known = self.last_taken.contains(&position) || self.owed.contains(&position);
        if !is_known || !is_admitted() {
            return false;
        }
        let is_back = self.last_taken.remove(&position);
        self.done -= u64::from(is_back);
        self.owed.remove(&position);
        self.open.insert(position)
    }

    pub(super) fn choose(&mut self, position: u64) {
        self.room = self.room.saturating_sub(1);
        self.open.insert(position);
    }

    /// The queue has answered behind the acknowledgements of `taken`.
    pub(super) fn end_step(&mut self, taken: &[u64], kept: impl Iterator<Item = u64>) {
        for position in taken.iter().copied().chain(kept) {
            self.open.remove(&position);
        }
        self.done += taken.len() as u64;
        self.last_taken = taken.iter().copied().collect();
    }

    /// With `is_at_end` the replay has seen every letter that it may take.
    pub(super) fn end_run(&mut self, is_at_end: bool) {
        if is_at_end || self.has_passed_owed {
            let gone = std::mem::take(&mut self.owed).len() as u64;
            self.done += gone;
            self.unsure = if self.is_unsure { gone } else { 0 };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_resumed_job_takes_the_rest_of_its_step_and_counts_all_of_it() {
        let mut resumed = Reservation::new(10, 5, &[5, 6, 7, 8]);
        assert_eq!((resumed.room(), resumed.wanted()), (1, 5));
        assert!(
            resumed.reclaim(7, || true)
                && resumed.reclaim(8, || true)
                && !resumed.reclaim(9, || true)
        );
        resumed.choose(9);
        assert_eq!(
            (resumed.wanted(), resumed.positions()),
            (0, vec![5, 6, 7, 8, 9])
        );
        resumed.end_step(&[7, 8, 9], [].into_iter());
        resumed.end_run(false);
        assert_eq!((resumed.done(), resumed.positions()), (10, Vec::new()));
    }

    #[test]
    fn owed_letters_do_not_count_before_the_replay_has_passed_them() {
        let mut resumed = Reservation::new(10, 0, &[5, 6]);
        assert!(resumed.reclaim(5, || true));
        resumed.end_step(&[], [5].into_iter());
        resumed.end_run(false);
        assert_eq!((resumed.done(), resumed.positions()), (0, vec![6]));
    }

    #[test]
    fn a_letter_whose_acknowledgement_was_void_counts_once() {
        let mut reservation = Reservation::new(2, 0, &[]);
        reservation.choose(0);
        reservation.end_step(&[0], [].into_iter());
        assert!(reservation.reclaim(0, || true));
        reservation.end_step(&[0], [].into_iter());
        assert_eq!((reservation.done(), reservation.room()), (1, 1));
    }
}
