//! What hosts answer, as bytes.

use bytes::{BufMut, Bytes, BytesMut};
use machine::queue::Balance;

use crate::codec::{
    Malformed, byte, count, message, positions, put_positions, put_uint, uint, uint32,
};
use crate::pack::Packs;
use crate::protocol::{Delivered, Refusal, Reply, Response, Stats};

/// Bytes of a delivery beside its message, at most.
const DELIVERY_BYTES: usize = 21;

pub(crate) fn put_responses(out: &mut BytesMut, responses: &[Response]) {
    put_uint(out, responses.len() as u64);
    for response in responses {
        match response {
            Response::Confirmed { publishes } => {
                out.put_u8(1);
                put_positions(out, publishes);
            }
            Response::Refused { publishes, by } => {
                out.put_u8(if by.is_some() { 8 } else { 2 });
                put_positions(out, publishes);
                if let Some((queue, refusal)) = by {
                    put_uint(out, *queue);
                    out.put_u8(u8::from(*refusal == Refusal::MaxLen));
                }
            }
            Response::Balance { consumer, balance } => {
                out.put_u8(9);
                put_uint(out, u64::from(*consumer));
                for number in [balance.serial, balance.count, balance.available] {
                    put_uint(out, number);
                }
                out.put_u8(u8::from(balance.drained));
            }
            Response::Activity {
                consumer,
                is_active,
            } => {
                out.put_u8(10);
                put_uint(out, u64::from(*consumer));
                out.put_u8(u8::from(*is_active));
            }
            Response::Deliver {
                consumer,
                deliveries,
            } => {
                out.put_u8(3);
                put_uint(out, u64::from(*consumer));
                put_uint(out, deliveries.len() as u64);
                let messages = deliveries.iter().map(|d| d.message.encoded().len());
                out.reserve(messages.sum::<usize>() + deliveries.len() * DELIVERY_BYTES);
                for delivered in deliveries {
                    put_delivered(out, delivered);
                }
            }
            Response::Cancelled {
                consumer,
                by_client,
            } => {
                out.put_u8(4);
                put_uint(out, u64::from(*consumer));
                out.put_u8(u8::from(*by_client));
            }
            Response::TimedOut { consumer, after_ms } => {
                out.put_u8(6);
                put_uint(out, u64::from(*consumer));
                put_uint(out, *after_ms);
            }
            Response::Resumed { consumer, token } => {
                out.put_u8(7);
                put_uint(out, u64::from(*consumer));
                put_uint(out, u64::from(*token));
            }
            Response::Called { call, reply } => {
                out.put_u8(5);
                put_uint(out, *call);
                put_reply(out, reply);
            }
        }
    }
}

fn put_delivered(out: &mut BytesMut, delivered: &Delivered) {
    put_uint(out, delivered.position);
    // Brokers of older builds take any flag for the first.
    let acquired = delivered.acquired_count > 0;
    out.put_u8(u8::from(delivered.redelivered) | (u8::from(acquired) << 1));
    put_uint(out, u64::from(delivered.delivery_count));
    if acquired {
        put_uint(out, u64::from(delivered.acquired_count));
    }
    out.put_slice(delivered.message.encoded());
}

fn put_reply(out: &mut BytesMut, reply: &Reply) {
    match reply {
        Reply::Consuming => out.put_u8(1),
        Reply::ExclusiveInUse => out.put_u8(2),
        Reply::SingleActiveConsumer => out.put_u8(3),
        Reply::Got(None) => out.put_u8(4),
        Reply::Got(Some((delivered, left))) => {
            out.put_u8(5);
            put_delivered(out, delivered);
            put_uint(out, *left);
        }
        Reply::Purged(count) => {
            out.put_u8(6);
            put_uint(out, *count);
        }
        Reply::Stats(stats) => {
            let version = match (stats.held_letters, stats.parked_keys, stats.delayed) {
                _ if stats.skipped_records > 0 => 15,
                (0, 0, 0) => 7,
                (0, 0, _) => 11,
                (0, _, _) => 12,
                _ => 14,
            };
            out.put_u8(version);
            put_uint(out, stats.ready);
            put_uint(out, stats.unacked);
            put_uint(out, u64::from(stats.consumers));
            put_uint(out, stats.ready_bytes);
            put_uint(out, stats.oldest_ready_age_ms);
            if version >= 11 {
                put_uint(out, stats.delayed);
            }
            if version >= 12 {
                put_uint(out, stats.parked);
                put_uint(out, stats.parked_keys);
            }
            if version >= 14 {
                put_uint(out, stats.held_letters);
            }
            if version >= 15 {
                put_uint(out, stats.skipped_records);
            }
        }
        Reply::NotFound => out.put_u8(8),
        Reply::Unavailable => out.put_u8(9),
        Reply::Crashed => out.put_u8(10),
        Reply::Closed { consumer } => {
            out.put_u8(16);
            put_uint(out, u64::from(*consumer));
        }
        Reply::Browsed(page) => {
            out.put_u8(13);
            put_uint(out, page.len() as u64);
            for shown in page {
                put_delivered(out, shown);
            }
        }
    }
}

