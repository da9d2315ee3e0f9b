//! Checks the conditions of a queue's deletion, so that they still hold when it is carried out.
//! See [`machine::metadata::seal`] and [`crate::fence`].

use std::sync::Arc;
use std::time::Duration;

use broker_metadata::seal::{CHECK_TIMEOUT, Placed};
use broker_metadata::{self as metadata, Unavailable};
use broker_runtime::clock::{sleep, timeout};
use futures::future::join_all;
use machine::metadata::command::{Command, Refusal};
use machine::metadata::image::{Queue, QueueKind};
use machine::metadata::seal::{self, Conditions, Request, Target};
use machine::metadata::topology::deletion;
use model::TopicId;
use uuid::Uuid;

use crate::fence::DeletionFence;
pub use crate::fence::Unmet;
use crate::links::Links;
use crate::{Error, Queues, Stats};

/// Between two questions to a host that cannot answer yet.
const RETRY_INTERVAL: Duration = Duration::from_millis(10);
/// A host waits this long for the deleting broker, and then deletes its closed queue itself.
const COMPLETE_AFTER: Duration = Duration::from_secs(1);

/// A deletion whose conditions hold. The caller keeps it until it has submitted the command.
pub struct Cleared {
    pub command: Command,
    _seal: Option<Placed>,
}

/// Why a queue is not deleted.
#[derive(Debug)]
pub enum DeletionError {
    Unmet(Unmet),
    Refused(Refusal),
    Host(Error),
    Metadata(Unavailable),
}

impl Queues {
    /// `stats` are recent counts of the queue. They spare most refused deletions the seal, and below
    /// [`seal::LEVEL`] they decide alone.
    ///
    /// # Errors
    /// [`DeletionError`]. The queue is unchanged, unless its host has not answered.
    pub async fn clear_deletion(
        &self,
        metadata: &metadata::Handle,
        queue: &Arc<Queue>,
        stats: &Stats,
        conditions: Conditions,
    ) -> Result<Cleared, DeletionError> {
        stats.check(conditions).map_err(DeletionError::Unmet)?;
        let image = metadata.image();
        if image.level < seal::LEVEL || !(conditions.if_empty || conditions.if_unused) {
            let command = deletion::command(&image, queue);
            return Ok(Cleared {
                command,
                _seal: None,
            });
        }
        let placed = Placed::place(metadata, Target::of(queue), conditions).await;
        let placed = placed
            .map_err(DeletionError::Metadata)?
            .map_err(DeletionError::Refused)?;
        let fence = DeletionFence {
            seal: placed.id(),
            conditions,
        };
        let sealed = timeout(CHECK_TIMEOUT, self.sealed_stats(queue, fence)).await;
        let sealed = sealed
            .unwrap_or_else(|_| Err(DeletionError::Host(Error::TimedOut(queue.name.clone()))));
        match sealed.and_then(|stats| stats.check(conditions).map_err(DeletionError::Unmet)) {
            Ok(()) => Ok(Cleared {
                command: placed.deletion(),
                _seal: Some(placed),
            }),
            Err(error) => {
                placed.lift().await;
                Err(error)
            }
        }
    }

    /// See [`broker_partition::leaders::Leaders::partition_with_records`].
    ///
    /// # Errors
    /// [`Refusal::UnknownTopic`].
    pub async fn partition_with_records(
        &self,
        topic: TopicId,
        seal: Uuid,
    ) -> Result<Option<i32>, Refusal> {
        self.links.streams_started().await;
        let leaders = self.links.streams().ok_or(Refusal::UnknownTopic)?.leaders();
        let found = leaders.partition_with_records(topic, seal).await;
        found.map_err(|_| Refusal::UnknownTopic)
    }

    async fn sealed_stats(
        &self,
        queue: &Arc<Queue>,
        fence: DeletionFence,
    ) -> Result<Stats, DeletionError> {
        loop {
            let image = self.links.image();
            let Some(queue) = crate::moving::current(&image, queue) else {
                return Err(DeletionError::Refused(Refusal::NotFound(
                    queue.name.clone(),
                )));
            };
            let seal = image.seals.standing.get(&fence.seal);
            let seal = seal.ok_or(DeletionError::Refused(Refusal::SealLifted))?;
            let stats = match queue.kind {
                QueueKind::Stream { .. } => self.stream_stats(queue, seal.topic, fence).await,
                _ => {
                    let (session, _events) = self.open();
                    session.caller().close(queue, fence).await.ok()
                }
            };
            match stats {
                Some(stats) => return Ok(stats),
                None => sleep(RETRY_INTERVAL).await,
            }
        }
    }

    /// Counts one message for any number of records. Every broker hosts its own consumers of a stream.
    async fn stream_stats(
        &self,
        queue: &Queue,
        topic: Option<TopicId>,
        fence: DeletionFence,
    ) -> Option<Stats> {
        let mut stats = Stats::default();
        if let Some(topic) = topic {
            let found = self.partition_with_records(topic, fence.seal).await.ok()?;
            stats.ready = u64::from(found.is_some());
        }
        if fence.conditions.if_unused {
            let image = self.links.image();
            let brokers = image.brokers.values().filter(|broker| !broker.fenced);
            let ask = |id| self.links.sealed_consumers(id, queue.id, fence.seal);
            let asked: Vec<_> = brokers.map(|broker| ask(broker.id)).collect();
            stats.consumers = join_all(asked).await.into_iter().sum::<Option<u32>>()?;
        }
        Some(stats)
    }
}

/// Deletes a closed queue if the deleting broker does not. The queue would otherwise refuse publishes until its seal expires.
pub(crate) fn complete_later(links: &Arc<Links>, id: Uuid) {
    let task_links = links.clone();
    links.spawn(async move {
        sleep(COMPLETE_AFTER).await;
        let image = task_links.image();
        let Some(target) = image
            .seals
            .standing
            .get(&id)
            .map(|seal| seal.target.clone())
        else {
            return;
        };
        // The seal expires if this fails.
        drop(
            task_links
                .submit(Command::Seal(Request::Delete { id, target }))
                .await,
        );
    });
}

#[cfg(test)]
mod tests;
