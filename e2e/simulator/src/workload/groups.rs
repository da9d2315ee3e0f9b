//! Consumer groups whose members join, leave and vanish, and groups without members that a tool writes and deletes.

mod members;
mod offsets;
mod owners;
mod rewinds;

use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use futures::future::{join_all, join4, select};
use simulated_os::{random, time};

use self::offsets::Offsets;
use super::Workload;
use super::staleness::Staleness;
use crate::check;
use crate::client::kafka::fetch::Isolation::Uncommitted;
use crate::client::kafka::group::{Group, Identity, OFFSETS_TOPIC};
use crate::client::kafka::rotation::{Rotation, TURNS};
use crate::client::kafka::{Client, Partition, topic};
use crate::world::{Phase, World};

pub(super) const WORKLOAD: Workload = Workload {
    name: "groups",
    settings: &[
        ("group.min.session.timeout.ms", "1000"),
        ("group.consumer.min.session.timeout.ms", "1000"),
        ("group.consumer.session.timeout.ms", "8000"),
        ("group.consumer.min.heartbeat.interval.ms", "1000"),
        ("group.consumer.heartbeat.interval.ms", "1000"),
    ],
    bounds: &[
        ("group.consumer.assignment.interval.ms", &["0"]),
        ("group.consumer.assignors", &["range", "uniform"]),
        ("group.consumer.session.timeout.ms", &["2500", "4000"]),
        ("group.initial.rebalance.delay.ms", &["0", "300"]),
        ("offsets.commit.timeout.ms", &["500", "2000"]),
        ("offsets.retention.check.interval.ms", &["1000", "10000"]),
        // The offsets topic loses a tombstone only if all of these are small.
        ("log.cleaner.backoff.ms", &["200"]),
        ("log.cleaner.delete.retention.ms", &["1000"]),
        ("log.cleaner.min.cleanable.ratio", &["0.01"]),
        ("log.roll.ms", &["1000"]),
    ],
    expects: &[
        "groups: assignment of a Classic member",
        "groups: assignment of a Consumer member",
        "groups: commit",
        "groups: refused commit of a former owner",
        "groups: deletion",
        "groups: compacted offsets",
        "groups: reset",
        "groups: undone reset",
        "groups: repeated reset",
        "groups: member fenced by a reset",
    ],
    excuses: &[
        members::DOWNGRADED,
        owners::NEW_PROTOCOL,
        offsets::FORMER_COORDINATOR,
    ],
    run: |world| Box::pin(run(world)),
};

const TOPIC: &str = "groups";

async fn run(world: Rc<World>) {
    let staleness = Rc::new(Staleness::new(&world));
    select(pin!(play(&world, &staleness)), pin!(staleness.watch())).await;
}

async fn play(world: &World, staleness: &Rc<Staleness>) {
    let partitions = topic::create(world, TOPIC, random::within(1..=4) as i32, &[]).await;
    let [busy, spread] = ["busy", "spread"].map(|name| Offsets::new(name, &partitions, staleness));
    let ((), (), idle, rewound) = join4(
        members::run(world, &busy),
        use_each_broker(world, &spread),
        write_idle_groups(world, &partitions, staleness),
        rewinds::run(world),
    )
    .await;
    world.await_phase(Phase::Reading).await;
    let rotation = Rotation::of(&world.cluster, OFFSETS_TOPIC).await;
    for turn in 0..TURNS {
        rotation.turn(turn).await;
        rewound.check().await;
        for offsets in idle.iter().chain([&busy, &spread]) {
            let mut group = Group::new(&world.cluster, &offsets.group);
            offsets.read_until_answered(&mut group).await;
        }
    }
    let mut client = Client::new(&world.cluster, "reader");
    for partition in rotation.partitions() {
        let (offsets, records) = client.read_all(partition, Uncommitted).await;
        if records.len() < offsets.count() / 2 {
            check::count("groups: compacted offsets");
        }
    }
}

/// As impatient clients that have cached any broker as their coordinator.
async fn use_each_broker(world: &World, offsets: &Offsets) {
    let pause_ms_max = *random::pick(&[200, 2_000]);
    join_all(world.cluster.brokers.iter().map(|broker| async move {
        let mut group = Group::new(&world.cluster, &offsets.group);
        group.client.timeout = Duration::from_millis(300);
        let mut was_answered = false;
        while world.is_loading() {
            group.assume_coordinator(broker.id);
            let is_answered = offsets.read(&mut group).await.is_ok();
            // A write would let a former coordinator notice its silence, so only a new one gets a commit.
            if is_answered && !was_answered {
                let _ = offsets.commit(&mut group, &Identity::tool(), 0).await;
            }
            was_answered = is_answered;
            time::sleep(random::millis(0..=pause_ms_max)).await;
        }
    }))
    .await;
}

/// Most groups are left alone after their deletion, so that no later write hides a tombstone that a replica has missed.
async fn write_idle_groups(
    world: &World,
    partitions: &[Partition],
    staleness: &Rc<Staleness>,
) -> Vec<Offsets> {
    let mut all = Vec::new();
    while world.is_loading() {
        let is_new = all.len() < 4 || (all.len() < 30 && random::one_in(2));
        if is_new {
            all.push(Offsets::new(
                &format!("idle-{}", all.len()),
                partitions,
                staleness,
            ));
        }
        let offsets = &all[if is_new {
            all.len() - 1
        } else {
            random::index(all.len())
        }];
        let mut group = Group::new(&world.cluster, &offsets.group);
        let index = random::pick(partitions).index;
        match random::below(6) {
            draw if is_new || draw == 0 => {
                let _ = offsets.commit(&mut group, &Identity::tool(), index).await;
            }
            1 => offsets.delete(&mut group, Some(index)).await,
            2 => drop(offsets.read(&mut group).await),
            _ => offsets.delete(&mut group, None).await,
        }
        time::sleep(random::millis(0..=1_500)).await;
    }
    all
}
