//! What becomes of a replica whose log takes nothing more.
//!
//! It refuses, leaves the in-sync set (see [`machine::replica`]) and stops following. When only room or
//! descriptors were missing it looks for some by itself, mends its log and goes on; after any other fault it stays
//! as it is until a start after somebody has looked at the disk. One whose sync has stalled does as if room were
//! missing, until that sync has ended well.

#[cfg(test)]
mod tests;

use std::path::Path;

use commitlog::Error;

use crate::{Effect, Local, local::extend};

/// Milliseconds between looks for room.
const LOOK_AGAIN_MS: i64 = 1000;

/// In-sync replicas that one which is only slow leaves behind, whatever the topic asks for: a single one may have
/// lost its disk just now, and who has resigned is not elected.
pub const OTHERS_MIN: usize = 2;

/// Why a replica is out of work.
#[derive(Debug)]
pub struct Fault {
    /// When to look for room; `None` when that is not what is missing.
    look_at_ms: Option<i64>,
    /// Nothing is known to be wrong with the log: a sync takes long.
    is_stall: bool,
}

impl Fault {
    pub fn of(error: &Error, now_ms: i64) -> Self {
        let is_shortage = error.is_out_of_space() || error.is_out_of_descriptors();
        Self {
            look_at_ms: is_shortage.then_some(now_ms + LOOK_AGAIN_MS),
            is_stall: false,
        }
    }

    pub fn next_look(&self) -> Option<i64> {
        self.look_at_ms
    }

    /// Whether to try again now: a look is due and there is room.
    pub fn is_over(&mut self, now_ms: i64, has_room: impl FnOnce() -> bool) -> bool {
        match &mut self.look_at_ms {
            Some(at) if *at <= now_ms => {
                *at = now_ms + LOOK_AGAIN_MS;
                has_room()
            }
            _ => false,
        }
    }
}

/// As opposed to bytes that are no batch or do not follow.
pub fn is_of_the_disk(error: &Error) -> bool {
    matches!(error, Error::Io { .. } | Error::Poisoned)
}

/// What somebody has to do about a log that cannot be used.
pub fn advice(error: &Error) -> &'static str {
    if error.is_out_of_space() {
        "free space on its disk, and it comes back by itself"
    } else if error.is_out_of_descriptors() {
        "it comes back when files can be opened again; raise the limit on open files, or lower max.connections"
    } else {
        "see to its disk, then restart this broker"
    }
}

impl Local {
    /// The log refused to write or to sync.
    pub fn fail(&mut self, error: &Error, now_ms: i64) -> Vec<Effect> {
        let mut effects = Vec::new();
        if self.fault.is_none() {
            effects.push(Effect::Failed);
            tracing::error!(
                partition = %self.partition,
                error = error as &dyn std::error::Error,
                "replica is offline; {}",
                advice(error)
            );
        }
        // A poisoned log says nothing of the cause: the sync that failed does, before or after.
        if self.fault.is_none() || !matches!(error, Error::Poisoned) {
            self.fault = Some(Fault::of(error, now_ms));
        }
        self.discard_staged();
        extend(&mut effects, self.machine.fail(&error.to_string(), now_ms));
        effects.push(Effect::Follow);
        effects
    }

    /// The disk has answered every call that was made before `at_ms`. A sync of the log may need many calls, and may wait for those of
    /// other logs, so its time limit counts from then.
    pub fn disk_answered(&mut self, at_ms: i64) {
        let earliest = at_ms.saturating_add(self.timing.sync_timeout_ms);
        self.sync.overdue_ms = self.sync.overdue_ms.map(|due| due.max(earliest));
    }

    /// Leaves the in-sync set when a sync is overdue and the others suffice. Where they do not, slow is better than
    /// nothing.
    pub(crate) fn give_way_if_stalled(&mut self, now_ms: i64) -> Vec<Effect> {
        if self.sync.overdue_ms.is_none_or(|at| now_ms < at) {
            return Vec::new();
        }
        let look_at_ms = Some(now_ms + LOOK_AGAIN_MS);
        self.sync.overdue_ms = look_at_ms;
        if self.fault.is_some() || !self.others_suffice() {
            return Vec::new();
        }
        let why = "a sync takes longer than millrace.log.sync.timeout.ms";
        tracing::error!(partition = %self.partition, "replica is offline until its disk answers: {why}");
        self.fault = Some(Fault {
            look_at_ms,
            is_stall: true,
        });
        self.discard_staged();
        let mut effects = vec![Effect::Failed];
        extend(&mut effects, self.machine.fail(why, now_ms));
        effects.push(Effect::Follow);
        effects
    }

    /// Stays after all when others have left first, as they do where all share the storage that stalls. The
    /// resignation among `effects` is taken back; earlier ones are of a partition epoch that is over.
    pub(crate) fn stay_if_needed(&mut self, effects: &mut Vec<Effect>, now_ms: i64) {
        let is_stalled = self.fault.as_ref().is_some_and(|fault| fault.is_stall);
        let is_in_sync = self.machine.membership().in_sync.contains(&self.this);
        if is_stalled && is_in_sync && !self.others_suffice() && !self.log.is_poisoned() {
            effects.retain(|effect| !matches!(effect, Effect::Resign { .. }));
            effects.extend(self.go_on(now_ms));
        }
    }

    fn others_suffice(&self) -> bool {
        let in_sync = self.machine.membership().in_sync.iter();
        in_sync.filter(|id| **id != self.this).count() >= self.machine.required().max(OTHERS_MIN)
    }

    /// Goes on if the fault is over.
    pub(crate) fn look_for_room(
        &mut self,
        now_ms: i64,
        has_room: impl FnOnce(&Path) -> bool,
    ) -> Vec<Effect> {
        let directory = &self.directory;
        let is_syncing = self.sync.overdue_ms.is_some();
        let over = self
            .fault
            .as_mut()
            .is_some_and(|f| f.is_over(now_ms, || !is_syncing && has_room(directory)));
        if !over || !self.machine.may_recover() {
            return Vec::new();
        }
        if let Err(error) = self.log.mend() {
            tracing::error!(
                partition = %self.partition,
                error = &error as &dyn std::error::Error,
                "log cannot be mended"
            );
            self.fault = Some(Fault::of(&error, now_ms));
            return Vec::new();
        }
        self.go_on(now_ms)
    }

    fn go_on(&mut self, now_ms: i64) -> Vec<Effect> {
        if self.machine.is_leading()
            && let Err(error) = self.adopt_store(now_ms).and_then(|_| self.end_copy())
        {
            self.fault = Some(Fault::of(&error, now_ms));
            return Vec::new();
        }
        self.fault = None;
        tracing::info!(partition = %self.partition, "replica is back");
        let ends = self.ends();
        // A part of what was refused may have been written, and a cut may have been made that could not be
        // synced.
        let changed = ends.end != self.machine.position().next;
        self.find_held();
        let producers = match changed.then(|| self.recount_producers()).transpose() {
            Ok(producers) => producers,
            Err(error) => {
                self.fault = Some(Fault::of(&error, now_ms));
                return Vec::new();
            }
        };
        let mut effects = Vec::new();
        extend(
            &mut effects,
            self.machine.recovered(ends, producers, now_ms),
        );
        effects.push(Effect::Follow);
        effects.push(Effect::Recovered);
        effects
    }
}
