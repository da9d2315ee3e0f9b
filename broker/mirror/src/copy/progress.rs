//! The answers of a mirror's leader to the controller.

use api::admin::LinkFinding;
use broker_partition::mirror::MirrorState;
use model::{Epoch, Offset, TopicPartition};
use serde::{Deserialize, Serialize};

/// One partition of a mirror, as its leader has it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionProgress {
    pub partition: TopicPartition,
    pub leader_epoch: Epoch,
    /// The mirror's phase epoch that the replica obeys.
    pub phase_epoch: u32,
    pub log_start: Offset,
    /// The position in the source. It is also the source's end when the source has deleted all its records.
    pub log_end: Offset,
    /// The in-sync replicas have every record of the source below this offset.
    pub high_watermark: Offset,
    pub last_stable: Offset,
    /// The source's high watermark in the last fetch. It includes the delayed records of a Millrace source.
    pub source_end: Option<Offset>,
    /// The oldest open transactions, 100 at most.
    pub open_transactions: Vec<Transaction>,
    /// The ids of the producers whose transactions a fail-over has aborted, 100 at most.
    pub aborted_producers: Vec<i64>,
    pub forwards_in_flight: usize,
    /// The leader takes no further batch of the source in this phase, and no replica that could follow it has one.
    pub is_sealed: bool,
    /// Warnings: `Converted` for old formats, `HiddenRecords` for delayed records that the source does not give out, and
    /// `NotCopying` with the last error while the partition is being retried.
    pub notes: Vec<LinkFinding>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transaction {
    pub producer_id: i64,
    pub first_offset: Offset,
}

/// The comparison of one partition with its source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verified {
    /// The batches that both sides have.
    pub batches: u64,
    /// A difference is blocking, and so is a side that could not be read.
    pub findings: Vec<LinkFinding>,
}

impl PartitionProgress {
    pub(super) fn of(partition: TopicPartition, state: MirrorState) -> Self {
        let open = state.open.iter().map(|open| Transaction {
            producer_id: open.producer.id,
            first_offset: open.first_offset,
        });
        Self {
            partition,
            leader_epoch: state.leader_epoch,
            phase_epoch: state.mirroring.phase_epoch,
            log_start: state.log_start,
            log_end: state.log_end,
            high_watermark: state.high_watermark,
            last_stable: state.last_stable_offset,
            open_transactions: open.collect(),
            aborted_producers: state.aborted,
            is_sealed: state.is_end_final,
            ..Self::default()
        }
    }

    /// Whether `log_end` is final in the phase of this epoch, and may become the offset of promotion.
    pub fn is_settled(&self, phase_epoch: u32) -> bool {
        self.phase_epoch == phase_epoch
            && self.is_sealed
            && self.high_watermark == self.log_end
            && self.open_transactions.is_empty()
            && self.forwards_in_flight == 0
    }
}
