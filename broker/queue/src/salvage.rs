//! Asks the home broker of a classic queue to salvage the queue's damaged log, from any broker.

#[cfg(test)]
mod tests;

use api::admin::Salvaged;
use machine::metadata::image::{Queue, QueueKind};
use model::BrokerId;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::Queues;
use super::classic::Input;
use super::links::Links;
use super::protocol::QueueId;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum SalvageError {
    #[error(
        "only a classic queue can be salvaged; quorum queues and streams recover from their replicas"
    )]
    NotClassic,
    #[error("the queue has been deleted")]
    Deleted,
    #[error(
        "broker {0}, the queue's home, has not answered: it is down, still at work, or of an older version; run the command again for the report"
    )]
    NoAnswer(BrokerId),
    #[error(
        "the disk of the queue's home has failed: {0}; repair it or free space on it, then run the command again"
    )]
    Disk(String),
}

impl Queues {
    /// Saves every message that can be read, and puts the queue back into service. Changes nothing in a queue that is
    /// in service.
    pub async fn salvage(&self, queue: &Queue) -> Result<Salvaged, SalvageError> {
        let QueueKind::Classic { home } = queue.kind else {
            return Err(SalvageError::NotClassic);
        };
        if home == self.links.broker() {
            return here(&self.links, queue.id).await;
        }
        let answer = self.links.salvage(home, queue.id).await;
        let answer = answer.and_then(|answer| serde_json::from_slice(&answer).ok());
        answer.unwrap_or(Err(SalvageError::NoAnswer(home)))
    }
}

/// On the queue's home.
pub(super) async fn here(links: &Links, queue: QueueId) -> Result<Salvaged, SalvageError> {
    let (answer, answered) = oneshot::channel();
    let index = links.driver_of(queue);
    let driver = links.drivers().get(index);
    let driver = driver.filter(|_| links.tell_image(index));
    let input = Input::Salvage { queue, answer };
    // Without a driver the sender is dropped.
    drop(driver.map(move |driver| driver.send(input)));
    let no_answer = SalvageError::NoAnswer(links.broker());
    answered.await.unwrap_or(Err(no_answer))
}
