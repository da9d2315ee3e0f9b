//! A short, deterministic sample of what `fuzz/` does for longer: valid packets, damaged.

use bytes::{BufMut, BytesMut};

use crate::vectors::{self, hex};
use crate::{
    Forwarded, Packet, Publish, PublishHead, Version, announced_version, decode, decode_connect,
};

/// xorshift64*: the same numbers on every run.
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        (self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 11) as usize % bound
    }

    /// Damages a packet with a short body. Its length is usually repaired, so that the body is read.
    fn damaged(&mut self, packet: &[u8]) -> BytesMut {
        let mut bytes = packet.to_vec();
        for _ in 0..=self.below(3) {
            let (at, byte) = (self.below(bytes.len()), self.below(256) as u8);
            match self.below(4) {
                0 => bytes[at] = byte,
                1 => bytes[at] ^= 1 << (byte % 8),
                2 => bytes.insert(at, byte),
                _ => drop(bytes.remove(at)),
            }
        }
        if self.below(8) > 0 {
            bytes[1] = bytes.len() as u8 - 2;
        }
        BytesMut::from(&bytes[..])
    }
}

fn assert_deliverable(publish: Publish, version: Version) {
    let head = PublishHead {
        dup: publish.dup,
        qos: publish.qos,
        retain: publish.retain,
        topic: publish.topic.as_str(),
        packet_id: publish.packet_id,
        alias: publish.alias,
        expiry_s: publish.expiry_s,
        subscription_ids: &[],
        forwarded: &publish.forwarded,
    };
    assert!(Forwarded::is_valid(head.forwarded));
    let mut out = BytesMut::new();
    head.write(version, publish.payload.len(), &mut out);
    out.put_slice(&publish.payload);
    assert_eq!(out.len(), head.packet_len(version, publish.payload.len()));
    assert_eq!(
        decode(&mut out, version, 1000),
        Ok(Some(Packet::Publish(publish)))
    );
}

#[test]
fn a_damaged_packet_is_refused_or_can_be_passed_on() {
    let packets = [
        (Version::V311, vectors::PUBLISH_311),
        (Version::V31, vectors::SUBSCRIBE_311),
        (Version::V311, vectors::UNSUBSCRIBE_311),
        (Version::V5, vectors::PUBLISH_5),
        (Version::V5, vectors::SUBSCRIBE_5),
        (Version::V5, vectors::UNSUBSCRIBE_5),
        (Version::V5, vectors::DISCONNECT_5),
        (Version::V5, "4008 0007 80 04 1f000161"),
        (Version::V5, "f00a 19 08 1500014d 16000164"),
    ];
    let (mut random, mut passed_on) = (Random(1), 0);
    for (version, packet) in packets {
        let packet = hex(packet);
        for _ in 0..10_000 {
            let mut input = random.damaged(&packet);
            while let Ok(Some(packet)) = decode(&mut input, version, 1000) {
                if let Packet::Publish(mut publish) = packet {
                    publish.dup &= publish.packet_id != 0;
                    assert_deliverable(publish, version);
                    passed_on += 1;
                }
            }
        }
    }
    assert!(passed_on > 2_000, "{passed_on}");
}

#[test]
fn a_damaged_connect_is_refused_or_has_a_valid_will() {
    let (mut random, mut wills) = (Random(2), 0);
    for packet in [
        vectors::CONNECT_31,
        vectors::CONNECT_311,
        vectors::CONNECT_5,
    ]
    .map(hex)
    {
        for _ in 0..10_000 {
            let mut input = random.damaged(&packet);
            let announced = announced_version(&input);
            let Ok(Some(connect)) = decode_connect(&mut input, 1000) else {
                continue;
            };
            assert_eq!(announced, Some(connect.version));
            if let Some(will) = connect.will {
                assert_eq!(crate::topic::check_name(will.topic.as_str()), Ok(()));
                assert!(Forwarded::is_valid(&will.forwarded));
                wills += 1;
            }
        }
    }
    assert!(wills > 1_000, "{wills}");
}
