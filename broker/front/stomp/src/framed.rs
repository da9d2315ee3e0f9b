//! The socket of a connection, with its output and its heart-beats.

use std::io;
use std::pin::pin;
use std::time::Duration;

use broker_net::socket::{Messages, Parts, Socket};
use broker_queue::Delivery;
use broker_vhost::slow::Pace;
use broker_vhost::{Front, input};
use bytes::{BufMut as _, BytesMut};
use stomp_wire::{Encoder, HeartBeats, Version};
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use crate::error::Error;

/// Output above which a connection stops reading and delivering until it has gone out.
const OUTPUT_BYTES_MAX: usize = 1 << 20;

/// How long a client has to take the last output.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// The interval of the heart-beats that look for a client that has gone.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) struct Framed {
    pub(crate) socket: Socket,
    pub(crate) version: Version,
    pub(crate) heart_beats: HeartBeats,
    /// Heart-beats are sent even if the client wants none. Only a write shows the end of a socket that is not read.
    pub(crate) is_probing: bool,
    pub(crate) pace: Pace,
    pub(crate) stop: CancellationToken,
    /// Goes out before `output`.
    parts: Parts,
    output: BytesMut,
    messages: Messages,
    sent_at: Instant,
    pub(crate) received_at: Instant,
    pub(crate) sent_bytes: u64,
    pub(crate) received_bytes: u64,
}

impl Framed {
    pub(crate) fn new(
        front: &Front,
        socket: Socket,
        prefers_text: bool,
        stop: CancellationToken,
    ) -> Self {
        Self {
            socket,
            version: Version::V10,
            heart_beats: HeartBeats::default(),
            is_probing: false,
            pace: Pace::new(front),
            stop,
            parts: Parts::default(),
            output: BytesMut::new(),
            messages: Messages::new(prefers_text),
            sent_at: Instant::now(),
            received_at: Instant::now(),
            sent_bytes: 0,
            received_bytes: 0,
        }
    }

    fn unsent_bytes(&self) -> usize {
        self.parts.len() + self.output.len()
    }

    pub(crate) fn has_output(&self) -> bool {
        self.unsent_bytes() > 0 || self.socket.has_unsent()
    }

    pub(crate) fn has_room(&self) -> bool {
        self.unsent_bytes() < OUTPUT_BYTES_MAX
    }

    /// Spares the copies of an output that grows step by step.
    pub(crate) fn reserve(&mut self, bytes: usize) {
        self.output.reserve(bytes.min(OUTPUT_BYTES_MAX));
    }

    pub(crate) fn send(
        &mut self,
        command: &str,
        body: &[u8],
        headers: impl FnOnce(&mut Encoder<'_>),
    ) {
        let start = self.output.len();
        let mut frame = Encoder::begin(&mut self.output, self.version, command);
        headers(&mut frame);
        frame.finish(body);
        self.end_message(start);
    }

    /// `body` is that of `delivery`. A large one is not copied.
    pub(crate) fn send_message(
        &mut self,
        delivery: &Delivery,
        body: &[u8],
        headers: impl FnOnce(&mut Encoder<'_>),
    ) {
        if body.len() < Parts::BODY_BYTES_MIN {
            return self.send("MESSAGE", body, headers);
        }
        let start = self.output.len();
        let mut frame = Encoder::begin(&mut self.output, self.version, "MESSAGE");
        headers(&mut frame);
        frame.end_headers(body.len());
        if self.socket.is_websocket() {
            self.messages
                .push(&[&self.output[start..], body, Encoder::END]);
        }
        self.parts.share(&mut self.output, delivery.shared_body());
        self.output.put_slice(Encoder::END);
    }

    pub(crate) fn send_receipt(&mut self, receipt: &[u8]) {
        self.send("RECEIPT", b"", |frame| {
            frame.header("receipt-id", receipt);
        });
    }

    pub(crate) fn send_error(&mut self, error: &Error, subscription: Option<&[u8]>) {
        self.send("ERROR", error.detail.as_bytes(), |frame| {
            frame.header("message", &*error.message);
            frame.header("content-type", "text/plain");
            frame.header("version", Version::SUPPORTED);
            for (name, value) in [
                ("receipt-id", error.receipt.as_deref()),
                ("subscription", subscription),
            ] {
                if let Some(value) = value {
                    frame.header(name, value);
                }
            }
        });
    }

    fn end_message(&mut self, start: usize) {
        if self.socket.is_websocket() {
            self.messages.push(&[&self.output[start..]]);
        }
    }

    /// Never waits.
    pub(crate) fn write(&mut self) -> io::Result<()> {
        let before = self.unsent_bytes();
        if self
            .socket
            .try_write_messages(&mut self.parts, &mut self.output, &mut self.messages)?
        {
            let sent = before - self.unsent_bytes();
            self.sent_at = Instant::now();
            self.sent_bytes += sent as u64;
            self.pace.wrote(sent);
        }
        Ok(())
    }

    /// Never waits. `true` if the input has grown. The end of the stream is an error.
    pub(crate) fn read(&mut self, is_memory_short: bool) -> io::Result<bool> {
        let Some(bytes) = input::read(&mut self.socket, is_memory_short)? else {
            return Ok(false);
        };
        self.received_at = Instant::now();
        self.received_bytes += bytes;
        Ok(true)
    }

    /// When a heart-beat must be sent.
    pub(crate) fn beat_at(&self) -> Option<Instant> {
        let after = self
            .heart_beats
            .send_after()
            .or_else(|| self.is_probing.then_some(PROBE_INTERVAL))
            .filter(|_| !self.has_output())?;
        Some(self.sent_at + after)
    }

    pub(crate) fn beat_if_due(&mut self) {
        if self.beat_at().is_some_and(|at| at <= Instant::now()) {
            self.output.put_u8(b'\n');
            self.end_message(0);
        }
    }

    /// When the client has been silent for too long.
    pub(crate) fn silent_at(&self) -> Option<Instant> {
        Some(self.received_at + self.heart_beats.silence_max()?)
    }

    /// Awaits `work`, and meanwhile sends the output and the heart-beats. Fails only when the broker stops.
    pub(crate) async fn beside<T>(
        &mut self,
        front: &Front,
        work: impl Future<Output = T>,
    ) -> Result<T, Error> {
        let mut work = pin!(work);
        if let std::task::Poll::Ready(done) = futures::poll!(&mut work) {
            return Ok(done);
        }
        // The wait is not the client's doing.
        self.pace.deadline(front, self.has_output(), false);
        // The work is finished in any case, so that it leaves nothing half done. The next write reports the failure.
        let mut is_broken = false;
        loop {
            tokio::select! {
                done = &mut work => return Ok(done),
                () = self.stop.cancelled() => return Err(Error::shutdown()),
                ready = self.socket.writable(), if self.has_output() && !is_broken => {
                    is_broken = ready.and_then(|()| self.write()).is_err();
                }
                () = until(self.beat_at()) => self.beat_if_due(),
            }
        }
    }

    /// Sends the last output and closes.
    pub(crate) async fn finish(mut self) {
        let writing =
            self.socket
                .write_all_messages(&mut self.parts, &mut self.output, &mut self.messages);
        if let Ok(Ok(())) = timeout(CLOSE_TIMEOUT, writing).await {
            self.socket.finish(BytesMut::new()).await;
        }
    }
}

pub(crate) async fn until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}
