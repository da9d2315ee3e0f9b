//! How much is read with a message that memory does not have: more, the more of what was read before has been of use.
//!
//! A backlog is soon read in large pieces. Messages that are asked for in any other order, as a consumer may give them
//! back, cost a bounded amount each, and not a large piece: that would hold up every queue of the same thread.

/// Messages that are read for each one that was asked for since the last read, and bytes.
const MESSAGES_EACH: usize = 16;
const BYTES_EACH: usize = 16 << 10;
const BYTES_MAX: usize = 256 << 10;

#[derive(Default)]
pub struct ReadAhead {
    /// Messages that were there when they were asked for, since the last read.
    hits: usize,
}

/// Of one read, at most. The batch of the first message is read whatever its size.
#[derive(Clone, Copy)]
pub struct Extent {
    pub messages: usize,
    pub bytes: usize,
}

impl Extent {
    /// For who goes through all of a log.
    pub const MAX: Self = Self {
        messages: usize::MAX,
        bytes: BYTES_MAX,
    };
}

impl ReadAhead {
    pub fn hit(&mut self) {
        self.hits += 1;
    }

    /// Whether so much of what was read last was asked for that a backlog seems to be drained.
    pub fn is_of_much_use(&self) -> bool {
        self.hits * BYTES_EACH >= BYTES_MAX
    }

    /// What to read before it is asked for, if anything.
    pub fn more(&mut self) -> Option<Extent> {
        self.is_of_much_use().then(|| self.miss())
    }

    /// What to read now.
    pub fn miss(&mut self) -> Extent {
        let asked = std::mem::take(&mut self.hits) + 1;
        Extent {
            messages: asked.saturating_mul(MESSAGES_EACH),
            bytes: asked.saturating_mul(BYTES_EACH).min(BYTES_MAX),
        }
    }
}
