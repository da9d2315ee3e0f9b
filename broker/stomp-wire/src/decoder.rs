//! Takes frames off a client's input. No byte is searched twice, however the input is cut.

use std::ffi::CStr;

use bytes::{Buf as _, Bytes, BytesMut};

use crate::{Command, Frame, Version};

const COMMAND_BYTES_MAX: usize = 32;

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The command and the headers, as they are sent.
    pub head_bytes_max: usize,
    /// Header lines, repeated ones included.
    pub headers_max: usize,
    pub body_bytes_max: usize,
}

/// The input cannot be read any further.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    #[error(
        "A frame must begin with a command; check that this port is meant for STOMP, and whether it needs TLS"
    )]
    Command,
    #[error("A header line has no name or no colon; write it as name:value")]
    Header,
    #[error("The headers contain a NUL byte; end them with an empty line")]
    Nul,
    #[error("A header has an undefined escape sequence; write a backslash as \\\\")]
    Escape,
    #[error("The header 'content-length' must be a number of bytes")]
    ContentLength,
    #[error(
        "No NUL byte follows the body; 'content-length' must count its bytes, not its characters"
    )]
    Terminator,
    #[error("The headers of a frame are larger than the limit of {0} bytes")]
    HeadTooLarge(usize),
    #[error("A frame has more than {0} headers")]
    TooManyHeaders(usize),
    #[error("A body is larger than the limit of {0} bytes")]
    BodyTooLarge(usize),
}

#[derive(Debug)]
pub struct Decoder {
    /// `None` until the version is negotiated.
    pub version: Option<Version>,
    limits: Limits,
    /// How much of the input has been searched for the end of the head or of the body.
    searched: usize,
    begun: Option<Begun>,
}

/// A frame whose head has left the input.
#[derive(Debug)]
struct Begun {
    frame: Frame,
    head_len: usize,
    body_len: Option<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Escapes {
    None,
    /// The specification has none in CONNECT, and RabbitMQ has all. A backslash that begins none is kept.
    Optional,
    Required,
}

impl Decoder {
    pub fn new(limits: Limits) -> Self {
        Self {
            version: None,
            limits,
            searched: 0,
            begun: None,
        }
    }

    /// Bytes of an unfinished frame that have left the input.
    pub fn held_bytes(&self) -> usize {
        self.begun.as_ref().map_or(0, |begun| begun.head_len)
    }

    /// Whether the input is at the start of a SEND.
    pub fn is_before_send(&self, input: &mut BytesMut) -> bool {
        if self.begun.is_some() {
            return false;
        }
        skip_heart_beats(input);
        input.starts_with(b"SEND")
    }

    /// The next whole frame. Between calls the caller only appends to `input`.
    pub fn decode(&mut self, input: &mut BytesMut) -> Result<Option<Frame>, Malformed> {
        if self.begun.is_none() {
            self.begun = self.head(input)?;
        }
        let Some(begun) = &self.begun else {
            return Ok(None);
        };
        let end = begun
            .body_len
            .or_else(|| Some(self.searched + find_nul(&input[self.searched..])?));
        if end.unwrap_or(input.len()) > self.limits.body_bytes_max {
            return Err(Malformed::BodyTooLarge(self.limits.body_bytes_max));
        }
        let Some(end) = end.filter(|end| *end < input.len()) else {
            self.searched = input.len();
            return Ok(None);
        };
        if input[end] != 0 {
            return Err(Malformed::Terminator);
        }
        let body = input.split_to(end).freeze();
        input.advance(1);
        self.searched = 0;
        Ok(self.begun.take().map(|begun| Frame {
            body,
            ..begun.frame
        }))
    }

    fn head(&mut self, input: &mut BytesMut) -> Result<Option<Begun>, Malformed> {
        skip_heart_beats(input);
        let Some(head_len) = self.find_head(input)? else {
            return Ok(None);
        };
        let frame = self.parse_head(&input.split_to(head_len).freeze())?;
        let length = |text: &[u8]| str::from_utf8(text).ok()?.trim().parse().ok();
        // As in RabbitMQ, any other frame ends at its first NUL: some clients echo the headers of a message in its ACK.
        let body_len = (frame.header("content-length"))
            .filter(|_| frame.command == Command::Send)
            .map(|text| length(text).ok_or(Malformed::ContentLength))
            .transpose()?;
        Ok(Some(Begun {
            frame,
            head_len,
            body_len,
        }))
    }

