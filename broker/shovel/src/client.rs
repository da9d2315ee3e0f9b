//! An AMQP 0-9-1 client. The server's bytes are untrusted.
//!
//! ```text
//! Dialer -> Connection -> Channel        one task for each connection reads and writes the socket
//! ```
//!
//! Sending never waits. A connection stops reading while its channels hold [`HELD_BYTES_MAX`] of its messages.

mod assembly;
mod channel;
mod connection;
mod declaration;
mod dialer;
mod driver;
mod handshake;
mod uri;

use amqp_wire::ShortStr;
use amqp_wire::method::Method;
use bytes::Bytes;

pub use channel::Channel;
pub use connection::{Charge, Connection, HELD_BYTES_MAX};
pub use declaration::QueueDeclaration;
pub use dialer::{Dialer, LocalFront, Network, Target};
pub use uri::Uri;

/// No text has a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("cannot connect to {uri}: {why}")]
    Connect { uri: String, why: String },
    #[error("the connection is lost: {0}")]
    Lost(String),
    /// The server has closed the channel or the connection. Control characters in `text` are escaped.
    #[error("the server answers {code} {text}")]
    Closed { code: u16, text: String },
    #[error("the server breaks the protocol: {0}")]
    Protocol(String),
    #[error("the server did not answer {0} in time")]
    Timeout(&'static str),
    #[error("{0}")]
    Unusable(String),
}

impl Error {
    pub fn is_not_found(&self) -> bool {
        matches!(self, Self::Closed { code: 404, .. })
    }

    fn closed(code: u16, text: &str) -> Self {
        let text = printable(text);
        Self::Closed { code, text }
    }
}

/// A server's text, fit for a log line.
pub(crate) fn printable(text: &str) -> String {
    text.replace(char::is_control, " ")
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Message {
    pub exchange: ShortStr,
    pub routing_key: ShortStr,
    /// Encoded, and not checked.
    pub properties: Bytes,
    pub body: Bytes,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Delivery {
    pub tag: u64,
    pub is_redelivered: bool,
    pub message: Message,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// A method without content.
    Method(Method),
    /// From `basic.deliver` or `basic.get-ok`.
    Delivered(Delivery),
    Returned(Message),
    /// A delivery that is too large or cannot be read, with the reason. Its content was discarded.
    Unreadable(String),
}

/// The other side of a connection.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Peer {
    /// Without the user and the password.
    pub uri: String,
    pub vhost: String,
    pub cluster_name: Option<String>,
    /// As `RabbitMQ 4.2.0`.
    pub product: String,
}
