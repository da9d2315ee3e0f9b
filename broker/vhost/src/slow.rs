//! Clients that are slow: messages that they have begun to send, output that they do not take.
//!
//! Partly received messages count against a [`Room`](broker_net::Room) that all connections share. Unsent deliveries count
//! against the memory of the queues. When either is used up, a client that makes no progress is disconnected.

use std::io;

use broker_net::{Claim, Progress};
use tokio::time::Instant;

use super::Front;

/// Twice this many bytes of unfinished messages never close a connection.
const UNFINISHED_BYTES_MIN: usize = 16 << 20;

/// A smaller unfinished message never waits for room, so that a large one does not hold it up.
const SMALL_BYTES: usize = 16 << 10;

/// Bytes that are claimed ahead of what has come.
const STEP_BYTES: usize = 256 << 10;

/// The cause, if [`Pace::too_slow`] has ended the connection for the broker's memory. The front tells it to the client.
pub fn refusal(error: &io::Error) -> Option<String> {
    let exhausted: &broker_runtime::memory::Exhausted = error.get_ref()?.downcast_ref()?;
    Some(exhausted.to_string())
}

/// The frames and messages of one connection that have not come whole, and how its client takes the output.
pub struct Pace {
    bytes: usize,
    claim: Claim,
    progress: Progress,
    unread: Progress,
}

impl Pace {
    pub fn new(front: &Front) -> Self {
        Self {
            bytes: 0,
            claim: front.contents.claim(),
            progress: Progress::default(),
            unread: Progress::default(),
        }
    }

    pub fn has_unfinished(&self) -> bool {
        self.bytes > 0
    }

    /// May more come?
    pub fn has_room(&self) -> bool {
        self.bytes <= SMALL_BYTES || self.bytes < self.claim.bytes()
    }

    /// Waits for room to go on. Cancel-safe.
    pub async fn admit(&mut self) {
        self.claim.admit().await;
        self.step();
    }

    fn step(&mut self) {
        self.claim.set(self.bytes + STEP_BYTES);
        // The wait for room does not count as a stall of the client.
        self.progress.rest();
    }

    fn set(&mut self, bytes: usize) {
        if bytes == 0 {
            self.progress.rest();
        } else {
            self.progress
                .moved(bytes.saturating_sub(self.bytes), Instant::now());
        }
        let claimed = if bytes == 0 { 0 } else { self.claim.bytes() };
        self.bytes = bytes;
        self.claim.set(claimed.max(bytes));
        if !self.has_room() && self.claim.try_admit() {
            self.step();
        }
    }

    /// The socket has taken so many bytes of the output.
    pub fn wrote(&mut self, bytes: usize) {
        self.unread.moved(bytes, Instant::now());
    }

    /// Counts the `bytes` that have come in part. Fails if the connection has begun too many large messages at once.
    pub fn count(&mut self, front: &Front, bytes: usize) -> io::Result<()> {
        self.set(bytes);
        // One connection at a time is read past the bound of all contents.
        let largest = usize::try_from(front.config.message_bytes_max).unwrap_or(usize::MAX);
        let bound = largest
            .max(front.config.contents_bytes_max)
            .max(UNFINISHED_BYTES_MIN);
        if bytes / 2 > bound && bytes > front.queues.memory_bytes_max() / 2 {
            let cause =
                format!("the client has {bytes} bytes of unfinished messages on its channels");
            return Err(io::Error::new(io::ErrorKind::OutOfMemory, cause));
        }
        Ok(())
    }

    /// When to look whether the client has become too slow. `listens` is whether the front reads its socket.
    pub fn deadline(&mut self, front: &Front, has_output: bool, listens: bool) -> Option<Instant> {
        let now = Instant::now();
        let look_again = now + front.config.full_stall;
        let mut deadline = None;
        if !has_output {
            self.unread.rest();
        } else {
            // Counted from the last progress, or each heartbeat of a client that does not read would put it off.
            let (since, period) = (self.unread.since(now), front.config.full_stall);
            let periods = (now - since).as_millis() / period.as_millis().max(1) + 1;
            deadline = Some(since + period * u32::try_from(periods).unwrap_or(u32::MAX));
        }
        if self.bytes == 0 || !(listens || self.claim.lacks_memory()) {
            self.progress.rest();
            return deadline;
        }
        let patience = if front.contents.is_full() {
            front.config.full_stall
        } else {
            front.config.contents_stall
        };
        let due = self.progress.since(now) + patience;
        Some(due.min(deadline.unwrap_or(look_again)))
    }

    /// Why the client is given up, if it is.
    pub fn too_slow(&self, front: &Front) -> Option<io::Error> {
        let now = Instant::now();
        let config = &front.config;
        let late = |text: &str| Some(io::Error::new(io::ErrorKind::TimedOut, text));
        let contents = &self.progress;
        if self.claim.lacks_memory() && contents.is_late(now, config.full_stall) {
            let cause = broker_runtime::memory::PROCESS.exhausted();
            return Some(io::Error::new(io::ErrorKind::OutOfMemory, cause));
        }
        if contents.is_late(now, config.contents_stall)
            || (contents.is_late(now, config.full_stall) && front.contents.is_full())
        {
            return late("the client stopped in the middle of a message");
        }
        if self.unread.is_late(now, config.full_stall) && front.queues.needs_memory() {
            return late("the client does not take what is sent to it, and memory is short");
        }
        None
    }
}
