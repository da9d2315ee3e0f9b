//! Publishes and acknowledgements, read where they lie. They are nearly all that a busy connection says.
//!
//! This only recognises what is whole and right. Everything else, errors too, is for [`Session::receive`].

use super::channel::Channel;
use super::{Phase, Session};
use crate::field::short_text;
use crate::frame::{self, Kind};
use crate::method::{Encode, basic};

/// What [`Session::receive`] would make of the same bytes, with nothing else to do for them.
#[derive(Clone, Debug, PartialEq)]
pub enum Peeked<'a> {
    Publish(Publish<'a>),
    Ack(basic::Ack),
}

/// `basic.publish` with its content, borrowed from the input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Publish<'a> {
    pub exchange: &'a str,
    pub routing_key: &'a str,
    pub mandatory: bool,
    /// Not judged yet.
    pub properties: &'a [u8],
    pub body: &'a [u8],
}

impl Session {
    /// The channel and what is said on it at the beginning of `input`, and the rest of that. Who acts on it takes those
    /// bytes off the input; who does not calls [`Self::receive`]. `None` of a body in several frames.
    #[must_use]
    #[inline]
    pub fn peek<'a>(&self, mut input: &'a [u8]) -> Option<(u16, Peeked<'a>, &'a [u8])> {
        let (number, method) = frame::peek(&mut input, Kind::Method, self.frame_max())?;
        if self.phase != Phase::Running || !self.channel(number).is_some_and(Channel::is_idle) {
            return None;
        }
        let (&[c1, c0, m1, m0], arguments) = method.split_first_chunk()?;
        let peeked = match (u16::from_be_bytes([c1, c0]), u16::from_be_bytes([m1, m0])) {
            (basic::CLASS_ID, basic::Publish::METHOD_ID) if !self.holds_publishes => {
                Peeked::Publish(self.peek_publish(number, arguments, &mut input)?)
            }
            (basic::CLASS_ID, basic::Ack::METHOD_ID) => Peeked::Ack(ack(arguments)?),
            _ => return None,
        };
        Some((number, peeked, input))
    }

    #[inline]
    fn peek_publish<'a>(
        &self,
        number: u16,
        arguments: &'a [u8],
        input: &mut &'a [u8],
    ) -> Option<Publish<'a>> {
        let (_reserved, mut arguments) = arguments.split_first_chunk::<2>()?;
        let exchange = short_text(&mut arguments)?;
        let routing_key = short_text(&mut arguments)?;
        // The second bit, `immediate`, is an error.
        let &[mandatory @ (0 | 1)] = arguments else {
            return None;
        };
        let mut next = |kind| {
            let (channel, payload) = frame::peek(input, kind, self.frame_max())?;
            (channel == number).then_some(payload)
        };
        let (&[c1, c0, _, _], header) = next(Kind::Header)?.split_first_chunk()?;
        let (size, properties) = header.split_first_chunk()?;
        let size = u64::from_be_bytes(*size);
        let body = if size == 0 { &[] } else { next(Kind::Body)? };
        let is_right = u16::from_be_bytes([c1, c0]) == basic::CLASS_ID
            && size == body.len() as u64
            && size <= self.config.message_bytes_max;
        is_right.then_some(Publish {
            exchange,
            routing_key,
            mandatory: mandatory == 1,
            properties,
            body,
        })
    }
}

#[inline]
fn ack(arguments: &[u8]) -> Option<basic::Ack> {
    let (tag, &[bits]) = arguments.split_first_chunk()? else {
        return None;
    };
    Some(basic::Ack {
        delivery_tag: u64::from_be_bytes(*tag),
        multiple: bits & 1 == 1,
    })
}

/// Whole or not.
pub(super) fn begins_with_publish(input: &[u8]) -> bool {
    let ids = [basic::CLASS_ID, basic::Publish::METHOD_ID].map(u16::to_be_bytes);
    let payload = input.get(frame::HEADER_LEN..).unwrap_or_default();
    input.first() == Some(&(Kind::Method as u8)) && payload.starts_with(ids.as_flattened())
}
