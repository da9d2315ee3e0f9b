//! The fixed header, which says what a packet is and where it ends.

use crate::field::{check_shortest, peek_varint, varint_len};
use crate::reason::Result;
use crate::{Reason, Version, Violation};

/// The longest packet that the fixed header can describe, with that header.
pub const PACKET_BYTES_MAX: usize = 5 + 0x0fff_ffff;

pub(crate) const CONNECT: u8 = 0x10;
pub(crate) const CONNACK: u8 = 0x20;
pub(crate) const PUBLISH: u8 = 0x30;
pub(crate) const PUBACK: u8 = 0x40;
pub(crate) const PUBREC: u8 = 0x50;
pub(crate) const PUBREL: u8 = 0x60;
pub(crate) const PUBCOMP: u8 = 0x70;
pub(crate) const SUBSCRIBE: u8 = 0x80;
pub(crate) const SUBACK: u8 = 0x90;
pub(crate) const UNSUBSCRIBE: u8 = 0xa0;
pub(crate) const UNSUBACK: u8 = 0xb0;
pub(crate) const PINGREQ: u8 = 0xc0;
pub(crate) const PINGRESP: u8 = 0xd0;
pub(crate) const DISCONNECT: u8 = 0xe0;
pub(crate) const AUTH: u8 = 0xf0;

/// Whether the next packet in `input` is a PUBLISH. It may be incomplete.
pub fn is_publish(input: &[u8]) -> bool {
    kind_of(input) == Some(PUBLISH)
}

pub(crate) fn kind_of(input: &[u8]) -> Option<u8> {
    input.first().map(|first| first & 0xf0)
}

/// The flags that every packet of this kind has. PUBLISH has no such flags.
pub(crate) fn reserved_flags(kind: u8) -> u8 {
    match kind {
        PUBREL | SUBSCRIBE | UNSUBSCRIBE => 0b0010,
        _ => 0,
    }
}

/// The length of a packet that has `body_len` bytes after its fixed header.
pub(crate) fn packet_len(body_len: usize) -> usize {
    1 + varint_len(body_len) + body_len
}

pub(crate) struct Header {
    pub(crate) kind: u8,
    pub(crate) flags: u8,
    /// Of the fixed header itself.
    pub(crate) len: usize,
    pub(crate) body_len: usize,
}

impl Header {
    pub(crate) fn peek(input: &[u8], bytes_max: usize) -> Result<Option<Self>> {
        let Some((first, rest)) = input.split_first() else {
            return Ok(None);
        };
        let Some((body_len, len)) = peek_varint(rest)? else {
            return Ok(None);
        };
        let header = Self {
            kind: first & 0xf0,
            flags: first & 0x0f,
            len: 1 + len,
            body_len: body_len as usize,
        };
        let len = header.packet_len();
        if len > bytes_max {
            let text = format!("the packet has {len} bytes; the maximum is {bytes_max}");
            return Err(Violation::new(Reason::PACKET_TOO_LARGE, text));
        }
        Ok(Some(header))
    }

    pub(crate) fn packet_len(&self) -> usize {
        self.len + self.body_len
    }

    pub(crate) fn check(&self, version: Version) -> Result<()> {
        if version == Version::V5 {
            check_shortest(self.body_len, self.len - 1)?;
        }
        // MQTT 3.1 reserves no flags. Its clients set DUP when they repeat a SUBSCRIBE or a PUBREL.
        let expected = reserved_flags(self.kind);
        if version != Version::V31 && self.kind != PUBLISH && self.flags != expected {
            let text = format!(
                "the flags of packet type {} must be {expected:04b}",
                self.kind >> 4
            );
            return Err(Violation::new(Reason::MALFORMED_PACKET, text));
        }
        Ok(())
    }
}
