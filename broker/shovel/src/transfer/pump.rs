//! The loop of a pump. [`taking`] has its work at the source, and [`giving`] its work at the destination.

mod giving;
mod taking;

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use broker_runtime::clock::wall_ms;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::backoff::Backoff;
use super::inlet::Inlet;
use super::outlet::Outlet;
use super::window::Window;
use super::{End, Limit, Plan, Progress, State};
use crate::client::Peer;

/// The time to settle held messages after a stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a pump that holds messages looks at their age, and at a blocked destination.
const TICK: Duration = Duration::from_millis(250);
/// A confirm that takes longer shows as [`State::Blocked`].
const SLOW_CONFIRM: Duration = Duration::from_secs(30);
const RECONNECT_WAIT_MAX: Duration = Duration::from_secs(15);
const REFUSAL_WAITS: (Duration, Duration) = (Duration::from_millis(20), Duration::from_secs(2));

pub(super) struct Pump {
    plan: Plan,
    progress: watch::Sender<Progress>,
    stop: CancellationToken,
    stop_by: Option<Instant>,
    window: Window,
    inlet: Option<Inlet>,
    outlet: Option<Outlet>,
    /// Of the last open outlet.
    destination: Arc<Peer>,
    source_retry: Backoff,
    destination_retry: Backoff,
    refusal_retry: Backoff,
    source_failure: Option<String>,
    destination_failure: Option<String>,
    /// Set from a refusal until the destination takes a message.
    refusal: Option<String>,
    /// Until then the pump publishes one message at a time, so that none overtakes a refused one.
    careful_until: Option<Instant>,
    /// A message had no route, so the destination's queue is declared again.
    needs_declaration: bool,
    /// The reason why the next message cannot move.
    stuck: Option<String>,
    /// AMQP does not tell a queue's type.
    may_be_stream: bool,
    prefetch: u16,
    /// Acknowledgements since `prefetch` last changed.
    passed: u64,
    /// Acknowledgements until the limit.
    remaining: Option<u64>,
    burst: taking::Burst,
}

impl Pump {
    pub(super) fn new(
        plan: Plan,
        progress: watch::Sender<Progress>,
        stop: CancellationToken,
    ) -> Self {
        let delay = plan.reconnect_delay.unwrap_or_default();
        Self {
            progress,
            stop,
            stop_by: None,
            window: Window::new(plan.drops_unroutable),
            inlet: None,
            outlet: None,
            destination: Arc::default(),
            source_retry: Backoff::new(delay, RECONNECT_WAIT_MAX),
            destination_retry: Backoff::new(delay, RECONNECT_WAIT_MAX),
            refusal_retry: Backoff::new(REFUSAL_WAITS.0, REFUSAL_WAITS.1),
            source_failure: None,
            destination_failure: None,
            refusal: None,
            careful_until: None,
            needs_declaration: false,
            stuck: None,
            may_be_stream: true,
            prefetch: plan.prefetch.max(1),
            passed: 0,
            remaining: match plan.limit {
                Limit::Messages(count) => Some(count),
                Limit::None | Limit::QueueLength => None,
            },
            burst: taking::Burst::default(),
            plan,
        }
    }

    pub(super) async fn run(mut self) -> End {
        loop {
            self.acknowledge();
            let stop = self.stop.clone();
            stop.run_until_cancelled(self.open_ends()).await;
            let now = Instant::now();
            if self.stop.is_cancelled() {
                self.stop_by.get_or_insert(now + STOP_TIMEOUT);
            }
            self.publish(now);
            self.steer_source(now);
            self.report(now);
            if let Some(end) = self.end(now) {
                self.close_source();
                return end;
            }
            self.wait(now).await;
        }
    }

    /// The source opens last, and only when the destination has answered for every earlier message.
    async fn open_ends(&mut self) {
        if self.stop.is_cancelled() {
            return;
        }
        self.open_destination().await;
        if self.wants_source() && self.source_retry.waits_until(Instant::now()).is_none() {
            self.open_source().await;
        }
    }

    fn wants_source(&self) -> bool {
        self.inlet.is_none()
            && self.outlet.is_some()
            && self.window.is_empty()
            && self.stuck.is_none()
            && self.remaining != Some(0)
    }

