//! Moves a durable classic queue to another broker while it is in use.
//!
//! The metadata say which queue moves where (`machine::metadata::topology::moving`). The queue's home carries out each
//! [`attempt`]. It copies the bodies while the queue serves. Then every broker holds back its requests for the queue
//! ([`routes`]), and the home sends the rest with the queue's whole state, consumers included. One commit makes the
//! target the home, and the brokers send what they have held to it.
//!
//! Whatever ends an attempt, the metadata show it. Each party then cleans up by itself.
//!
//! A conversion into a quorum queue is a move into a shard (`attempt::conversion`).

mod attempt;
mod failures;
mod pace;
mod renumbering;
pub(crate) mod routes;
mod serving;
#[cfg(test)]
mod testing;
pub(crate) mod wire;

use std::sync::Arc;

use machine::metadata::changes::Changes;
use machine::metadata::image::{Image, Queue, QueueKind};
use model::{BrokerId, ShardId};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use self::failures::Failures;
use self::pace::Pace;
pub(crate) use self::serving::answer;
use super::links::Links;

/// Queues that one broker copies at a time. Each keeps one part in memory.
const COPIES_MAX: usize = 4;

/// Why an attempt has failed. The next one begins from the start.
#[derive(Debug, thiserror::Error)]
pub(crate) enum MoveError {
    #[error("the attempt has ended")]
    Ended,
    #[error("the broker stops")]
    Stopping,
    #[error(
        "the queue is out of service; if its log is damaged, `millrace queue salvage` repairs it"
    )]
    OutOfService,
    #[error("{}", crate::classic::causes(.0))]
    Disk(#[from] crate::store::Error),
    #[error(
        "the disk has {free} bytes free, and the queue needs {needed} with twice millrace.disk.free.limit.bytes; free space or enlarge the disk"
    )]
    NoRoom { free: u64, needed: u64 },
    #[error("the state of the queue cannot be read")]
    Malformed,
    #[error("broker {0} does not answer")]
    Silent(BrokerId),
    #[error("broker {0} says: {1}")]
    Refused(BrokerId, String),
    #[error("a consumer's broker lost its connection during the hand-over")]
    Disturbed,
    #[error("shard {0} did not take the copy; it may have no majority")]
    Shard(ShardId),
    #[error("broker {0} is short of disk space; free space or enlarge the disk")]
    DiskAlarm(BrokerId),
    #[error("shard {0} has lost the copy, or has begun a later attempt")]
    ShardRefused(ShardId),
    #[error(
        "a consumer holds an unacknowledged message, and a redelivery could break the queue's order; stop the consumers for a moment"
    )]
    Unsettled,
    #[error(
        "a move, a replay or a drop takes messages from the queue; wait for its end, or stop it with `millrace dlq cancel`"
    )]
    Replaying,
    #[error("{0}")]
    Earlier(String),
    #[error(transparent)]
    Unfit(machine::metadata::command::Refusal),
}

/// The limits and failure counts that one broker's moves share.
pub(crate) struct Moves {
    copies: Semaphore,
    sent: Mutex<Pace>,
    received: Mutex<Pace>,
    failures: Failures,
}

impl Default for Moves {
    fn default() -> Self {
        Self {
            copies: Semaphore::new(COPIES_MAX),
            sent: Mutex::default(),
            received: Mutex::default(),
            failures: Failures::default(),
        }
    }
}

/// The queue in `image` that has the name and the id of `queue`.
pub(crate) fn current<'a>(image: &'a Image, queue: &Queue) -> Option<&'a Arc<Queue>> {
    let found = image.vhosts.get(&queue.vhost)?.queues.get(&queue.name);
    found.filter(|found| found.id == queue.id)
}

/// Whether the attempt of `queue` is still under way in `image`, which is no older than `queue`.
pub(crate) fn is_under_way(image: &Image, queue: &Queue) -> bool {
    current(image, queue).is_some_and(|now| now.move_attempt == queue.move_attempt)
}

/// Begins the attempts that are new since `before`, and has requests follow the queues that have moved.
pub(crate) fn follow(links: &Arc<Links>, before: &Image, image: &Image) {
    links.routes().open_ended(links);
    let here = QueueKind::Classic {
        home: links.broker(),
    };
    for change in Changes::between(before, image).queues() {
        let (old, new) = (change.before, change.after);
        if let Some(old) = old {
            let has_moved = new.is_some_and(|new| new.kind != old.kind);
            if has_moved || (new.is_none() && links.routes().knows(old.id)) {
                links.routes().update(links, old);
            }
            let target = |queue: &Queue| (queue.moving_to, queue.converting_to);
            if old.is_leaving() && new.is_none_or(|new| target(new) != target(old)) {
                links.moves().failures.forget(old.id);
            }
        }
        if let Some(new) = new.filter(|new| new.kind == here && new.is_leaving())
            && old.is_none_or(|old| old.move_attempt != new.move_attempt)
        {
            links.spawn(attempt::run(links.clone(), new.clone()));
        }
    }
}
