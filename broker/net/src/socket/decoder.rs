//! Reads the WebSocket frames of a client (RFC 6455, section 5) as a stream of payload bytes.
//!
//! Payloads are passed on as they arrive, so the limits of the protocol inside apply and no frame is buffered.
//! This file names no other module of the crate: the fuzz target `websocket_frames` includes it.

use std::io::Cursor;

use bytes::BytesMut;
use tungstenite::protocol::frame::FrameHeader;
use tungstenite::protocol::frame::coding::{CloseCode, Control, Data, OpCode};

const HEADER_BYTES_MAX: usize = 14;
const CONTROL_BYTES_MAX: u64 = 125;

pub(crate) struct Decoder {
    takes_text: bool,
    /// The start of a header that has not arrived whole.
    header: [u8; HEADER_BYTES_MAX],
    header_len: usize,
    frame: Option<Frame>,
    /// The kind of the message whose last frame has not ended.
    message: Option<Data>,
    text: Utf8,
    /// The payload of the current control frame.
    control: Vec<u8>,
}

/// Why nothing more is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// The client sent a close frame, with this code.
    Closed(Option<u16>),
    Failed(CloseCode, &'static str),
}

struct Frame {
    opcode: OpCode,
    is_final: bool,
    /// Rotated so that it starts at the next byte.
    mask: [u8; 4],
    left: u64,
}

/// Validates text that arrives in parts.
#[derive(Default)]
struct Utf8 {
    /// The start of a character that was cut.
    cut: [u8; 4],
    cut_len: usize,
}

const NOT_UTF8: End = End::Failed(
    CloseCode::Invalid,
    "a text message is not UTF-8; send it as a binary message",
);

fn violation(reason: &'static str) -> End {
    End::Failed(CloseCode::Protocol, reason)
}

// === impl Decoder ===

impl Decoder {
    pub(crate) fn new(takes_text: bool) -> Self {
        Self {
            takes_text,
            header: [0; HEADER_BYTES_MAX],
            header_len: 0,
            frame: None,
            message: None,
            text: Utf8::default(),
            control: Vec::new(),
        }
    }

    /// Unmasks `bytes` in place, appends the payloads of messages to `to`, and passes that of each ping to `on_ping`.
    pub(crate) fn decode(
        &mut self,
        mut bytes: &mut [u8],
        to: &mut BytesMut,
        mut on_ping: impl FnMut(&[u8]),
    ) -> Result<(), End> {
        while !bytes.is_empty() {
            if self.frame.is_none() {
                let used = self.read_header(bytes)?;
                bytes = &mut bytes[used..];
            }
            let Some(mut frame) = self.frame.take() else {
                break;
            };
            let len = usize::try_from(frame.left).map_or(bytes.len(), |left| left.min(bytes.len()));
            let (payload, rest) = bytes.split_at_mut(len);
            bytes = rest;
            frame.unmask(payload);
            match frame.opcode {
                OpCode::Control(_) => self.control.extend_from_slice(payload),
                OpCode::Data(_) if self.message == Some(Data::Text) && !self.text.push(payload) => {
                    return Err(NOT_UTF8);
                }
                OpCode::Data(_) => to.extend_from_slice(payload),
            }
            if frame.left > 0 {
                self.frame = Some(frame);
            } else {
                self.end_frame(&frame, &mut on_ping)?;
            }
        }
        Ok(())
    }

    /// Returns how many of `bytes` belong to the header.
    fn read_header(&mut self, bytes: &[u8]) -> Result<usize, End> {
        let known = self.header_len;
        let len = HEADER_BYTES_MAX.min(known + bytes.len());
        self.header[known..len].copy_from_slice(&bytes[..len - known]);
        let mut cursor = Cursor::new(&self.header[..len]);
        let parsed = FrameHeader::parse(&mut cursor)
            .map_err(|_| violation("a frame has a reserved opcode"))?;
        let Some((header, payload_len)) = parsed else {
            self.header_len = len;
            return Ok(len - known);
        };
        let used = cursor.position() as usize - known;
        self.header_len = 0;
        self.frame = Some(self.begin_frame(&header, payload_len)?);
        Ok(used)
    }