// === reading ===

pub(crate) fn responses(input: &mut Bytes) -> Result<Vec<Response>, Malformed> {
    let mut responses = Vec::new();
    for _ in 0..count(input)? {
        responses.push(match byte(input)? {
            1 => Response::Confirmed {
                publishes: positions(input)?,
            },
            2 => Response::Refused {
                publishes: positions(input)?,
                by: None,
            },
            8 => Response::Refused {
                publishes: positions(input)?,
                by: Some((uint(input)?, refusal(input)?)),
            },
            9 => Response::Balance {
                consumer: uint32(input)?,
                balance: Balance {
                    serial: uint(input)?,
                    count: uint(input)?,
                    available: uint(input)?,
                    drained: byte(input)? != 0,
                },
            },
            10 => Response::Activity {
                consumer: uint32(input)?,
                is_active: byte(input)? != 0,
            },
            3 => {
                let consumer = uint32(input)?;
                let count = count(input)?;
                let deliveries = deliveries(input, count)?;
                Response::Deliver {
                    consumer,
                    deliveries,
                }
            }
            4 => Response::Cancelled {
                consumer: uint32(input)?,
                by_client: byte(input)? != 0,
            },
            5 => Response::Called {
                call: uint(input)?,
                reply: reply(input)?,
            },
            7 => Response::Resumed {
                consumer: uint32(input)?,
                token: uint32(input)?,
            },
            6 => Response::TimedOut {
                consumer: uint32(input)?,
                after_ms: uint(input)?,
            },
            _ => return Err(Malformed),
        });
    }
    Ok(responses)
}

fn refusal(input: &mut Bytes) -> Result<Refusal, Malformed> {
    match byte(input)? {
        0 => Ok(Refusal::Unavailable),
        1 => Ok(Refusal::MaxLen),
        _ => Err(Malformed),
    }
}

fn deliveries(input: &mut Bytes, count: usize) -> Result<Vec<Delivered>, Malformed> {
    let mut packs = Packs::default();
    for _ in 0..count {
        let position = uint(input)?;
        let flags = byte(input)?;
        let delivery_count = uint32(input)?;
        let acquired_count = match flags & 2 {
            0 => 0,
            _ => uint32(input)?,
        };
        let beside = (position, flags & 1 != 0, delivery_count, acquired_count);
        message::pass(input, |envelope, body| packs.push(beside, envelope, body))?;
    }
    let mut deliveries = Vec::with_capacity(packs.len());
    packs.finish(
        |(position, redelivered, delivery_count, acquired_count), message| {
            deliveries.push(Delivered {
                position,
                redelivered,
                delivery_count,
                acquired_count,
                message,
            });
        },
    );
    Ok(deliveries)
}

fn reply(input: &mut Bytes) -> Result<Reply, Malformed> {
    Ok(match byte(input)? {
        1 => Reply::Consuming,
        2 => Reply::ExclusiveInUse,
        3 => Reply::SingleActiveConsumer,
        4 => Reply::Got(None),
        5 => {
            let delivered = deliveries(input, 1)?.pop().ok_or(Malformed)?;
            Reply::Got(Some((delivered, uint(input)?)))
        }
        6 => Reply::Purged(uint(input)?),
        version @ (7 | 11 | 12 | 14 | 15) => Reply::Stats(Stats {
            ready: uint(input)?,
            unacked: uint(input)?,
            consumers: uint32(input)?,
            ready_bytes: uint(input)?,
            oldest_ready_age_ms: uint(input)?,
            delayed: match version {
                7 => 0,
                _ => uint(input)?,
            },
            parked: match version {
                12 | 14 | 15 => uint(input)?,
                _ => 0,
            },
            parked_keys: match version {
                12 | 14 | 15 => uint(input)?,
                _ => 0,
            },
            held_letters: match version {
                14 | 15 => uint(input)?,
                _ => 0,
            },
            skipped_records: match version {
                15 => uint(input)?,
                _ => 0,
            },
        }),
        8 => Reply::NotFound,
        9 => Reply::Unavailable,
        10 => Reply::Crashed,
        16 => Reply::Closed {
            consumer: uint32(input)?,
        },
        13 => {
            let count = count(input)?;
            Reply::Browsed(deliveries(input, count)?)
        }
        _ => return Err(Malformed),
    })
}
