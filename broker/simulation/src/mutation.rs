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
}

impl Mutation {
    pub const ALL: [Self; 10] = [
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
    ];
}
