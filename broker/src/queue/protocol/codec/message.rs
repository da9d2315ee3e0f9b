//! A message, and all of it but the body.

use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes, BytesMut};

use super::{
    Malformed, byte, bytes, count, optional, put_bytes, put_optional, put_uint, text, uint,
};
use crate::queue::message::{Death, Deaths, Message, Reason};

/// Bytes that a death takes at least.
const DEATH_BYTES_MIN: usize = 14;

/// Everything but the body.
pub(crate) fn put_envelope(out: &mut BytesMut, message: &Message) {
    // The last two are of level 4 of the metadata: nobody makes them before.
    let flags = [
        message.persistent,
        message.deaths.is_some(),
        message.delay_ms.is_some(),
        message.blind_copies.is_some(),
    ];
    let flags = flags.into_iter().rev();
    out.put_u8(flags.fold(0, |flags, flag| (flags << 1) | u8::from(flag)));
    put_bytes(out, message.exchange.as_bytes());
    put_bytes(out, message.routing_key.as_bytes());
    put_bytes(out, &message.properties);
    put_optional(out, message.expiration);
    put_optional(out, message.priority.map(u64::from));
    if let Some(deaths) = &message.deaths {
        put_deaths(out, deaths);
    }
    if let Some(delay_ms) = message.delay_ms {
        put_uint(out, delay_ms);
    }
    if let Some(keys) = &message.blind_copies {
        put_texts(out, keys);
    }
}

fn put_texts(out: &mut BytesMut, texts: &[Arc<str>]) {
    put_uint(out, texts.len() as u64);
    for text in texts {
        put_bytes(out, text.as_bytes());
    }
}

fn put_deaths(out: &mut BytesMut, deaths: &Deaths) {
    let (queue, reason, exchange) = &deaths.first;
    put_bytes(out, queue.as_bytes());
    out.put_u8(reason.map_or(0, reason_code));
    put_bytes(out, exchange.as_bytes());
    put_uint(out, deaths.entries.len() as u64);
    for death in &deaths.entries {
        put_bytes(out, death.queue.as_bytes());
        out.put_u8(reason_code(death.reason));
        put_uint(out, death.count);
        out.put_i64(death.time_ms);
        put_bytes(out, death.exchange.as_bytes());
        put_texts(out, &death.routing_keys);
        put_optional(out, death.original_expiration);
    }
}

pub(crate) fn put_message(out: &mut BytesMut, message: &Message) {
    put_envelope(out, message);
    put_bytes(out, &message.body);
}

// === reading ===

/// Exchange and routing key of the message that was read last. Neighbours mostly have the same, and share them.
#[derive(Default)]
pub(crate) struct Address {
    exchange: Arc<str>,
    routing_key: Arc<str>,
}

fn shared_text(input: &mut Bytes, last: &mut Arc<str>) -> Result<Arc<str>, Malformed> {
    let len = count(input)?;
    let text = input.get(..len).ok_or(Malformed)?;
    if text != last.as_bytes() {
        *last = str::from_utf8(text).map_err(|_| Malformed)?.into();
    }
    input.advance(len);
    Ok(last.clone())
}

pub(crate) fn envelope(input: &mut Bytes, last: &mut Address) -> Result<Message, Malformed> {
    let flags = byte(input)?;
    Ok(Message {
        exchange: shared_text(input, &mut last.exchange)?,
        routing_key: shared_text(input, &mut last.routing_key)?,
        properties: bytes(input)?,
        expiration: optional(input)?,
        priority: match optional(input)? {
            None => None,
            Some(priority) => Some(u8::try_from(priority).map_err(|_| Malformed)?),
        },
        deaths: match flags & 2 {
            0 => None,
            _ => Some(Arc::new(deaths(input)?)),
        },
        delay_ms: match flags & 4 {
            0 => None,
            _ => Some(uint(input)?),
        },
        blind_copies: match flags & 8 {
            0 => None,
            _ => Some(texts(input)?.into()),
        },
        persistent: flags & 1 != 0,
        body: Bytes::new(),
    })
}

fn texts(input: &mut Bytes) -> Result<Vec<Arc<str>>, Malformed> {
    (0..count(input)?).map(|_| text(input)).collect()
}

fn deaths(input: &mut Bytes) -> Result<Deaths, Malformed> {
    let queue = text(input)?;
    let reason = match byte(input)? {
        0 => None,
        code => Some(reason_of(code)?),
    };
    let first = (queue, reason, text(input)?);
    let len = count(input)?;
    // However many there are: builds that forgot none have written them.
    let mut entries = Vec::with_capacity(len.min(input.len() / DEATH_BYTES_MIN));
    for _ in 0..len {
        let queue = text(input)?;
        let reason = reason_of(byte(input)?)?;
        let times = uint(input)?;
        let time_ms = input.try_get_i64().map_err(|_| Malformed)?;
        let exchange = text(input)?;
        let routing_keys = texts(input)?;
        entries.push(Death {
            queue,
            reason,
            count: times,
            time_ms,
            exchange,
            routing_keys,
            original_expiration: optional(input)?,
        });
    }
    Ok(Deaths { entries, first })
}

pub(crate) fn message(input: &mut Bytes) -> Result<Message, Malformed> {
    next_message(input, &mut Address::default())
}

/// One of many.
pub(super) fn next_message(input: &mut Bytes, last: &mut Address) -> Result<Message, Malformed> {
    let mut message = envelope(input, last)?;
    message.body = bytes(input)?;
    Ok(message)
}

pub(crate) fn reason_code(reason: Reason) -> u8 {
    match reason {
        Reason::Rejected => 1,
        Reason::Expired => 2,
        Reason::MaxLen => 3,
        Reason::DeliveryLimit => 4,
    }
}

pub(crate) fn reason_of(code: u8) -> Result<Reason, Malformed> {
    Ok(match code {
        1 => Reason::Rejected,
        2 => Reason::Expired,
        3 => Reason::MaxLen,
        4 => Reason::DeliveryLimit,
        _ => return Err(Malformed),
    })
}
