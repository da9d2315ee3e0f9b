//! A deterministic simulation of queues and their clients, in virtual time and one thread.
//!
//! It runs the real sessions, links, shard, classic queues, dead letters and feeders, on volumes that lose unsynced writes. Each
//! broker is a process that can be killed with all its tasks (`broker_runtime::process`). One seed draws everything: delays, faults,
//! the clients' actions and the order of tasks. The same seed gives the same [`Outcome::trace`], so its number replays a failure.
//!
//! ```text
//! clients -> Session => links => Network => shard: Raft, or the model in `log`
//!    |  ^                           |    => classic queue on its home broker
//!    v  |                           |    => the leader of a topic, for a fed queue
//!  Ledger  mailbox <= Network <= pusher
//! ```
//! Some seeds run Raft itself, with its write-ahead log ([`replication`]). The others run a model of it ([`log`]), which is
//! cheaper and changes leaders more often. Sockets and the metadata group are not simulated.
//!
//! [`Mutation`] spoils what was agreed on: a checker that finds none of these finds nothing.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

mod brokers;
mod client;
mod credit;
mod faults;
mod ledger;
mod log;
mod mutation;
mod network;
mod replication;
mod run;
mod seeds;
mod topology;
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
