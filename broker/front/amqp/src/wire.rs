//! The protocol's session, with the output that shares large bodies with other connections.

use std::io;
use std::ops::{Deref, DerefMut};

use amqp_wire::method::Encode;
use amqp_wire::session::Session;
use broker_net::socket::{Parts, Socket};
use bytes::{Bytes, BytesMut};

pub(super) struct Wire {
    session: Session,
    /// Goes out before the session's output.
    parts: Parts,
}

impl Wire {
    pub(super) fn new(session: Session) -> Self {
        Self {
            session,
            parts: Parts::default(),
        }
    }

    #[inline]
    pub(super) fn unsent_bytes(&mut self) -> usize {
        self.parts.len() + self.session.output().len()
    }

    /// Sends a method with content. `shared` returns `body` without a copy, and is called only for a large one.
    #[inline]
    pub(super) fn send_message<M: Encode>(
        &mut self,
        channel: u16,
        method: &M,
        properties: &[u8],
        body: &[u8],
        shared: impl FnOnce() -> Bytes,
    ) {
        if body.len() < Parts::BODY_BYTES_MIN {
            return self.session.send_content(channel, method, properties, body);
        }
        let share = |output: &mut BytesMut, part: Bytes| self.parts.share(output, part);
        self.session
            .send_shared_content(channel, method, properties, &shared(), share);
    }

    /// Never waits. `true` if anything went out.
    pub(super) fn write(&mut self, socket: &mut Socket) -> io::Result<bool> {
        socket.try_write_parts(&mut self.parts, self.session.output())
    }

    pub(super) fn into_output(mut self) -> (Parts, BytesMut) {
        (self.parts, self.session.output().split())
    }
}

impl Deref for Wire {
    type Target = Session;

    fn deref(&self) -> &Session {
        &self.session
    }
}

impl DerefMut for Wire {
    fn deref_mut(&mut self) -> &mut Session {
        &mut self.session
    }
}
