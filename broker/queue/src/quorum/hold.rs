//! A shard of a restored cluster that is held: no message, queue or receipt expires.
//!
//! The hold is replicated, so that all members end it at the same entry. Delays, consumer timeouts and leases go on.

use machine::ledger::Ledger;
use machine::queue::{Config, InvalidArgument};
use machine::value::Table;

use super::{Shard, State, queues};

/// The level of `Command::Hold`.
pub(super) const HOLD_LEVEL: i16 = 10;

impl State {
    /// See [`queues::config`].
    pub(super) fn config(&self, arguments: &Table) -> (Config, Vec<InvalidArgument>) {
        let (config, unfit) = queues::config(self.level, arguments);
        let is_held = self.is_held;
        (Config { is_held, ..config }, unfit)
    }

    pub(super) fn ledger_deadline_ms(&self, ledger: &Ledger) -> Option<i64> {
        if self.is_held {
            ledger.next_lease_end_ms()
        } else {
            ledger.next_deadline_ms()
        }
    }
}

impl Shard {
    /// `x-expires` counts again from the end of the hold.
    pub(super) fn hold(&mut self, is_held: bool, now_ms: i64) {
        if std::mem::replace(&mut self.state.is_held, is_held) == is_held {
            return;
        }
        self.outlook.set_held(is_held);
        for id in Vec::from_iter(self.state.queues.keys().copied()) {
            if let Some(hosted) = self.state.queues.get_mut(&id) {
                hosted.machine.declared(now_ms);
            }
            self.go_by(id, None, now_ms);
        }
    }
}
