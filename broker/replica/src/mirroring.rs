//! The leader of a mirror writes the source's batches, and the markers of a fail-over.

#[cfg(test)]
mod tests;

use machine::replica::mirror::{Copies, Mirroring};
use machine::replica::{Refusal, Token};
use model::batch;

use crate::Local;

impl Local {
    /// Must precede the [`Self::assign`] of the same image.
    pub fn set_mirroring(&mut self, mirroring: Option<Mirroring>) {
        self.machine.set_mirroring(mirroring);
    }

    /// As [`machine::replica::Replica::seal`].
    pub fn seal(&mut self) {
        self.machine.seal();
    }

    /// The batches go out with the next [`Self::write`]. Only their leader epoch changes.
    ///
    /// # Errors
    /// As [`machine::replica::Replica::admit_copies`].
    pub fn admit_copies(
        &mut self,
        copies: Copies,
        deadline_ms: i64,
        token: Token,
    ) -> Result<(), Refusal> {
        if copies.batches.iter().any(|batch| batch.header.is_held()) {
            self.begin_holding()
                .map_err(|error| Refusal::Storage(error.to_string()))?;
        }
        let epoch = self.machine.admit_copies(&copies, deadline_ms, token)?;
        for batch::Batch { header, bytes } in copies.batches {
            self.staged
                .push(batch::place(bytes, header.base_offset, epoch));
            self.staged_records += u64::from(header.record_count.unsigned_abs());
        }
        Ok(())
    }

    /// As [`machine::replica::Replica::admit_aborts`]. The markers go out with the next [`Self::write`].
    pub fn admit_aborts(&mut self, wall_ms: i64) {
        for marker in self.machine.admit_aborts(wall_ms) {
            tracing::warn!(
                partition = %self.partition,
                producer_id = marker.header.producer_id,
                "an open transaction of the mirror's source is aborted"
            );
            self.staged.push(marker.bytes);
            self.staged_records += 1;
        }
    }
}
