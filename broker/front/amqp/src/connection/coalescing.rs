//! Reads a client that writes one message at a time in batches.
//!
//! Each read wakes a worker, a queue's driver and the sync thread, whatever it brings. So the connection raises the
//! socket's low-water mark for a moment, and the kernel gathers the frames without a wake-up. [`policy`] decides when.

mod policy;
mod steady;

use std::io;

use amqp_wire::method::basic;
use tokio::time::Instant;

use super::Connection;
use crate::channel::{Channel, Mode};
use policy::{Frames, Policy, Sender};

/// The mark of a socket that is not held.
const UNHELD_BYTES: usize = 1;

pub(super) struct Coalescing {
    /// `None` where coalescing is off.
    policy: Option<Policy>,
    /// Taken from the input since the last wait.
    frames: Frames,
    /// The channel of the last publish or acknowledgement.
    channel: u16,
    /// As the socket has it.
    mark_bytes: usize,
}

impl Coalescing {
    pub(super) fn new(is_on: bool) -> Self {
        Self {
            policy: is_on.then(Policy::default),
            frames: Frames::default(),
            channel: 0,
            mark_bytes: UNHELD_BYTES,
        }
    }

    #[inline]
    pub(super) fn count_publish(&mut self, channel: u16) {
        self.frames.publishes += 1;
        self.note_channel(channel);
    }

    #[inline]
    pub(super) fn count_ack(&mut self, channel: u16, ack: &basic::Ack) {
        self.frames.acks += 1;
        self.frames.others += usize::from(ack.multiple);
        self.note_channel(channel);
    }

    pub(super) fn count_other(&mut self) {
        self.frames.others += 1;
    }

    /// A busy channel must not hold up another one whose client waits for each answer.
    #[inline]
    fn note_channel(&mut self, channel: u16) {
        self.frames.others += usize::from(std::mem::replace(&mut self.channel, channel) != channel);
    }
}

impl Connection {
    /// Starts, keeps or ends a hold before the connection waits. Returns the time at which it must be called again.
    pub(super) fn coalesce(&mut self) -> io::Result<Option<Instant>> {
        let frames = std::mem::take(&mut self.coalescing.frames);
        let is_ending = self.is_ending();
        let Some(policy) = &mut self.coalescing.policy else {
            return Ok(None);
        };
        let sender = self.channels.get(&self.coalescing.channel).map(|c| &**c);
        if is_ending {
            policy.release();
        } else if !frames.is_empty() {
            if policy.read(frames, &sender, self.received_at) {
                self.metrics.reads_coalesced.inc();
            }
        } else if policy.hold().is_some() {
            policy.woken(&sender, Instant::now());
        }
        let hold = policy.hold();
        self.set_mark(hold.map_or(UNHELD_BYTES, |hold| hold.mark_bytes))?;
        Ok(hold.map(|hold| hold.until))
    }

    /// The last frames of a connection are read as they arrive.
    pub(super) fn stop_coalescing(&mut self) {
        if let Err(error) = self.set_mark(UNHELD_BYTES) {
            tracing::debug!(peer = %self.peer, %error, "cannot reset the low-water mark of a closing socket");
        }
    }

    fn set_mark(&mut self, bytes: usize) -> io::Result<()> {
        if std::mem::replace(&mut self.coalescing.mark_bytes, bytes) == bytes {
            return Ok(());
        }
        self.socket.set_low_water(bytes)
    }
}

/// `None` is a channel that has closed.
impl Sender for Option<&Channel> {
    fn unconfirmed(&self) -> usize {
        self.map_or(0, |channel| match &channel.mode {
            Mode::Confirm(confirms) => confirms.open_len(),
            Mode::Plain | Mode::Transaction(_) => 0,
        })
    }

    fn window(&self) -> usize {
        let Some(channel) = self else {
            return 0;
        };
        let limit = |prefetch: u16| match prefetch {
            0 => usize::MAX,
            prefetch => usize::from(prefetch),
        };
        let windows = channel.consumers.values().map(|consumer| {
            // The next message of a key waits for the acknowledgement of the last, whatever the prefetch is.
            if consumer.queue.arguments.contains_key("x-group-key") {
                channel.unacked.pushed_len()
            } else {
                limit(consumer.prefetch)
            }
        });
        windows.min().unwrap_or(0).min(limit(channel.window))
    }
}
