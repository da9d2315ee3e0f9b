//! The data types inside a packet: integers, strings and binary data.

use bytes::{BufMut, BytesMut};

use crate::reason::{Result, malformed, protocol_error};
use crate::{Version, Violation};

/// The longest string or binary field.
pub(crate) const FIELD_BYTES_MAX: usize = u16::MAX as usize;

/// Takes fields from the front of a whole packet.
pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

impl<'a> Reader<'a> {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn take(&mut self, len: usize) -> Result<&'a [u8]> {
        self.0.split_off(..len).ok_or_else(cut_short)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let (first, rest) = self.0.split_first_chunk().ok_or_else(cut_short)?;
        self.0 = rest;
        Ok(*first)
    }

    pub(crate) fn u8(&mut self) -> Result<u8> {
        self.array().map(u8::from_be_bytes)
    }

    pub(crate) fn u16(&mut self) -> Result<u16> {
        self.array().map(u16::from_be_bytes)
    }

    pub(crate) fn u32(&mut self) -> Result<u32> {
        self.array().map(u32::from_be_bytes)
    }

    pub(crate) fn varint(&mut self) -> Result<u32> {
        let (value, len) = peek_varint(self.0)?.ok_or_else(cut_short)?;
        check_shortest(value as usize, len)?;
        self.take(len)?;
        Ok(value)
    }

    pub(crate) fn binary(&mut self) -> Result<&'a [u8]> {
        let len = self.u16()?;
        self.take(len.into())
    }

    pub(crate) fn string(&mut self) -> Result<&'a str> {
        let bytes = self.binary()?;
        if bytes.contains(&0) {
            return Err(malformed("a string must not contain U+0000"));
        }
        str::from_utf8(bytes).map_err(|_| malformed("a string must be valid UTF-8"))
    }

    pub(crate) fn packet_id(&mut self) -> Result<u16> {
        match self.u16()? {
            0 => Err(protocol_error("a packet identifier must not be 0")),
            id => Ok(id),
        }
    }

    /// A property list without its length. Before MQTT 5 it is empty and takes no bytes.
    pub(crate) fn properties(&mut self, version: Version) -> Result<&'a [u8]> {
        if version != Version::V5 {
            return Ok(&[]);
        }
        let len = self.varint()?;
        self.take(len as usize)
    }

    pub(crate) fn finish(&self) -> Result<()> {
        if !self.is_empty() {
            return Err(malformed("the packet has bytes after its last field"));
        }
        Ok(())
    }
}

fn cut_short() -> Violation {
    malformed("a field runs past the end of its packet or property list")
}

/// A variable byte integer and its length, or `None` if `bytes` ends inside it.
pub(crate) fn peek_varint(bytes: &[u8]) -> Result<Option<(u32, usize)>> {
    let mut value = 0;
    for (index, byte) in bytes.iter().enumerate() {
        value |= u32::from(byte & 0x7f) << (7 * index);
        if byte & 0x80 == 0 {
            return Ok(Some((value, index + 1)));
        }
        if index == 3 {
            return Err(malformed("a variable byte integer has at most 4 bytes"));
        }
    }
    Ok(None)
}

/// Only MQTT 5 has this rule.
pub(crate) fn check_shortest(value: usize, len: usize) -> Result<()> {
    if len != varint_len(value) {
        return Err(malformed(
            "a variable byte integer must have its shortest encoding",
        ));
    }
    Ok(())
}

pub(crate) fn varint_len(value: usize) -> usize {
    match value {
        0..0x80 => 1,
        0x80..0x4000 => 2,
        0x4000..0x20_0000 => 3,
        _ => 4,
    }
}

pub(crate) fn put_varint(out: &mut BytesMut, mut value: usize) {
    while value >= 0x80 {
        out.put_u8(value as u8 | 0x80);
        value >>= 7;
    }
    out.put_u8(value as u8);
}

/// The caller has checked the length against [`FIELD_BYTES_MAX`].
pub(crate) fn put_binary(out: &mut BytesMut, bytes: &[u8]) {
    out.put_u16(bytes.len() as u16);
    out.put_slice(bytes);
}
