//! Transactions over several partitions and a group's offset, beside plain producers and readers of committed records.

use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;

use futures::future::{join_all, join3};
use model::batch::Record;
use simulated_os::random;

use super::Workload;
use super::journal::transactional::Application;
use super::journal::{self, Journal, outcome, settling};
use crate::check::ensure;
use crate::client::kafka::rotation::{Rotation, TURNS};
use crate::client::kafka::{Client, Partition, topic};
use crate::world::{Phase, World};

pub(super) const WORKLOAD: Workload = Workload {
    name: "transactions",
    settings: &[],
    bounds: &[
        ("transactional.id.expiration.ms", &["1500", "10000"]),
        (
            "transaction.remove.expired.transaction.cleanup.interval.ms",
            &["500", "5000"],
        ),
    ],
    expects: &[
        "transactions: committed with V1",
        "transactions: committed with V2",
        "transactions: aborted",
        "transactions: abandoned",
        "transactions: timed out",
        "transactions: fenced",
        "transactions: offset read",
        "transactions: record read",
        "transactions: aborted record skipped",
    ],
    excuses: &[outcome::LATE_END, settling::FUTURE_START],
    run: |world| Box::pin(run(world)),
};

const OFFSETS_TOPIC: &str = "__consumer_offsets";

async fn run(world: Rc<World>) {
    let world = &*world;
    let partitions = topic::create(world, WORKLOAD.name, random::within(1..=3) as i32, &[]).await;
    let journal = &Journal::new(WORKLOAD.name, partitions, journal::record);
    let application = |number| Application::new(world, journal, number).with_offsets();
    let applications: Vec<_> = (0..random::within(1..=3)).map(application).collect();
    let plain = journal.partitions.iter().filter(|_| random::one_in(3));
    join3(
        join_all(applications.iter().map(Application::run)),
        join_all(plain.map(|partition| journal.produce(world, partition))),
        join_all(
            journal
                .partitions
                .iter()
                .map(|partition| consume(world, journal, partition)),
        ),
    )
    .await;
    world.await_phase(Phase::Reading).await;
    settling::await_decided(&world.cluster, journal).await;
    join_all(
        journal
            .partitions
            .iter()
            .map(|partition| read_each_replica(world, journal, partition)),
    )
    .await;
    read_offsets_on_each_replica(world, &applications).await;
}

/// Follows the end, and now and then goes back to any offset, also into a transaction.
async fn consume(world: &World, journal: &Journal, partition: &Partition) {
    let (mut client, mut next) = (Client::new(&world.cluster, "consumer"), 0);
    while world.is_loading() {
        if let Some(fetched) = journal::read_on(&mut client, partition, next).await {
            judge(
                journal,
                partition,
                next..fetched.next,
                &fetched.records,
                fetched.broker,
            );
            next = fetched.next;
        }
        if random::one_in(20) {
            next = random::within(0..=next as u64) as i64;
        }
    }
}

async fn read_each_replica(world: &World, journal: &Journal, partition: &Partition) {
    let replicas = topic::replicas(&world.cluster, partition).await;
    for &broker in &replicas {
        let (_, records) =
            settling::read_replica(&world.cluster, partition, &replicas, broker).await;
        judge(journal, partition, 0..i64::MAX, &records, broker);
    }
}

async fn read_offsets_on_each_replica(world: &World, applications: &[Application<'_>]) {
    join_all(applications.iter().map(Application::await_offset)).await;
    let rotation = Rotation::of(&world.cluster, OFFSETS_TOPIC).await;
    for turn in 0..TURNS {
        rotation.turn(turn).await;
        join_all(applications.iter().map(Application::await_offset)).await;
    }
}

/// A read shows which transactions are committed. Each other one with a record among `offsets` is aborted.
fn judge(
    journal: &Journal,
    partition: &Partition,
    offsets: Range<i64>,
    records: &[Record],
    broker: i32,
) {
    ensure!(
        records.is_sorted_by(|first, second| first.offset < second.offset),
        "a read is in the order of the offsets",
        "broker {broker} has sent {offsets:?} of {partition}"
    );
    let mut read = BTreeSet::new();
    for record in records {
        read.extend(
            journal
                .learn_read(partition, record.offset.0, record, broker)
                .map(|write| write.number),
        );
        journal.count("record read");
    }
    for (offset, write) in journal.stored(partition) {
        if offsets.contains(&offset) && !read.contains(&write.number) {
            write
                .outcome
                .learn_aborted(format_args!("broker {broker} has left out {write}"));
            journal.count("aborted record skipped");
        }
    }
}
