//! The attempts that have failed in a row, of the queues that are leaving this broker.

use std::collections::HashMap;

use machine::metadata::image::{Queue, QueueKind};
use parking_lot::Mutex;

use super::MoveError;
use super::wire::{self, Answer, Call};
use crate::Queues;
use crate::protocol::QueueId;

#[derive(Default)]
pub(super) struct Failures(Mutex<HashMap<QueueId, Failed>>);

#[derive(Clone, Default)]
pub(super) struct Failed {
    pub(super) count: u32,
    /// Of the last failure, until an attempt copies again.
    pub(super) cause: Option<String>,
    /// The least free space that a conversion asks of each member.
    pub(super) room_bytes: u64,
}

impl Failures {
    pub(super) fn of(&self, queue: QueueId) -> Failed {
        self.0.lock().get(&queue).cloned().unwrap_or_default()
    }

    pub(super) fn add(&self, queue: QueueId, error: &MoveError) {
        let mut all = self.0.lock();
        let failed = all.entry(queue).or_default();
        failed.count = failed.count.saturating_add(1);
        failed.cause = Some(error.to_string());
    }

    pub(super) fn clear_cause(&self, queue: QueueId) {
        if let Some(failed) = self.0.lock().get_mut(&queue) {
            failed.cause = None;
        }
    }

    pub(super) fn require_room(&self, queue: QueueId, bytes: u64) {
        self.0.lock().entry(queue).or_default().room_bytes = bytes;
    }

    pub(super) fn forget(&self, queue: QueueId) {
        self.0.lock().remove(&queue);
    }
}

impl Queues {
    /// Why the last attempt to convert `queue` has failed. `None` also while an attempt copies, and if the home does not answer.
    pub async fn conversion_failure(&self, queue: &Queue) -> Option<String> {
        let (QueueKind::Classic { home }, Some(_)) = (queue.kind, queue.converting_to) else {
            return None;
        };
        let call = wire::encode(queue, &Call::LastFailure);
        let answer = self.links.ask_about_move(home, call).await?;
        serde_json::from_slice::<Answer>(&answer).ok()?.err()
    }
}
