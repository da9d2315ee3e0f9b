//! A stream of packets: the first byte names the version, unless the rest begins with a CONNECT. A
//! PUBLISH that parses is written and parsed again.
#![no_main]

use bytes::BytesMut;
use mqtt_wire::{
    Forwarded, Packet, PublishHead, Qos, Version, announced_version, decode, decode_connect,
};

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let Some((&first, data)) = data.split_first() else {
        return;
    };
    assert_eq!(Forwarded::is_valid(data), Forwarded::parse(data).is_ok());
    let mut input = BytesMut::from(data);
    let mut version = [Version::V31, Version::V311, Version::V5][usize::from(first % 3)];
    if let Ok(Some(connect)) = decode_connect(&mut input, 65_536) {
        version = connect.version;
        assert_eq!(announced_version(data), Some(version));
    }
    while let Ok(Some(packet)) = decode(&mut input, version, 65_536) {
        let Packet::Publish(mut publish) = packet else {
            continue;
        };
        publish.dup &= publish.qos != Qos::AtMostOnce;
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
        let mut out = BytesMut::new();
        head.write(version, publish.payload.len(), &mut out);
        out.extend_from_slice(&publish.payload);
        assert_eq!(out.len(), head.packet_len(version, publish.payload.len()));
        let again = decode(&mut out, version, usize::MAX);
        assert_eq!(again, Ok(Some(Packet::Publish(publish))));
    }
});
