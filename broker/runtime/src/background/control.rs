//! Decides the rate of background work from the latency of live traffic. Pure: times count from any fixed instant.
//!
//! A window is slow if its highest latency is well above the baseline, which is that figure without background work.
//! A slow window cuts the rate, and any other window raises it.
//!
//! At the lowest rate the latency counts as the baseline again. So a cause other than background work slows that work only briefly.
//!
//! That rate is for the broker's own tasks. Consumers have a [`ConsumerLimit`]. While it is set, the tasks have the lowest rate.

use std::time::Duration;

use super::Kind;
use super::baseline::Baseline;
use super::consumers::ConsumerLimit;

const WINDOW: Duration = Duration::from_millis(100);
/// Without an answer to live traffic for this long, the broker is idle.
const IDLE_AFTER: Duration = Duration::from_secs(1);
/// Bytes each second.
pub(super) const RATE_MIN: f64 = (4 << 20) as f64;
/// The rate at which work begins beside live traffic.
pub(super) const RATE_START: f64 = (64 << 20) as f64;
/// The rate after [`Control::begin_slowly`].
const RATE_SLOW_START: f64 = 2.0 * RATE_MIN;
pub(super) const CUT: f64 = 0.7;
/// A faster rise overshoots: the clients see a busy core before the broker does.
const RAISE: f64 = 1.05;
/// The time over which the rates of writes and of background work are averaged.
const AVERAGE_SECONDS: f64 = 0.5;
/// The longest pause. Clients and peers wait much longer for an answer.
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// Timers are coarser than this, so a shorter pause is left to a later step.
const PAUSE_MIN: Duration = Duration::from_millis(2);
/// After this time without a pause, a backlog is compared with its new size.
const LOWEST_EXPIRES: Duration = Duration::from_secs(10);

/// The live traffic of one window.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Live {
    /// The highest latency. `None` without an answer.
    pub(super) worst: Option<Duration>,
    pub(super) written_bytes: u64,
}

/// How far one pacer has come.
#[derive(Clone, Copy, Debug)]
pub(super) struct Progress {
    /// When its last pause ended.
    resumed: Duration,
    /// When its steps so far are paid for at its guaranteed rate.
    due: Duration,
}

/// The size below which a backlog must fall before the next pause.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lowest {
    backlog: u64,
    at: Duration,
    /// Whether the work was allowed to pause at that size.
    could_pause: bool,
    /// The first size after that pause.
    after_pause: Option<u64>,
}

/// Counts the steps of the work that shares one rate.
#[derive(Debug, Default)]
struct Meter {
    /// In the open window.
    taken_bytes: u64,
    /// The average in bytes each second.
    taken_rate: f64,
    /// When the steps so far are paid for at that shared rate.
    paid_at: Duration,
}

#[derive(Debug)]
pub(super) struct Control {
    /// The rate of the tasks.
    rate: f64,
    baseline: Baseline,
    tasks: Meter,
    consumer_limit: ConsumerLimit,
    consumers: Meter,
    window_start: Duration,
    /// The average in bytes each second.
    write_rate: f64,
    /// The end of the last window with live traffic. `None` while the broker is idle.
    live_at: Option<Duration>,
    #[cfg(any(test, feature = "testing"))]
    pinned: bool,
}

impl Progress {
    pub(super) fn at(now: Duration) -> Self {
        Self {
            resumed: now,
            due: now,
        }
    }
}

impl Lowest {
    /// It does not expire while the work makes up for its pause. Work that is barely faster than its source would never end.
    fn holds(&self, backlog: u64, now: Duration) -> bool {
        now < self.at + LOWEST_EXPIRES || self.after_pause.is_some_and(|size| backlog < size)
    }
}

impl Meter {
    /// Returns the bytes each second that are in use. `weight` is the window's part in the average.
    fn close_window(&mut self, seconds: f64, weight: f64) -> f64 {
        let taken = std::mem::take(&mut self.taken_bytes) as f64 / seconds;
        self.taken_rate += (taken - self.taken_rate) * weight;
        taken.max(self.taken_rate)
    }
}

impl Default for Control {
    fn default() -> Self {
        Self {
            rate: RATE_START,
            baseline: Baseline::default(),
            tasks: Meter::default(),
            consumer_limit: ConsumerLimit::default(),
            consumers: Meter::default(),
            window_start: Duration::ZERO,
            write_rate: 0.0,
            live_at: None,
            #[cfg(any(test, feature = "testing"))]
            pinned: false,
        }
    }
}

impl Control {
    pub(super) fn window_end(&self) -> Duration {
        self.window_start + WINDOW
    }

    pub(super) fn limit(&self) -> Option<u64> {
        self.live_at.map(|_| self.rate as u64)
    }

    /// Lowers a rate that no work has been using.
    pub(super) fn begin_slowly(&mut self) {
        if self.tasks.taken_rate <= RATE_MIN {
            self.rate = self.rate.min(RATE_SLOW_START);
        }
    }

