//! Loads a machine from the log of its partition.

use model::batch::txn::Marker;
use model::{Offset, batch};

use super::Machine;
use super::journal::{Journal, ReadFailed};

/// Reads everything, also uncommitted records. An earlier leader wrote those and this one will commit them, so the caller
/// waits for the commit before it serves.
pub(super) fn load<M: Machine>(
    journal: &impl Journal,
    mut machine: M,
) -> Result<(M, Offset), ReadFailed> {
    let end = journal.end();
    let mut at = journal.start();
    while at < end {
        let runs = journal.read(at)?;
        if runs.is_empty() {
            break;
        }
        let before = at;
        for run in runs {
            let batches = batch::split(run).map_err(|e| ReadFailed(e.to_string()))?;
            for batch in batches {
                at = batch.header.next_offset();
                take_in(&mut machine, &batch);
            }
        }
        if at <= before {
            return Err(ReadFailed(format!("no progress at offset {before}")));
        }
    }
    Ok((machine, end))
}

/// One bad record loses one key, not the partition.
fn take_in<M: Machine>(machine: &mut M, batch: &batch::Batch) {
    let (header, topic) = (&batch.header, M::TOPIC);
    if header.is_control() {
        if let Some(marker) = Marker::of(batch) {
            machine.load_marker(marker, header.max_timestamp);
        }
        return;
    }
    let transaction = header.is_transactional().then(|| header.producer());
    for record in batch.records() {
        let record = match record {
            Ok(record) => record,
            Err(error) => {
                tracing::error!(topic, offset = %header.base_offset, %error, "a coordinator's batch is unreadable");
                return;
            }
        };
        if let Err(error) = machine.load(&record, transaction) {
            tracing::error!(topic, offset = %record.offset, %error, "a coordinator's record is unreadable");
        }
    }
}
