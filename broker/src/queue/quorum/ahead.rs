//! Bodies that are read before they are asked for. While a backlog is drained another thread reads the next of it, so
//! that the shard does not wait for the disk between an acknowledgement and the next delivery.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use tokio::runtime;
use tokio::sync::oneshot;

use super::body_log::{BodyLog, lost};
use crate::queue::cache::Cache;
use crate::queue::pack::Packed;
use crate::queue::store::read_ahead::ReadAhead;

/// Reads whose messages wait to be asked for: of queues that are drained beside each other.
const RUNS_MAX: usize = 16;

/// Of the queues that are served.
#[derive(Default)]
pub(super) struct Ahead {
    runs: VecDeque<Cache>,
    read_ahead: ReadAhead,
    /// What is being read behind the newest run. A failure is left to whoever asks for those messages.
    next: Option<oneshot::Receiver<io::Result<Cache>>>,
}

impl Ahead {
    /// The message at a position that the shard still has. Reads files where that was not foreseen.
    pub(super) fn take(&mut self, log: &Arc<BodyLog>, position: u64) -> io::Result<Packed> {
        let known = self.runs.iter_mut().find_map(|run| run.take(position));
        if let Some(message) = known {
            self.read_ahead.hit();
            self.runs.retain(|run| !run.is_empty());
            return Ok(message);
        }
        let is_drained = self.read_ahead.is_of_much_use();
        let extent = self.read_ahead.miss();
        let foreseen = self
            .next
            .as_mut()
            .and_then(|next| next.try_recv().ok()?.ok());
        let mut run = match foreseen.filter(|run| run.has(position)) {
            Some(run) => run,
            None => log.read(position, extent)?,
        };
        self.next = None;
        if is_drained
            && let Some(from) = run.last().map(|last| last + 1)
            && from < log.reach()
            && let Ok(runtime) = runtime::Handle::try_current()
        {
            let ((read, next), log) = (oneshot::channel(), log.clone());
            runtime.spawn_blocking(move || {
                // A slow disk must not gather reads that nobody wants any more.
                if !read.is_closed() {
                    drop(read.send(log.read(from, extent)));
                }
            });
            self.next = Some(next);
        }
        let message = run.take(position).ok_or_else(|| lost(position))?;
        if self.runs.len() >= RUNS_MAX {
            self.runs.pop_front();
        }
        self.runs.push_back(run);
        Ok(message)
    }

    pub(super) fn clear(&mut self) {
        self.runs.clear();
        self.next = None;
    }
}
