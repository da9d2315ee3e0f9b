//! Decides when a connection holds its next read, and until when. Pure: the caller gives the time.
//!
//! A hold must not stall a client that waits for the broker. So it starts only where the client has reason to send more:
//!
//! - A publisher is held while earlier publishes are unconfirmed. Its next messages would wait for the next sync anyway.
//! - A publisher that keeps its own pace is held beyond its confirms. [`Steady`] finds it.
//! - A consumer is held for a quarter of its window. It has the other deliveries to work on.
//!
//! The broker cannot see every dependency of a client. So a hold that gathers few frames is
//! followed by a backoff: a growing number of reads without a hold.

use std::time::Duration;

use tokio::time::Instant;

use super::steady::Steady;

/// The longest hold. Timers end with a whole millisecond, so a hold may take up to one more.
pub(super) const HOLD_MAX: Duration = Duration::from_millis(1);

/// A hold ends when so many bytes have arrived. A mark above half of the default receive buffer (128 KiB) would make
/// older kernels clamp the TCP window to it.
pub(super) const MARK_BYTES_MAX: usize = 32 << 10;

/// A hold that gathers fewer frames has cost more than it saved.
pub(super) const FRAMES_MIN: usize = 8;

/// Reads without a hold: at the start of a connection, and at most after a poor hold.
pub(super) const BACKOFF_FIRST: u32 = 32;
pub(super) const BACKOFF_MAX: u32 = 4_096;

/// A `basic.ack` on the wire.
pub(super) const ACK_BYTES: usize = 21;

/// The methods of one read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Frames {
    pub(super) publishes: usize,
    pub(super) acks: usize,
    /// Other methods, changes of the channel, and acknowledgements with `multiple`. Any of them rules a hold out.
    pub(super) others: usize,
}

/// The channel of the last publish or acknowledgement.
pub(super) trait Sender {
    fn unconfirmed(&self) -> usize;
    /// Deliveries that the client can acknowledge before it needs the broker to read an acknowledgement.
    fn window(&self) -> usize;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Publishes,
    Acks,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Hold {
    /// The socket is read when it has so many bytes.
    pub(super) mark_bytes: usize,
    pub(super) until: Instant,
}

#[derive(Debug)]
pub(super) struct Policy {
    hold: Option<Hold>,
    /// Of the last hold, until the next read shows what it gathered.
    awaited: Option<Kind>,
    /// Reads that are left without a hold.
    backoff: u32,
    /// The backoff after the next poor hold.
    next_backoff: u32,
    steady: Steady,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            hold: None,
            awaited: None,
            backoff: BACKOFF_FIRST,
            next_backoff: 1,
            steady: Steady::default(),
        }
    }
}

impl Policy {
    pub(super) fn hold(&self) -> Option<Hold> {
        self.hold
    }

    /// A read has brought `frames`. True if a hold has gathered them, and was useful.
    pub(super) fn read(&mut self, frames: Frames, sender: &impl Sender, now: Instant) -> bool {
        self.hold = None;
        let run = frames.run();
        match run {
            Some((Kind::Publishes, count)) => {
                if self.steady.read(count, sender.unconfirmed(), now) {
                    let (mark_bytes, until) = (MARK_BYTES_MAX, now + HOLD_MAX);
                    self.hold = Some(Hold { mark_bytes, until });
                    // No confirm ends this hold, and it starts no backoff.
                    self.awaited = None;
                    return count >= FRAMES_MIN;
                }
            }
            Some((Kind::Acks, _)) | None => self.steady.interrupt(now),
        }
        let was_useful = self.awaited.take().is_some_and(|awaited| {
            let is_useful = run.is_some_and(|(kind, count)| kind == awaited && count >= FRAMES_MIN);
            self.adapt_backoff(is_useful);
            is_useful
        });
        if self.backoff > 0 {
            self.backoff -= 1;
        } else if let Some((kind, _)) = run {
            if let Some(mark_bytes) = mark_bytes(kind, sender) {
                let until = now + HOLD_MAX;
                self.hold = Some(Hold { mark_bytes, until });
                self.awaited = Some(kind);
            } else if kind == Kind::Acks {
                // Finding the window visits every consumer of the channel, and a small window seldom grows.
                self.backoff = BACKOFF_FIRST;
            }
        }
        was_useful
    }

    /// The connection was woken without a whole method to read.
    pub(super) fn woken(&mut self, sender: &impl Sender, now: Instant) {
        let is_confirmed = self.awaited == Some(Kind::Publishes) && sender.unconfirmed() == 0;
        self.hold.take_if(|hold| is_confirmed || hold.until <= now);
    }

    pub(super) fn release(&mut self) {
        self.hold = None;
    }

    fn adapt_backoff(&mut self, is_useful: bool) {
        if is_useful {
            self.next_backoff = (self.next_backoff / 4).max(1);
        } else {
            self.backoff = self.next_backoff - 1;
            self.next_backoff = (self.next_backoff * 2).min(BACKOFF_MAX);
        }
    }
}

fn mark_bytes(kind: Kind, sender: &impl Sender) -> Option<usize> {
    match kind {
        Kind::Publishes => (sender.unconfirmed() > 0).then_some(MARK_BYTES_MAX),
        Kind::Acks => {
            let acks = sender.window() / 4;
            (acks >= FRAMES_MIN).then(|| acks.saturating_mul(ACK_BYTES).min(MARK_BYTES_MAX))
        }
    }
}

impl Frames {
    pub(super) fn is_empty(self) -> bool {
        self == Self::default()
    }

    /// The kind and the number of the frames, if all are of one kind. A client that mixes kinds may wait for an answer to any.
    fn run(self) -> Option<(Kind, usize)> {
        match (self.publishes, self.acks, self.others) {
            (count @ 1.., 0, 0) => Some((Kind::Publishes, count)),
            (0, count @ 1.., 0) => Some((Kind::Acks, count)),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests;
