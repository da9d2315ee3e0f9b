//! A consumer with link credit, as a front keeps it.

use super::run::Run;
use crate::{Ask, Consumer, Session};

#[derive(Default)]
pub(super) struct Link {
    count: u64,
    limit: u64,
    /// The highest limit so far.
    highest: u64,
    /// Its last grant has asked for an answer, which has not come.
    pub(super) is_asking: bool,
}

impl Link {
    /// Raises or lowers the limit. Once nothing goes wrong any more, it only replaces credit that is used up.
    pub(super) fn grant(&mut self, run: &Run, session: &mut Session, consumer: Consumer) {
        let (credit, ask) = if run.is_rough() {
            let asks = [Ask::Nothing, Ask::Echo, Ask::Drain];
            (run.between(0, 6), asks[run.index(asks.len())])
        } else if self.is_asking || self.count < self.limit {
            return;
        } else {
            (20, Ask::Nothing)
        };
        self.limit = self.count + credit;
        self.highest = self.highest.max(self.limit);
        self.is_asking = ask != Ask::Nothing;
        run.note(|| format!("{consumer:?} may count to {}, {ask:?}", self.limit));
        session.grant(consumer, self.limit, ask);
    }

    pub(super) fn delivered(&mut self, count: usize) -> Result<(), String> {
        self.count += count as u64;
        self.check()
    }

    pub(super) fn answered(&mut self, count: u64, drained: bool) -> Result<(), String> {
        if count < self.count || (count > self.count && !drained) {
            return Err(format!("has counted {}, and hears {count}", self.count));
        }
        (self.count, self.is_asking) = (count, false);
        self.check()
    }

    fn check(&self) -> Result<(), String> {
        if self.count > self.highest {
            return Err(format!(
                "counts {}, and has granted {}",
                self.count, self.highest
            ));
        }
        Ok(())
    }
}
