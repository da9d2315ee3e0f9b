//! The properties that each decoder keeps for any input. The fuzz targets and the unit tests share these checks.
//! Each check returns whether the input was valid.
#![allow(dead_code)]

use amqp10_wire::address::{Address, Legacy};
use amqp10_wire::filter::sql::Sql;
use amqp10_wire::filter::{Expressions, Subject};
use amqp10_wire::flow::Allowance;
use amqp10_wire::frame::{self, Kind};
use amqp10_wire::message::Sections;
use amqp10_wire::performative::{Attach, Performative, reply};
use amqp10_wire::sasl::Request;
use bytes::{Bytes, BytesMut};

/// A frame that parses can be answered, and the answer to an `attach` parses too.
pub(crate) fn frames(data: &[u8]) -> bool {
    Request::parse(data).ok();
    let Ok(Some(frame)) = frame::peek(data, Kind::Amqp, 128 << 10) else {
        return false;
    };
    match Performative::parse(&data[frame.body_at..frame.size]) {
        Ok(Performative::Attach(attach)) => answer(&attach),
        Ok(Performative::Flow(flow)) => Allowance::default().follow(&flow),
        Ok(_) => {}
        Err(_) => return false,
    }
    true
}

fn answer(attach: &Attach<'_>) {
    let source = attach.source.unwrap_or_default();
    let address = source.terminus.address.unwrap_or_default();
    drop((Address::parse(address), Legacy::parse(address)));
    let mut expressions = Expressions::default();
    let mut filters: Vec<_> = source.filter.unwrap_or_default().pairs().collect();
    filters.retain(|(_, filter)| expressions.add(*filter).is_ok());
    let node = match attach.is_receiver {
        true => reply::Node::Queue {
            distribution_mode: "copy",
            filters: &filters,
        },
        false => reply::Node::AsAsked,
    };
    let answer = reply::Attached {
        sender_settles: attach.sender_settles,
        node,
        message_bytes_max: attach.message_bytes_max,
        capabilities: &[],
        is_paired: true,
    };
    let mut out = BytesMut::new();
    reply::attach(&mut out, 0, attach, &answer);
    assert!(matches!(
        Performative::parse(&out[frame::HEADER_BYTES..]),
        Ok(Performative::Attach(_))
    ));
}

/// A message that parses is stored, and comes back with the same end. Any skeleton that is accepted makes a valid message.
pub(crate) fn message(data: &[u8]) -> bool {
    amqp10_wire::message::request(data).ok();
    let (skeleton, payload) = data.split_at(data.len() / 2);
    if let Ok(sections) = Sections::parse_skeleton(skeleton, payload) {
        let mut bare = BytesMut::new();
        sections.write_bare(payload, &mut bare);
        assert!(Sections::parse(&bare).is_ok());
    }
    let whole = Bytes::copy_from_slice(data);
    let Ok(sections) = Sections::parse(&whole) else {
        return false;
    };
    let (skeleton, payload) = sections.split(&whole);
    let mut bare = BytesMut::new();
    let stored = Sections::parse_skeleton(&skeleton, &payload).expect("a stored message parses");
    stored.write_bare(&payload, &mut bare);
    assert!(data.ends_with(&bare) && Sections::parse(&bare).is_ok());
    true
}

/// An expression that parses can be evaluated. The bytes after a zero byte are the message.
pub(crate) fn sql(data: &[u8]) -> bool {
    let mut parts = data.splitn(2, |byte| *byte == 0);
    let Ok(sql) = Sql::parse(&String::from_utf8_lossy(parts.next().unwrap_or_default())) else {
        return false;
    };
    let sections = &Sections::parse_metadata(parts.next().unwrap_or_default()).unwrap_or_default();
    sql.admits(Subject {
        sections,
        priority: None,
        now_ms: 0,
    });
    true
}
