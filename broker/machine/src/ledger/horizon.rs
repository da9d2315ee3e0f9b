//! Which receipts still count. Receipts are numbered in order, so forgetting the oldest only moves a number.

use imbl::Vector;
use serde::{Deserialize, Serialize};

use super::Terms;

/// Spans into which `keep` and `maxReceipts` are divided. A receipt outlives its `keep` by one span at most.
const SPANS: u32 = 1_024;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Horizon {
    /// The number of the oldest receipt that counts.
    pub first: u64,
    next: u64,
    pub began_ms: i64,
    /// No forgotten receipt is newer.
    pub forgotten_ms: Option<i64>,
    spans: Vector<Span>,
}

/// Consecutive receipts that expire together.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct Span {
    start: u64,
    end: u64,
    first_ms: i64,
    last_ms: i64,
}

impl Horizon {
    pub(super) fn new(now_ms: i64) -> Self {
        Self {
            first: 0,
            next: 0,
            began_ms: now_ms,
            forgotten_ms: None,
            spans: Vector::new(),
        }
    }

    pub fn receipts(&self) -> u64 {
        self.next - self.first
    }

    /// The number of a new receipt.
    pub(super) fn add(&mut self, now_ms: i64, terms: &Terms) -> u64 {
        let number = self.next;
        self.next += 1;
        let has_room = |span: &&mut Span| {
            now_ms - span.first_ms <= terms.keep_ms / i64::from(SPANS)
                && span.end - span.start <= terms.receipts_max / u64::from(SPANS)
        };
        match self.spans.back_mut().filter(has_room) {
            Some(span) => (span.end, span.last_ms) = (self.next, now_ms),
            None => self.spans.push_back(Span {
                start: number,
                end: self.next,
                first_ms: now_ms,
                last_ms: now_ms,
            }),
        }
        if !terms.is_external {
            self.forget_below(self.next.saturating_sub(terms.receipts_max));
        }
        number
    }

    pub(super) fn expire(&mut self, upto_ms: i64) {
        while let Some(span) = self.spans.front().filter(|span| span.last_ms <= upto_ms) {
            self.forget_below(span.end);
        }
    }

    /// The time of the newest receipt of those that expire next.
    pub(super) fn oldest_ms(&self) -> Option<i64> {
        self.spans.front().map(|span| span.last_ms)
    }

    fn forget_below(&mut self, number: u64) {
        while self.first < number
            && let Some(span) = self.spans.front().copied()
        {
            self.forgotten_ms = Some(span.last_ms);
            self.first = span.end.min(number);
            if self.first == span.end {
                self.spans.pop_front();
            }
        }
    }
}
