//! The budget of disk and CPU that all background work of a broker shares.
//!
//! Live traffic reports its latency and its bytes. [`control`] turns those reports into one rate for the broker's own
//! tasks, and one for consumers that are behind. Each piece of background work has a [`Pacer`], which tells it how long
//! to pause after a step.
//!
//! The budget has no thread and no timer. A report or a step closes the window that is due.

mod baseline;
mod consumers;
mod control;
mod metrics;
mod steps;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::clock;
use control::{Control, Live, Lowest, Progress};
pub use steps::Steps;

/// The size of a step while the budget is limited. A larger step delays live traffic for longer at a time.
pub const STEP_BYTES: usize = 1 << 20;

/// A kind of background work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A consumer reads old records of a topic or a stream.
    CatchUp,
    /// A consumer takes the backlog of a classic or quorum queue.
    Drain,
    /// A partition or a classic queue moves to another broker.
    Rebalance,
    /// A topic is compacted, or a queue's log is cleaned.
    Compaction,
    Scrub,
    /// The backup or tiering writes to the object store.
    Upload,
    /// A link copies the backlog of its source.
    Link,
}

/// What one kind has done since the broker's start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    pub bytes: u64,
    pub paused: Duration,
}

/// One broker's budget. Cheap to clone. It limits nothing until live traffic is reported.
#[derive(Clone, Debug, Default)]
pub struct Background(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    enabled: AtomicBool,
    began: Instant,
    /// Microseconds after `began` at which the open window ends.
    window_end_us: AtomicU64,
    /// The highest latency of the open window in microseconds, or 0 without an answer.
    worst_us: AtomicU64,
    written_bytes: AtomicU64,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    control: Control,
    usage: [Usage; Kind::ALL.len()],
}

/// Paces one sequence of steps, such as the fetches of a connection or the work of a thread.
#[derive(Clone, Debug)]
pub struct Pacer {
    background: Background,
    kind: Kind,
    progress: Option<Progress>,
    /// Only for [`Self::after_gaining`].
    lowest: Option<Lowest>,
}

impl Kind {
    pub const ALL: [Self; 7] = [
        Self::CatchUp,
        Self::Drain,
        Self::Rebalance,
        Self::Compaction,
        Self::Scrub,
        Self::Upload,
        Self::Link,
    ];

    /// Consumers have a rate of their own. The other kinds are the broker's tasks.
    fn is_consumer(self) -> bool {
        matches!(self, Self::CatchUp | Self::Drain)
    }

    /// The value of the metrics' label `kind`.
    pub fn label(self) -> &'static str {
        match self {
            Self::CatchUp => "catch_up",
            Self::Drain => "drain",
            Self::Rebalance => "rebalance",
            Self::Compaction => "compaction",
            Self::Scrub => "scrub",
            Self::Upload => "upload",
            Self::Link => "link",
        }
    }
}

impl Default for Shared {
    fn default() -> Self {
        Self {
            enabled: AtomicBool::new(true),
            began: clock::now(),
            window_end_us: AtomicU64::new(0),
            worst_us: AtomicU64::new(0),
            written_bytes: AtomicU64::new(0),
            state: Mutex::default(),
        }
    }
}

impl Background {
    /// Applies `millrace.background.yield`.
    pub fn enable(&self, enabled: bool) {
        self.0.enabled.store(enabled, Relaxed);
    }

    /// Reports the answer to a live write that arrived at `arrived`. Call it once for a batch, with its oldest write.
    pub fn answered(&self, arrived: Instant) {
        if !self.0.enabled.load(Relaxed) {
            return;
        }
        let now = clock::now();
        let elapsed = now.saturating_duration_since(self.0.began);
        let latency = micros(now.saturating_duration_since(arrived)).max(1);
        if latency > self.0.worst_us.load(Relaxed) {
            self.0.worst_us.fetch_max(latency, Relaxed);
        }
        if micros(elapsed) >= self.0.window_end_us.load(Relaxed)
            && let Some(mut state) = self.0.state.try_lock()
        {
            self.0.advance(&mut state, elapsed);
        }
    }

