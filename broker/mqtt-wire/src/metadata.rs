//! The stored fields of a message, apart from its topic and its payload.
//!
//! ```text
//! flags (QoS, retain, has sender, has expiry) | sender: u64? | expires at, in ms: i64? | forwarded properties
//! ```

use bytes::{Buf as _, BufMut as _, BytesMut};

use crate::{Forwarded, Qos};

const QOS: u8 = 3;
const RETAIN: u8 = 4;
const SENDER: u8 = 8;
const EXPIRY: u8 = 16;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Metadata<'a> {
    pub qos: Qos,
    pub retain: bool,
    /// Tells the publisher, for subscriptions with No Local.
    pub sender: Option<u64>,
    /// Milliseconds since 1970.
    pub expires_at_ms: Option<i64>,
    /// [`Forwarded`], encoded.
    pub forwarded: &'a [u8],
}

impl<'a> Metadata<'a> {
    /// `None` if [`Self::write`] did not write `bytes`.
    pub fn parse(mut bytes: &'a [u8]) -> Option<Self> {
        let flags = bytes.try_get_u8().ok()?;
        let sender = (flags & SENDER != 0)
            .then(|| bytes.try_get_u64())
            .transpose()
            .ok()?;
        let expires_at_ms = (flags & EXPIRY != 0)
            .then(|| bytes.try_get_i64())
            .transpose()
            .ok()?;
        Forwarded::is_valid(bytes).then_some(Self {
            qos: Qos::from_number(flags & QOS)?,
            retain: flags & RETAIN != 0,
            sender,
            expires_at_ms,
            forwarded: bytes,
        })
    }

    pub fn write(&self, out: &mut BytesMut) {
        let flag = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
        out.reserve(17 + self.forwarded.len());
        out.put_u8(
            self.qos.number()
                | flag(self.retain, RETAIN)
                | flag(self.sender.is_some(), SENDER)
                | flag(self.expires_at_ms.is_some(), EXPIRY),
        );
        if let Some(sender) = self.sender {
            out.put_u64(sender);
        }
        if let Some(at_ms) = self.expires_at_ms {
            out.put_i64(at_ms);
        }
        out.put_slice(self.forwarded);
    }
}
