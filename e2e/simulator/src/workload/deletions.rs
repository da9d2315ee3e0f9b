//! Topics and queues that are deleted on a condition, while a client breaks that condition.

mod queues;
mod topics;

use std::rc::Rc;
use std::time::Duration;

use futures::future::join;
use simulated_os::{random, time};

use super::Workload;
use crate::client::{admin, back_off};
use crate::world::World;

pub(super) const WORKLOAD: Workload = Workload {
    name: "deletions",
    settings: &[],
    bounds: &[],
    expects: &[
        "deletions: a topic's deletion is Done",
        "deletions: a topic's deletion is Refused",
        "deletions: a queue's deletion with Empty is Done",
        "deletions: a queue's deletion with Empty is Refused",
        "deletions: a queue's deletion with Unused is Done",
        "deletions: a queue's deletion with Unused is Refused",
    ],
    excuses: &[queues::LOST_DISK, queues::LOST_CONSUMER],
    run: |world| Box::pin(run(world)),
};

/// Only this feature level refuses either the write or the deletion.
const EXACT_LEVEL: u64 = 11;
/// Of topics, and of queues.
const ROUNDS_MAX: usize = 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Deletion {
    Done,
    Refused,
    /// It may take effect at any time.
    Unknown,
}

async fn run(world: Rc<World>) {
    while admin::get(&world.cluster, "/v1/features").await["level"].as_u64() < Some(EXACT_LEVEL) {
        back_off().await;
    }
    join(topics::run(&world), queues::run(&world)).await;
}

/// Spreads the rounds over the load.
async fn pause(world: &World) {
    time::sleep(random::millis(
        0..=2 * world.scenario.load_ms / ROUNDS_MAX as u64,
    ))
    .await;
}

/// The client mostly starts within the first milliseconds of the deletion, and sometimes before it.
async fn race<T>(
    deletion: impl Future<Output = Deletion>,
    client: impl Future<Output = T>,
) -> (Deletion, T) {
    let lead = random::micros(0..=1_000);
    let lag = random::micros(0..=*random::pick(&[2_000, 10_000, 50_000]));
    join(after(lead, deletion), after(lag, client)).await
}

async fn after<T>(wait: Duration, future: impl Future<Output = T>) -> T {
    time::sleep(wait).await;
    future.await
}

impl<T> From<Result<T, admin::Error>> for Deletion {
    fn from(answer: Result<T, admin::Error>) -> Self {
        match answer {
            Ok(_) => Self::Done,
            Err(admin::Error::Status(409, _)) => Self::Refused,
            Err(_) => Self::Unknown,
        }
    }
}
