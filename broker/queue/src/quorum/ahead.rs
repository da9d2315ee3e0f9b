//! Bodies that are read before they are asked for. While a backlog is drained another thread reads the next of it, so
//! that the shard does not wait for the disk between an acknowledgement and the next delivery.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use tokio::runtime;
use tokio::sync::oneshot;

use super::body_log::{BodyLog, no_body_at};
use crate::cache::Cache;
use crate::pack::Packed;
use crate::store::read_ahead::{Extent, ReadAhead};

/// Reads whose messages wait to be asked for: of queues that are drained beside each other.
const RUNS_MAX: usize = 16;

/// Reads for later, done or not: one for each backlog that is drained.
const FORESEEN_MAX: usize = 8;

/// Of the queues that are served.
#[derive(Default)]
pub(super) struct Ahead {
    runs: VecDeque<Cache>,
    read_ahead: ReadAhead,
    foreseen: VecDeque<Foreseen>,
}

/// What another thread reads. A failure is left to whoever asks for those messages.
struct Foreseen {
    from: u64,
    reading: oneshot::Receiver<io::Result<Cache>>,
    run: Option<Cache>,
}

impl Foreseen {
    /// Takes the result of the read if it is done.
    fn collect(&mut self) {
        if let Ok(run) = self.reading.try_recv() {
            self.run = Some(run.unwrap_or_default());
        }
    }

    /// Whether the message is in what was read, or the read that is still under way begins with it.
    fn has(&mut self, position: u64) -> bool {
        self.collect();
        self.from == position || self.run.as_ref().is_some_and(|run| run.has(position))
    }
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
        let foreseen = self.take_foreseen(position);
        // The hits are of all backlogs together, and another may have used them up just now.
        let is_drained = foreseen.is_some() || self.read_ahead.is_of_much_use();
        let extent = self.read_ahead.miss();
        let mut run = match foreseen {
            Some(run) => run,
            None => log.read(position, extent)?,
        };
        if is_drained && let Some(last) = run.last() {
            self.foresee(log, last + 1);
        }
        let message = run.take(position).ok_or_else(|| no_body_at(position))?;
        if self.runs.len() >= RUNS_MAX {
            self.runs.pop_front();
        }
        self.runs.push_back(run);
        Ok(message)
    }

    fn take_foreseen(&mut self, position: u64) -> Option<Cache> {
        let at = self.foreseen.iter_mut().position(|of| of.has(position))?;
        let run = self.foreseen.remove(at)?.run?;
        run.has(position).then_some(run)
    }

    fn foresee(&mut self, log: &Arc<BodyLog>, from: u64) {
        #[cfg(test)]
        if broker_runtime::process::is_simulated() {
            // A simulation has one thread.
            return;
        }
        let Some(runtime) = runtime::Handle::try_current()
            .ok()
            .filter(|_| from < log.reach())
        else {
            return;
        };
        let ((read, reading), log) = (oneshot::channel(), log.clone());
        runtime.spawn_blocking(move || {
            // A slow disk must not gather reads that nobody wants any more.
            if !read.is_closed() {
                drop(read.send(log.read(from, Extent::MAX)));
            }
        });
        if self.foreseen.len() >= FORESEEN_MAX {
            self.foreseen.pop_front();
        }
        self.foreseen.push_back(Foreseen {
            from,
            reading,
            run: None,
        });
    }

    /// Bytes of memory. A read that is under way counts with its extent.
    pub(super) fn bytes(&mut self) -> usize {
        let foreseen = self.foreseen.iter_mut().map(|foreseen| {
            foreseen.collect();
            let run = foreseen.run.as_ref();
            run.map_or(Extent::MAX.bytes, Cache::bytes)
        });
        self.runs.iter().map(Cache::bytes).chain(foreseen).sum()
    }

    pub(super) fn clear(&mut self) {
        self.runs.clear();
        self.foreseen.clear();
    }
}
