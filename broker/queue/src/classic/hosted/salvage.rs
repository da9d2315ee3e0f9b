//! Puts a queue with a damaged log back into service, without the messages that cannot be read.

use api::admin::{DamagedRange, SalvageOutcome, Salvaged};
use commitlog::Damage;

use super::Hosted;
use crate::salvage::SalvageError;
use crate::store;

/// Damaged ranges that a report lists. The log of the broker has all of them.
const RANGES_MAX: usize = 1_000;

impl Hosted {
    /// Changes nothing unless damage keeps the queue out of service. Reads the whole log if it does.
    pub(in crate::classic) fn salvage(&mut self, now_ms: i64) -> Result<Salvaged, SalvageError> {
        let failed = |error: store::Error| SalvageError::Disk(causes(&error));
        if self.outage.is_some() {
            match self.reopen(now_ms) {
                Ok(()) => self.outage = None,
                Err(error) if error.is_damage() => return self.repair(now_ms).map_err(failed),
                Err(error) => return Err(failed(error)),
            }
        }
        Ok(match self.salvaged.as_deref() {
            Some(earlier) => Salvaged {
                outcome: SalvageOutcome::SalvagedEarlier,
                ..earlier.clone()
            },
            None => Salvaged::default(),
        })
    }

    fn repair(&mut self, now_ms: i64) -> Result<Salvaged, store::Error> {
        let was_restored = self.restored;
        let damages = self.store.salvage(now_ms)?;
        for damage in &damages {
            tracing::error!(queue = %self.queue.name, ?damage, "a damaged part of the queue's log is left out");
        }
        self.reopen(now_ms)?;
        self.outage = None;
        let inventory = self.store.inventory()?;
        let (mut kept, mut lost) = (0, Vec::new());
        let letters = self.letters.iter().flat_map(|letters| letters.positions());
        for position in self.machine.positions().chain(letters) {
            if self.store.has_body(&inventory, position) {
                kept += 1;
            } else {
                lost.push(position);
            }
        }
        // A lost message that cannot be withdrawn is with a consumer, or is dropped when its turn comes.
        for position in &lost {
            if self.machine.withdraw(*position) {
                self.store.settle(*position);
            }
        }
        // A queue that was never opened does not know which of the damaged records were unsettled messages.
        let unknown = damages.iter().filter(|_| !was_restored);
        let unknown: u64 = unknown.map(|damage| inventory.unsettled(damage)).sum();
        let salvaged = Salvaged {
            outcome: SalvageOutcome::Salvaged,
            kept,
            lost_min: lost.len() as u64,
            lost_max: lost.len() as u64 + unknown,
            damaged: damages.iter().take(RANGES_MAX).map(range).collect(),
        };
        tracing::warn!(
            queue = %self.queue.name, kept, lost_min = salvaged.lost_min, lost_max = salvaged.lost_max,
            "queue is salvaged and in service again"
        );
        self.salvaged = Some(Box::new(salvaged.clone()));
        Ok(salvaged)
    }
}

fn range(damage: &Damage) -> DamagedRange {
    DamagedRange {
        from: damage.offsets.start.0,
        to: damage.offsets.end.0,
        after_ms: damage.after_ms,
        before_ms: damage.before_ms,
        bytes: damage.bytes,
        original: damage.original.display().to_string(),
    }
}

/// The error and its sources, in one line.
pub(crate) fn causes(error: &(dyn std::error::Error + 'static)) -> String {
    let causes = std::iter::successors(Some(error), |error| error.source());
    Vec::from_iter(causes.map(ToString::to_string)).join(": ")
}
