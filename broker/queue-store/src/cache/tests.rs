#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;

use super::*;
use crate::pack::Packer;
use crate::testing::{message, text};

fn pack_of(count: u64, first: u64) -> Pack {
    let mut packer = Packer::default();
    for number in first..first + count {
        packer.push(&message(&number.to_string()));
    }
    packer.seal().unwrap()
}

#[test]
fn a_pack_counts_as_a_whole_until_its_last_message_has_gone() {
    let (mut cache, pack) = (Cache::default(), pack_of(64, 0));
    for (position, message) in (10..).zip(pack.iter()) {
        let cost = if position == 10 {
            pack.memory_bytes()
        } else {
            0
        };
        assert_eq!(cache.cost(position, &message), cost);
        cache.insert(position, &message);
    }
    for position in 10..73 {
        assert!(cache.remove(position) && !cache.remove(position));
        assert_eq!(cache.bytes(), pack.memory_bytes());
    }
    assert!(!cache.remove(74) && cache.remove(73));
    assert_eq!((cache.bytes(), cache.is_empty()), (0, true));
}

#[test]
fn it_has_what_a_map_has_whatever_is_left_out_and_goes() {
    let mut random = 7_u64;
    let mut below = |bound: u64| {
        random ^= random << 13;
        random ^= random >> 7;
        random ^= random << 17;
        random % bound
    };
    let (mut cache, mut all, mut next) = (Cache::default(), BTreeMap::new(), 0);
    for round in 0..600 {
        for message in pack_of(1 + below(64), round * 100).iter() {
            next += u64::from(below(30) == 0) * below(100);
            if below(10) > 0 {
                cache.insert(next, &message);
                all.insert(next, text(&message));
            }
            next += 1;
        }
        for _ in 0..below(3) {
            let from = below(next);
            for position in from..from + below(150) {
                let taken = cache.take(position).map(|message| text(&message));
                assert_eq!(taken, all.remove(&position));
            }
        }
        let from = next.saturating_sub(below(500));
        let since = cache.since(from).map(|(at, message)| (at, text(&message)));
        assert!(since.eq(all.range(from..).map(|(at, text)| (*at, text.clone()))));
        assert_eq!(cache.first(), all.keys().next().copied());
        assert_eq!(cache.last(), all.keys().next_back().copied());
    }
    assert!(all.into_keys().all(|position| cache.remove(position)));
    assert_eq!((cache.bytes(), cache.runs.len()), (0, 0));
}
