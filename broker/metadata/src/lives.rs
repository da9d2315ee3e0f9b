//! The controller fences all brokers whose lives have ended in one step.
//!
//! After an outage of all brokers, the image still shows them in every ISR. Taken out one at a time, the first would count as
//! outdated, and the partition would wait for the last. So the controller also fences the brokers that have restarted and not
//! registered yet, and a broker registers only after that.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use broker_peer::{Encode, Json, Mesh, Question, Service};
use broker_raft::Group;
use machine::metadata::command::Command;
use machine::metadata::recovery::Request;
use model::BrokerId;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::{Handle, Keeper, OFFER_AGAIN, SUBMIT_TIMEOUT, Unavailable};

/// A broker that takes longer to answer is left to the failure detector.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(150);

#[derive(Default)]
pub(super) struct Life {
    /// This process has asked to be registered.
    has_asked: AtomicBool,
    /// See [`Handle::await_recoveries`].
    recovery: OnceLock<watch::Receiver<u64>>,
}

/// Each has a `bool` as its answer.
#[derive(Serialize, Deserialize)]
enum Ask {
    IsUnregistered,
    /// False if the broker is not the controller.
    FenceEnded,
}

impl Question for Ask {
    const SERVICE: Service = Service::Lives;
    type Codec = Json;
}

pub(super) fn serve(metadata: &Handle, group: &Group, mesh: &Mesh) {
    let (metadata, group, asking) = (metadata.clone(), group.clone(), mesh.clone());
    mesh.serve_questions(move |question| {
        let (metadata, group, mesh) = (metadata.clone(), group.clone(), asking.clone());
        async move {
            let answer = match (question, &metadata.0.keeper) {
                (Ask::IsUnregistered, Keeper::Group { life, .. }) => {
                    !life.has_asked.load(Ordering::SeqCst)
                }
                (Ask::IsUnregistered, Keeper::Memory(_)) => false,
                (Ask::FenceEnded, _) => {
                    !metadata.lacks_recovery()
                        && fence_ended(&metadata, &group, &mesh, &[]).await.is_ok()
                }
            };
            Some(Json::encode(&answer))
        }
    });
}

/// Fences the `suspects`, and from level 10 on with them every other broker whose life has ended.
pub(super) async fn fence_ended(
    metadata: &Handle,
    group: &Group,
    mesh: &Mesh,
    suspects: &[(BrokerId, i64)],
) -> Result<(), Unavailable> {
    let this = mesh.this_broker();
    if metadata.controller() != Some(this) {
        return Err(Unavailable);
    }
    // A new controller may still be replaying its log.
    if timeout(SUBMIT_TIMEOUT, group.await_replay()).await.is_err() {
        return Err(Unavailable);
    }
    let image = metadata.image();
    if !image.fences_together() {
        for &(id, epoch) in suspects {
            tracing::info!(broker = %id, epoch, "broker is gone: fenced");
            metadata
                .submit_as_leader(Command::FenceBroker { id, epoch })
                .await?;
        }
        return Ok(());
    }
    let unregistered: Vec<(BrokerId, bool)> =
        mesh.ask_all(&Ask::IsUnregistered, ANSWER_TIMEOUT).await;
    let alive = mesh.alive().borrow().clone();
    let ended = image.brokers.values().filter(|broker| {
        let is_silent = broker.id != this && !alive.is_alive(broker.id);
        !broker.fenced
            && (is_silent
                || unregistered.contains(&(broker.id, true))
                || suspects.contains(&(broker.id, broker.epoch)))
    });
    let lives: Vec<_> = ended.map(|broker| (broker.id, broker.epoch)).collect();
    if lives.is_empty() {
        return Ok(());
    }
    for (id, epoch) in &lives {
        tracing::info!(broker = %id, epoch, "broker is gone: fenced");
    }
    let fence = Command::Recovery(Request::Fence { lives });
    metadata.submit_as_leader(fence).await.map(drop)
}

impl Handle {
    /// As controller, this broker lets no broker register before the image has the forced recovery of that number. A
    /// broker would otherwise serve with epochs and ids from the lost end of the log.
    pub fn await_recoveries(&self, number: watch::Receiver<u64>) {
        if let Keeper::Group { life, .. } = &self.0.keeper {
            life.recovery.get_or_init(|| number);
        }
    }

    fn lacks_recovery(&self) -> bool {
        let Keeper::Group { life, .. } = &self.0.keeper else {
            return false;
        };
        let awaited = life.recovery.get().map_or(0, |number| *number.borrow());
        awaited > self.image().recoveries
    }

    /// Waits until the controller has fenced the lives that have ended. Without a controller it waits for ever.
    pub(super) async fn await_fences(&self) {
        let Keeper::Group { mesh, life, .. } = &self.0.keeper else {
            return;
        };
        // A broker that follows no controller yet asks the voters in turn.
        for attempt in 0_usize.. {
            let voters = self.voters();
            let asked = self.controller().filter(|_| attempt % 2 == 0);
            let Some(asked) =
                asked.or_else(|| voters.get(attempt / 2 % voters.len().max(1)).copied())
            else {
                break;
            };
            match mesh.ask(asked, &Ask::FenceEnded).await {
                Ok(true) => break,
                // The cluster is below level 10.
                Err(_) if mesh.is_unvetted(asked) => break,
                Ok(false) | Err(_) => sleep(OFFER_AGAIN).await,
            }
        }
        life.has_asked.store(true, Ordering::SeqCst);
    }
}
