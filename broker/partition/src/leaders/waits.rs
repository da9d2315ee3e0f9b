//! Partitions led elsewhere whose next record somebody here waits for: their leader is told once, however
//! many wait.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use broker_peer::Alive;
use machine::metadata::image::Image;
use model::{BrokerId, Offset, TopicPartition};
use parking_lot::Mutex;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

use super::{RENEW, leader};

#[derive(Default)]
pub(super) struct Waits(Mutex<BTreeMap<TopicPartition, Wait>>);

struct Wait {
    leader: BrokerId,
    /// What the leader was told last, and when.
    beyond: Offset,
    told: Instant,
    waiting: Vec<oneshot::Sender<()>>,
}

pub(super) struct Waiting {
    /// Ends, with or without a value, when it is worth to read.
    pub(super) moved: oneshot::Receiver<()>,
    /// The leader is to be told that somebody waits for what lies beyond.
    pub(super) to_tell: Option<Offset>,
}

impl Waits {
    pub(super) fn join(
        &self,
        partition: TopicPartition,
        leader: BrokerId,
        beyond: Offset,
    ) -> Waiting {
        let (sender, moved) = oneshot::channel();
        let now = broker_runtime::clock::now();
        let mut waits = self.0.lock();
        let mut to_tell = None;
        let wait = waits.entry(partition).or_insert_with(|| {
            to_tell = Some(beyond);
            Wait {
                leader,
                beyond,
                told: now,
                waiting: Vec::new(),
            }
        });
        // Those that have stopped waiting.
        wait.waiting.retain(|waiting| !waiting.is_closed());
        let is_known = wait.leader == leader && wait.beyond <= beyond;
        if !is_known || now.duration_since(wait.told) >= RENEW {
            wait.beyond = wait.beyond.min(beyond);
            wait.leader = leader;
            wait.told = now;
            to_tell = Some(wait.beyond);
        }
        wait.waiting.push(sender);
        Waiting { moved, to_tell }
    }

    /// Dropping who waits ends the waiting.
    pub(super) fn moved(&self, partition: TopicPartition) {
        self.0.lock().remove(&partition);
    }
}

/// Ends the waiting for leaders that lead no longer, and all of it when a peer has come or gone: it may not
/// know any more that somebody waits. Runs until nobody can wait.
pub(super) async fn follow(
    waits: Weak<Waits>,
    mut images: watch::Receiver<Arc<Image>>,
    mut alive: watch::Receiver<Alive>,
) {
    loop {
        let all = tokio::select! {
            biased;
            changed = images.changed() => match changed {
                Ok(()) => false,
                Err(_) => return,
            },
            changed = alive.changed() => match changed {
                Ok(()) => true,
                Err(_) => return,
            },
        };
        let Some(waits) = waits.upgrade() else { return };
        let image = images.borrow_and_update().clone();
        let mut waits = waits.0.lock();
        waits.retain(|partition, wait| !all && leader(&image, *partition) == Ok(Some(wait.leader)));
    }
}
