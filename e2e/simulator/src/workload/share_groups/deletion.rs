//! Short-lived share groups on a topic of one record. Each accepts the record, and is deleted while its member may return.

use futures::future::join;
use kafka_wire::ErrorCode;
use model::Offset;
use model::batch::Builder;
use simulated_os::{random, time, trace};

use crate::check::{self, ensure};
use crate::client::back_off;
use crate::client::kafka::group::Group;
use crate::client::kafka::group::member::Subscription;
use crate::client::kafka::share::{self, ShareMember, Verdict};
use crate::client::kafka::{Client, Error, topic};
use crate::world::World;

const TOPIC: &str = "shared-once";
const ACCEPT: &[(i64, Verdict)] = &[(0, Verdict::Accept)];
/// A new group gets the record within so many answered fetches.
const FETCHES_MAX: usize = 10;

/// The groups whose deletion was confirmed.
pub(super) struct Deleted {
    subscription: Subscription,
    groups: Vec<String>,
}

pub(super) async fn run(world: &World) -> Deleted {
    let partition = topic::create(world, TOPIC, 1, &[]).await.remove(0);
    let mut client = Client::new(&world.cluster, "producer");
    let producer = client.new_producer().await;
    let mut batch = Builder::new(Offset(0)).producer(producer.id, producer.epoch, 0);
    batch.push(time::wall_ms(), None, Some(b"once"));
    let batch = batch.build().expect("it has a record");
    let stored = client.produce_until_answered(&partition, batch).await;
    ensure!(
        stored == Ok(0),
        "a repeated batch is stored once",
        "{partition} answers with {stored:?}"
    );
    let mut deleted = Deleted {
        subscription: Subscription::to(&world.cluster, TOPIC).await,
        groups: Vec::new(),
    };
    let groups_max = *random::pick(&[0, 15]);
    for name in (0..groups_max).map(|number| format!("brief-{number}")) {
        if !world.is_loading() {
            break;
        }
        let earliest = [("share.auto.offset.reset", "earliest")];
        share::configure(&world.cluster, &name, &earliest).await;
        let mut member = ShareMember::new(&world.cluster, &name, deleted.subscription.clone());
        if accept_and_leave(&mut member).await && delete(world, &mut member).await {
            deleted.groups.push(name);
        }
    }
    deleted
}

impl Deleted {
    /// One of `parts` equal parts. A fetch gives its group a new state, so each group serves once.
    pub(super) async fn check_some(&mut self, world: &World, parts: usize) {
        for _ in 0..self.groups.len() / parts {
            let name = self.groups.swap_remove(random::index(self.groups.len()));
            let mut member = ShareMember::new(&world.cluster, &name, self.subscription.clone());
            ensure!(
                take(&mut member, FETCHES_MAX).await.is_some(),
                "a deleted share group leaves no state",
                "{name} does not get the record"
            );
        }
    }
}

/// False unless both are confirmed.
async fn accept_and_leave(member: &mut ShareMember) -> bool {
    let Some(place) = take(member, FETCHES_MAX).await else {
        return false;
    };
    if member.acknowledge(place, ACCEPT).await.is_err() {
        return false;
    }
    time::sleep(random::millis(0..=3_000)).await;
    member.leave().await.is_ok()
}

/// Returns whether the deletion is confirmed.
async fn delete(world: &World, member: &mut ShareMember) -> bool {
    let mut group = Group::new(&world.cluster, &member.group.id);
    // With an open connection, the deletion is as quick as the member.
    let _ = group.committed(TOPIC).await;
    let returning = async {
        if !random::one_in(3) {
            time::sleep(random::micros(0..=*random::pick(&[500, 5_000]))).await;
            let _ = member.beat().await;
        }
    };
    let (outcome, ()) = join(group.delete(), returning).await;
    let name = &group.id;
    trace::note(
        "share-groups",
        format_args!("{name} answers its deletion with {outcome:?}"),
    );
    match outcome {
        Ok(()) => check::count("share-groups: deleted group"),
        Err(Error::Code(ErrorCode::NonEmptyGroup)) => {
            check::count("share-groups: refused deletion");
            ensure!(
                take(member, 2).await.is_none(),
                "a refused deletion changes nothing",
                "{name} gets its accepted record again"
            );
        }
        Err(_) => {}
    }
    outcome.is_ok()
}

/// Joins, and returns the place from which the record comes within so many answered fetches.
async fn take(member: &mut ShareMember, mut fetches: usize) -> Option<(i32, i32)> {
    while fetches > 0 {
        if member.beat().await.is_ok() && !member.assigned.is_empty() {
            let place = (member.leader(0).await, 0);
            match member.fetch(place, &[]).await.1 {
                Ok(deliveries) if deliveries.is_empty() => fetches -= 1,
                Ok(_) => return Some(place),
                Err(_) => {}
            }
        }
        back_off().await;
    }
    None
}
