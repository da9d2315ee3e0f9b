//! A message, and all of it but the body.

use std::borrow::Cow;
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes, BytesMut};

use super::{
    Malformed, byte, bytes, count, optional, put_bytes, put_optional, put_uint, slice, text, uint,
};
use crate::message::{Death, Deaths, Message, Original, Reason};

/// Bytes that a death takes at least.
const DEATH_BYTES_MIN: usize = 14;

// Flags. The last two are of level 4 of the metadata: nobody makes them before.
const PERSISTENT: u8 = 1;
const DEATHS: u8 = 2;
const DELAY: u8 = 4;
const BLIND_COPIES: u8 = 8;
/// Of level 9.
const STAMP: u8 = 16;
/// Of level 10.
const ORIGINAL: u8 = 32;
const ANNOTATIONS: u8 = 64;

/// The beginning of an envelope, and all of most: borrowed from where it is read.
#[derive(Clone, Copy, Debug, Default)]
pub struct Head<'a> {
    flags: u8,
    exchange: &'a [u8],
    routing_key: &'a [u8],
    /// See [`Message::properties`].
    pub properties: &'a [u8],
    pub expiration: Option<u64>,
    pub priority: Option<u8>,
}

impl<'a> Head<'a> {
    /// Of a message that has no more than this, and does not expire.
    pub fn new(
        exchange: &'a str,
        routing_key: &'a str,
        properties: &'a [u8],
        plain: amqp_wire::properties::Plain,
    ) -> Self {
        Self {
            flags: if plain.persistent { PERSISTENT } else { 0 },
            exchange: exchange.as_bytes(),
            routing_key: routing_key.as_bytes(),
            properties,
            expiration: None,
            priority: plain.priority,
        }
    }

    fn of(message: &'a Message) -> Self {
        let flag = |is: bool, flag: u8| if is { flag } else { 0 };
        Self {
            flags: flag(message.persistent, PERSISTENT)
                | flag(message.deaths.is_some(), DEATHS)
                | flag(message.delay_ms.is_some(), DELAY)
                | flag(message.blind_copies.is_some(), BLIND_COPIES)
                | flag(message.stamp.is_some(), STAMP)
                | flag(message.original.is_some(), ORIGINAL)
                | flag(message.annotations.is_some(), ANNOTATIONS),
            exchange: message.exchange.as_bytes(),
            routing_key: message.routing_key.as_bytes(),
            properties: &message.properties,
            expiration: message.expiration,
            priority: message.priority,
        }
    }

