//! The controller fences all brokers whose lives have ended in one step.
//!
//! After an outage of all brokers, the image still shows them in every ISR. Taken out one at a time, the first would count as
//! outdated, and the partition would wait for the last. So the controller also fences the brokers that have restarted and not
//! registered yet, and a broker registers only after that.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use broker_peer::{Alive, Encode, Json, Mesh, Question, Service};
use broker_raft::Group;
use machine::metadata::command::Command;
use machine::metadata::image::Broker;
use machine::metadata::recovery::Request;
use model::BrokerId;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use super::neighbours::{self, Configured};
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

pub(super) fn serve(fencer: Fencer, mesh: &Mesh) {
    mesh.serve_questions(move |question| {
        let fencer = fencer.clone();
        async move {
            let metadata = &fencer.metadata;
            let answer = match (question, &metadata.0.keeper) {
                (Ask::IsUnregistered, Keeper::Group { life, .. }) => {
                    !life.has_asked.load(Ordering::SeqCst)
                }
                (Ask::IsUnregistered, Keeper::Memory(_)) => false,
                (Ask::FenceEnded, _) => {
                    !metadata.lacks_recovery() && fencer.fence_ended().await.is_ok()
                }
            };
            Some(Json::encode(&answer))
        }
    });
}

/// Whether `broker` is silent, or another data directory is `answering` under its id. That directory can register only
/// after the fence.
pub(super) fn is_gone(broker: &Broker, alive: &Alive, answering: Option<Uuid>) -> bool {
    !alive.is_alive(broker.id) || answering.is_some_and(|other| other != broker.incarnation)
}

#[derive(Clone)]
pub(super) struct Fencer {
    pub(super) metadata: Handle,
    pub(super) group: Group,
    pub(super) mesh: Mesh,
    pub(super) configured: Arc<Configured>,
}

impl Fencer {
    /// Fences the brokers that are gone, and from level 10 on with them every other broker whose life has ended.
    pub(super) async fn fence_ended(&self) -> Result<(), Unavailable> {
        let (metadata, mesh, this) = (&self.metadata, &self.mesh, self.mesh.this_broker());
        if metadata.controller() != Some(this) {
            return Err(Unavailable);
        }
        // A new controller may still be replaying its log.
        let replayed = timeout(SUBMIT_TIMEOUT, self.group.await_replay()).await;
        replayed.map_err(|_| Unavailable)?;
        let image = metadata.image();
        neighbours::await_attempts(&image, &self.configured, mesh).await;
        // A silent broker is not asked. If it returns meanwhile, it has still been silent.
        let before = mesh.alive().borrow().clone();
        let unregistered: Vec<(BrokerId, bool)> = match image.fences_together() {
            true => mesh.ask_all(&Ask::IsUnregistered, ANSWER_TIMEOUT).await,
            false => Vec::new(),
        };
        let after = mesh.alive().borrow().clone();
        let ended = image.brokers.values().filter(|broker| {
            let was_gone = |alive| is_gone(broker, alive, mesh.incarnation(broker.id));
            !broker.fenced
                && (broker.id != this && (was_gone(&before) || was_gone(&after))
                    || unregistered.contains(&(broker.id, true)))
        });
        let lives: Vec<_> = ended.map(|broker| (broker.id, broker.epoch)).collect();
        for (id, epoch) in &lives {
            tracing::info!(broker = %id, epoch, "broker is gone: fenced");
        }
        if image.fences_together() && !lives.is_empty() {
            let fence = Command::Recovery(Request::Fence { lives });
            return metadata.submit_as_leader(fence).await.map(drop);
        }
        for (id, epoch) in lives {
            let fence = Command::FenceBroker { id, epoch };
            metadata.submit_as_leader(fence).await?;
        }
        Ok(())
    }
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
