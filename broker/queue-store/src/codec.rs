//! Numbers and messages as bytes: on the mesh, in the shards' Raft log, and (messages without their bodies) as the
//! key of a stored record.
//!
//! LEB128 varints, length-prefixed strings and bytes. A decoder allocates no more than what is there:
//! what it copies it has read, and a count is bounded by the bytes that follow it.

pub mod message;

use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes, BytesMut};

/// The bytes are not what they should be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("bytes of the queue protocol are malformed")]
pub struct Malformed;

// === writing ===

#[inline(always)]
pub fn put_uint(out: &mut BytesMut, mut number: u64) {
    while number >= 0x80 {
        out.put_u8((number as u8) | 0x80);
        number >>= 7;
    }
    out.put_u8(number as u8);
}

#[inline(always)]
pub fn put_bytes(out: &mut BytesMut, bytes: &[u8]) {
    put_uint(out, bytes.len() as u64);
    out.put_slice(bytes);
}

#[inline(always)]
fn put_optional(out: &mut BytesMut, number: Option<u64>) {
    put_uint(out, number.map_or(0, |number| number.saturating_add(1)));
}

pub fn put_positions(out: &mut BytesMut, positions: &[u64]) {
    put_uint(out, positions.len() as u64);
    for position in positions {
        put_uint(out, *position);
    }
}

// === reading ===

#[inline(always)]
pub fn uint(input: &mut impl Buf) -> Result<u64, Malformed> {
    match byte(input)? {
        small @ 0..0x80 => Ok(small.into()),
        first => rest_of_uint(first, input),
    }
}

#[inline]
fn rest_of_uint(first: u8, input: &mut impl Buf) -> Result<u64, Malformed> {
    let mut number = u64::from(first & 0x7f);
    for shift in (7..64).step_by(7) {
        let next = byte(input)?;
        number |= u64::from(next & 0x7f) << shift;
        if next < 0x80 {
            return Ok(number);
        }
    }
    Err(Malformed)
}

#[inline(always)]
pub fn byte(input: &mut impl Buf) -> Result<u8, Malformed> {
    input.try_get_u8().map_err(|_| Malformed)
}

#[inline]
pub fn uint32(input: &mut Bytes) -> Result<u32, Malformed> {
    u32::try_from(uint(input)?).map_err(|_| Malformed)
}

/// A count of things that take at least one byte each.
#[inline(always)]
pub fn count(input: &mut impl Buf) -> Result<usize, Malformed> {
    let count = usize::try_from(uint(input)?).map_err(|_| Malformed)?;
    if count > input.remaining() {
        return Err(Malformed);
    }
    Ok(count)
}

#[inline]
pub fn bytes(input: &mut Bytes) -> Result<Bytes, Malformed> {
    let len = count(input)?;
    Ok(input.split_to(len))
}

#[inline(always)]
pub fn slice<'a>(input: &mut &'a [u8]) -> Result<&'a [u8], Malformed> {
    let len = count(input)?;
    input.split_off(..len).ok_or(Malformed)
}

fn text(input: &mut Bytes) -> Result<Arc<str>, Malformed> {
    let bytes = bytes(input)?;
    let text = std::str::from_utf8(&bytes).map_err(|_| Malformed)?;
    Ok(text.into())
}

#[inline(always)]
fn optional(input: &mut impl Buf) -> Result<Option<u64>, Malformed> {
    Ok(uint(input)?.checked_sub(1))
}

pub fn positions(input: &mut Bytes) -> Result<Vec<u64>, Malformed> {
    let len = count(input)?;
    let mut rest = &input[..];
    let mut positions = Vec::with_capacity(len);
    for _ in 0..len {
        positions.push(uint(&mut rest)?);
    }
    input.advance(input.len() - rest.len());
    Ok(positions)
}
