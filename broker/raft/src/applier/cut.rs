//! Where a group's log stands at a cut of the backup.
//!
//! The proposer holds [`Noted`] from the barrier until its entry is applied. So whoever gets the lock finds no entry in
//! flight, and the last applied entry is the end of the log.

use std::sync::atomic::Ordering;

use tokio::sync::MutexGuard;

use super::Applier;
use crate::End;
use crate::types::term;

/// The latest cut that the group has passed.
#[derive(Default)]
pub(crate) struct Noted {
    cut: u64,
    end: Option<End>,
}

/// A term in which this broker leads.
#[derive(Clone, Copy)]
pub(super) struct Led {
    pub(super) term: u64,
    /// The barrier's cut when the term's first entry was applied.
    pub(super) since_cut: u64,
}

impl Noted {
    pub(crate) fn at(&self, cut: u64) -> Option<End> {
        self.end.filter(|_| self.cut == cut)
    }
}

impl Applier {
    /// Passes the barrier. No other entry is proposed while the guard lives.
    pub(crate) async fn pass(&self) -> MutexGuard<'_, Noted> {
        let mut noted = self.0.noted.lock().await;
        let cut = self.0.parts.barrier.passed().await;
        if cut != noted.cut {
            let end = self.end_at(cut);
            *noted = Noted { cut, end };
        }
        noted
    }

    /// A leader that began after the barrier had closed may have inherited entries from after the cut.
    fn end_at(&self, cut: u64) -> Option<End> {
        if !self.0.may_lead.load(Ordering::SeqCst) {
            return None;
        }
        let mut state = self.0.state.lock();
        let (last, led) = (state.applied?, state.led?);
        if state.is_torn || led.term != term(&last) || led.since_cut >= cut {
            return None;
        }
        state.machine.cut(cut);
        Some(End::behind(last))
    }
}
