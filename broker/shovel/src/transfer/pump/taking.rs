//! A pump's work at its source.

use std::time::Duration;

use amqp_wire::Properties;
use tokio::time::Instant;

use super::Pump;
use crate::client::{Charge, Delivery, Error, Event};
use crate::demand;
use crate::transfer::inlet::Inlet;
use crate::transfer::window::Arrival;
use crate::transfer::yielding::ask_depth;
use crate::transfer::{Ends, Limit, STREAM_OFFSET};

/// How long deliveries are held while the destination refuses them.
const REFUSED_HOLD_MAX: Duration = Duration::from_secs(30);
/// How long deliveries are held in any case. RabbitMQ's consumer timeout is 30 minutes by default.
const HOLD_MAX: Duration = Duration::from_secs(600);

/// Deliveries that a gated pump takes between two polls of its gate.
const BURST_MAX: u32 = 2000;

#[derive(Default)]
pub(super) struct Burst {
    taken: u32,
    ends: Option<Instant>,
}

impl Pump {
    pub(super) async fn open_source(&mut self) {
        match Inlet::open(&*self.plan.source).await {
            Ok(inlet) => {
                if self.plan.limit == Limit::QueueLength {
                    let most = self.remaining.unwrap_or(u64::MAX);
                    self.remaining = Some(inlet.queue.ready.min(most));
                }
                self.inlet = Some(inlet);
                if !self.is_gate_open() {
                    self.source_failure = None;
                }
            }
            Err(error) => self.lose_source(&error),
        }
    }

    fn is_gate_open(&self) -> bool {
        self.plan.gate.as_ref().is_none_or(|gate| *gate.borrow())
    }

    /// The end of the pause of a gated pump that has used up its burst.
    pub(super) fn burst_pause(&mut self, now: Instant) -> Option<Instant> {
        self.plan.gate.as_ref()?;
        if self.burst.ends.is_none_or(|ends| ends <= now) {
            self.burst = Burst {
                taken: 0,
                ends: Some(now + demand::POLL_INTERVAL),
            };
        }
        self.burst.ends.filter(|_| self.burst.taken >= BURST_MAX)
    }

    /// The end of a pause for live traffic. A pump that stops, or cancels its consumer, makes none.
    pub(super) fn budget_pause(&mut self, now: Instant) -> Option<Instant> {
        let (yielding, inlet) = (self.plan.yielding.as_mut()?, self.inlet.as_mut()?);
        if self.stop_by.is_some() || inlet.is_draining() {
            return None;
        }
        let end = yielding.pause(now, || ask_depth(&inlet.queue))?;
        // Deliveries wait meanwhile, so the source is not quiet.
        inlet.last_traffic = end;
        Some(end)
    }

    /// Takes `first` and the events that have come with it.
    pub(super) fn take_events(&mut self, first: Result<(Event, Charge), Error>) {
        let (mut next, now) = (Some(first), Instant::now());
        if let Some(inlet) = &mut self.inlet {
            inlet.last_traffic = now;
        }
        while let Some(event) = next {
            if let Err(error) = event.and_then(|(event, charge)| self.take(event, charge, now)) {
                return self.lose_source(&error);
            }
            next = (self.inlet.as_mut()).and_then(|inlet| inlet.channel.try_receive().map(Ok));
        }
        if self.source_failure.is_some() && self.inlet.as_ref().and_then(Inlet::prefetch).is_some()
        {
            self.source_failure = None;
            if self.prefetch == self.plan.prefetch {
                self.source_retry.succeed();
            }
        }
    }

    fn take(&mut self, event: Event, charge: Charge, now: Instant) -> Result<(), Error> {
        // A delivery that is not taken goes back when the channel closes.
        let takes_more = self.stuck.is_none() && self.room() > 0;
        let fault = match (event, &mut self.inlet) {
            (Event::Method(method), Some(inlet)) => return inlet.take(method),
            (Event::Delivered(delivery), _) if takes_more => {
                self.admit(delivery, charge, now).err()
            }
            (Event::Unreadable(why), _) if takes_more => Some(why),
            _ => None,
        };
        if let Some(why) = fault {
            self.stuck = Some(format!(
                "the next message of the source cannot be moved: {why}; remove it there, then restart"
            ));
        }
        Ok(())
    }

    /// Deliveries that the limit still admits.
    fn room(&self) -> u64 {
        let held = self.window.len() as u64;
        (self.remaining).map_or(u64::MAX, |remaining| remaining.saturating_sub(held))
    }