    fn end(&self, now: Instant) -> Option<End> {
        let has_failed = self.source_failure.is_some() || self.destination_failure.is_some();
        if self.remaining == Some(0) {
            Some(End::LimitReached)
        } else if let Some(deadline) = self.stop_by {
            let expects_more = self.inlet.as_ref().is_some_and(Inlet::has_consumer);
            let is_settled = self.window.is_empty() && !expects_more;
            let cannot_settle = self.is_refusing() && !self.window.has_in_flight();
            (is_settled || cannot_settle || now >= deadline).then_some(End::Stopped)
        } else {
            (has_failed && self.plan.reconnect_delay.is_none()).then_some(End::Failed)
        }
    }

    fn is_refusing(&self) -> bool {
        self.refusal.is_some() || self.outlet.is_none()
    }

    /// Handles the next events of both ends, or returns when a wait is over.
    async fn wait(&mut self, now: Instant) {
        let pause = self.burst_pause(now).max(self.budget_pause(now));
        // An ended wait or a returned window may have made work for the next round.
        let is_busy = !self.window.is_empty()
            || self.outlet.is_none()
            || self.wants_source()
            || self.inlet.as_ref().is_some_and(Inlet::is_draining);
        let deadlines = [
            is_busy.then(|| now + TICK),
            self.refusal_retry.waits_until(now),
            pause,
            self.stop_by,
        ];
        let deadline = deadlines.into_iter().flatten().min();
        let (inlet, outlet, gate) = (&mut self.inlet, &mut self.outlet, &mut self.plan.gate);
        let delivery = async {
            match inlet {
                Some(inlet) if pause.is_none() => inlet.channel.receive().await,
                _ => pending().await,
            }
        };
        let answer = async {
            match outlet {
                Some(outlet) => outlet.receive().await,
                None => pending().await,
            }
        };
        let gate_change = async {
            let has_changed = match gate {
                Some(gate) => gate.changed().await.is_ok(),
                None => false,
            };
            if !has_changed {
                pending::<()>().await;
            }
        };
        tokio::select! {
            event = delivery => self.take_events(event),
            answer = answer => self.take_answers(answer),
            () = gate_change => {}
            () = sleep_until(deadline.unwrap_or(now)), if deadline.is_some() => {}
            () = self.stop.cancelled(), if self.stop_by.is_none() => {}
        }
    }

    fn state(&self, now: Instant) -> State {
        let is_slow = |since| now.duration_since(since) > SLOW_CONFIRM;
        if let Some(why) = &self.stuck {
            State::Stuck(why.clone())
        } else if let Some(why) = &self.refusal {
            State::Refused(why.clone())
        } else if let Some(why) =
            (self.destination_failure.as_ref()).or(self.source_failure.as_ref())
        {
            State::Failed(why.clone())
        } else if !self.window.is_empty()
            && (self.outlet.as_ref().is_some_and(Outlet::is_blocked)
                || self.window.oldest().is_some_and(is_slow))
        {
            State::Blocked
        } else if self.inlet.as_ref().is_none_or(Inlet::is_starting)
            && self.progress.borrow().state != State::Running
        {
            State::Starting
        } else {
            State::Running
        }
    }

    fn report(&self, now: Instant) {
        let state = self.state(now);
        let source_uri = self.inlet.as_ref().map(|inlet| &inlet.peer().uri);
        let destination_uri = self.outlet.as_ref().map(|_| &self.destination.uri);
        self.progress.send_modify(|progress| {
            if progress.state != state || progress.since_ms == 0 {
                log(&self.plan.name, &state);
                (progress.state, progress.since_ms) = (state, wall_ms());
            }
            progress.forwarded = self.window.forwarded;
            progress.dropped = self.window.dropped;
            progress.pending = self.window.len() as u64;
            progress.remaining = self.remaining;
            progress.is_consuming = self.inlet.as_ref().is_some_and(Inlet::has_consumer);
            progress.next_offset = self.window.next_offset;
            if source_uri.is_some() && progress.source_uri.as_ref() != source_uri {
                progress.source_uri = source_uri.cloned();
            }
            if destination_uri.is_some() && progress.destination_uri.as_ref() != destination_uri {
                progress.destination_uri = destination_uri.cloned();
            }
        });
    }
}

/// A full queue refuses and accepts by turns, so refusals are logged where they begin.
fn log(name: &str, state: &State) {
    match state {
        State::Failed(why) | State::Stuck(why) => {
            tracing::warn!(name, why, "a transfer cannot move messages")
        }
        _ => tracing::debug!(name, ?state, "a transfer has changed its state"),
    }
}
