//! A caller's own check of the records of a batch, run where the batch is inflated anyway.

use std::sync::Arc;

pub trait Inspect: Send + Sync {
    /// Whether its work grows with the size of the records. A large batch is then checked beside the runtime.
    fn reads_payloads(&self) -> bool;

    /// `payload` holds well-formed, uncompressed records.
    fn inspect(&self, payload: &[u8]) -> Result<(), Objection>;

    /// The payload to store in place of one whose records have AMQP envelopes. `None` keeps it.
    fn revise_envelopes(&self, payload: &[u8]) -> Option<Vec<u8>>;

    /// A record was refused by the version of its key.
    fn count_stale(&self) {}
}

pub(super) type Inspector = Option<Arc<dyn Inspect>>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Objection {
    Records(Vec<RecordFault>),
    /// This broker cannot judge the batch now. The producer is told to try again.
    Unsure,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordFault {
    /// Counts from 0 inside the batch.
    pub index: i32,
    pub reason: String,
}

impl RecordFault {
    /// Records of one batch that are named.
    pub const MAX: usize = 100;

    /// For clients that show one message for the whole batch.
    pub(super) fn summary(faults: &[Self]) -> String {
        let first = faults
            .first()
            .map(|fault| format!("record {}: {}", fault.index, fault.reason));
        first.unwrap_or_default()
    }
}
