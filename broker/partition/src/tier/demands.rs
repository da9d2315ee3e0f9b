//! The offsets for which readers wait, and the loads that have just failed. It reads no clock.

use std::collections::HashMap;
use std::time::Duration;

use model::Offset;
use tokio::time::Instant;

use super::cache::Log;

/// Further readers start no load, and ask again.
const DEMANDS_MAX: usize = 16_384;
/// Readers get a failure for this long. The next read after that tries again.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// A demand that no reader has repeated for this long is given up.
const ABANDONED_AFTER: Duration = Duration::from_secs(3);
/// A failure that no reader has come for is forgotten after this time.
const UNTOLD_FOR: Duration = Duration::from_secs(30);

pub(super) type Wanted = (Log, Offset);

#[derive(Debug, Default)]
pub(super) struct Demands(HashMap<Wanted, Demand>);

#[derive(Debug)]
enum Demand {
    Pending {
        asked: Instant,
    },
    Failed {
        why: String,
        at: Instant,
        is_told: bool,
    },
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Asked {
    /// The caller starts the load, and calls [`Demands::ended`].
    New,
    Pending,
    Failed(String),
}

impl Demands {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn ask(&mut self, wanted: Wanted, now: Instant) -> Asked {
        let is_full = self.0.len() >= DEMANDS_MAX;
        match self.0.get_mut(&wanted) {
            Some(Demand::Pending { asked }) => {
                *asked = now;
                Asked::Pending
            }
            Some(Demand::Failed { why, at, is_told }) if !*is_told || now < *at + RETRY_AFTER => {
                *is_told = true;
                Asked::Failed(why.clone())
            }
            None if is_full => Asked::Pending,
            _ => {
                self.0.insert(wanted, Demand::Pending { asked: now });
                Asked::New
            }
        }
    }

    pub(super) fn is_abandoned(&self, wanted: &Wanted, now: Instant) -> bool {
        matches!(self.0.get(wanted), Some(Demand::Pending { asked }) if *asked + ABANDONED_AFTER <= now)
    }

    pub(super) fn ended(&mut self, wanted: Wanted, failure: Option<String>, at: Instant) {
        let is_told = false;
        match failure {
            Some(why) => self.0.insert(wanted, Demand::Failed { why, at, is_told }),
            None => self.0.remove(&wanted),
        };
    }

    pub(super) fn sweep(&mut self, now: Instant) {
        self.0.retain(|_, demand| match demand {
            Demand::Pending { .. } => true,
            Demand::Failed { at, is_told, .. } => {
                now < *at + if *is_told { RETRY_AFTER } else { UNTOLD_FOR }
            }
        });
        self.0.shrink_to_fit();
    }
}
