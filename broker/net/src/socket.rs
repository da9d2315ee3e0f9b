//! The socket of a connection and its input buffer.
//!
//! After [`Socket::upgrade`] the same methods read and write the payloads of a WebSocket.

mod decoder;
mod parts;
mod upgrade;
mod websocket;

use std::cell::RefCell;
use std::io::{self, IoSlice};
use std::time::Duration;

use bytes::{Buf, BytesMut};
use tokio::io::AsyncWriteExt as _;
use tokio::time::timeout;

use super::{Reader, Stream, Writer};
pub use parts::Parts;
pub use upgrade::{LOCAL_PAGES, Service};
pub use websocket::Messages;
use websocket::WebSocket;

/// How long a client has to take the last output of a connection that it has closed.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Bytes taken off a socket at once.
const READ_LEN: usize = 256 * 1024;

/// The same where what is read may have to stay in the input, uncounted.
const SHORT_READ_LEN: usize = 16 * 1024;

/// Parts of the output in one system call.
const WRITE_PARTS_MAX: usize = 64;

/// How long a closed connection is drained, so that the client can read why.
pub const DRAIN: Duration = Duration::from_millis(500);

thread_local! {
    /// One per thread of the runtime: input is copied out of it at its real size, so a connection
    /// without traffic holds no buffer, and a kept message holds no more than what came with it.
    static SCRATCH: RefCell<Box<[u8]>> = RefCell::new(vec![0; READ_LEN].into_boxed_slice());
}

pub struct Socket {
    reader: Reader,
    writer: Writer,
    websocket: Option<Box<WebSocket>>,
    pub input: BytesMut,
}

/// A socket that has become a WebSocket.
pub struct Upgraded {
    pub socket: Socket,
    /// A page of a site that is not listed has opened it. The browser shows its client certificate for any page.
    pub is_cross_site: bool,
}

/// Does the other side still send?
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Read {
    Some,
    /// Woken without data.
    Nothing,
    End,
}

impl Socket {
    pub fn new(stream: Stream) -> Self {
        Self {
            reader: stream.reader,
            writer: stream.writer,
            websocket: None,
            input: BytesMut::new(),
        }
    }

