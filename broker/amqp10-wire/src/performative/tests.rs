use bytes::BytesMut;

use super::*;
use crate::frame::{self, Kind};
use crate::{Condition, Writer};

fn body(frame: &[u8]) -> &[u8] {
    let found = frame::peek(frame, Kind::Amqp, u32::MAX).unwrap().unwrap();
    assert_eq!(found.size, frame.len());
    &frame[found.body_at..]
}

#[test]
fn the_fixed_transfer_is_a_transfer() {
    let mut out = BytesMut::new();
    reply::transfer(&mut out, 3, 70_000, u32::MAX, true, false);
    out.extend_from_slice(b"payload");
    frame::seal(&mut out, 0);
    let transfer = Transfer {
        handle: 70_000,
        delivery_id: Some(u32::MAX),
        message_format: 0,
        settled: Some(true),
        more: false,
        settles_second: false,
        aborted: false,
        payload_bytes: 7,
    };
    assert_eq!(
        Performative::parse(body(&out)),
        Ok(Performative::Transfer(transfer))
    );
    assert!(value::read_checked(&mut body(&out)).is_ok());
}

#[test]
fn a_descriptor_may_be_a_name() {
    let detach = b"\x00\xa3\x10amqp:detach:list\xc0\x03\x02\x43\x41";
    let parsed = Performative::parse(detach);
    assert_eq!(
        parsed,
        Ok(Performative::Detach {
            handle: 0,
            closed: true
        })
    );
}

#[test]
fn an_error_names_the_field() {
    assert_eq!(
        Performative::parse(b"\x00\x53\x16\x45"),
        Err(Invalid::Field("handle"))
    );
    let text_as_window = b"\x00\x53\x13\xc0\x04\x02\x40\xa1\x00";
    assert_eq!(
        Performative::parse(text_as_window),
        Err(Invalid::Field("incoming-window"))
    );
}

#[test]
fn a_refused_link_gets_no_terminus() {
    let mut asked = BytesMut::new();
    Writer::new(&mut asked).composite(0x12, |to| {
        to.string("name").uint(5).bool(true).null().null();
        to.composite(0x28, |to| {
            to.string("/queues/q");
        });
        to.composite(0x29, |to| {
            to.string("mine");
        });
    });
    let Ok(Performative::Attach(asked)) = Performative::parse(&asked) else {
        panic!("no attach")
    };
    let answer = reply::Attached {
        sender_settles: SettleMode::Unsettled,
        node: reply::Node::Refused,
        message_bytes_max: 0,
        capabilities: &[],
        is_paired: false,
    };
    let mut out = BytesMut::new();
    reply::attach(&mut out, 0, &asked, &answer);
    let Ok(Performative::Attach(told)) = Performative::parse(body(&out)) else {
        panic!("no attach")
    };
    assert_eq!(
        (told.name, told.handle, told.is_receiver),
        ("name", 5, false)
    );
    assert_eq!((told.source, told.target), (None, None));
}

#[test]
fn the_longest_rejection_fits_the_smallest_frame() {
    let mut error = Condition::TransferLimitExceeded.because("é".repeat(5_000));
    error.refusal = Some(Box::new(("q".repeat(255), "unavailable")));
    let error = error.fitted(frame::SIZE_MIN);
    let mut out = BytesMut::new();
    reply::verdict(
        &mut out,
        0,
        (1 << 30, 1 << 31),
        reply::Verdict::Rejected(&error),
    );
    assert!(out.len() <= frame::SIZE_MIN as usize, "{}", out.len());
    let Ok(Performative::Disposition(told)) = Performative::parse(body(&out)) else {
        panic!("no disposition")
    };
    assert_eq!(told.outcome, Some(Outcome::Rejected));
}

#[test]
fn the_width_of_a_descriptor_changes_no_result() {
    let lists: [&[u8]; 4] = [
        b"\xc0\x09\x05\x43\x52\x07\xa0\x01t\x43\x42payload",
        b"\xd0\0\0\0\x0a\0\0\0\x02\x43\x70\0\0\x01\0",
        b"\xc0\x03\x03\x43\x52",
        b"\xc0\x00",
    ];
    for list in lists {
        for len in 0..=list.len() {
            let short = [b"\x00\x53\x14".as_slice(), &list[..len]].concat();
            let wide = [b"\x00\x80\0\0\0\0\0\0\0\x14".as_slice(), &list[..len]].concat();
            assert_eq!(Performative::parse(&short), Performative::parse(&wide));
        }
    }
}
