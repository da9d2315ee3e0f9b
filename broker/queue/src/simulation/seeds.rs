//! Seeds of the simulation. `SEEDS=n` runs that many, `SEED=n` that one (or from there on), with `TRACE=1` telling
//! what happens.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use super::{Mutation, Outcome, run};

/// Run by default. `e2e/test all` runs more on an optimised build.
const SEEDS: u64 = 150;
/// Within so many seeds each planted mistake has to show itself.
const SEEDS_TO_FIND: u64 = 400;

fn number(variable: &str) -> Option<u64> {
    let value = std::env::var(variable).ok()?;
    let number = value.parse();
    Some(number.unwrap_or_else(|_| panic!("{variable}={value} is no number")))
}

/// Runs `seeds` on every processor and gives each outcome to `with`, which says whether to go on.
fn each(
    seeds: std::ops::Range<u64>,
    mutation: Option<Mutation>,
    trace: bool,
    with: impl Fn(u64, Outcome) -> bool + Sync,
) {
    let next = AtomicU64::new(seeds.start);
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let work = || {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= seeds.end {
                return;
            }
            let outcome = std::panic::catch_unwind(|| run(seed, mutation, trace));
            let outcome = outcome.unwrap_or_else(|_| Outcome {
                trace: 0,
                events: 0,
                counts: BTreeMap::new(),
                violation: Some("it panicked".into()),
            });
            if !with(seed, outcome) {
                next.store(seeds.end, Ordering::Relaxed);
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(work);
        }
    });
}

#[test]
fn no_seed_breaks_a_promise() {
    let first = number("SEED");
    let several = if first.is_some() { 1 } else { SEEDS };
    let count = number("SEEDS").unwrap_or(several);
    let trace = std::env::var("TRACE").is_ok();
    let from = first.unwrap_or(0);
    let totals = Mutex::new(BTreeMap::new());
    let broken = Mutex::new(Vec::new());
    each(from..from + count, None, trace, |seed, outcome| {
        if let Some(violation) = outcome.violation {
            let mut broken = broken.lock();
            broken.push(format!(
                "seed {seed}: {violation}\n  SEED={seed} TRACE=1 cargo test -p broker-queue --lib no_seed -- --nocapture"
            ));
            return broken.len() < 5;
        }
        let mut totals = totals.lock();
        *totals.entry("events").or_insert(0) += outcome.events;
        for (what, times) in outcome.counts {
            *totals.entry(what).or_insert(0) += times;
        }
        true
    });
    let broken = broken.into_inner();
    assert!(broken.is_empty(), "{}", broken.join("\n"));
    let totals = totals.into_inner();
    println!("{count} seeds: {totals:?}");
    for event in [
        "entries of Raft",
        "power lost during a sync",
        "deleted",
        "dead letters",
        "fed",
        "drained",
        "delivered by a classic queue",
    ] {
        assert!(
            count < SEEDS || totals.contains_key(event),
            "no seed had: {event}"
        );
    }
    let confirmed = totals.get("confirmed").copied().unwrap_or(0);
    assert!(
        confirmed > count * 10,
        "the queues hardly ever worked: {confirmed} messages confirmed in {count} seeds"
    );
}

#[test]
fn same_seed_has_the_same_trace() {
    for seed in 0..number("SEEDS").unwrap_or(12) {
        assert_eq!(
            run(seed, None, false),
            run(seed, None, false),
            "seed {seed}"
        );
    }
}

#[test]
fn every_planted_mistake_is_found() {
    let mut missed = Vec::new();
    for mutation in Mutation::ALL {
        let found = Mutex::new(None);
        each(0..SEEDS_TO_FIND, Some(mutation), false, |seed, outcome| {
            let Some(violation) = outcome.violation else {
                return true;
            };
            found.lock().get_or_insert((seed, violation));
            false
        });
        match found.into_inner() {
            Some((seed, violation)) => println!("{mutation:?}: seed {seed}: {violation}"),
            None => missed.push(mutation),
        }
    }
    assert!(
        missed.is_empty(),
        "not found in {SEEDS_TO_FIND} seeds: {missed:?}"
    );
}
