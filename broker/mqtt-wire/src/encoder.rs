//! Encodes the packets that a server sends, apart from PUBLISH.

use bytes::{BufMut, BytesMut};

use crate::field::{put_varint, varint_len};
use crate::header::{self, PACKET_BYTES_MAX};
use crate::property::{self, Writer};
use crate::{ConnAck, Reason, Version};

/// A longer reason string is cut.
pub const REASON_STRING_BYTES_MAX: usize = 512;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AckKind {
    PubAck,
    PubRec,
    PubRel,
    PubComp,
}

/// Appends packets in one client's version and within its limits.
///
/// Each method returns whether it wrote a packet. It writes none that the version lacks, and none
/// over the client's maximum size. `text` is the reason string, or empty. It is left out if the
/// packet fits only without it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Encoder {
    pub version: Version,
    pub packet_bytes_max: usize,
    /// If not, only CONNACK and DISCONNECT have a reason string.
    pub wants_problem_information: bool,
}

impl Encoder {
    /// For a client that has set no limits.
    pub fn new(version: Version) -> Self {
        Self {
            version,
            packet_bytes_max: PACKET_BYTES_MAX,
            wants_problem_information: true,
        }
    }

    /// Before MQTT 5 a malformed packet and a protocol error get no CONNACK.
    pub fn conn_ack(&self, ack: &ConnAck<'_>, out: &mut BytesMut) -> bool {
        let is_present =
            ack.session_present && !ack.reason.is_error() && self.version != Version::V31;
        let flags = u8::from(is_present);
        if self.version != Version::V5 {
            return ack
                .return_code()
                .is_some_and(|code| self.plain(header::CONNACK, &[flags, code], &[], out));
        }
        let mut properties = BytesMut::new();
        ack.write_properties(&mut properties);
        let needed_len = properties.len();
        Writer(&mut properties).user(ack.user);
        let front = [flags, ack.reason.0];
        let mut write =
            |list: &[u8]| self.with_properties(header::CONNACK, &front, list, ack.text, &[], out);
        write(&properties) || write(properties.get(..needed_len).unwrap_or_default())
    }

    /// Before MQTT 5 a PUBACK or PUBREC always accepts the message. So none is written for an
    /// error, and the caller closes the connection.
    pub fn ack(
        &self,
        kind: AckKind,
        packet_id: u16,
        reason: Reason,
        text: &str,
        out: &mut BytesMut,
    ) -> bool {
        let (kind, accepts) = match kind {
            AckKind::PubAck => (header::PUBACK, true),
            AckKind::PubRec => (header::PUBREC, true),
            AckKind::PubRel => (header::PUBREL, false),
            AckKind::PubComp => (header::PUBCOMP, false),
        };
        let [high, low] = packet_id.to_be_bytes();
        if self.version != Version::V5 {
            return !(accepts && reason.is_error()) && self.plain(kind, &[high, low], &[], out);
        }
        let (front, text) = ([high, low, reason.0], self.problem(text));
        if text.is_empty() && reason == Reason::SUCCESS {
            return self.plain(kind, &[high, low], &[], out);
        }
        (!text.is_empty() && self.with_properties(kind, &front, &[], text, &[], out))
            || self.plain(kind, &front, &[], out)
    }

    /// `reasons` has one entry for each filter.
    pub fn sub_ack(
        &self,
        packet_id: u16,
        reasons: &[Reason],
        text: &str,
        out: &mut BytesMut,
    ) -> bool {
        let front = packet_id.to_be_bytes();
        if self.version == Version::V5 {
            return self.with_properties(
                header::SUBACK,
                &front,
                &[],
                self.problem(text),
                reasons,
                out,
            );
        }
        // The older versions have one code for all failures.
        let older = |reason: &Reason| Reason(reason.0.min(Reason::UNSPECIFIED_ERROR.0));
        let reasons: Vec<_> = reasons.iter().map(older).collect();
        self.plain(header::SUBACK, &front, &reasons, out)
    }

    /// `reasons` has one entry for each filter. Only MQTT 5 carries them.
    pub fn unsub_ack(
        &self,
        packet_id: u16,
        reasons: &[Reason],
        text: &str,
        out: &mut BytesMut,
    ) -> bool {
        let front = packet_id.to_be_bytes();
        if self.version == Version::V5 {
            return self.with_properties(
                header::UNSUBACK,
                &front,
                &[],
                self.problem(text),
                reasons,
                out,
            );
        }
        self.plain(header::UNSUBACK, &front, &[], out)
    }

    pub fn ping_resp(&self, out: &mut BytesMut) -> bool {
        self.plain(header::PINGRESP, &[], &[], out)
    }

    /// Only in MQTT 5.
    pub fn disconnect(&self, reason: Reason, text: &str, out: &mut BytesMut) -> bool {
        self.version == Version::V5
            && self.with_properties(header::DISCONNECT, &[reason.0], &[], text, &[], out)
    }

    /// Only in MQTT 5.
    pub fn auth(
        &self,
        reason: Reason,
        method: &str,
        data: Option<&[u8]>,
        out: &mut BytesMut,
    ) -> bool {
        let mut properties = BytesMut::new();
        Writer(&mut properties).string(property::AUTH_METHOD, Some(method));
        Writer(&mut properties).binary(property::AUTH_DATA, data);
        self.version == Version::V5
            && self.with_properties(header::AUTH, &[reason.0], &properties, "", &[], out)
    }

    fn problem<'a>(&self, text: &'a str) -> &'a str {
        if self.wants_problem_information {
            text
        } else {
            ""
        }
    }

    /// Writes the fixed header, if the packet fits.
    fn begin(&self, kind: u8, body_len: usize, out: &mut BytesMut) -> bool {
        let fits = header::packet_len(body_len) <= self.packet_bytes_max;
        if fits {
            out.put_u8(kind | header::reserved_flags(kind));
            put_varint(out, body_len);
        }
        fits
    }

    fn plain(&self, kind: u8, front: &[u8], reasons: &[Reason], out: &mut BytesMut) -> bool {
        let fits = self.begin(kind, front.len() + reasons.len(), out);
        if fits {
            out.put_slice(front);
            out.extend(reasons.iter().map(|reason| reason.0));
        }
        fits
    }

    /// A packet of `front`, a property list of `properties` and `text`, and `reasons`.
    fn with_properties(
        &self,
        kind: u8,
        front: &[u8],
        properties: &[u8],
        text: &str,
        reasons: &[Reason],
        out: &mut BytesMut,
    ) -> bool {
        let text = printable(text);
        let list_len = properties.len() + if text.is_empty() { 0 } else { 3 + text.len() };
        let body_len = front.len() + varint_len(list_len) + list_len + reasons.len();
        if !self.begin(kind, body_len, out) {
            return !text.is_empty()
                && self.with_properties(kind, front, properties, "", reasons, out);
        }
        out.put_slice(front);
        put_varint(out, list_len);
        out.put_slice(properties);
        Writer(out).string(property::REASON_STRING, (!text.is_empty()).then_some(&text));
        out.extend(reasons.iter().map(|reason| reason.0));
        true
    }
}

/// Cuts `text`, and replaces the control characters and noncharacters, for which a client may treat
/// the packet as malformed.
fn printable(text: &str) -> String {
    let (text, _) = text.split_at(text.floor_char_boundary(REASON_STRING_BYTES_MAX));
    let is_noncharacter = |code: u32| (0xfdd0..=0xfdef).contains(&code) || code & 0xfffe == 0xfffe;
    text.replace(
        |char: char| char.is_control() || is_noncharacter(char.into()),
        "?",
    )
}

#[cfg(test)]
mod tests;
