//! What must hold of a group at all times: the twelve invariants that openraft's own simulation checks. The first four
//! are those of Ongaro, "Consensus", figure 3.2.

/// Judged by the [`Ledger`](super::ledger::Ledger) from what machines are told, by the
/// [`Referee`](super::referee::Referee) from what members say of themselves, or by both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rule {
    /// A term has one leader at most.
    ElectionSafety,
    /// Logs that agree on an entry agree on all before it.
    LogMatching,
    /// A leader has all that was committed before its term.
    LeaderCompleteness,
    /// Machines that have applied as much are equal.
    StateMachineSafety,
    /// What a leader commits is in the logs of a majority; while the voters change, of both.
    CommittedOnQuorum,
    /// A committed index keeps its term.
    CommittedImmutable,
    /// Purged, snapshot, applied, committed, last: none is beyond the next.
    StateOrdering,
    /// Also over a restart.
    MonotonicTerm,
    /// Within a life: it is not written down.
    MonotonicCommitted,
    /// Within a life: the next begins at its snapshot.
    MonotonicApplied,
    /// A vote is neither taken back nor given twice in a term, also over a restart.
    MonotonicVote,
    /// A machine loses nothing that it has applied, not to a snapshot either.
    MonotonicState,
}
