//! AMQP 1.0 shares its port with AMQP 0-9-1. The front of the port reads the protocol header, and hands the connection over.

use std::sync::Arc;

use broker_auth::Origin;
use broker_net::PendingLogin;
use futures::future::BoxFuture;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::listening::Opened;

/// A connection after its TLS handshake. The protocol header is still in its input.
pub struct Greeted {
    pub opened: Opened,
    pub origin: Origin,
    pub pending: Option<PendingLogin>,
    /// When the time for the handshake ends.
    pub deadline: Instant,
    pub stop: CancellationToken,
}

type Run = dyn Fn(Greeted) -> BoxFuture<'static, ()> + Send + Sync;

/// Runs a connection to its end, within the task that the limits of its listener count. The box keeps it to one word in that task.
#[derive(Clone)]
pub struct HandOver(Arc<Box<Run>>);

impl HandOver {
    pub fn new(run: impl Fn(Greeted) -> BoxFuture<'static, ()> + Send + Sync + 'static) -> Self {
        Self(Arc::new(Box::new(run)))
    }

    pub fn run(&self, greeted: Greeted) -> BoxFuture<'static, ()> {
        (self.0)(greeted)
    }
}

/// Whether a connection that begins with `input` speaks AMQP 1.0. `None` while more bytes could make it so.
pub fn is_amqp_1_0(input: &[u8]) -> Option<bool> {
    match input {
        [b'A', b'M', b'Q', b'P', 0 | 2 | 3, 1, 0, 0, ..] => Some(true),
        [b'A', b'M', b'Q', b'P', 0 | 2 | 3, rest @ ..] if [1, 0, 0].starts_with(rest) => None,
        _ if b"AMQP".starts_with(input) => None,
        _ => Some(false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_eight_bytes_tell_the_protocols_apart() {
        let header = b"AMQP\x03\x01\x00\x00";
        assert!((0..8).all(|bytes| is_amqp_1_0(&header[..bytes]).is_none()));
        assert_eq!(is_amqp_1_0(header), Some(true));
        assert_eq!(is_amqp_1_0(b"AMQP\x00\x01\x00\x00more"), Some(true));
        for other in [&b"AMQP\x00\x00"[..], b"AMQP\x01\x01\x00\x09", b"GET"] {
            assert_eq!(is_amqp_1_0(other), Some(false));
        }
    }
}
