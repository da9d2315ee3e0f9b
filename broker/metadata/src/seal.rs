//! Places and lifts the seals of [`machine::metadata::seal`]. No seal outlives its deletion for long.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use machine::metadata::command::{Command, Refusal, Reply};
use machine::metadata::seal::{Conditions, Request, Target};
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::{Handle, Unavailable};

/// How long a deletion waits for the hosts to check its conditions.
pub const CHECK_TIMEOUT: Duration = Duration::from_secs(8);
/// Every broker lifts a seal that has stood for this long.
const ABANDONED_AFTER: Duration = Duration::from_secs(15);
const SWEEP_INTERVAL: Duration = Duration::from_millis(500);

/// A seal that this broker has placed. Dropping it lifts the seal.
pub struct Placed {
    metadata: Handle,
    id: Uuid,
    target: Target,
}

impl Placed {
    /// # Errors
    /// [`Unavailable`] without a metadata quorum. The inner error rules the deletion out.
    pub async fn place(
        metadata: &Handle,
        target: Target,
        conditions: Conditions,
    ) -> Result<Result<Self, Refusal>, Unavailable> {
        let (id, by) = (Uuid::new_v4(), metadata.this_broker());
        let placed = Self {
            metadata: metadata.clone(),
            id,
            target: target.clone(),
        };
        let place = Request::Place {
            id,
            target,
            conditions,
            by,
        };
        Ok(match metadata.submit(Command::Seal(place)).await? {
            Reply::Refused(refusal) => Err(refusal),
            _ => Ok(placed),
        })
    }

    pub fn id(&self) -> Uuid {
        self.id
    }

    /// The caller submits this once every host has confirmed the conditions.
    pub fn deletion(&self) -> Command {
        Command::Seal(Request::Delete {
            id: self.id,
            target: self.target.clone(),
        })
    }

    /// Returns when the other brokers know it, so that a client can write after its refused deletion.
    pub async fn lift(self) {
        lift(&self.metadata, self.id).await;
        self.metadata.await_others().await;
    }
}

impl Drop for Placed {
    fn drop(&mut self) {
        let (metadata, id) = (self.metadata.clone(), self.id);
        if stands(&metadata, id)
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            runtime.spawn(async move { lift(&metadata, id).await });
        }
    }
}

/// Lifts abandoned seals, until the broker stops.
pub async fn sweep(metadata: Handle) {
    let mut images = metadata.watch();
    let mut seen: BTreeMap<Uuid, Instant> = BTreeMap::new();
    loop {
        let sealed = images.wait_for(|image| !image.seals.standing.is_empty());
        let Ok(standing) = sealed.await.map(|image| image.seals.standing.clone()) else {
            return;
        };
        let now = Instant::now();
        let since = |id: &Uuid| (*id, seen.get(id).copied().unwrap_or(now));
        seen = standing.keys().map(since).collect();
        let abandoned = seen.iter().filter(|(_, at)| now >= **at + ABANDONED_AFTER);
        let lifts: Vec<_> = abandoned.map(|(id, _)| lift(&metadata, *id)).collect();
        join_all(lifts).await;
        sleep(SWEEP_INTERVAL).await;
    }
}

fn stands(metadata: &Handle, id: Uuid) -> bool {
    metadata.image().seals.standing.contains_key(&id)
}

async fn lift(metadata: &Handle, id: Uuid) {
    if stands(metadata, id)
        && let Err(error) = metadata.submit(Command::Seal(Request::Lift { id })).await
    {
        tracing::debug!(%id, %error, "the seal of a deletion is not lifted; the sweep tries again");
    }
}
