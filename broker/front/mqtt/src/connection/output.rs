//! The packets that wait for the socket.
//!
//! A large payload is not copied whole. It goes out piece by piece, so that many subscribers share its memory.

use std::io;
use std::sync::Arc;

use broker_net::socket::Socket;
use broker_queue::Delivery;
use bytes::{Bytes, BytesMut};
use tokio::time::Instant;

use crate::Mqtt;
use crate::fanout::Fanned;

/// No message is added beyond this, and a longer payload is a large one.
const MESSAGES_BYTES_MAX: usize = 64 << 10;

/// No packet of the client is taken beyond this.
const ANSWERS_BYTES_MAX: usize = 1 << 20;

#[derive(Default)]
pub(super) struct Output {
    head: BytesMut,
    large: Option<Box<Large>>,
    pub(super) sent_bytes: u64,
    packets: u64,
}

struct Large {
    rest: Bytes,
    /// Keeps the payload counted in the memory of the queues.
    _delivery: Option<Delivery>,
    /// Keeps the payload counted in the memory of the inboxes.
    fanned: Option<Arc<Fanned>>,
    after: BytesMut,
    moved_at: Instant,
    began_at: Instant,
    is_retained: bool,
}

impl Output {
    /// Where the next packet goes.
    pub(super) fn buffer(&mut self) -> &mut BytesMut {
        self.packets += 1;
        self.tail()
    }

    /// The packets since the last call.
    pub(super) fn take_packet_count(&mut self) -> u64 {
        std::mem::take(&mut self.packets)
    }

    fn tail(&mut self) -> &mut BytesMut {
        self.large
            .as_mut()
            .map_or(&mut self.head, |large| &mut large.after)
    }

    pub(super) fn push_payload(
        &mut self,
        payload: &Bytes,
        delivery: Option<&Delivery>,
        is_retained: bool,
    ) {
        if payload.len() <= MESSAGES_BYTES_MAX || self.large.is_some() {
            return self.tail().extend_from_slice(payload);
        }
        let large = Large {
            rest: payload.clone(),
            _delivery: delivery.cloned(),
            fanned: None,
            after: BytesMut::new(),
            moved_at: Instant::now(),
            began_at: Instant::now(),
            is_retained,
        };
        self.large = Some(Box::new(large));
    }

    /// Follows [`Self::push_payload`] for a message of the fan-out.
    pub(super) fn hold(&mut self, fanned: Arc<Fanned>) {
        if let Some(large) = &mut self.large {
            large.fanned.get_or_insert(fanned);
        }
    }

    /// The bytes of messages that it takes now.
    pub(super) fn room(&self) -> usize {
        match self.large {
            Some(_) => 0,
            None => MESSAGES_BYTES_MAX.saturating_sub(self.head.len()),
        }
    }

    pub(super) fn takes_answers(&self) -> bool {
        self.head.len() + self.large.as_ref().map_or(0, |large| large.after.len())
            < ANSWERS_BYTES_MAX
    }

    pub(super) fn is_empty(&self) -> bool {
        self.head.is_empty() && self.large.is_none()
    }

    /// Writes as much as the socket takes, and returns the number of bytes. Never waits.
    pub(super) fn write(&mut self, socket: &mut Socket) -> io::Result<usize> {
        let mut written = 0;
        loop {
            let before = self.head.len();
            socket.try_write(&mut self.head)?;
            written += before - self.head.len();
            let Some(large) = self.large.as_mut().filter(|_| self.head.is_empty()) else {
                self.sent_bytes += written as u64;
                return Ok(written);
            };
            large.moved_at = Instant::now();
            self.head.extend_from_slice(
                &large
                    .rest
                    .split_to(large.rest.len().min(MESSAGES_BYTES_MAX)),
            );
            if large.rest.is_empty() {
                self.head.extend_from_slice(&large.after);
                self.large = None;
            }
        }
    }

    /// A large payload holds memory, for which other subscribers may wait.
    pub(super) fn stalled(&self, mqtt: &Mqtt) -> Option<io::Error> {
        let (large, config) = (self.large.as_ref()?, &mqtt.front.config);
        let is_wanted = match large.fanned {
            Some(_) => mqtt.fanouts.is_short_of_memory(),
            None => large.is_retained && mqtt.retained.is_short_of_memory(),
        };
        let delays_others = is_wanted && large.began_at.elapsed() > config.full_stall;
        let is_late = delays_others || large.moved_at.elapsed() > config.contents_stall;
        is_late.then(|| {
            io::Error::new(
                io::ErrorKind::TimedOut,
                "the client reads a large message too slowly",
            )
        })
    }

    /// The last bytes of a connection. An unfinished large payload is dropped, with everything behind it.
    pub(super) fn take_last(&mut self) -> BytesMut {
        self.large = None;
        self.head.split()
    }
}
