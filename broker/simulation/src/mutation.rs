//! Mistakes that are known to lose or fork a log, planted in the glue between the parts.

/// What is done wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// Readers of committed records read up to the high watermark.
    ReadUndecided,
    /// A leader opens a transaction without asking its coordinator, as before KIP-890.
    SkipVerification,
    /// A broker that starts cuts its logs to the high watermark (before KIP-101).
    TruncateByWatermark,
    /// Appends that ask for all in-sync replicas are answered when the leader has them.
    AckBeforeReplication,
    /// A broker that restarts takes up its place as if it had never been away (before KIP-966).
    KeepPlaceAfterRestart,
    /// The disk says that it has synced and has not.
    SyncNothing,
    /// A leader ignores the report of a new replica until it knows of the move itself.
    IgnoreEarlyReport,
    /// Compaction takes aborted records for committed ones.
    CompactWithAborted,
    /// A leader deletes the records of a slab before its manifest is published.
    DeleteBeforePublication,
    /// A replica changes its role before it knows the partition's tier.
    LeadBeforeTier,
    /// Compaction removes tombstones whatever a replica lacks, and that replica goes on with its old log.
    MissTombstones,
    /// The same, for transaction markers.
    MissMarkers,
    /// A replica does without the producers of its tiered records while the object store is down.
    GiveUpOnProducers,
}

impl Mutation {
    pub const ALL: [Self; 13] = [
        Self::ReadUndecided,
        Self::SkipVerification,
        Self::TruncateByWatermark,
        Self::AckBeforeReplication,
        Self::KeepPlaceAfterRestart,
        Self::SyncNothing,
        Self::IgnoreEarlyReport,
        Self::CompactWithAborted,
        Self::DeleteBeforePublication,
        Self::LeadBeforeTier,
        Self::MissTombstones,
        Self::MissMarkers,
        Self::GiveUpOnProducers,
    ];

    /// Whether `violation` shows this mistake. One rule protects tombstones and markers, and each loss must be noticed.
    pub fn is_shown_by(self, violation: &str) -> bool {
        match self {
            Self::MissTombstones => violation.starts_with("[I17]"),
            Self::MissMarkers => violation.starts_with("[I4]"),
            Self::GiveUpOnProducers => ["[I3]", "[I6]"]
                .iter()
                .any(|name| violation.starts_with(name)),
            _ => true,
        }
    }

    pub(crate) fn ignores_purges(self) -> bool {
        matches!(self, Self::MissTombstones | Self::MissMarkers)
    }
}
