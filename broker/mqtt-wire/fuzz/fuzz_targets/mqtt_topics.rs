//! Each line adds a filter to the tree or removes it, and is then a topic. The tree finds the filters
//! that `matches` finds.
#![no_main]

use std::collections::BTreeSet;

use mqtt_wire::topic::{Filter, FilterTree, matches};

libfuzzer_sys::fuzz_target!(|text: &str| {
    let (mut tree, mut set) = (FilterTree::new(), BTreeSet::new());
    for line in text.lines().filter(|line| line.len() <= 255) {
        if let Ok(Filter { pattern, .. }) = Filter::parse(line) {
            let removed = set.take(pattern);
            assert_eq!(tree.remove(pattern), removed);
            if removed.is_none() {
                set.insert(pattern);
                tree.get_or_insert_with(pattern, || pattern);
            }
        }
        let mut found = Vec::new();
        tree.for_each_match(line, |pattern| found.push(*pattern));
        found.sort_unstable();
        assert!(
            found
                .iter()
                .eq(set.iter().filter(|pattern| matches(pattern, line)))
        );
        assert_eq!(tree.is_empty(), set.is_empty());
    }
});
