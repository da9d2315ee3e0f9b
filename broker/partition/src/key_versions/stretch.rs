//! Reads the next batches of a leader's log, from its disk or from the object store.

use bytes::Bytes;
use model::Offset;
use model::batch::txn::Committed;
use model::batch::{self, Batch};

use crate::{Handle, Limit, Read, ReadError};

const READ_BYTES: usize = 1 << 20;

pub(super) struct Stretch {
    /// Delayed batches are not hidden.
    pub(super) batches: Vec<Batch>,
    /// It knows every abort that was decided before the read.
    pub(super) committed: Committed,
}

impl Stretch {
    /// May wait for the disk. Without a batch, compaction has left nothing from `from` on.
    pub(super) fn read(replica: &Handle, from: Offset) -> Result<Self, ReadError> {
        if replica.is_below_local(from) {
            return Self::stored(replica, from);
        }
        let batches = split(replica.0.reader.read(from, READ_BYTES)?)?;
        let mut aborted = Vec::new();
        if let Some(last) = batches
            .iter()
            .rfind(|batch| batch.header.is_transactional())
        {
            let found = replica
                .0
                .aborted
                .overlapping(from..last.header.next_offset());
            aborted = found.map_err(|error| ReadError::Storage(error.to_string()))?;
            // The index drops the entries of deleted records.
            replica.0.reader.read_cached(from, from, 0)?;
        }
        let committed = Committed::new(aborted);
        Ok(Self { batches, committed })
    }

    /// One read of the block has its aborts, and the other its delayed batches.
    fn stored(replica: &Handle, offset: Offset) -> Result<Self, ReadError> {
        let read = |limit| {
            replica.read(Read {
                offset,
                max_bytes: READ_BYTES,
                limit,
                leader_epoch: None,
                last_fetched_epoch: None,
            })
        };
        let stable = read(Limit::LastStable)?;
        let end = stable.next_offset().ok_or(ReadError::Loading)?;
        let mut batches = split(read(Limit::Stored)?.batches)?;
        batches.retain(|batch| batch.header.next_offset() <= end);
        if batches.is_empty() {
            return Err(ReadError::Loading);
        }
        let committed = Committed::new(stable.aborted);
        Ok(Self { batches, committed })
    }
}

fn split(runs: Vec<Bytes>) -> Result<Vec<Batch>, ReadError> {
    let mut batches = Vec::new();
    for run in runs {
        batches.extend(batch::split(run).map_err(|why| ReadError::Storage(why.to_string()))?);
    }
    Ok(batches)
}
