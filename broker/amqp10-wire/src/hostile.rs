//! The properties of the fuzz targets, on valid input with every small mutation. It takes no randomness and little time.

use bytes::BytesMut;

use crate::filter::tests::metadata;
use crate::frame::{self, Kind};
use crate::{Value, Writer};

#[path = "../fuzz/properties.rs"]
mod properties;

/// Bytes that mean much to a decoder.
const BYTES: [u8; 16] = [
    0x00, 0x01, 0x27, 0x40, 0x45, 0x53, 0x75, 0x7f, 0xa1, 0xb0, 0xc0, 0xc1, 0xd0, 0xe0, 0xf0, 0xff,
];

/// `valid` cut at each byte, without each byte, and with each byte changed or preceded by another.
fn mutations(valid: &[u8], mut take: impl FnMut(&[u8])) {
    for (at, byte) in valid.iter().enumerate() {
        let (before, after) = (&valid[..at], &valid[at + 1..]);
        take(before);
        take(&[before, after].concat());
        for other in BYTES
            .into_iter()
            .chain([byte.wrapping_add(1), byte.wrapping_sub(1)])
        {
            take(&[before, &[other], after].concat());
            take(&[before, &[other, *byte], after].concat());
        }
    }
}

/// The mutations must reach both outcomes, or they would test little.
fn survive(valid: &[u8], property: fn(&[u8]) -> bool) {
    assert!(property(valid));
    let mut outcomes = [0, 0];
    mutations(valid, |bytes| outcomes[usize::from(property(bytes))] += 1);
    assert!(outcomes.iter().all(|count| *count > 0), "{outcomes:?}");
}

fn frame(code: u8, fields: impl FnOnce(&mut Writer<'_>)) -> BytesMut {
    let mut out = BytesMut::new();
    frame::write(&mut out, Kind::Amqp, 1, code, fields);
    out
}

#[test]
fn mutated_frames_cause_no_panic() {
    let attach = frame(0x12, |to| {
        to.string("link")
            .uint(1)
            .bool(true)
            .value(Value::U8(1))
            .null();
        to.composite(0x28, |to| {
            to.string("/queues/a%20b")
                .uint(0)
                .null()
                .null()
                .null()
                .null()
                .null()
                .map(|to| {
                    to.symbol("f").descriptor(0x01).maps(&[1], |to, number| {
                        to.symbol("to").uint(*number);
                    });
                });
            to.null().symbols(&["amqp:accepted:list"]);
        });
        to.composite(0x29, |_| {});
    });
    let disposition = frame(0x15, |to| {
        to.bool(true)
            .uint(1)
            .uint(300)
            .bool(false)
            .composite(0x27, |to| {
                to.bool(true).null().map(|to| {
                    to.symbol("x-a").list(|to| {
                        to.null();
                    });
                });
            });
    });
    let flow = frame(0x13, |to| {
        to.uint(0)
            .uint(9)
            .uint(0)
            .uint(9)
            .uint(1)
            .uint(0)
            .uint(u32::MAX)
            .null()
            .bool(true);
    });
    let open = frame(0x10, |to| {
        to.string("container").string("vhost:/").uint(512);
    });
    for valid in [attach, disposition, flow, open] {
        survive(&valid, properties::frames);
    }
}

#[test]
fn mutated_messages_that_parse_come_back_the_same() {
    for body in [
        &b"\x00\x53\x75\xa0\x01a\x00\x53\x75\xb0\0\0\0\x01b\x00\x53\x78\xc1\x01\x00"[..],
        b"\x00\x53\x77\xe0\x04\x02\x50\x01\x02",
    ] {
        survive(
            &[
                b"\x00\x53\x70\x45\x00\x53\x72\xc1\x01\x00",
                &metadata()[..],
                body,
            ]
            .concat(),
            properties::message,
        );
    }
}

#[test]
fn mutated_sql_causes_no_panic() {
    let valid = "NOT (a.count % 2 / 1.5E1 IN (-1, UTC()) OR [x]]] LIKE 'é!_%' ESCAPE '!') AND p.to IS NOT NULL OR 0xAB <> \"b\"";
    survive(valid.as_bytes(), properties::sql);
}
