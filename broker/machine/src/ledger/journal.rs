//! Outcomes that the journal topic may not have yet. Each one has its offset there from the start.

use std::sync::Arc;

use imbl::Vector;
use serde::{Deserialize, Serialize};

use super::Event;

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
    pub unwritten: Vector<Arc<Note>>,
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

    fn bytes(&self) -> u64 {
        let texts = [&self.event.source, &self.event.id, &self.event.place]
            .into_iter()
            .chain(&self.result);
        (NOTE_BYTES + texts.map(String::len).sum::<usize>()) as u64
    }
}

impl Journal {
    pub fn add(&mut self, note: Note) {
        if let Some(count) = self.counts.get_mut(note.outcome as usize) {
            *count += 1;
        }
        if self.bytes >= 2 * BYTES_MAX {
            self.dropped += 1;
            return;
        }
        self.bytes += note.bytes();
        self.unwritten.push_back(Arc::new(note));
    }

    /// The offset of the next note.
    pub fn end(&self) -> u64 {
        self.start + self.unwritten.len() as u64
    }

    /// The topic has every note below `end`.
    pub fn written(&mut self, end: u64) {
        while self.start < end
            && let Some(note) = self.unwritten.pop_front()
        {
            self.start += 1;
            self.bytes -= note.bytes();
        }
    }

    pub fn is_full(&self) -> bool {
        self.bytes >= BYTES_MAX
    }
}
