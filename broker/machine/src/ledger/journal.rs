//! Outcomes that the journal topic may not have yet. Each one has its offset there from the start.

use serde::{Deserialize, Serialize};

use super::{Event, Notes, Texts};

/// With this backlog the ledger takes no event. Acknowledgements still add notes, up to twice as much.
const BYTES_MAX: u64 = 32 << 20;
const NOTE_BYTES: usize = 200;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Outcome {
    Recorded,
    Suppressed,
    UpdateRequired,
    Rejected,
    Uncertain,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Note {
    pub outcome: Outcome,
    pub reason: Option<String>,
    pub event: Event,
    pub at_ms: i64,
    /// JSON from a confirmation, or the remark of an administrator.
    pub result: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Journal {
    /// The offset of the first unwritten note.
    pub start: u64,
    pub unwritten: Notes,
    bytes: u64,
    /// All outcomes so far, in the order of [`Outcome::ALL`].
    pub counts: [u64; 5],
    /// Notes that found no room.
    pub dropped: u64,
}

impl Outcome {
    pub const ALL: [Self; 5] = [
        Self::Recorded,
        Self::Suppressed,
        Self::UpdateRequired,
        Self::Rejected,
        Self::Uncertain,
    ];

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Recorded => "effect-recorded",
            Self::Suppressed => "duplicate-or-replay-suppressed",
            Self::UpdateRequired => "contract-update-required",
            Self::Rejected => "rejected",
            Self::Uncertain => "uncertain",
        }
    }
}

impl Note {
    pub fn new(outcome: Outcome, event: &Event, at_ms: i64) -> Self {
        Self::of_owned(outcome, event.clone(), at_ms)
    }

    pub(super) fn of_owned(outcome: Outcome, event: Event, at_ms: i64) -> Self {
        Self {
            outcome,
            reason: None,
            event,
            at_ms,
            result: None,
        }
    }

    #[must_use]
    pub fn because(self, reason: Option<&str>) -> Self {
        Self {
            reason: reason.map(str::to_owned),
            ..self
        }
    }
}

impl Journal {
    pub fn add(&mut self, note: Note) {
        self.add_with_texts(&note, note.event.texts());
    }

    /// `texts` stand for those of the note's event.
    pub(super) fn add_with_texts(&mut self, note: &Note, texts: Texts<'_>) {
        if let Some(count) = self.counts.get_mut(note.outcome as usize) {
            *count += 1;
        }
        if self.bytes >= 2 * BYTES_MAX {
            self.dropped += 1;
            return;
        }
        self.bytes += (NOTE_BYTES + self.unwritten.push(note, texts)) as u64;
    }

    /// The offset of the next note.
    pub fn end(&self) -> u64 {
        self.start + self.unwritten.len() as u64
    }

    /// The topic has every note below `end`.
    pub fn written(&mut self, end: u64) {
        while self.start < end
            && let Some(bytes) = self.unwritten.pop_front()
        {
            self.start += 1;
            self.bytes -= (NOTE_BYTES + bytes) as u64;
        }
    }

    pub fn is_full(&self) -> bool {
        self.bytes >= BYTES_MAX
    }
}