    pub fn exchange(&self) -> &'a str {
        str::from_utf8(self.exchange).unwrap_or_default()
    }

    pub fn routing_key(&self) -> &'a str {
        str::from_utf8(self.routing_key).unwrap_or_default()
    }

    pub fn is_persistent(&self) -> bool {
        self.flags & PERSISTENT != 0
    }

    pub fn has_died(&self) -> bool {
        self.flags & DEATHS != 0
    }

    pub fn is_delayed(&self) -> bool {
        self.flags & DELAY != 0
    }

    /// The stamp of the encoded envelope that this is the head of. `rest` is what follows the head.
    pub(crate) fn stamp(&self, envelope: &[u8], mut rest: &'a [u8]) -> Option<Cow<'a, [u8]>> {
        match self.flags & !(PERSISTENT | ORIGINAL) {
            STAMP => slice(&mut rest).ok().map(Cow::Borrowed),
            flags if flags & STAMP != 0 => {
                let message = self::envelope(&mut Bytes::copy_from_slice(envelope)).ok()?;
                message.stamp.map(|stamp| Cow::Owned(stamp.to_vec()))
            }
            _ => None,
        }
    }

    /// The metadata of the envelope's original, if that is of `protocol`. `rest` is what follows the head.
    pub(crate) fn original(&self, mut rest: &'a [u8], protocol: u8) -> Option<&'a [u8]> {
        if self.flags & ORIGINAL == 0 {
            return None;
        }
        if self.flags & (DEATHS | DELAY | BLIND_COPIES) != 0 {
            let mut input = Bytes::copy_from_slice(rest);
            history(self.flags, &mut input, &mut Message::default()).ok()?;
            rest = rest.get(rest.len() - input.len()..)?;
        }
        if self.flags & STAMP != 0 {
            slice(&mut rest).ok()?;
        }
        (byte(&mut rest).ok()? == protocol).then(|| slice(&mut rest).ok())?
    }

    /// Bytes of its names and properties.
    pub fn size(&self) -> usize {
        self.exchange.len() + self.routing_key.len() + self.properties.len()
    }

    #[inline]
    pub fn put(&self, out: &mut BytesMut) {
        out.put_u8(self.flags);
        put_bytes(out, self.exchange);
        put_bytes(out, self.routing_key);
        put_bytes(out, self.properties);
        put_optional(out, self.expiration);
        put_optional(out, self.priority.map(u64::from));
    }

    #[inline(always)]
    pub fn read(input: &mut &'a [u8]) -> Result<Self, Malformed> {
        Ok(Self {
            flags: byte(input)?,
            exchange: slice(input)?,
            routing_key: slice(input)?,
            properties: slice(input)?,
            expiration: optional(input)?,
            priority: optional(input)?
                .map(|priority| u8::try_from(priority).map_err(|_| Malformed))
                .transpose()?,
        })
    }
}

/// Everything but the body.
pub fn put_envelope(out: &mut BytesMut, message: &Message) {
    Head::of(message).put(out);
    if let Some(deaths) = &message.deaths {
        put_deaths(out, deaths);
    }
    if let Some(delay_ms) = message.delay_ms {
        put_uint(out, delay_ms);
    }
    if let Some(keys) = &message.blind_copies {
        put_texts(out, keys);
    }
    if let Some(stamp) = &message.stamp {
        put_bytes(out, stamp);
    }
    if let Some(original) = &message.original {
        out.put_u8(original.protocol);
        put_bytes(out, &original.metadata);
    }
    if let Some(annotations) = &message.annotations {
        put_uint(out, annotations.len() as u64);
        for (name, value) in annotations.iter() {
            put_bytes(out, name.as_bytes());
            put_bytes(out, value);
        }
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

pub fn put_message(out: &mut BytesMut, message: &Message) {
    put_envelope(out, message);
    put_bytes(out, &message.body);
}

// === reading ===

/// Of the message that `input` begins with.
#[inline]
pub fn is_persistent(input: &[u8]) -> bool {
    input.first().is_some_and(|flags| flags & PERSISTENT != 0)
}

/// Of the message that `input` begins with.
#[inline]
pub(crate) fn is_annotated(input: &[u8]) -> bool {
    input.first().is_some_and(|flags| flags & ANNOTATIONS != 0)
}

/// Bytes of the envelope that `input` begins with: [`envelope`] can read them.
#[inline]
pub(crate) fn envelope_len(input: &Bytes) -> Result<usize, Malformed> {
    let mut rest = &input[..];
    let head = Head::read(&mut rest)?;
    let is_text = |name: &[u8]| name.is_ascii() || str::from_utf8(name).is_ok();
    let is_plain = head.flags & !(PERSISTENT | STAMP | ORIGINAL) == 0;
    if is_plain && is_text(head.exchange) && is_text(head.routing_key) {
        if head.flags & STAMP != 0 {
            slice(&mut rest)?;
        }
        if head.flags & ORIGINAL != 0 {
            byte(&mut rest)?;
            slice(&mut rest)?;
        }
        return Ok(input.len() - rest.len());
    }
    let mut rest = input.clone();
    envelope(&mut rest)?;
    Ok(input.len() - rest.len())
}

/// Takes a message off `input`, and shows its envelope and its body to `take`.
#[inline]
pub fn pass<T>(input: &mut Bytes, take: impl FnOnce(&[u8], &[u8]) -> T) -> Result<T, Malformed> {
    let (envelope, mut rest) = input.split_at(envelope_len(input)?);
    let taken = take(envelope, slice(&mut rest)?);
    input.advance(input.len() - rest.len());
    Ok(taken)
}

/// A message without its body. Its properties are a slice of the input.
pub fn envelope(input: &mut Bytes) -> Result<Message, Malformed> {
    let mut rest = &input[..];
    let head = Head::read(&mut rest)?;
    let name = |name| str::from_utf8(name).map(Arc::from).map_err(|_| Malformed);
    let mut message = Message {
        exchange: name(head.exchange)?,
        routing_key: name(head.routing_key)?,
        properties: input.slice_ref(head.properties),
        expiration: head.expiration,
        priority: head.priority,
        persistent: head.is_persistent(),
        ..Message::default()
    };
    let flags = head.flags;
    input.advance(input.len() - rest.len());
    history(flags, input, &mut message)?;
    if flags & STAMP != 0 {
        message.stamp = Some(Arc::from(&*bytes(input)?));
    }
    if flags & ORIGINAL != 0 {
        let (protocol, metadata) = (byte(input)?, bytes(input)?);
        message.original = Some(Original { protocol, metadata });
    }
    if flags & ANNOTATIONS != 0 {
        let entries = (0..count(input)?).map(|_| Ok((text(input)?.to_string(), bytes(input)?)));
        message.annotations = Some(Arc::new(entries.collect::<Result<_, Malformed>>()?));
    }
    Ok(message)
}

/// The parts between the head and the stamp, which few messages have.
fn history(flags: u8, input: &mut Bytes, message: &mut Message) -> Result<(), Malformed> {
    if flags & DEATHS != 0 {
        message.deaths = Some(Arc::new(deaths(input)?));
    }
    if flags & DELAY != 0 {
        message.delay_ms = Some(uint(input)?);
    }
    if flags & BLIND_COPIES != 0 {
        message.blind_copies = Some(texts(input)?.into());
    }
    Ok(())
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

pub fn message(input: &mut Bytes) -> Result<Message, Malformed> {
    let mut message = envelope(input)?;
    message.body = bytes(input)?;
    Ok(message)
}

pub fn reason_code(reason: Reason) -> u8 {
    match reason {
        Reason::Rejected => 1,
        Reason::Expired => 2,
        Reason::MaxLen => 3,
        Reason::DeliveryLimit => 4,
    }
}

pub fn reason_of(code: u8) -> Result<Reason, Malformed> {
    Ok(match code {
        1 => Reason::Rejected,
        2 => Reason::Expired,
        3 => Reason::MaxLen,
        4 => Reason::DeliveryLimit,
        _ => return Err(Malformed),
    })
}
