//! Joins the pages of a list. A registry may cut a list off without a sign, and may ignore `offset`.

use std::collections::BTreeSet;

pub(super) struct Pages<T> {
    pub(super) items: BTreeSet<T>,
    /// The items of all pages, with repeats.
    received: usize,
    first: Option<T>,
    /// The registry has shown that nothing follows.
    pub(super) has_seen_end: bool,
}

impl<T: Clone + Ord> Pages<T> {
    pub(super) fn new(first_page: Vec<T>) -> Self {
        Self {
            received: first_page.len(),
            first: first_page.first().cloned(),
            has_seen_end: first_page.is_empty(),
            items: first_page.into_iter().collect(),
        }
    }

    /// The `offset` of the next page.
    pub(super) fn offset(&self) -> usize {
        self.received
    }

    /// Returns whether a further page may bring more.
    pub(super) fn add(&mut self, page: Vec<T>) -> bool {
        let ignores_offset = self
            .first
            .as_ref()
            .is_some_and(|first| page.contains(first));
        let known = self.items.len();
        self.received += page.len();
        self.items.extend(page);
        self.has_seen_end = !ignores_offset && self.items.len() == known;
        !ignores_offset && !self.has_seen_end
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joined(page_at: impl Fn(usize) -> Vec<usize>) -> (usize, bool) {
        let mut pages = Pages::new(page_at(0));
        while pages.add(page_at(pages.offset())) {}
        (pages.items.len(), pages.has_seen_end)
    }

    #[test]
    fn pages_are_read_until_one_brings_nothing_new() {
        for count in [0, 9, 10, 25] {
            let page = |offset| (0..count).skip(offset).take(10).collect();
            assert_eq!(joined(page), (count, true));
        }
        // Apicurio drops artifacts of other types after it has cut the page.
        let filtered = |offset| {
            (0..25)
                .skip(offset)
                .take(10)
                .filter(|n| n % 5 != 0)
                .collect()
        };
        assert_eq!(joined(filtered), (20, true));
    }

    #[test]
    fn a_registry_that_ignores_the_offset_shows_no_end_even_while_it_grows() {
        assert_eq!(joined(|_| (0..10).collect()), (10, false));
        assert_eq!(joined(|offset| (0..10 + offset).collect()), (20, false));
    }
}
