//! What memory has, against a map that has all.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;

use super::Bodies;
use crate::pack::kept_bytes;
use crate::testing::{message, text};

#[test]
fn whatever_comes_goes_and_leaves_the_rest_is_where_it_was() {
    let mut random = 7_u64;
    let mut below = |bound: u64| {
        random ^= random << 13;
        random ^= random >> 7;
        random ^= random << 17;
        random % bound
    };
    let mut bodies = Bodies::default();
    let mut all: BTreeMap<u64, String> = BTreeMap::new();
    let (mut next, mut logged_to) = (0, 0);
    for _ in 0..30_000 {
        match below(10) {
            0..5 => {
                next += 1 + below(3);
                let body = next.to_string();
                bodies.insert(next, &(&message(&body)).into());
                all.insert(next, body);
            }
            5..9 => {
                let from = below(next + 1);
                if let Some(position) = all.range(from..).next().map(|(at, _)| *at) {
                    bodies.remove(position);
                    all.remove(&position);
                }
            }
            _ => {
                // What a snapshot brings to the log.
                let unlogged = bodies.unlogged();
                let expected: Vec<u64> = all.range(logged_to..).map(|(at, _)| *at).collect();
                let found: Vec<u64> = unlogged.iter().map(|(at, _)| *at).collect();
                assert_eq!(found, expected);
                logged_to = next + 1;
                bodies.leave(logged_to, usize::try_from(below(40_000)).unwrap());
            }
        }
        let mut in_memory = 0;
        for (position, body) in &all {
            match bodies.get(*position) {
                Some(message) => {
                    assert_eq!(text(&message), *body);
                    in_memory += 1;
                }
                None => assert!(*position < logged_to, "{position} is in no log"),
            }
        }
        assert_eq!(bodies.len(), in_memory);
        let unlogged = bodies.unlogged();
        let unlogged_bytes = kept_bytes(unlogged.iter().map(|(_, message)| message));
        assert_eq!(bodies.unlogged_bytes(), unlogged_bytes);
        if all.len() > 300 {
            for position in std::mem::take(&mut all).into_keys() {
                bodies.remove(position);
            }
        }
    }
    for position in all.into_keys() {
        bodies.remove(position);
    }
    assert_eq!((bodies.len(), bodies.bytes()), (0, 0));
}
