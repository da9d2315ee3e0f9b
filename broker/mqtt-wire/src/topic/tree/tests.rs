use std::collections::BTreeSet;

use super::*;
use crate::hostile::Random;
use crate::topic::{Filter, matches};

fn path(random: &mut Random) -> String {
    const LEVELS: [&str; 6] = ["a", "b", "", "$a", "+", "#"];
    let levels: Vec<_> = (0..=random.below(4))
        .map(|_| LEVELS[random.below(LEVELS.len())])
        .collect();
    levels.join("/")
}

fn descendants<T>(node: &Node<T>) -> usize {
    match &node.children {
        Children::None => 0,
        Children::One(only) => 1 + descendants(&only.1),
        Children::Many(all) => all.values().map(|child| 1 + descendants(child)).sum(),
    }
}

#[test]
fn the_tree_agrees_with_a_set_and_has_no_spare_node() {
    let (mut random, mut matched) = (Random(7), 0);
    for _ in 0..100 {
        let (mut tree, mut set) = (FilterTree::new(), BTreeSet::new());
        for _ in 0..100 {
            let mut pattern = path(&mut random);
            if random.below(2) == 0 && Filter::parse(&pattern).is_ok() {
                assert_eq!(
                    *tree.get_or_insert_with(&pattern, || pattern.clone()),
                    pattern
                );
                set.insert(pattern);
            } else {
                if let Some(present) = set.iter().nth(random.below(40)) {
                    pattern.clone_from(present);
                }
                assert_eq!(tree.get(&pattern), set.get(&pattern));
                assert_eq!(tree.get_mut(&pattern).as_deref(), set.get(&pattern));
                assert_eq!(tree.remove(&pattern), set.take(&pattern));
            }
            let (topic, mut found) = (path(&mut random), Vec::new());
            tree.for_each_match(&topic, |pattern| found.push(pattern));
            found.sort();
            let expected: Vec<_> = set
                .iter()
                .filter(|pattern| matches(pattern, &topic))
                .collect();
            assert_eq!(found, expected, "{topic}");
            matched += found.len();
            assert_eq!(tree.is_empty(), set.is_empty());
        }
        let prefixes: BTreeSet<_> = set
            .iter()
            .flat_map(|pattern| {
                let ends = pattern.match_indices('/').map(|(at, _)| at);
                ends.chain([pattern.len()]).map(|end| &pattern[..end])
            })
            .collect();
        assert_eq!(descendants(&tree.root), prefixes.len());
        for pattern in &set {
            assert_eq!(tree.remove(pattern).as_ref(), Some(pattern));
        }
        assert!(tree.is_empty());
    }
    assert!(matched > 5_000, "{matched}");
}

#[test]
fn the_longest_filter_needs_no_deep_stack() {
    let (deep, mut tree, mut sum) = ("/".repeat(65_535), FilterTree::new(), 0);
    tree.get_or_insert_with(&deep, || 1);
    tree.get_or_insert_with(&format!("{}#", &deep[1..]), || 2);
    tree.for_each_match(&deep, |value| sum += value);
    assert_eq!(sum, 3);
    assert_eq!(tree.remove(&deep), Some(1));
}
