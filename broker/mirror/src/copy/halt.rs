//! The reasons for which a partition leaves its fetcher.

use std::ops::Range;

use kafka_wire::{ApiKey, ErrorCode};
use machine::metadata::link::{Cause, Stop};
use model::Offset;

use crate::client::Error;

const WAY_OUT: &str =
    "Fail the topic over to keep its records, or resync it to discard them and copy it again.";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Trouble {
    /// The partition is tried again. The text says why it is not being copied.
    Passing(String),
    /// The source has no such offset. The next check of the position finds out why.
    OutOfRange,
    /// The batch may have been damaged on its way, so only repeated damage stops the mirror.
    Damaged(String),
    Halt(Halt),
}

/// A fact about the source that stops the mirror.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Halt {
    /// The source has lost these offsets, which the mirror has.
    Truncated(Range<Offset>),
    /// The source has other records at this offset.
    Differs(Offset),
    Recreated,
    OtherCluster,
    /// The source has deleted these offsets, which the mirror lacks.
    Overtaken(Range<Offset>),
    /// The mirror has missed the end of the transaction that begins at this offset.
    MarkerMissed(Offset),
    Invalid(String),
}

impl Trouble {
    pub(super) fn passing(why: impl ToString) -> Self {
        Self::Passing(why.to_string())
    }

    /// Checks the error code that the source has given for one partition.
    pub(super) fn check(api: ApiKey, code: i16) -> Result<(), Self> {
        match ErrorCode::from_code(code) {
            Some(ErrorCode::None) => Ok(()),
            Some(ErrorCode::OffsetOutOfRange) => Err(Self::OutOfRange),
            _ => Err(Self::passing(Error::Refused { api, code })),
        }
    }

    pub(super) fn describe(&self, subject: &str) -> String {
        match self {
            Self::Passing(why) | Self::Damaged(why) => why.clone(),
            Self::OutOfRange => {
                "the source does not have the offset at which the mirror goes on".to_owned()
            }
            Self::Halt(halt) => halt.stop(subject).message.to_string(),
        }
    }
}

impl From<Halt> for Trouble {
    fn from(halt: Halt) -> Self {
        Self::Halt(halt)
    }
}

impl Halt {
    /// `subject` names the partition.
    pub(super) fn stop(&self, subject: &str) -> Stop {
        let (cause, fact) = match self {
            Self::Truncated(lost) => (
                Cause::Diverged,
                format!("the source has truncated its log, and lost {} that the mirror has", offsets(lost)),
            ),
            Self::Differs(offset) => (
                Cause::Diverged,
                format!("the source has other records than the mirror at offset {offset}, after a truncation or because its topic was created again"),
            ),
            Self::Recreated => (
                Cause::Recreated,
                "the source's topic was deleted and created again".to_owned(),
            ),
            Self::OtherCluster => (
                Cause::OtherCluster,
                "the link's address leads to another cluster than the one that the mirror was copied from".to_owned(),
            ),
            Self::Overtaken(missed) => (
                Cause::Overtaken,
                format!("the source has deleted {} before the link copied them", offsets(missed)),
            ),
            Self::MarkerMissed(offset) => (
                Cause::Overtaken,
                format!("the source's compaction has removed the end of the transaction from offset {offset} before the link copied it"),
            ),
            Self::Invalid(why) => (Cause::InvalidBatch, why.clone()),
        };
        let message = format!("Partition {subject}: {fact}. {WAY_OUT}").into();
        Stop { cause, message }
    }
}

pub(super) fn offsets(range: &Range<Offset>) -> String {
    format!(
        "offsets {} to {}",
        range.start,
        range.end.0.saturating_sub(1)
    )
}
