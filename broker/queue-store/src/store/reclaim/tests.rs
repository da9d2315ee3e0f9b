#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::collections::BTreeMap;
use std::path::Path;

use commitlog::Shutdown;

use super::*;
use crate::store::Config;
use crate::testing::{message, text};

/// A store, and the messages that it must have.
struct Queue {
    store: Store,
    held: BTreeMap<u64, String>,
}

impl Queue {
    /// As after a crash.
    fn open(dir: &Path) -> Self {
        let mut store = Store::new(Config {
            dir: dir.to_owned(),
            opened_after: Shutdown::Unclean,
            cache_bytes_max: 0,
            resources: commitlog::Resources::default(),
        });
        let config = machine::queue::Config::new(machine::queue::Kind::Classic);
        let mut positions = Vec::new();
        store
            .open(&config, |(m, _)| positions.push(m.position))
            .unwrap();
        let body = |at| (at, text(&store.get(at).unwrap().unwrap()));
        let held = positions.into_iter().map(body).collect();
        Self { store, held }
    }

    fn put(&mut self, bytes: usize) -> u64 {
        let position = self.store.next();
        let body = format!("{position} {}", "x".repeat(bytes));
        self.store.put(1, (&message(&body)).into(), true, false);
        self.store.append().unwrap();
        self.held.insert(position, body);
        position
    }

    fn settle(&mut self, position: u64) {
        self.held.remove(&position);
        self.store.settle(position);
        self.store.append().unwrap();
    }

    /// Checks until nothing is left to do. Returns the number of steps.
    fn reclaim(&mut self, mut after_step: impl FnMut(&Self)) -> usize {
        let mut steps = 0;
        while self.store.wants_reclaim() {
            let volume = Volume {
                messages: self.held.len() as u64,
                bytes: self.held.values().map(|body| body.len() as u64).sum(),
            };
            self.store.reclaim(volume).unwrap();
            while let Some(step) = self.store.begin_step().unwrap() {
                let outcome = step.run(&AtomicBool::new(false));
                self.store.finish_step(outcome).unwrap();
                after_step(self);
                steps += 1;
            }
        }
        steps
    }

    fn stored_bytes(&self) -> u64 {
        self.store.log.as_ref().unwrap().size_bytes()
    }
}

#[test]
fn a_drained_queue_empties_its_log_and_goes_on() {
    let dir = tempfile::tempdir().unwrap();
    let mut queue = Queue::open(dir.path());
    let positions: Vec<u64> = (0..50).map(|_| queue.put(10_000)).collect();
    assert_eq!(queue.reclaim(|_| ()), 0);
    positions.into_iter().for_each(|at| queue.settle(at));
    assert_eq!(queue.reclaim(|_| ()), 0);
    assert_eq!(queue.stored_bytes(), 0);
    queue.put(10);
    assert_eq!(Queue::open(dir.path()).held, queue.held);
}

#[test]
fn old_messages_pin_no_later_ones_and_a_crash_after_any_step_brings_no_settled_one_back() {
    let dir = tempfile::tempdir().unwrap();
    let place = dir.path().join("q");
    let mut queue = Queue::open(&place);
    let mut later = Vec::new();
    for _ in 0..3 {
        // Each round fills a segment, and its survivors make a step of their own.
        later.extend((0..23).map(|_| queue.put(1 << 20)));
        for _ in 0..9 {
            queue.put(1 << 20);
        }
    }
    later.into_iter().for_each(|at| queue.settle(at));
    let steps = queue.reclaim(|queue| {
        let copy = tempfile::tempdir().unwrap();
        for file in std::fs::read_dir(&place).unwrap().map(Result::unwrap) {
            std::fs::copy(file.path(), copy.path().join(file.file_name())).unwrap();
        }
        assert!(Queue::open(copy.path()).held == queue.held);
    });
    assert!(steps > 1, "{steps}");
    assert!(queue.stored_bytes() < 28 << 20, "{}", queue.stored_bytes());
}

#[test]
fn a_message_that_is_settled_during_a_step_stays_settled() {
    let dir = tempfile::tempdir().unwrap();
    let mut queue = Queue::open(dir.path());
    let (first, large) = (queue.put(10), queue.put(200_000));
    queue.put(10);
    queue.settle(large);
    while !queue.store.has_pass() {
        queue
            .store
            .reclaim(Volume {
                messages: 2,
                bytes: 24,
            })
            .unwrap();
    }
    let step = queue.store.begin_step().unwrap().unwrap();
    queue.settle(first);
    queue
        .store
        .finish_step(step.run(&AtomicBool::new(false)))
        .unwrap();
    assert!(queue.store.begin_step().unwrap().is_none());
    assert!(queue.stored_bytes() < 1_000);
    assert_eq!(Queue::open(dir.path()).held, queue.held);
}

#[test]
fn a_segment_that_is_removed_from_a_cleaned_log_is_damage_until_the_salvage() {
    let dir = tempfile::tempdir().unwrap();
    let mut queue = Queue::open(dir.path());
    let positions: Vec<u64> = (0..96).map(|_| queue.put(1 << 20)).collect();
    // Cleaning leaves gaps between the segments.
    for at in positions.into_iter().filter(|at| at % 31 >= 9) {
        queue.settle(at);
    }
    assert!(queue.reclaim(|_| ()) > 1);
    queue.store.log = None;
    assert_eq!(Queue::open(dir.path()).held.len(), queue.held.len());

    std::fs::remove_file(dir.path().join(format!("{:020}.log", 31))).unwrap();
    let config = machine::queue::Config::new(machine::queue::Kind::Classic);
    let mut store = Store::new(queue.store.config.clone());
    assert!(store.open(&config, drop).unwrap_err().is_damage());
    let damages = store.salvage(1).unwrap();
    assert_eq!(damages[0].offsets, Offset(31)..Offset(62));
    assert_eq!(Queue::open(dir.path()).held.len(), queue.held.len() - 9);
}
