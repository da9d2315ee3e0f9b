//! The packets that `mqtt-wire` lacks, because it has only the server's side.

use bytes::{BufMut as _, BytesMut};
use mqtt_wire::{PACKET_BYTES_MAX, Packet, Qos, Version};

use crate::check;

pub(crate) const USER: &str = "device";
pub(crate) const PASSWORD: &str = "the password of a device";

pub(super) const PING: &[u8] = &[0xc0, 0];
pub(super) const DISCONNECT: &[u8] = &[0xe0, 0];
const CONNECT: u8 = 0x10;
const CONNACK: u8 = 0x20;
const SUBSCRIBE: u8 = 0x82;
const SUBACK: u8 = 0x90;
const PINGRESP: u8 = 0xd0;

const CLEAN_START: u8 = 0x02;
const WILL_WITH_QOS_1: u8 = 0x0c;
const USER_AND_PASSWORD: u8 = 0xc0;
const SESSION_EXPIRY: u8 = 0x11;
const WILL_DELAY: u8 = 0x18;
const DAY_S: u32 = 86_400;

#[derive(Clone, Debug)]
pub(crate) struct Login {
    pub(crate) id: String,
    /// Each has [`PASSWORD`].
    pub(crate) user: String,
    pub(crate) version: Version,
    pub(crate) is_persistent: bool,
    pub(crate) keep_alive_s: u16,
    pub(crate) will: Option<Will>,
}

#[derive(Clone, Debug)]
pub(crate) struct Will {
    pub(crate) topic: String,
    pub(crate) payload: String,
    /// Only MQTT 5 has it.
    pub(crate) delay_s: u32,
}

pub(super) enum Incoming {
    ConnAck {
        is_present: bool,
    },
    SubAck {
        is_granted: bool,
    },
    PingResp,
    /// A packet that has one form in both directions.
    Both(Packet),
    /// A refusal of the login, or a DISCONNECT.
    End,
}

impl Login {
    pub(super) fn connect(&self) -> Vec<u8> {
        let clean_start = if self.is_persistent { 0 } else { CLEAN_START };
        let will = self.will.as_ref().map_or(0, |_| WILL_WITH_QOS_1);
        let mut body = Vec::new();
        put_text(&mut body, "MQTT");
        body.extend([self.version.level(), USER_AND_PASSWORD | will | clean_start]);
        body.put_u16(self.keep_alive_s);
        self.put_seconds(
            &mut body,
            SESSION_EXPIRY,
            DAY_S * u32::from(self.is_persistent),
        );
        put_text(&mut body, &self.id);
        if let Some(will) = &self.will {
            self.put_seconds(&mut body, WILL_DELAY, will.delay_s);
            put_text(&mut body, &will.topic);
            put_text(&mut body, &will.payload);
        }
        put_text(&mut body, &self.user);
        put_text(&mut body, PASSWORD);
        frame(CONNECT, &body)
    }

    /// A list of one property.
    fn put_seconds(&self, body: &mut Vec<u8>, property: u8, seconds: u32) {
        if self.version == Version::V5 {
            body.extend([5, property]);
            body.put_u32(seconds);
        }
    }
}

pub(super) fn subscribe(version: Version, id: u16, filter: &str, qos: Qos) -> Vec<u8> {
    let mut body = id.to_be_bytes().to_vec();
    body.extend((version == Version::V5).then_some(0));
    put_text(&mut body, filter);
    body.push(qos.number());
    frame(SUBSCRIBE, &body)
}

/// `None` while the next packet is not whole.
pub(super) fn take(input: &mut BytesMut, version: Version) -> Option<Incoming> {
    let digits = input.iter().skip(1).position(|byte| *byte < 0x80)? + 1;
    let digit = |len, byte: &u8| len << 7 | usize::from(byte & 0x7f);
    let end = 1 + digits + input[1..=digits].iter().rev().fold(0, digit);
    let mut bytes = (input.len() >= end).then(|| input.split_to(end))?;
    Some(match (bytes[0], &bytes[1 + digits..]) {
        (CONNACK, [flags, 0, ..]) => Incoming::ConnAck {
            is_present: *flags == 1,
        },
        (SUBACK, [.., reason]) => Incoming::SubAck {
            is_granted: *reason < 0x80,
        },
        (PINGRESP, []) => Incoming::PingResp,
        (kind, _) if kind == CONNACK || kind == DISCONNECT[0] => Incoming::End,
        _ => match mqtt_wire::decode(&mut bytes, version, PACKET_BYTES_MAX) {
            Ok(Some(packet)) => Incoming::Both(packet),
            other => {
                check::fail("an answer is well formed", format_args!("{other:?}"));
                Incoming::End
            }
        },
    })
}

fn frame(kind: u8, body: &[u8]) -> Vec<u8> {
    let (mut bytes, mut len) = (vec![kind], body.len());
    while len >= 0x80 {
        bytes.push(len as u8 | 0x80);
        len >>= 7;
    }
    bytes.push(len as u8);
    [&bytes, body].concat()
}

fn put_text(body: &mut Vec<u8>, text: &str) {
    body.put_u16(text.len() as u16);
    body.extend(text.as_bytes());
}
