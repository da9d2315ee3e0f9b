//! Messages in memory by position, and what they keep there: each pack counts as a whole until the last of its
//! messages has gone.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use super::pack::{MESSAGES_MAX, Pack, Packed};

/// Runs that are gone, and unused room, that are not worth doing anything about.
const SLACK: usize = 8;

const _: () = assert!(MESSAGES_MAX <= u64::BITS as usize);

#[derive(Default)]
pub struct Cache {
    /// Ascending. Those at either end have messages.
    runs: VecDeque<Run>,
    /// Runs without messages.
    gone: usize,
    bytes: usize,
}

/// Messages of one pack whose positions lie as they do there.
struct Run {
    /// Position of the first that came here, and its index in the pack.
    first: u64,
    index: usize,
    /// Bit n: `first + n` is here.
    here: u64,
    /// For as long as one is.
    pack: Option<Pack>,
}

impl Cache {
    /// Bytes of memory.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Bytes of memory of the packs that have a message from that position on. Visits each of them.
    pub fn bytes_since(&self, from: u64) -> usize {
        let runs = self.runs.iter().rev();
        let runs = runs.take_while(|run| run.first + u64::from(u64::BITS) > from);
        runs.filter(|run| run.last().is_some_and(|last| last >= from))
            .filter_map(|run| run.pack.as_ref().map(Pack::memory_bytes))
            .sum()
    }

    pub fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    /// By how many bytes [`Self::insert`] would make it grow.
    #[inline]
    pub fn cost(&self, position: u64, message: &Packed) -> usize {
        match self.runs.back() {
            Some(last) if last.bit_for(position, message).is_some() => 0,
            _ => message.place().0.memory_bytes(),
        }
    }

    /// `position` is greater than all before.
    #[inline]
    pub fn insert(&mut self, position: u64, message: &Packed) {
        if let Some(last) = self.runs.back_mut()
            && let Some(bit) = last.bit_for(position, message)
        {
            last.here |= bit;
            return;
        }
        let (pack, index) = message.place();
        self.bytes += pack.memory_bytes();
        self.runs.push_back(Run {
            first: position,
            index,
            here: 1,
            pack: Some(pack.clone()),
        });
    }

    #[inline]
    pub fn get(&self, position: u64) -> Option<Packed> {
        self.runs.get(self.run_of(position)?)?.get(position)
    }

    #[inline]
    pub fn has(&self, position: u64) -> bool {
        let run = self.run_of(position).and_then(|at| self.runs.get(at));
        run.is_some_and(|run| run.bit(position) & run.here != 0)
    }

    /// Whether it was here.
    #[inline]
    pub fn remove(&mut self, position: u64) -> bool {
        let Some(run) = self.run_of(position).and_then(|at| self.runs.get_mut(at)) else {
            return false;
        };
        let bit = run.bit(position) & run.here;
        run.here &= !bit;
        if let Some(pack) = run.pack.take_if(|_| run.here == 0) {
            self.bytes -= pack.memory_bytes();
            self.gone += 1;
            self.close_up();
        }
        bit != 0
    }

    #[inline]
    pub fn take(&mut self, position: u64) -> Option<Packed> {
        let message = self.get(position)?;
        self.remove(position);
        Some(message)
    }

    /// The least position.
    pub fn first(&self) -> Option<u64> {
        let run = self.runs.front()?;
        Some(run.first + u64::from(run.here.trailing_zeros()))
    }

    /// The greatest position.
    pub fn last(&self) -> Option<u64> {
        self.runs.back()?.last()
    }

    /// From that position on, in order.
    pub fn since(&self, from: u64) -> impl Iterator<Item = (u64, Packed)> {
        let runs = self.runs.range(self.run_of(from).unwrap_or(0)..);
        runs.flat_map(move |run| {
            let end = run.first + u64::from(u64::BITS - run.here.leading_zeros());
            (run.first.max(from)..end).filter_map(|position| Some((position, run.get(position)?)))
        })
    }

    /// The last that begins at or before that position. What is asked for is mostly the oldest or the newest: the search
    /// goes out from the front in growing steps.
    #[inline]
    fn run_of(&self, position: u64) -> Option<usize> {
        let begins = |at: usize| self.runs.get(at).is_some_and(|run| run.first <= position);
        let last = self.runs.len().checked_sub(1).filter(|_| begins(0))?;
        if begins(last) {
            return Some(last);
        }
        let (mut low, mut high) = (0, 1);
        while begins(high) {
            (low, high) = (high, high * 2);
        }
        while high - low > 1 {
            let middle = low.midpoint(high);
            if begins(middle) {
                low = middle;
            } else {
                high = middle;
            }
        }
        Some(low)
    }

    fn close_up(&mut self) {
        let is_gone = |run: &mut Run| run.pack.is_none();
        while self.runs.pop_front_if(is_gone).is_some() || self.runs.pop_back_if(is_gone).is_some()
        {
            self.gone -= 1;
        }
        if self.gone > SLACK + self.runs.len() / 2 {
            self.runs.retain(|run| run.pack.is_some());
            self.gone = 0;
        }
        if self.runs.capacity() > SLACK + self.runs.len() * 8 {
            self.runs.shrink_to(self.runs.len() * 2);
        }
    }
}

impl Run {
    fn last(&self) -> Option<u64> {
        Some(self.first + u64::from(self.here.checked_ilog2()?))
    }

    /// 0 of a position that it does not reach.
    #[inline]
    fn bit(&self, position: u64) -> u64 {
        let distance = u32::try_from(position.wrapping_sub(self.first));
        distance.map_or(0, |distance| 1_u64.checked_shl(distance).unwrap_or(0))
    }

    /// If that message at that position belongs here.
    #[inline]
    fn bit_for(&self, position: u64, message: &Packed) -> Option<u64> {
        let (pack, index) = message.place();
        let distance = index.checked_sub(self.index)? as u64;
        let belongs = self.pack.as_ref()?.is(pack) && position == self.first + distance;
        belongs.then(|| self.bit(position))
    }

    #[inline]
    fn get(&self, position: u64) -> Option<Packed> {
        let bit = self.bit(position) & self.here;
        let pack = self.pack.as_ref().filter(|_| bit != 0)?;
        Some(pack.get(self.index + bit.trailing_zeros() as usize))
    }
}
