//! Protocol headers and frames (section 2.3).

use bytes::{BufMut as _, BytesMut};

use crate::writer::length;
use crate::{Condition, Error, Writer};

pub const SASL_HEADER: [u8; 8] = *b"AMQP\x03\x01\x00\x00";
pub const AMQP_HEADER: [u8; 8] = *b"AMQP\x00\x01\x00\x00";
pub const HEADER_BYTES: usize = 8;
/// No peer may ask for smaller frames.
pub const SIZE_MIN: u32 = 512;
/// An empty frame, which shows that its sender lives.
pub const HEARTBEAT: [u8; 8] = [0, 0, 0, 8, 2, 0, 0, 0];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Amqp = 0,
    Sasl = 1,
}

/// Where a whole frame lies at the start of the input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Frame {
    pub channel: u16,
    pub body_at: usize,
    pub size: usize,
}

/// `None` until the whole frame is there. A wrong header is refused before its body has come.
#[inline]
pub fn peek(input: &[u8], kind: Kind, size_max: u32) -> Result<Option<Frame>, Error> {
    let Some(&[a, b, c, d, offset, given, high, low]) = input.first_chunk() else {
        return Ok(None);
    };
    let (size, body_at) = (u32::from_be_bytes([a, b, c, d]), usize::from(offset) * 4);
    let fault = if size > size_max {
        format!("frame size ({size} bytes) > maximum frame size ({size_max} bytes)")
    } else if body_at < HEADER_BYTES || body_at > size as usize {
        format!("data offset ({body_at} bytes) is not between 8 and the frame size ({size} bytes)")
    } else if given != kind as u8 {
        format!("unexpected frame type {given}; expected {}", kind as u8)
    } else {
        return Ok((input.len() >= size as usize).then_some(Frame {
            channel: u16::from_be_bytes([high, low]),
            body_at,
            size: size as usize,
        }));
    };
    Err(Condition::FramingError.because(fault))
}

/// Appends a frame with one performative.
pub fn write(
    out: &mut BytesMut,
    kind: Kind,
    channel: u16,
    code: u8,
    fields: impl FnOnce(&mut Writer<'_>),
) {
    let start = out.len();
    let [high, low] = channel.to_be_bytes();
    out.put_slice(&[0, 0, 0, 0, 2, kind as u8, high, low]);
    Writer::new(out).composite(code, fields);
    seal(out, start);
}

/// Makes the frame that begins at `start` end where `out` ends.
#[inline]
pub fn seal(out: &mut BytesMut, start: usize) {
    seal_before(out, start, 0);
}

/// As [`seal`], for a frame with `following` more bytes that are not in `out` yet.
#[inline]
pub fn seal_before(out: &mut BytesMut, start: usize, following: usize) {
    let size = length(out.len() - start + following);
    if let Some(place) = out.get_mut(start..start + 4) {
        place.copy_from_slice(&size.to_be_bytes());
    }
}

#[cfg(test)]
mod tests;