    /// Answers the HTTP request for a WebSocket. An empty list of `origins` admits every page. The caller sets the deadline.
    ///
    /// # Errors
    /// The client left, or it was refused with an HTTP error.
    pub async fn upgrade(mut self, service: &Service, origins: &[String]) -> io::Result<Upgraded> {
        let accepted = loop {
            self.readable().await?;
            if self.try_read_little()? == Read::End {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            match upgrade::answer(&self.input, service, origins) {
                Ok(Some(accepted)) => break accepted,
                Ok(None) => {}
                Err(refusal) => {
                    self.finish(refusal.response().as_str().into()).await;
                    return Err(io::Error::new(io::ErrorKind::InvalidInput, refusal.reason));
                }
            }
        };
        self.input = BytesMut::new();
        self.write_all(&mut accepted.response.as_str().into())
            .await?;
        self.websocket = Some(Box::new(WebSocket::new(service.takes_text)));
        Ok(Upgraded {
            socket: self,
            is_cross_site: accepted.is_cross_site,
        })
    }

    pub fn is_websocket(&self) -> bool {
        self.websocket.is_some()
    }

    pub async fn readable(&self) -> io::Result<()> {
        if let Some(websocket) = &self.websocket {
            if websocket.has_ended() {
                return Ok(());
            }
            // Control frames and empty frames count towards no limit of a front. A flood of them must not hold the thread.
            tokio::task::coop::consume_budget().await;
        }
        self.reader.readable().await
    }

    /// See [`Reader::set_low_water`].
    pub fn set_low_water(&self, bytes: usize) -> io::Result<()> {
        self.reader.set_low_water(bytes)
    }

    pub async fn writable(&self) -> io::Result<()> {
        self.writer.writable().await?;
        match &self.websocket {
            Some(websocket) => websocket.flush(&self.writer),
            None => Ok(()),
        }
    }

    /// TLS or the WebSocket holds output that the socket has not taken; [`Self::writable`] sends it.
    pub fn has_unsent(&self) -> bool {
        self.writer.has_unsent() || self.holds_frames()
    }

    fn holds_frames(&self) -> bool {
        self.websocket.as_deref().is_some_and(WebSocket::has_unsent)
    }

    /// Appends what is there to the input. Never waits.
    pub fn try_read(&mut self) -> io::Result<Read> {
        self.try_read_at_most(READ_LEN)
    }

    /// As [`Self::try_read`], for while memory is short.
    pub fn try_read_little(&mut self) -> io::Result<Read> {
        self.try_read_at_most(SHORT_READ_LEN)
    }

    fn try_read_at_most(&mut self, bytes: usize) -> io::Result<Read> {
        SCRATCH.with_borrow_mut(|scratch| {
            let scratch = scratch.get_mut(..bytes).unwrap_or_default();
            if let Some(websocket) = &mut self.websocket {
                let halves = (&self.reader, &self.writer);
                return match websocket.read(halves, scratch, &mut self.input) {
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(Read::Nothing),
                    read => read,
                };
            }
            match self.reader.try_read(scratch) {
                Ok(0) => Ok(Read::End),
                Ok(len) => {
                    self.input
                        .extend_from_slice(scratch.get(..len).unwrap_or_default());
                    Ok(Read::Some)
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(Read::Nothing),
                Err(error) => Err(error),
            }
        })
    }

    /// A small rest of the input does not hold on to all that was read with it.
    pub fn trim_input(&mut self) {
        if self.input.is_empty() {
            self.input = BytesMut::new();
        } else if self.input.len() < READ_LEN / 16 {
            self.input = BytesMut::from(&self.input[..]);
        }
    }

    /// Writes as much of `output` as the socket takes. Never waits; `true` if anything went out.
    pub fn try_write(&mut self, output: &mut BytesMut) -> io::Result<bool> {
        if self.is_websocket() {
            return self.try_write_parts(&mut Parts::default(), output);
        }
        let mut wrote = false;
        while !output.is_empty() {
            match self.writer.try_write(output) {
                Ok(len) => {
                    output.advance(len);
                    wrote |= len > 0;
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(wrote),
                Err(error) => return Err(error),
            }
        }
        // Kept, it would be as large as the largest burst for as long as the connection is idle.
        *output = BytesMut::new();
        Ok(wrote)
    }

    /// As [`Self::try_write`], for `parts` and then `output`.
    pub fn try_write_parts(
        &mut self,
        parts: &mut Parts,
        output: &mut BytesMut,
    ) -> io::Result<bool> {
        self.try_write_messages(parts, output, &mut Messages::default())
    }

    /// As [`Self::try_write_parts`]. A WebSocket sends each of `messages` as one frame.
    pub fn try_write_messages(
        &mut self,
        parts: &mut Parts,
        output: &mut BytesMut,
        messages: &mut Messages,
    ) -> io::Result<bool> {
        if let Some(websocket) = &mut self.websocket {
            let wrote = websocket.write(&self.writer, &mut parts.chain(&mut *output), messages)?;
            if output.is_empty() {
                *output = BytesMut::new();
            }
            return Ok(wrote);
        }
        messages.clear();
        let mut wrote = false;
        while !parts.is_empty() {
            let mut all = (&mut *parts).chain(&mut *output);
            let mut slices = [IoSlice::new(&[]); WRITE_PARTS_MAX];
            let count = all.chunks_vectored(&mut slices);
            match self.writer.try_write_vectored(&slices[..count]) {
                Ok(len) => {
                    all.advance(len);
                    wrote |= len > 0;
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(wrote),
                Err(error) => return Err(error),
            }
        }
        Ok(self.try_write(output)? || wrote)
    }

    /// Waits until all of `output` is written.
    pub async fn write_all(&mut self, output: &mut BytesMut) -> io::Result<()> {
        self.write_all_parts(&mut Parts::default(), output).await
    }

    async fn write_all_parts(
        &mut self,
        parts: &mut Parts,
        output: &mut BytesMut,
    ) -> io::Result<()> {
        self.write_all_messages(parts, output, &mut Messages::default())
            .await
    }

    /// Waits until `parts` and then `output` are written. A WebSocket sends each of `messages` as one frame.
    pub async fn write_all_messages(
        &mut self,
        parts: &mut Parts,
        output: &mut BytesMut,
        messages: &mut Messages,
    ) -> io::Result<()> {
        while parts.len() + output.len() > 0 || self.holds_frames() {
            self.try_write_messages(parts, output, messages)?;
            if parts.len() + output.len() > 0 || self.holds_frames() {
                self.writable().await?;
            }
        }
        self.writer.flush().await
    }

    /// Says the end and reads away what still comes: a socket that is closed with unread input is
    /// reset, and the client would never see our last frame.
    pub async fn finish(self, output: BytesMut) {
        self.finish_parts(Parts::default(), output).await;
    }

    /// As [`Self::finish`], with `parts` before `output`.
    pub async fn finish_parts(mut self, mut parts: Parts, mut output: BytesMut) {
        let drain = async {
            self.write_all_parts(&mut parts, &mut output).await?;
            if let Some(websocket) = &mut self.websocket {
                websocket.close();
                self.write_all(&mut output).await?;
                // Further input is discarded without decoding.
                self.websocket = None;
            }
            self.writer.shutdown().await?;
            self.discard_input().await
        };
        if let Ok(Err(error)) = timeout(DRAIN, drain).await {
            tracing::trace!(%error, "connection ended before its last bytes were read");
        }
    }

    /// Writes `parts` and `output`, which ends with `connection.close-ok`, and waits until the client closes the socket.
    ///
    /// The broker's side stays open, as RabbitMQ's does. A client that reads in one thread and closes in another
    /// would see the end of the stream before it has handled close-ok, and report a broken connection.
    pub async fn await_client_close(mut self, mut parts: Parts, mut output: BytesMut) {
        let wait = async {
            timeout(CLOSE_TIMEOUT, self.write_all_parts(&mut parts, &mut output)).await??;
            self.discard_input().await
        };
        if let Err(error) = wait.await {
            tracing::trace!(%error, "connection ended before close-ok was read");
        }
    }

    /// Reads until the end of the stream, and keeps nothing.
    async fn discard_input(&mut self) -> io::Result<()> {
        loop {
            self.input = BytesMut::new();
            self.readable().await?;
            if self.try_read_little()? == Read::End {
                return Ok(());
            }
            // `readable` does not yield while the client keeps sending.
            tokio::task::yield_now().await;
        }
    }
}

#[cfg(test)]
mod tests;
