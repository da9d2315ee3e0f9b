//! The time limit of a step that may have to outlast the faults.

use std::pin::pin;
use std::time::Duration;

use futures::future::{Either, select};
use simulated_os::time;

use crate::world::{Phase, World};

const PATIENCE: Duration = Duration::from_secs(120);

/// `None` if the step has not ended long after its start, and long after the cluster has healed.
pub(super) async fn after_faults<T>(world: &World, step: impl Future<Output = T>) -> Option<T> {
    let limit = async {
        world.await_phase(Phase::Reading).await;
        time::sleep(PATIENCE).await;
    };
    until(limit, step).await
}

/// `None` if the faults end first.
pub(super) async fn while_loading<T>(world: &World, step: impl Future<Output = T>) -> Option<T> {
    until(world.await_phase(Phase::Healing), step).await
}

async fn until<T>(limit: impl Future, step: impl Future<Output = T>) -> Option<T> {
    match select(pin!(limit), pin!(step)).await {
        Either::Left(_) => None,
        Either::Right((outcome, _)) => Some(outcome),
    }
}
