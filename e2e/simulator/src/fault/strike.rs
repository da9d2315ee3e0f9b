//! Carries out one fault.

use std::net::Ipv4Addr;
use std::time::Duration;

use futures::future::join_all;
use simulated_os::time::sleep;
use simulated_os::{net, random, trace};

use super::{Fault, Kind, loss};
use crate::cluster::{Broker, Cluster, ERROR_AGE_MAX};
use crate::world::World;
use crate::{check, client};

/// A fault that has to wait for the cluster does not begin after `end`.
pub(super) async fn strike(world: &World, fault: &Fault, end: Duration) {
    let cluster = &world.cluster;
    let is_loss = match fault.kind {
        Kind::PowerLoss | Kind::PowerLossAll => !world.scenario.syncs_each_batch,
        Kind::LostDisk | Kind::OldDisk | Kind::FlippedBit => true,
        _ => false,
    };
    if is_loss {
        return loss::strike(cluster, fault, end).await;
    }
    let broker = fault.await_event(cluster).await;
    noted(fault, broker, passing(cluster, fault, broker)).await;
}

pub(super) async fn noted(fault: &Fault, broker: &Broker, effect: impl Future<Output = ()>) {
    let (kind, name) = (fault.kind, &broker.host.name);
    check::count(format!("fault: {kind}"));
    trace::note(
        "fault",
        format_args!("{kind} of {name} begins, for {} ms", fault.lasts_ms),
    );
    effect.await;
    trace::note("fault", format_args!("{kind} of {name} has ended"));
}

/// The faults that lose no acknowledged data on their broker.
async fn passing(cluster: &Cluster, fault: &Fault, broker: &Broker) {
    let (lasts, host) = (Duration::from_millis(fault.lasts_ms), &broker.host);
    let (own, disk) = (host.address, &host.disk);
    let others: Vec<Ipv4Addr> = (cluster.brokers.iter().map(|other| other.host.address))
        .filter(|other| *other != own)
        .collect();
    let inward = || others.iter().map(|other| (*other, own));
    let outward = || others.iter().map(|other| (own, *other));
    match fault.kind {
        Kind::Kill => kill(broker, lasts).await,
        Kind::KillAll => drop(
            join_all(
                cluster
                    .brokers
                    .iter()
                    .map(|broker| kill(broker, part_of(lasts))),
            )
            .await,
        ),
        Kind::Restart => restart(broker, lasts).await,
        Kind::Pause => keep(broker.process().map(|process| process.pause()), lasts).await,
        Kind::PowerLoss => loss::lose_power(broker, lasts).await,
        Kind::PowerLossAll => drop(
            join_all(
                cluster
                    .brokers
                    .iter()
                    .map(|broker| loss::lose_power(broker, part_of(lasts))),
            )
            .await,
        ),
        Kind::FullDisk => broker.fill_disk(lasts).await,
        Kind::FailingSyncs => {
            let _permit = broker.permit_exits();
            disk.is_failing.set(true);
            sleep(lasts).await;
            disk.is_failing.set(false);
            sleep(ERROR_AGE_MAX).await;
            // A replica whose sync has failed asks for this in the log.
            restart(broker, Duration::ZERO).await;
            // A paused broker may meet the error only in that stop. The permit must last until its exit is judged.
            sleep(Duration::from_millis(1)).await;
        }
        Kind::SlowSyncs => {
            disk.sync_delay.set(Duration::from_millis(*random::pick(&[
                50, 500, 2_000, 15_000,
            ])));
            sleep(lasts).await;
            disk.sync_delay.set(Duration::ZERO);
        }
        Kind::Cut => keep(net::cut((own, *random::pick(&others))), lasts).await,
        Kind::Isolation => keep(cluster.isolate(broker), lasts).await,
        Kind::Deafness => keep(Vec::from_iter(inward().map(net::cut)), lasts).await,
        Kind::Muteness => keep(Vec::from_iter(outward().map(net::cut)), lasts).await,
        Kind::LostAnswers => keep(net::cut((own, client::ADDRESS)), lasts).await,
        Kind::SlowNetwork => {
            let delay = Duration::from_millis(*random::pick(&[20, 200, 1_000]));
            keep(
                Vec::from_iter(
                    inward()
                        .chain(outward())
                        .map(|route| net::slow(route, delay)),
                ),
                lasts,
            )
            .await;
        }
        Kind::Reset => net::reset(own, random::within(1..=3)),
        Kind::LateRequests => {
            net::stall(own, 3, lasts);
            sleep(lasts).await;
        }
        Kind::ClockStep => {
            let step_ms = random::pick(&[300, 5_000, 600_000]) * random::pick(&[-1, 1]);
            host.clock_error_ms.set(step_ms);
            trace::note(
                "fault",
                format_args!("the clock of {} is off by {step_ms} ms", host.name),
            );
            sleep(lasts).await;
            host.clock_error_ms.set(0);
        }
        Kind::LostDisk | Kind::OldDisk | Kind::FlippedBit => unreachable!("these are losses"),
        Kind::StoreOutage
        | Kind::StoreErrors
        | Kind::LostStoreAnswers
        | Kind::LatePuts
        | Kind::MissingObjects
        | Kind::DamagedObjects
        | Kind::LostObject
        | Kind::EmptiedStore => unreachable!("these hit the store"),
    }
}

async fn keep<T>(effect: T, lasts: Duration) {
    sleep(lasts).await;
    drop(effect);
}

async fn kill(broker: &Broker, lasts: Duration) {
    broker.kill();
    keep(broker.keep_down(), lasts).await;
}

async fn restart(broker: &Broker, lasts: Duration) {
    let down = broker.keep_down();
    broker.stop().await;
    keep(down, lasts).await;
}

fn part_of(duration: Duration) -> Duration {
    random::millis(0..=duration.as_millis() as u64)
}