    /// Ends the open window. `now` is at or after [`Self::window_end`].
    pub(super) fn close_window(&mut self, live: Live, now: Duration) {
        let length = now.saturating_sub(self.window_start).max(WINDOW);
        let seconds = length.as_secs_f64();
        let weight = (seconds / AVERAGE_SECONDS).min(1.0);
        let used = self.tasks.close_window(seconds, weight);
        let consumed = self.consumers.close_window(seconds, weight);
        self.write_rate += (live.written_bytes as f64 / seconds - self.write_rate) * weight;
        #[cfg(any(test, feature = "testing"))]
        if self.pinned {
            self.window_start = now;
            return;
        }
        // An answer closes a window that is overdue. So the answers of a long window are from its start or its end.
        if live.worst.is_some() {
            self.live_at = Some(self.window_start + WINDOW);
        }
        self.live_at = self.live_at.filter(|at| now < *at + IDLE_AFTER);
        self.window_start = now;

        if self.live_at.is_none() {
            self.consumer_limit.lift();
        } else if let Some(worst) = live.worst {
            self.consumer_limit.close_window(worst, consumed);
        }

        let is_background_negligible = used <= RATE_MIN || self.rate <= RATE_MIN;
        let is_slow = live
            .worst
            .is_some_and(|worst| self.baseline.judge(worst, is_background_negligible));
        self.rate = if self.consumer_limit.rate().is_some() {
            RATE_MIN
        } else if is_slow && (used > RATE_MIN || self.rate < RATE_START) {
            (self.rate.min(used.max(RATE_MIN)) * CUT).max(RATE_MIN)
        } else {
            // An unused rate does not grow, because nothing has shown that it is harmless.
            let ceiling = (2.0 * used).max(RATE_START);
            if self.live_at.is_some() {
                (self.rate * RAISE).min(ceiling)
            } else {
                ceiling
            }
        };
    }

    /// Counts a step that ends now, and returns the pause after it. `progress` is that of the step's pacer.
    pub(super) fn take(
        &mut self,
        kind: Kind,
        bytes: u64,
        progress: &mut Option<Progress>,
        now: Duration,
    ) -> Duration {
        let guaranteed_rate = self.guaranteed_rate(kind);
        let (meter, limit) = if kind.is_consumer() {
            (&mut self.consumers, self.consumer_limit.rate())
        } else {
            (&mut self.tasks, self.live_at.and(Some(self.rate)))
        };
        meter.taken_bytes += bytes;
        let last = progress.unwrap_or_else(|| Progress::at(now));
        let Some(limit) = limit else {
            *progress = Some(Progress::at(now));
            return Duration::ZERO;
        };
        let time_at = |rate: f64| Duration::from_secs_f64((bytes as f64 / rate).min(60.0));
        // The time that the step itself took counts towards both rates.
        let cost = time_at(limit);
        let began = last.resumed.min(now).max(now.saturating_sub(cost));
        meter.paid_at = (meter.paid_at.max(began) + cost).min(now + PAUSE_MAX);
        let cost = time_at(guaranteed_rate);
        let due = last.due.max(now.saturating_sub(cost + PAUSE_MIN)) + cost;
        let pause = Some(meter.paid_at.min(due).saturating_sub(now))
            .filter(|pause| *pause >= PAUSE_MIN)
            .unwrap_or_default();
        *progress = Some(Progress {
            resumed: now + pause,
            due: due.min(now + pause.max(PAUSE_MIN)),
        });
        pause
    }

    /// The rate below which no pacer is held. Work that follows the writes must be faster than they are, or it would never end.
    fn guaranteed_rate(&self, kind: Kind) -> f64 {
        let times_the_writes = match kind {
            Kind::Scrub | Kind::Link => 0.0,
            Kind::CatchUp | Kind::Drain | Kind::Rebalance | Kind::Upload => 2.0,
            // Compaction reads new records twice, and old ones again.
            Kind::Compaction => 4.0,
        };
        RATE_MIN + times_the_writes * self.write_rate
    }

    #[cfg(any(test, feature = "testing"))]
    pub(super) fn pin_lowest(&mut self) {
        self.pinned = true;
        self.rate = RATE_MIN;
        self.consumer_limit.pin_lowest();
        self.live_at = Some(self.window_start);
    }
}

/// Whether `backlog` is below its size at the last pause. Keeps `lowest` up to date.
pub(super) fn gains(lowest: &mut Option<Lowest>, backlog: u64, now: Duration) -> bool {
    let is_lower = match lowest {
        Some(last) if last.holds(backlog, now) => {
            if backlog >= last.backlog {
                if last.could_pause {
                    last.after_pause = last.after_pause.or(Some(backlog));
                }
                return false;
            }
            true
        }
        _ => false,
    };
    *lowest = Some(Lowest {
        backlog,
        at: now,
        could_pause: is_lower,
        after_pause: None,
    });
    is_lower
}