    fn admit(&mut self, delivery: Delivery, charge: Charge, now: Instant) -> Result<(), String> {
        let to_publish = match (&self.plan.rewrite, &self.inlet) {
            (Some(rewrite), Some(inlet)) => {
                let ends = Ends {
                    source: inlet.peer(),
                    destination: &self.destination,
                };
                rewrite(&delivery, ends)?
            }
            _ => Some(delivery.message.clone()),
        };
        if let Some(yielding) = &mut self.plan.yielding {
            yielding.took(delivery.message.properties.len() + delivery.message.body.len());
        }
        let arrival = Arrival {
            offset: self.may_be_stream.then(|| offset_of(&delivery)).flatten(),
            delivery,
            to_publish,
            charge: Some(charge),
        };
        self.burst.taken = self.burst.taken.saturating_add(1);
        self.window.push(arrival, now);
        Ok(())
    }

    pub(super) fn acknowledge(&mut self) {
        if self.inlet.as_ref().is_some_and(Inlet::is_draining) {
            return;
        }
        if let (Some((tag, count)), Some(inlet)) = (self.window.take_finished(), &mut self.inlet) {
            inlet.acknowledge(tag, true);
            self.count_acknowledged(count);
        }
    }

    fn count_acknowledged(&mut self, count: u64) {
        self.passed += count;
        self.remaining = self.remaining.map(|left| left.saturating_sub(count));
        self.source_retry.succeed();
    }

    /// Returns messages that were held for too long, and starts or cancels the consumer.
    pub(super) fn steer_source(&mut self, now: Instant) {
        let hold_max = if self.is_refusing() {
            REFUSED_HOLD_MAX
        } else {
            HOLD_MAX
        };
        let is_overdue = |since| now.duration_since(since) > hold_max;
        if self.window.oldest().is_some_and(is_overdue)
            || (self.stuck.is_some() && self.window.is_empty())
        {
            self.close_source();
        }
        if self.prefetch < self.plan.prefetch
            && self.passed >= self.prefetch.into()
            && !self.is_careful(now)
        {
            self.prefetch = self.prefetch.saturating_mul(2).min(self.plan.prefetch);
            self.passed = 0;
        }
        let is_wanted = self.stop_by.is_none() && self.is_gate_open() && self.room() > 0;
        // The deliveries of a cancelled consumer do not count against the next one's prefetch.
        let may_begin = self.window.is_empty() && self.outlet.is_some();
        let first_prefetch = u16::try_from(self.room()).unwrap_or(u16::MAX);
        let Some(inlet) = &mut self.inlet else {
            return;
        };
        let is_limited = self
            .remaining
            .is_some_and(|left| left < self.prefetch.into());
        match inlet.prefetch() {
            Some(active) if !is_wanted || (active < self.prefetch && !is_limited) => {
                inlet.wind_down(self.window.len() >= active.into(), now);
            }
            None if is_wanted && may_begin && !inlet.has_consumer() => {
                let prefetch = self.prefetch.min(first_prefetch);
                inlet.consume(&self.plan, prefetch, self.window.next_offset);
            }
            _ => inlet.go_on(),
        }
    }

    /// Acknowledges what the destination has, and returns the rest.
    pub(super) fn close_source(&mut self) {
        let Some(mut inlet) = self.inlet.take() else {
            return;
        };
        if let Some((tag, count)) = self.window.take_finished() {
            inlet.acknowledge(tag, true);
            self.count_acknowledged(count);
        }
        let scattered = self.window.take_scattered();
        for tag in &scattered {
            inlet.acknowledge(*tag, false);
        }
        self.count_acknowledged(scattered.len() as u64);
        self.orphan_window();
    }

    fn lose_source(&mut self, error: &Error) {
        // A message keeps the header when it is moved from a stream into a queue. That queue refuses an offset.
        if matches!(error, Error::Closed { code: 406, text } if text.contains(STREAM_OFFSET)) {
            (self.may_be_stream, self.window.next_offset) = (false, None);
        }
        self.inlet = None;
        self.orphan_window();
        self.source_failure = Some(format!("source: {error}"));
        self.source_retry.fail(Instant::now());
    }

    fn orphan_window(&mut self) {
        if !self.window.is_empty() {
            (self.prefetch, self.passed) = (1, 0);
        }
        let is_blocked = self.outlet.as_ref().is_some_and(|of| of.is_blocked());
        self.window.lose_source(self.is_refusing() || is_blocked);
    }
}

fn offset_of(delivery: &Delivery) -> Option<i64> {
    let (encoded, name) = (&delivery.message.properties, STREAM_OFFSET.as_bytes());
    encoded.windows(name.len()).find(|part| *part == name)?;
    let properties = Properties::parse(encoded.clone()).ok()?;
    properties.headers?.get(STREAM_OFFSET)?.as_int()
}
