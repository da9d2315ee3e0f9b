//! An open WebSocket: frames the output, and answers pings, close frames and violations.

use std::collections::VecDeque;
use std::io;

use bytes::{Buf, BufMut as _, BytesMut};
use parking_lot::Mutex;
use tungstenite::protocol::frame::FrameHeader;
use tungstenite::protocol::frame::coding::{CloseCode, Control, Data, OpCode};

use super::Read;
use super::decoder::{Decoder, End};
use crate::{Reader, Writer};

/// Output that is framed for one write. A slow client holds this much beside the front's output.
const BATCH_BYTES: usize = 64 << 10;

/// Pongs that wait for a client that does not read. Above it only the latest ping is answered, as RFC 6455 allows.
const PONGS_BYTES_MAX: usize = 4 << 10;

/// The lengths of the messages in an output, in order. A WebSocket sends each as one frame.
#[derive(Debug, Default)]
pub struct Messages {
    /// Each with whether it goes into a text frame.
    lens: VecDeque<(usize, bool)>,
    prefers_text: bool,
}

pub(super) struct WebSocket {
    decoder: Decoder,
    /// Set once the client has closed or broken the protocol.
    end: Option<End>,
    /// Locked only by the methods that take `&self`.
    outgoing: Mutex<Outgoing>,
}

#[derive(Default)]
struct Outgoing {
    /// Framed bytes that the socket has not taken.
    unsent: BytesMut,
    /// Payload bytes of the last begun frame that are still in the front's output.
    left: usize,
    /// Control frames that wait for the end of that frame.
    controls: BytesMut,
    /// No message may follow the close frame.
    is_closed: bool,
}

// === impl Messages ===

impl Messages {
    /// With `prefers_text`, a message that is UTF-8 goes into a text frame.
    pub fn new(prefers_text: bool) -> Self {
        Self {
            lens: VecDeque::new(),
            prefers_text,
        }
    }

    /// The output ends with one message that consists of `parts`. No character spans two of them.
    pub fn push(&mut self, parts: &[&[u8]]) {
        let len = parts.iter().map(|part| part.len()).sum();
        let is_text = self.prefers_text && parts.iter().all(|part| str::from_utf8(part).is_ok());
        self.lens.push_back((len, is_text));
    }

    pub(super) fn clear(&mut self) {
        self.lens = VecDeque::new();
    }
}

// === impl WebSocket ===

impl WebSocket {
    pub(super) fn new(takes_text: bool) -> Self {
        Self {
            decoder: Decoder::new(takes_text),
            end: None,
            outgoing: Mutex::default(),
        }
    }

    pub(super) fn has_ended(&self) -> bool {
        self.end.is_some()
    }

    pub(super) fn has_unsent(&self) -> bool {
        let outgoing = self.outgoing.lock();
        !outgoing.unsent.is_empty() || (outgoing.left == 0 && !outgoing.controls.is_empty())
    }

    /// Never waits.
    pub(super) fn flush(&self, writer: &Writer) -> io::Result<()> {
        self.outgoing.lock().flush(writer).map(drop)
    }

    /// Payloads that came before a close frame or a violation are returned first, so the front can answer them.
    pub(super) fn read(
        &mut self,
        (reader, writer): (&Reader, &Writer),
        scratch: &mut [u8],
        input: &mut BytesMut,
    ) -> io::Result<Read> {
        let outgoing = self.outgoing.get_mut();
        let before = input.len();
        if self.end.is_none() {
            let len = reader.try_read(scratch)?;
            if len == 0 {
                return Ok(Read::End);
            }
            let pong = |payload: &[u8]| outgoing.pong(payload);
            self.end = self.decoder.decode(&mut scratch[..len], input, pong).err();
        }
        let read = match self.end {
            _ if input.len() > before => Ok(Read::Some),
            None => Ok(Read::Nothing),
            Some(End::Closed(code)) => {
                outgoing.close(code, "");
                Ok(Read::End)
            }
            Some(End::Failed(code, reason)) => {
                outgoing.close(Some(code.into()), reason);
                let text = format!("WebSocket: {reason}");
                Err(io::Error::new(io::ErrorKind::InvalidData, text))
            }
        };
        if let Err(error) = outgoing.flush(writer) {
            // The input is still valid. The next write fails too.
            tracing::trace!(%error, "a WebSocket control frame was not sent");
        }
        read
    }

