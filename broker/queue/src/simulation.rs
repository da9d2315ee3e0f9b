//! A deterministic simulation of a shard of quorum queues and of those who use it, in virtual time and one thread.
//!
//! Real is all of ours: sessions, links, frames between brokers, the shard's leader with its keeper, the machines
//! of its queues, snapshots and bodies in files. Each broker is a process that can be killed with all its tasks
//! (`broker_runtime::process`). One seed draws everything: delays, lost connections, who leads, what clients do and which task
//! goes on next. The same seed gives the same [`Outcome::trace`], so a failing one is replayed by its number.
//!
//! ```text
//! clients -> Session => shard_link => Network => Shards -> Log: what the members agree on
//!    |  ^                                                   |  each applies it at its own pace
//!    v  |                                                   v
//!  Ledger  mailbox <= Network <= pusher <================= Shard, on its broker's disk
//! ```
//! What is not here: how the members agree (openraft's part, with `raft::applier`, whose rules [`log`] follows),
//! sockets, loss of power, queues that come and go, dead letters, queues that are fed from topics, classic queues.
//!
//! [`Mutation`] spoils what was agreed on: a checker that finds none of these finds nothing.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

mod client;
mod ledger;
mod log;
mod mutation;
mod network;
mod run;
mod seeds;
mod world;

use std::collections::BTreeMap;
use std::rc::Rc;

use broker_runtime::process;

use mutation::Mutation;
use run::Run;
use world::World;

/// What came of a seed.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Outcome {
    /// Hash of everything that happened, in order.
    trace: u64,
    events: u64,
    /// What was done and what went wrong: name and how often.
    counts: BTreeMap<&'static str, u64>,
    /// The first promise that was broken, if one was.
    violation: Option<String>,
}

/// Runs one seed. `trace` prints what happens.
fn run(seed: u64, mutation: Option<Mutation>, trace: bool) -> Outcome {
    let run = Run::new(seed, trace);
    let chance = run.clone();
    let shared = run.clone();
    process::simulate(
        move |several| chance.index(several),
        move || async move {
            let world = Rc::new(World::new(shared, mutation));
            world.clone().live().await;
            world.close();
        },
    );
    run.outcome()
}