    /// The length of the head with its empty line.
    fn find_head(&mut self, input: &[u8]) -> Result<Option<usize>, Malformed> {
        if input == b"\r" {
            // Half of a heart-beat.
            return Ok(None);
        }
        let command = input
            .iter()
            .take_while(|byte| !matches!(byte, b'\r' | b'\n'));
        let is_bad =
            |(at, byte): (usize, &u8)| at >= COMMAND_BYTES_MAX || !(b' '..=b'~').contains(byte);
        if input.starts_with(b"\r") || command.enumerate().any(is_bad) {
            return Err(Malformed::Command);
        }
        for at in self.searched..input.len() {
            match input[at] {
                _ if at >= self.limits.head_bytes_max => {
                    return Err(Malformed::HeadTooLarge(self.limits.head_bytes_max));
                }
                0 => return Err(Malformed::Nul),
                b'\n' if matches!(input[..at], [.., b'\n'] | [.., b'\n', b'\r']) => {
                    self.searched = 0;
                    return Ok(Some(at + 1));
                }
                _ => {}
            }
        }
        self.searched = input.len();
        Ok(None)
    }

    fn parse_head(&self, head: &Bytes) -> Result<Frame, Malformed> {
        let mut lines = (head.split(|byte| *byte == b'\n'))
            .map(|line| line.strip_suffix(b"\r").unwrap_or(line))
            .take_while(|line| !line.is_empty());
        let command = Command::parse(lines.next().unwrap_or_default());
        let escapes = match self.version {
            None => Escapes::Optional,
            Some(Version::V10) => Escapes::None,
            Some(Version::V11 | Version::V12) => Escapes::Required,
        };
        let mut headers: Vec<(Bytes, Bytes)> = Vec::new();
        for (index, line) in lines.enumerate() {
            if index >= self.limits.headers_max {
                return Err(Malformed::TooManyHeaders(self.limits.headers_max));
            }
            let colon = line.iter().position(|byte| *byte == b':');
            let colon = colon.filter(|at| *at > 0).ok_or(Malformed::Header)?;
            let name = unescape(head.slice_ref(&line[..colon]), escapes)?;
            let value = unescape(head.slice_ref(&line[colon + 1..]), escapes)?;
            if headers.iter().all(|(known, _)| *known != name) {
                headers.push((name, value));
            }
        }
        let mut frame = Frame {
            command,
            headers,
            body: Bytes::new(),
        };
        if self.version == Some(Version::V10) {
            frame.trim_values();
        }
        Ok(frame)
    }
}

/// Skips line ends and NUL bytes between frames.
fn skip_heart_beats(input: &mut BytesMut) {
    let mut rest = &input[..];
    while let [b'\n' | 0, after @ ..] | [b'\r', b'\n', after @ ..] = rest {
        rest = after;
    }
    input.advance(input.len() - rest.len());
}

/// The standard library searches a word at a time here.
pub(crate) fn find_nul(bytes: &[u8]) -> Option<usize> {
    CStr::from_bytes_until_nul(bytes)
        .ok()
        .map(CStr::count_bytes)
}

fn unescape(text: Bytes, escapes: Escapes) -> Result<Bytes, Malformed> {
    if escapes == Escapes::None || !text.contains(&b'\\') {
        return Ok(text);
    }
    let (mut plain, mut rest) = (Vec::with_capacity(text.len()), &text[..]);
    loop {
        let (byte, after) = match rest {
            [] => return Ok(plain.into()),
            [b'\\', b'n', after @ ..] => (b'\n', after),
            [b'\\', b'r', after @ ..] => (b'\r', after),
            [b'\\', b'c', after @ ..] => (b':', after),
            [b'\\', b'\\', after @ ..] => (b'\\', after),
            [b'\\', ..] if escapes == Escapes::Required => return Err(Malformed::Escape),
            [byte, after @ ..] => (*byte, after),
        };
        plain.push(byte);
        rest = after;
    }
}

#[cfg(test)]
mod tests;