    fn begin_frame(&mut self, header: &FrameHeader, len: u64) -> Result<Frame, End> {
        let Some(mask) = header.mask else {
            return Err(violation("a client must mask its frames"));
        };
        if header.rsv1 || header.rsv2 || header.rsv3 {
            return Err(violation(
                "a frame has a reserved bit, but no extension is in use",
            ));
        }
        if i64::try_from(len).is_err() {
            return Err(violation("the length of a frame has its highest bit set"));
        }
        match (header.opcode, self.message) {
            (OpCode::Control(_), _) if !header.is_final || len > CONTROL_BYTES_MAX => {
                return Err(violation(
                    "a control frame must be whole and hold at most 125 bytes",
                ));
            }
            (OpCode::Control(_), _) | (OpCode::Data(Data::Continue), Some(_)) => {}
            (OpCode::Data(Data::Continue), None) => {
                return Err(violation("a continuation frame follows no message"));
            }
            (OpCode::Data(_), Some(_)) => {
                return Err(violation(
                    "a message begins before the previous one has ended",
                ));
            }
            (OpCode::Data(Data::Text), None) if !self.takes_text => {
                let reason = "this protocol takes binary messages only";
                return Err(End::Failed(CloseCode::Unsupported, reason));
            }
            (OpCode::Data(kind), None) => self.message = Some(kind),
        }
        Ok(Frame {
            opcode: header.opcode,
            is_final: header.is_final,
            mask,
            left: len,
        })
    }

    fn end_frame(&mut self, frame: &Frame, on_ping: &mut impl FnMut(&[u8])) -> Result<(), End> {
        let control = std::mem::take(&mut self.control);
        match frame.opcode {
            OpCode::Control(Control::Ping) => on_ping(&control),
            OpCode::Control(Control::Close) => return Err(close(&control)),
            OpCode::Data(_) if frame.is_final && self.text.cut_len > 0 => return Err(NOT_UTF8),
            OpCode::Data(_) if frame.is_final => self.message = None,
            OpCode::Control(_) | OpCode::Data(_) => {}
        }
        Ok(())
    }
}

fn close(payload: &[u8]) -> End {
    if payload.is_empty() {
        return End::Closed(None);
    }
    let Some((code, reason)) = payload.split_first_chunk() else {
        return violation("a close frame has half a code");
    };
    let code = u16::from_be_bytes(*code);
    if !CloseCode::from(code).is_allowed() {
        return violation("a close frame has a code that must not be sent");
    }
    if str::from_utf8(reason).is_err() {
        return End::Failed(
            CloseCode::Invalid,
            "the reason of a close frame is not UTF-8",
        );
    }
    End::Closed(Some(code))
}

// === impl Frame ===

impl Frame {
    fn unmask(&mut self, payload: &mut [u8]) {
        let mask = u32::from_ne_bytes(self.mask);
        let (words, rest) = payload.as_chunks_mut::<4>();
        for word in words {
            *word = (u32::from_ne_bytes(*word) ^ mask).to_ne_bytes();
        }
        for (byte, mask) in rest.iter_mut().zip(self.mask) {
            *byte ^= mask;
        }
        self.mask.rotate_left(rest.len());
        self.left -= payload.len() as u64;
    }
}

// === impl Utf8 ===

impl Utf8 {
    /// Whether the text so far is the start of valid UTF-8.
    fn push(&mut self, mut bytes: &[u8]) -> bool {
        while self.cut_len > 0 {
            let Some((next, rest)) = bytes.split_first() else {
                return true;
            };
            bytes = rest;
            self.cut[self.cut_len] = *next;
            self.cut_len += 1;
            match str::from_utf8(&self.cut[..self.cut_len]) {
                Ok(_) => self.cut_len = 0,
                Err(error) if error.error_len().is_some() => return false,
                Err(_) => {}
            }
        }
        match str::from_utf8(bytes) {
            Ok(_) => true,
            Err(error) if error.error_len().is_some() => false,
            Err(error) => {
                let cut = &bytes[error.valid_up_to()..];
                self.cut[..cut.len()].copy_from_slice(cut);
                self.cut_len = cut.len();
                true
            }
        }
    }
}
