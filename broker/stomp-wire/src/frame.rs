//! A frame from a client.

use bytes::Bytes;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    Connect,
    /// CONNECT under its name since STOMP 1.1.
    Stomp,
    Send,
    Subscribe,
    Unsubscribe,
    Ack,
    Nack,
    Begin,
    Commit,
    Abort,
    Disconnect,
    Unknown(Box<str>),
}

/// Its parts are slices of the read buffer. Copy what outlives the frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    pub command: Command,
    /// Unescaped. Of a repeated header only the first is kept.
    pub headers: Vec<(Bytes, Bytes)>,
    pub body: Bytes,
}

impl Command {
    pub(crate) fn parse(name: &[u8]) -> Self {
        match name {
            b"CONNECT" => Self::Connect,
            b"STOMP" => Self::Stomp,
            b"SEND" => Self::Send,
            b"SUBSCRIBE" => Self::Subscribe,
            b"UNSUBSCRIBE" => Self::Unsubscribe,
            b"ACK" => Self::Ack,
            b"NACK" => Self::Nack,
            b"BEGIN" => Self::Begin,
            b"COMMIT" => Self::Commit,
            b"ABORT" => Self::Abort,
            b"DISCONNECT" => Self::Disconnect,
            other => Self::Unknown(String::from_utf8_lossy(other).into()),
        }
    }

    pub fn name(&self) -> &str {
        match self {
            Self::Connect => "CONNECT",
            Self::Stomp => "STOMP",
            Self::Send => "SEND",
            Self::Subscribe => "SUBSCRIBE",
            Self::Unsubscribe => "UNSUBSCRIBE",
            Self::Ack => "ACK",
            Self::Nack => "NACK",
            Self::Begin => "BEGIN",
            Self::Commit => "COMMIT",
            Self::Abort => "ABORT",
            Self::Disconnect => "DISCONNECT",
            Self::Unknown(name) => name,
        }
    }
}

impl Frame {
    pub fn header(&self, name: &str) -> Option<&[u8]> {
        let mut headers = self.headers.iter();
        let (_, value) = headers.find(|(known, _)| known == name.as_bytes())?;
        Some(value)
    }

    /// `None` also for a value that RabbitMQ does not read as a boolean.
    pub fn flag(&self, name: &str) -> Option<bool> {
        match self.header(name)? {
            b"true" | b"True" => Some(true),
            b"false" | b"False" => Some(false),
            _ => None,
        }
    }

    /// Removes the padding that STOMP 1.0 allows after the colon.
    pub fn trim_values(&mut self) {
        for (_, value) in &mut self.headers {
            *value = value.slice_ref(value.trim_ascii_start());
        }
    }

    /// A copy that does not keep the read buffer alive.
    #[must_use]
    pub fn detached(&self) -> Self {
        let copy = |bytes: &Bytes| Bytes::copy_from_slice(bytes);
        let headers = self.headers.iter();
        Self {
            command: self.command.clone(),
            headers: headers
                .map(|(name, value)| (copy(name), copy(value)))
                .collect(),
            body: copy(&self.body),
        }
    }

    /// About what a detached copy takes.
    pub fn memory_bytes(&self) -> usize {
        let header = |(name, value): &(Bytes, Bytes)| {
            2 * size_of::<(Bytes, Bytes)>() + name.len() + value.len()
        };
        self.body.len() + self.headers.iter().map(header).sum::<usize>()
    }
}
