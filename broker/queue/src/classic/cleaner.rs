//! Gives the disk space of one driver's queues back. Cleaning steps run one at a time, on a thread beside the driver.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread::{self, JoinHandle};

use commitlog::Reserve;

use super::{Context, Driver, Input};
use crate::pacing::CleaningPace;
use crate::protocol::QueueId;
use crate::store::reclaim::{Outcome, Step};

/// In the directory of the queues, and shared by all drivers.
const RESERVE: &str = "reserve";

#[derive(Default)]
pub(super) struct Cleaner {
    /// Queues whose check is due. A check may sync, so the driver makes one in each turn.
    pub(super) checks: VecDeque<QueueId>,
    /// Queues whose pass has a next step, in turn.
    waiting: VecDeque<QueueId>,
    running: Option<Running>,
}

struct Running {
    queue: QueueId,
    stop: Arc<AtomicBool>,
    outcome: Receiver<Outcome>,
    thread: JoinHandle<()>,
}

impl Cleaner {
    fn add(&mut self, queue: QueueId) {
        if !self.is_cleaning(queue) && !self.waiting.contains(&queue) {
            self.waiting.push_back(queue);
        }
    }

    /// After a turn, only the pins of a backup keep a step from running.
    pub(super) fn is_waiting(&self) -> bool {
        self.running.is_none() && !self.waiting.is_empty()
    }

    fn is_cleaning(&self, queue: QueueId) -> bool {
        self.running
            .as_ref()
            .is_some_and(|running| running.queue == queue)
    }

    /// Returns once no step writes into the queue's directory.
    pub(super) fn stop(&mut self, queue: QueueId) {
        if self.is_cleaning(queue) {
            self.stop_any();
        }
    }

    pub(super) fn stop_any(&mut self) {
        if let Some(running) = self.running.take() {
            running.stop.store(true, Ordering::Relaxed);
            if running.thread.join().is_err() {
                tracing::error!(
                    queue = running.queue,
                    "the thread that cleans a queue's log panicked"
                );
            }
        }
    }

    fn start(
        &mut self,
        queue: QueueId,
        step: Step,
        pace: CleaningPace,
        driver: Option<Sender<Input>>,
    ) -> std::io::Result<()> {
        let (stop, (done, outcome)) = (Arc::new(AtomicBool::new(false)), mpsc::channel());
        let is_stopped = stop.clone();
        let thread = thread::Builder::new()
            .name("queue-cleaner".to_owned())
            .spawn(move || {
                let after_read = |bytes| pace.after_read(bytes, &is_stopped);
                // Either receiver is gone if the driver has stopped the step.
                drop(done.send(step.run_paced(&is_stopped, &after_read)));
                drop(driver.map(|driver| driver.send(Input::Cleaned)));
            })?;
        self.running = Some(Running {
            queue,
            stop,
            outcome,
            thread,
        });
        Ok(())
    }

    fn finished(&mut self) -> Option<(QueueId, Outcome)> {
        let outcome = self.running.as_ref()?.outcome.try_recv().ok()?;
        Some((self.running.take()?.queue, outcome))
    }
}

impl Context {
    /// Holds space for a cleaning step on a full disk.
    fn reserve(&self) -> Reserve {
        Reserve::at(self.dir.join(RESERVE))
    }
}

impl Driver {
    /// Makes the next check.
    pub(super) fn reclaim(&mut self) {
        if let Some(id) = self.cleaner.checks.pop_front()
            && let Some(queue) = self.queues.get_mut(&id)
        {
            if queue.reclaim() {
                self.cleaner.add(id);
            }
            self.context.reserve().fill();
            self.touched.insert(id);
        }
    }

    /// Installs the step that has run.
    pub(super) fn cleaned(&mut self, now_ms: i64) {
        if let Some((id, outcome)) = self.cleaner.finished()
            && let Some(queue) = self.queues.get_mut(&id)
        {
            queue.finish_cleaning(outcome, now_ms);
            self.context.reserve().fill();
            self.cleaner.add(id);
            self.touched.insert(id);
        }
    }

    /// Starts the next step, if none runs. Every queue's writes and syncs of this turn must have begun.
    pub(super) fn clean(&mut self) {
        while self.cleaner.is_waiting()
            && !self.context.links.pins().are_held()
            && let Some(id) = self.cleaner.waiting.pop_front()
        {
            let Some(step) = self
                .queues
                .get_mut(&id)
                .and_then(|queue| queue.begin_cleaning())
            else {
                continue;
            };
            let driver = self
                .context
                .links
                .drivers()
                .get(self.context.index)
                .cloned();
            let step = step.with_reserve(self.context.reserve());
            let pace = CleaningPace::new(&self.context.links);
            if let Err(error) = self.cleaner.start(id, step, pace, driver) {
                tracing::warn!(queue = id, %error, "no thread can clean a queue's log; it is tried again");
            }
        }
    }
}
