//! An ordered map for numbers that mostly come in ascending order and go in the same: positions of messages,
//! delivery tags, sequence numbers of publishes.
//!
//! Those cost a step at either end of a ring. What goes out of turn leaves a hole, what comes out of
//! turn goes to a tree beside the ring, so no order that a client chooses costs more than a logarithm, amortised.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};

/// Holes, and unused room, that are not worth doing anything about.
const SLACK: usize = 16;
/// Unused room that is left until the ring is empty.
const BURST: usize = 512;

/// Values by number. Memory is proportional to what it holds now.
#[derive(Clone, Debug)]
pub struct Ring<T> {
    /// Ascending. Neither end is a hole.
    slots: VecDeque<(u64, Option<T>)>,
    holes: usize,
    /// What came when a greater number had, and has no slot.
    late: BTreeMap<u64, T>,
}

impl<T> Ring<T> {
    pub fn len(&self) -> usize {
        self.slots.len() - self.holes + self.late.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn get(&self, number: u64) -> Option<&T> {
        match self.index(number) {
            Some(index) => self.slots[index].1.as_ref(),
            None => self.late.get(&number),
        }
    }

    /// Replaces what is there under that number.
    #[inline]
    pub fn insert(&mut self, number: u64, value: T) {
        if self.slots.back().is_none_or(|(last, _)| *last < number) {
            if !self.late.is_empty() {
                self.late.remove(&number);
            }
            self.slots.push_back((number, Some(value)));
        } else if let Some(index) = self.index(number) {
            let before = self.slots[index].1.replace(value);
            self.holes -= usize::from(before.is_none());
        } else {
            self.late.insert(number, value);
        }
    }

    #[inline]
    pub fn remove(&mut self, number: u64) -> Option<T> {
        if self.holes == 0
            && let Some((_, value)) = self.slots.pop_front_if(|(first, _)| *first == number)
        {
            self.give_back_room();
            return value;
        }
        self.remove_out_of_turn(number)
    }

    fn remove_out_of_turn(&mut self, number: u64) -> Option<T> {
        let Some(index) = self.index(number) else {
            return self.late.remove(&number);
        };
        let value = self.slots[index].1.take()?;
        self.holes += 1;
        self.close_up();
        Some(value)
    }

    /// The least number.
    pub fn first(&self) -> Option<u64> {
        self.numbers().next()
    }

    /// In ascending order.
    pub fn iter(&self) -> impl Iterator<Item = (u64, &T)> {
        let slots = self.slots.iter();
        let slots = slots.filter_map(|(number, value)| Some((*number, value.as_ref()?)));
        let late = self.late.iter().map(|(number, value)| (*number, value));
        let (mut slots, mut late) = (slots.peekable(), late.peekable());
        std::iter::from_fn(move || {
            let next = slots.peek().map(|(number, _)| *number);
            let earlier = late.next_if(|(number, _)| next.is_none_or(|next| *number < next));
            earlier.or_else(|| slots.next())
        })
    }

    /// In ascending order.
    pub fn numbers(&self) -> impl Iterator<Item = u64> {
        self.iter().map(|(number, _)| number)
    }

    /// In the order of their numbers.
    pub fn values(&self) -> impl Iterator<Item = &T> {
        self.iter().map(|(_, value)| value)
    }

    /// In no particular order.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        let slots = self.slots.iter_mut();
        let slots = slots.filter_map(|(_, value)| value.as_mut());
        slots.chain(self.late.values_mut())
    }

    /// Of the slot of that number, which may be a hole.
    fn index(&self, number: u64) -> Option<usize> {
        let distance = number.checked_sub(self.slots.front()?.0)?;
        let guess = usize::try_from(distance).unwrap_or(usize::MAX);
        if self.slots.get(guess).is_some_and(|(at, _)| *at == number) {
            return Some(guess);
        }
        self.slots.binary_search_by_key(&number, |(at, _)| *at).ok()
    }

    fn close_up(&mut self) {
        let is_hole = |(_, value): &mut (u64, Option<T>)| value.is_none();
        while self.slots.pop_front_if(is_hole).is_some()
            || self.slots.pop_back_if(is_hole).is_some()
        {
            self.holes -= 1;
        }
        if self.holes > SLACK + self.slots.len() / 2 {
            self.slots.retain(|(_, value)| value.is_some());
            self.holes = 0;
        }
        self.give_back_room();
    }

    /// A ring that fills and empties over and over is not made smaller step by step each time.
    #[inline]
    fn give_back_room(&mut self) {
        let slack = if self.slots.is_empty() { SLACK } else { BURST };
        if self.slots.capacity() > slack + self.slots.len() * 8 {
            self.slots.shrink_to(self.slots.len() * 2);
        }
    }
}

impl<T> Default for Ring<T> {
    fn default() -> Self {
        Self {
            slots: VecDeque::new(),
            holes: 0,
            late: BTreeMap::new(),
        }
    }
}

/// By what they hold, however it came.
impl<T: PartialEq> PartialEq for Ring<T> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<T> Extend<(u64, T)> for Ring<T> {
    fn extend<I: IntoIterator<Item = (u64, T)>>(&mut self, entries: I) {
        for (number, value) in entries {
            self.insert(number, value);
        }
    }
}
