//! Joins the frames of a connection's channels to events. Pure.
//!
//! An event owns its bytes. A slice of the read buffer would keep all of that buffer, and the event's charge would not count it.

use std::collections::BTreeMap;

use amqp_wire::content::Header;
use amqp_wire::frame::{Frame, Kind};
use amqp_wire::method::{self, Encode as _, Method, basic};
use bytes::{Bytes, BytesMut};

use super::{Delivery, Error, Event, Message};

pub(super) struct Assembly {
    body_bytes_max: u64,
    partial: BTreeMap<u16, Partial>,
    /// Announced bytes of the partial bodies that are kept. A server may interleave two of the largest.
    announced_bytes: u64,
}

/// A message whose frames have not all come.
struct Partial {
    event: Event,
    /// `None` before the header frame.
    missing_bytes: Option<u64>,
    announced_bytes: u64,
    body: BytesMut,
}

impl Assembly {
    pub(super) fn new(body_bytes_max: u64) -> Self {
        Self {
            body_bytes_max,
            partial: BTreeMap::new(),
            announced_bytes: 0,
        }
    }

    /// The caller passes only the frames of channels that it has opened.
    pub(super) fn take(&mut self, frame: Frame) -> Result<Option<Event>, Error> {
        let partial = match (frame.kind, self.partial.remove(&frame.channel)) {
            (Kind::Method, None) => match begin(Bytes::copy_from_slice(&frame.payload))? {
                event @ Event::Method(_) => return Ok(Some(event)),
                event => Partial {
                    event,
                    missing_bytes: None,
                    announced_bytes: 0,
                    body: BytesMut::new(),
                },
            },
            (Kind::Header, Some(partial)) if partial.missing_bytes.is_none() => {
                self.take_header(partial, Bytes::copy_from_slice(&frame.payload))?
            }
            (Kind::Body, Some(partial)) => partial.with_body(&frame.payload)?,
            (kind, _) => return Err(Error::Protocol(format!("a {kind:?} frame is out of place"))),
        };
        if partial.missing_bytes != Some(0) {
            self.partial.insert(frame.channel, partial);
            return Ok(None);
        }
        self.announced_bytes -= partial.announced_bytes;
        Ok(Some(partial.event))
    }

    fn take_header(&mut self, mut partial: Partial, payload: Bytes) -> Result<Partial, Error> {
        let header = Header::parse(payload).map_err(|error| Error::Protocol(error.to_string()))?;
        let (bytes, max) = (header.body_size, self.body_bytes_max);
        partial.missing_bytes = Some(bytes);
        if bytes > max {
            partial.event = Event::Unreadable(format!(
                "its body has {bytes} bytes, and the largest message here has {max}"
            ));
        }
        if let Some(message) = message_of(&mut partial.event) {
            message.properties = header.properties;
            partial.announced_bytes = bytes;
            self.announced_bytes = self.announced_bytes.saturating_add(bytes);
        }
        if self.announced_bytes > max.saturating_mul(2) {
            let why = "it interleaves too many large messages".to_owned();
            return Err(Error::Protocol(why));
        }
        Ok(partial)
    }
}

impl Partial {
    fn with_body(mut self, part: &[u8]) -> Result<Self, Error> {
        let missing = (self.missing_bytes).and_then(|bytes| bytes.checked_sub(part.len() as u64));
        if missing.is_none() {
            let why = "a body is longer than its header says".to_owned();
            return Err(Error::Protocol(why));
        }
        self.missing_bytes = missing;
        match message_of(&mut self.event) {
            Some(message) if missing == Some(0) && self.body.is_empty() => {
                message.body = Bytes::copy_from_slice(part);
            }
            Some(message) => {
                self.body.extend_from_slice(part);
                if missing == Some(0) {
                    message.body = self.body.split().freeze();
                }
            }
            None => {}
        }
        Ok(self)
    }
}

fn message_of(event: &mut Event) -> Option<&mut Message> {
    match event {
        Event::Delivered(Delivery { message, .. }) | Event::Returned(message) => Some(message),
        Event::Method(_) | Event::Unreadable(_) => None,
    }
}

/// Any event but [`Event::Method`] waits for its content.
fn begin(payload: Bytes) -> Result<Event, Error> {
    use basic::Method as M;
    let message = |exchange, routing_key| Message {
        exchange,
        routing_key,
        ..Message::default()
    };
    let delivered = |tag, is_redelivered, message| {
        Event::Delivered(Delivery {
            tag,
            is_redelivered,
            message,
        })
    };
    Ok(match Method::parse(payload) {
        Ok(Method::Basic(M::Deliver(of))) => delivered(
            of.delivery_tag,
            of.redelivered,
            message(of.exchange, of.routing_key),
        ),
        Ok(Method::Basic(M::GetOk(of))) => delivered(
            of.delivery_tag,
            of.redelivered,
            message(of.exchange, of.routing_key),
        ),
        Ok(Method::Basic(M::Return(of))) => Event::Returned(message(of.exchange, of.routing_key)),
        Ok(method) => Event::Method(method),
        // RabbitMQ takes routing keys that are not UTF-8.
        Err(method::Invalid::Fields {
            class_id: basic::CLASS_ID,
            method_id,
            source,
            ..
        }) if method_id == basic::Deliver::METHOD_ID => {
            Event::Unreadable(format!("its exchange or routing key is invalid: {source}"))
        }
        Err(invalid) => return Err(Error::Protocol(invalid.to_string())),
    })
}

#[cfg(test)]
mod tests {
    use amqp_wire::{content, frame};

    use super::*;

    fn delivery(body: &[u8]) -> BytesMut {
        let (mut out, deliver) = (BytesMut::new(), basic::Deliver::default());
        content::write(&mut out, 1, 12, &deliver, &[0, 0], body);
        out
    }

    fn events(mut input: BytesMut) -> Result<Vec<Event>, Error> {
        let (mut assembly, mut events) = (Assembly::new(10), Vec::new());
        while let Some(frame) = frame::split(&mut input, 4096).unwrap() {
            events.extend(assembly.take(frame)?);
        }
        assert_eq!(assembly.announced_bytes, 0);
        Ok(events)
    }

    #[test]
    fn a_body_of_any_number_of_frames_is_joined() {
        for body in [&b""[..], b"1234", b"1234567890"] {
            let events = events(delivery(body)).unwrap();
            assert!(matches!(&events[..], [Event::Delivered(of)] if of.message.body == body));
        }
    }

    #[test]
    fn a_message_keeps_no_part_of_the_read_buffer() {
        let mut input = delivery(b"1");
        let written = input.split();
        let events = events(written).unwrap();
        assert!(input.freeze().is_unique());
        assert_eq!(events.len(), 1);
    }

    #[test]
    fn a_large_body_is_discarded_and_the_next_message_is_read() {
        let mut input = delivery(b"12345678901");
        input.unsplit(delivery(b"1"));
        let events = events(input).unwrap();
        assert!(matches!(
            &events[..],
            [Event::Unreadable(_), Event::Delivered(_)]
        ));
    }

    #[test]
    fn a_body_frame_without_a_header_is_refused() {
        let mut input = delivery(b"1");
        frame::write(&mut input, Kind::Body, 1, |out| out.extend_from_slice(b"2"));
        assert!(matches!(events(input), Err(Error::Protocol(_))));
    }
}
