//! The frames that a broker sends. Its channels and handles have the numbers that the client chose for its own.

use bytes::{BufMut as _, BytesMut};

use super::{Attach, STATES, SettleMode, Terminus};
use crate::flow::Windows;
use crate::frame::{self, Kind};
use crate::{Error, Value, Writer};

/// Bytes of the frame header and the performative that [`transfer`] writes.
pub const TRANSFER_BYTES: usize = 33;

pub struct Open<'a> {
    pub container_id: &'a str,
    pub frame_max: u32,
    pub channel_max: u16,
    pub idle_timeout_ms: u32,
    pub capabilities: &'a [&'a str],
    pub properties: &'a [(&'a str, &'a str)],
}

/// The answer to an [`Attach`].
pub struct Attached<'a> {
    pub sender_settles: SettleMode,
    /// The broker's end of the link. The client's end is sent back as it came.
    pub node: Node<'a>,
    /// 0 is no limit.
    pub message_bytes_max: u64,
    pub capabilities: &'a [&'a str],
    /// Whether the link's properties are sent back.
    pub is_paired: bool,
}

pub enum Node<'a> {
    /// A `detach` with the reason follows. The answer has neither terminus, or `go-amqp` 1.5 would take it for a success.
    Refused,
    AsAsked,
    /// A source that the client named, with the filters that are applied.
    Queue {
        distribution_mode: &'a str,
        filters: &'a [(Value<'a>, Value<'a>)],
    },
    /// A node that ends with the link.
    Dynamic {
        address: &'a str,
        capability: &'a str,
    },
}

/// The link's part of a `flow`.
#[derive(Clone, Copy, Debug, Default)]
pub struct LinkState {
    pub handle: u32,
    pub delivery_count: u32,
    pub credit: u32,
    pub available: Option<u32>,
    pub drain: bool,
    /// RabbitMQ's property `rabbitmq:active`.
    pub is_active: Option<bool>,
}

/// The outcome of a publish.
#[derive(Clone, Copy, Debug)]
pub enum Verdict<'a> {
    Accepted,
    Released,
    Rejected(&'a Error),
}

pub fn open(out: &mut BytesMut, open: &Open<'_>) {
    frame::write(out, Kind::Amqp, 0, 0x10, |to| {
        to.string(open.container_id).null().uint(open.frame_max);
        to.value(Value::U16(open.channel_max));
        to.uint(open.idle_timeout_ms).null().null();
        to.symbols(open.capabilities).null().map(|to| {
            for (name, text) in open.properties {
                to.symbol(name).string(text);
            }
        });
    });
}

pub fn begin(out: &mut BytesMut, channel: u16, windows: &Windows, handle_max: u32) {
    frame::write(out, Kind::Amqp, channel, 0x11, |to| {
        to.value(Value::U16(channel)).uint(windows.next_outgoing_id);
        to.uint(windows.announced()).uint(u32::MAX).uint(handle_max);
    });
}

pub fn attach(out: &mut BytesMut, channel: u16, asked: &Attach<'_>, answer: &Attached<'_>) {
    let is_refused = matches!(answer.node, Node::Refused);
    let source = asked
        .source
        .filter(|_| !is_refused)
        .unwrap_or_default()
        .terminus;
    let target = asked
        .target
        .filter(|_| !is_refused)
        .unwrap_or_default()
        .terminus;
    frame::write(out, Kind::Amqp, channel, 0x12, |to| {
        to.string(asked.name)
            .uint(asked.handle)
            .bool(!asked.is_receiver);
        to.value(Value::U8(answer.sender_settles as u8));
        let is_second = asked.receiver_settles_second && (asked.is_receiver || is_refused);
        to.value(Value::U8(is_second.into()));
        if asked.is_receiver {
            node(to, 0x28, &source, &answer.node);
            to.value(target.encoded).null().null().uint(0);
        } else {
            to.value(source.encoded);
            node(to, 0x29, &target, &answer.node);
            to.null().null().null();
        }
        to.maybe((answer.message_bytes_max > 0).then_some(Value::U64(answer.message_bytes_max)));
        to.symbols(answer.capabilities).null();
        to.maybe(answer.is_paired.then_some(Value::Map(asked.properties)));
    });
}