    /// Frames and writes as much of `output` as the socket takes. Bytes beyond `messages` go into binary frames.
    pub(super) fn write(
        &mut self,
        writer: &Writer,
        output: &mut impl Buf,
        messages: &mut Messages,
    ) -> io::Result<bool> {
        let outgoing = self.outgoing.get_mut();
        let mut wrote = false;
        while outgoing.flush(writer)? {
            if !output.has_remaining() || (outgoing.is_closed && outgoing.left == 0) {
                output.advance(output.remaining());
                messages.clear();
                break;
            }
            outgoing.take_batch(output, messages);
            wrote = true;
        }
        Ok(wrote)
    }

    /// Queues the close frame, unless one was sent.
    pub(super) fn close(&mut self) {
        let code = match self.end {
            None => CloseCode::Normal.into(),
            Some(End::Closed(code)) => return self.outgoing.get_mut().close(code, ""),
            Some(End::Failed(code, _)) => code.into(),
        };
        self.outgoing.get_mut().close(Some(code), "");
    }
}

// === impl Outgoing ===

impl Outgoing {
    fn pong(&mut self, payload: &[u8]) {
        if self.is_closed {
            return;
        }
        if self.controls.len() > PONGS_BYTES_MAX {
            self.controls.clear();
        }
        put_header(
            &mut self.controls,
            OpCode::Control(Control::Pong),
            payload.len(),
        );
        self.controls.put_slice(payload);
    }

    fn close(&mut self, code: Option<u16>, reason: &str) {
        if std::mem::replace(&mut self.is_closed, true) {
            return;
        }
        let len = code.map_or(0, |_| size_of::<u16>() + reason.len());
        put_header(&mut self.controls, OpCode::Control(Control::Close), len);
        if let Some(code) = code {
            self.controls.put_u16(code);
            self.controls.put_slice(reason.as_bytes());
        }
    }

    /// `true` if the socket has taken everything that can be sent.
    fn flush(&mut self, writer: &Writer) -> io::Result<bool> {
        loop {
            if self.unsent.is_empty() {
                if self.left > 0 || self.controls.is_empty() {
                    self.unsent = BytesMut::new();
                    return Ok(true);
                }
                self.unsent = std::mem::take(&mut self.controls);
            }
            match writer.try_write(&self.unsent) {
                Ok(len) => self.unsent.advance(len),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) => return Err(error),
            }
        }
    }

    fn take_batch(&mut self, output: &mut impl Buf, messages: &mut Messages) {
        const HEADER_BYTES: usize = 4;
        let headers = HEADER_BYTES * (messages.lens.len() + 2);
        self.unsent
            .reserve((output.remaining() + headers).min(BATCH_BYTES + HEADER_BYTES));
        while output.has_remaining() && self.unsent.len() < BATCH_BYTES {
            let room = BATCH_BYTES - self.unsent.len();
            if self.left == 0 {
                if !self.controls.is_empty() {
                    return;
                }
                let (len, is_text) = messages.lens.pop_front().unwrap_or((room, false));
                self.left = len.min(output.remaining());
                let kind = if is_text { Data::Text } else { Data::Binary };
                put_header(&mut self.unsent, OpCode::Data(kind), self.left);
            }
            let chunk = output.chunk();
            let len = self.left.min(room).min(chunk.len());
            self.unsent.put_slice(&chunk[..len]);
            output.advance(len);
            self.left -= len;
        }
    }
}

fn put_header(to: &mut BytesMut, opcode: OpCode, len: usize) {
    let header = FrameHeader {
        opcode,
        ..FrameHeader::default()
    };
    (header.format(len as u64, &mut to.writer())).expect("a buffer takes every write");
}
