//! Kills or pauses a broker in the middle of an administrator's action, which is too short for the drawn faults to meet it often.

use std::pin::pin;
use std::rc::Rc;

use futures::future::{Either, join, select};
use simulated_os::{random, time, trace};

use crate::cluster::{Broker, Cluster};
use crate::world::World;

/// Now and then kills a broker just after a line of its log, while the action runs and the faults last.
pub(super) async fn around<T>(
    world: &World,
    cluster: &Cluster,
    action: impl Future<Output = T>,
) -> T {
    let strike = async {
        if random::one_in(3) {
            let broker = next_logger(cluster).await;
            if world.is_loading() || !std::ptr::eq(cluster, &*world.cluster) {
                let name = &broker.host.name;
                trace::note("fault", format_args!("{name} is killed during an action"));
                broker.kill();
            }
        }
        std::future::pending::<T>().await
    };
    let (Either::Left((outcome, _)) | Either::Right((outcome, _))) =
        select(pin!(action), pin!(strike)).await;
    outcome
}

/// Now and then begins the action just after a broker has stopped to answer, while the faults last.
pub(super) async fn beside_pause<T>(world: &World, action: impl Future<Output = T>) -> T {
    let broker = world.cluster.any_broker();
    let victim = broker.process().zip(world.prolong_load());
    let Some((process, prolongation)) = victim.filter(|_| random::one_in(2)) else {
        return action.await;
    };
    let name = &broker.host.name;
    trace::note("fault", format_args!("{name} is paused before an action"));
    let pause = process.pause();
    let absence = async move {
        time::sleep(random::millis(2_000..=8_000)).await;
        trace::note("fault", format_args!("{name} is resumed"));
        drop((pause, prolongation));
    };
    let late_action = async {
        time::sleep(random::millis(0..=1_000)).await;
        action.await
    };
    join(absence, late_action).await.1
}

async fn next_logger(cluster: &Cluster) -> &Rc<Broker> {
    let logger = |line: &trace::Line| {
        let mut brokers = cluster.brokers.iter();
        brokers.find(|broker| broker.host.name == line.source)
    };
    let line = trace::next_line(|line| logger(line).is_some()).await;
    time::sleep(random::micros(0..=*random::pick(&[0, 5_000, 100_000]))).await;
    logger(&line).expect("a broker has written it")
}
