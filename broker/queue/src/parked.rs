//! Keys that are parked in quorum queues (`x-max-parked`), as whoever runs them sees them, and decides about them.

use std::time::Duration;

use broker_runtime::clock::sleep;
use machine::metadata::image::{Queue, QueueKind};
use machine::queue::{MAX_PARKED, Resolution, group};

use super::Queues;
use super::codec::Malformed;
use super::message::Reason;
use super::moving;
use super::quorum::command::Command;
use super::quorum::parking::{self, Resolve};
use super::remote::Applied;

/// The pause before a shard is asked again for a report.
const RETRY: Duration = Duration::from_millis(25);

/// What is parked in a queue.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Report {
    /// Deliveries of the queue until now: a decision is about what was parked by then.
    pub until: u64,
    pub keys: u64,
    pub messages: u64,
    /// The first 100 of the keys, those that have been parked longest.
    pub longest: Vec<ParkedKey>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct ParkedKey {
    pub key: String,
    pub messages: u64,
    /// Of the message that failed, which is the first.
    pub reason: Reason,
    /// Milliseconds since 1970.
    pub since_ms: i64,
}

/// How much a decision was about.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Resolved {
    pub keys: u64,
    pub messages: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParkedError {
    #[error(
        "the queue parks no keys; declare a quorum queue with the arguments x-group-key and x-max-parked"
    )]
    ParksNone,
    #[error(
        "keys are parked from level 4 of millrace.version on; raise it when every broker has this build"
    )]
    LevelTooLow,
    #[error("the queue has just been deleted")]
    Unavailable,
}

impl Queues {
    /// What is parked, with that key or at all. Waits until the shard has a leader.
    ///
    /// # Errors
    /// [`ParkedError`].
    pub async fn parked(&self, queue: &Queue, key: Option<&str>) -> Result<Report, ParkedError> {
        let command = Command::Parked {
            queue: queue.id,
            group: key.map(group),
        };
        loop {
            let reply = self.ask_parking(queue, &command).await?.reply;
            // The reply is also empty if the member has lost its leadership before it applied the command.
            if !reply.is_empty() || moving::current(&self.links.image(), queue).is_none() {
                return parking::report(reply).map_err(|Malformed| ParkedError::Unavailable);
            }
            sleep(RETRY).await;
        }
    }

    /// Decides about a key that is parked now, or all of them. What fails again meanwhile is parked anew.
    ///
    /// # Errors
    /// [`ParkedError`].
    pub async fn resolve_parked(
        &self,
        queue: &Queue,
        key: Option<&str>,
        resolution: Resolution,
    ) -> Result<Resolved, ParkedError> {
        let now = self.parked(queue, key).await?;
        let command = Command::Resolve(Resolve {
            queue: queue.id,
            group: key.map(group),
            until: now.until,
            resolution,
        });
        let applied = self.ask_parking(queue, &command).await?;
        let resolved =
            parking::resolved(applied.reply).map_err(|Malformed| ParkedError::Unavailable)?;
        if applied.was_sent_again && resolved.keys == 0 {
            // An earlier leader has applied the command, and its reply was lost.
            let (keys, messages) = (now.keys, now.messages);
            return Ok(Resolved { keys, messages });
        }
        Ok(resolved)
    }

    async fn ask_parking(&self, queue: &Queue, command: &Command) -> Result<Applied, ParkedError> {
        let QueueKind::Quorum { shard } = queue.kind else {
            return Err(ParkedError::ParksNone);
        };
        if !queue.arguments.contains_key(MAX_PARKED) {
            return Err(ParkedError::ParksNone);
        }
        if !self.links.is_at_level_4() {
            return Err(ParkedError::LevelTooLow);
        }
        let applied = self.links.apply(shard, command.encode()).await;
        applied.ok_or(ParkedError::Unavailable)
    }
}

#[cfg(test)]
mod tests;