    /// Reports bytes that were added to this broker's logs or queues, and that background work must keep up with.
    pub fn wrote(&self, bytes: usize) {
        self.0.written_bytes.fetch_add(bytes as u64, Relaxed);
    }

    pub fn pacer(&self, kind: Kind) -> Pacer {
        Pacer {
            background: self.clone(),
            kind,
            progress: None,
            lowest: None,
        }
    }

    /// The bytes that background work other than consumers may take each second. `None` is no limit.
    pub fn limit(&self) -> Option<u64> {
        let mut state = self.0.state.lock();
        self.0.advance(&mut state, self.0.elapsed());
        state.control.limit()
    }

    pub fn usage(&self, kind: Kind) -> Usage {
        self.0.state.lock().usage[kind as usize]
    }

    /// Holds the budget at its lowest rates, as slow live traffic does, until it is switched off.
    #[cfg(any(test, feature = "testing"))]
    pub fn pin_lowest(&self) {
        self.0.state.lock().control.pin_lowest();
    }
}

impl Shared {
    fn elapsed(&self) -> Duration {
        clock::now().saturating_duration_since(self.began)
    }

    fn advance(&self, state: &mut State, now: Duration) {
        if !self.enabled.load(Relaxed) {
            state.control = Control::default();
            return;
        }
        if now < state.control.window_end() {
            return;
        }
        let worst_us = self.worst_us.swap(0, Relaxed);
        let live = Live {
            worst: (worst_us > 0).then(|| Duration::from_micros(worst_us)),
            written_bytes: self.written_bytes.swap(0, Relaxed),
        };
        state.control.close_window(live, now);
        self.window_end_us
            .store(micros(state.control.window_end()), Relaxed);
    }
}

impl Pacer {
    /// Counts a step of `bytes`, and returns the pause before the next step. The caller must not hold up live traffic meanwhile.
    #[must_use]
    pub fn after(&mut self, bytes: usize) -> Duration {
        self.step(bytes, true)
    }

    /// As [`Self::after`] for work whose backlog grows by writes that this broker does not see.
    /// It pauses only while `backlog` falls, in any unit.
    #[must_use]
    pub fn after_gaining(&mut self, bytes: usize, backlog: u64) -> Duration {
        let now = self.background.0.elapsed();
        let gains = control::gains(&mut self.lowest, backlog, now);
        self.step(bytes, gains)
    }

    /// Counts a step that must not wait, for example because the disk is short. Other work pauses for it.
    pub fn count(&mut self, bytes: usize) {
        self.step(bytes, false);
    }

    /// Counts a step of `bytes`, and waits.
    pub async fn pace(&mut self, bytes: usize) {
        let pause = self.after(bytes);
        if !pause.is_zero() {
            clock::sleep(pause).await;
        }
    }

    /// Lowers the rate before the first step of work that begins on several brokers at once. An idle broker has no limit.
    pub fn begin_slowly(&self) {
        let shared = &self.background.0;
        let mut state = shared.state.lock();
        shared.advance(&mut state, shared.elapsed());
        state.control.begin_slowly();
    }

    /// Whether the steps of a task should stay within [`STEP_BYTES`].
    pub fn is_limited(&self) -> bool {
        self.background.limit().is_some()
    }

    fn step(&mut self, bytes: usize, may_pause: bool) -> Duration {
        let shared = &self.background.0;
        let (now, bytes) = (shared.elapsed(), bytes as u64);
        let mut state = shared.state.lock();
        shared.advance(&mut state, now);
        let mut pause = state
            .control
            .take(self.kind, bytes, &mut self.progress, now);
        if !may_pause {
            (pause, self.progress) = (Duration::ZERO, Some(Progress::at(now)));
        }
        let usage = &mut state.usage[self.kind as usize];
        usage.bytes += bytes;
        usage.paused += pause;
        pause
    }
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}
