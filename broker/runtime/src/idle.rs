//! The rule for the memory of an idle connection.
//!
//! A buffer of bytes exists only while it has contents. An empty list keeps at most [`LIST_BYTES_MAX`].
//! A busy connection therefore allocates for each batch, and a lone message finds its lists in place.

mod boxed_map;

use std::collections::VecDeque;

pub use boxed_map::BoxedMap;

/// The room that an empty list of a connection may keep.
pub const LIST_BYTES_MAX: usize = 1 << 10;

/// Frees an empty list that a burst has grown. The caller has just taken entries from it.
#[inline]
pub fn release<T>(list: &mut VecDeque<T>) {
    if list.is_empty() && list.capacity() > LIST_BYTES_MAX / size_of::<T>().max(1) {
        *list = VecDeque::new();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_large_empty_list_is_freed() {
        for (capacity, len, is_kept) in [(4, 0, true), (1_000, 1, true), (1_000, 0, false)] {
            let mut list = VecDeque::<u64>::with_capacity(capacity);
            list.extend(0..len);
            release(&mut list);
            assert_eq!(list.capacity() > 0, is_kept, "{len} of {capacity}");
        }
    }
}