fn node(to: &mut Writer<'_>, code: u8, asked: &Terminus<'_>, node: &Node<'_>) {
    let outcomes = |to: &mut Writer<'_>| {
        let [_, names @ ..] = STATES.map(|(_, name)| name);
        to.composite(0x26, |_| {}).symbols(&names);
    };
    match *node {
        Node::Refused => to.null(),
        Node::AsAsked => to.value(asked.encoded),
        Node::Queue {
            distribution_mode,
            filters,
        } => to.composite(code, |to| {
            to.maybe(asked.address.map(Value::String))
                .uint(asked.durable);
            to.maybe(asked.expiry_policy.map(Value::Symbol));
            to.uint(asked.timeout_s).bool(false).null();
            to.symbol(distribution_mode);
            match filters {
                [] => to.null(),
                _ => to.map(|to| {
                    for (name, filter) in filters {
                        to.value(*name).value(*filter);
                    }
                }),
            };
            outcomes(to);
        }),
        Node::Dynamic {
            address,
            capability,
        } => to.composite(code, |to| {
            to.string(address).uint(0).symbol("link-detach");
            to.uint(0).bool(true).map(|to| {
                // The descriptor is that of delete-on-close.
                to.symbol("lifetime-policy").composite(0x2b, |_| {});
                to.symbol("supported-dist-modes").symbols(&["move"]);
            });
            if code == 0x28 {
                outcomes(to.symbol("move").null());
            }
            to.symbols(&[capability]);
        }),
    };
}

pub fn flow(out: &mut BytesMut, channel: u16, windows: &Windows, link: Option<LinkState>) {
    frame::write(out, Kind::Amqp, channel, 0x13, |to| {
        to.uint(windows.next_incoming_id).uint(windows.announced());
        to.uint(windows.next_outgoing_id).uint(u32::MAX);
        let Some(link) = link else { return };
        to.uint(link.handle)
            .uint(link.delivery_count)
            .uint(link.credit);
        to.maybe(link.available.map(Value::U32)).bool(link.drain);
        if let Some(is_active) = link.is_active {
            to.bool(false).map(|to| {
                to.symbol("rabbitmq:active").bool(is_active);
            });
        }
    });
}

/// Begins a `transfer`, whose tag is its delivery id. The caller appends the payload and calls [`frame::seal`].
#[inline]
pub fn transfer(out: &mut BytesMut, channel: u16, handle: u32, id: u32, settled: bool, more: bool) {
    let flag = |is: bool| if is { 0x41 } else { 0x42 };
    let ([c0, c1], [h0, h1, h2, h3]) = (channel.to_be_bytes(), handle.to_be_bytes());
    let [d0, d1, d2, d3] = id.to_be_bytes();
    #[rustfmt::skip]
    let bytes: [u8; TRANSFER_BYTES] = [
        0, 0, 0, 0, 2, 0, c0, c1,
        0x00, 0x53, 0x14, 0xc0, 20, 6,
        0x70, h0, h1, h2, h3,
        0x70, d0, d1, d2, d3,
        0xa0, 4, d0, d1, d2, d3,
        0x43, flag(settled), flag(more),
    ];
    out.put_slice(&bytes);
}

/// Settles the client's publishes from `first` to `last`.
pub fn verdict(out: &mut BytesMut, channel: u16, (first, last): (u32, u32), verdict: Verdict<'_>) {
    frame::write(out, Kind::Amqp, channel, 0x15, |to| {
        to.bool(true).uint(first);
        to.maybe((first != last).then_some(Value::U32(last)))
            .bool(true);
        match verdict {
            Verdict::Accepted => to.composite(0x24, |_| {}),
            Verdict::Released => to.composite(0x26, |_| {}),
            Verdict::Rejected(error) => to.composite(0x25, |to| error.write(to)),
        };
    });
}

/// Settles deliveries whose outcome the client has named without settling them.
pub fn settlement(out: &mut BytesMut, channel: u16, (first, last): (u32, u32), state: Value<'_>) {
    frame::write(out, Kind::Amqp, channel, 0x15, |to| {
        to.bool(false)
            .uint(first)
            .uint(last)
            .bool(true)
            .value(state);
    });
}

/// Tells a receiver that its deliveries from `first` to `last` are back in their queue. It has yet to settle them.
pub fn release(out: &mut BytesMut, channel: u16, (first, last): (u32, u32)) {
    frame::write(out, Kind::Amqp, channel, 0x15, |to| {
        to.bool(false).uint(first).uint(last).bool(false);
        to.composite(0x26, |_| {});
    });
}

pub fn detach(out: &mut BytesMut, channel: u16, handle: u32, closed: bool, error: Option<&Error>) {
    frame::write(out, Kind::Amqp, channel, 0x16, |to| {
        to.uint(handle).bool(closed);
        error.inspect(|error| error.write(to));
    });
}

pub fn end(out: &mut BytesMut, channel: u16, error: Option<&Error>) {
    frame::write(out, Kind::Amqp, channel, 0x17, |to| {
        error.inspect(|error| error.write(to));
    });
}

pub fn close(out: &mut BytesMut, error: Option<&Error>) {
    frame::write(out, Kind::Amqp, 0, 0x18, |to| {
        error.inspect(|error| error.write(to));
    });
}
