//! A mesh without sockets: a simulation carries its calls, and says which peers answer.

use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use model::BrokerId;

use super::{Error, Mesh, Service, listener};

/// Carries calls from one broker to another.
pub trait Wire: Send + Sync {
    fn call(
        &self,
        from: BrokerId,
        to: BrokerId,
        service: Service,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, Error>>;

    /// Carries a one-way message. By default it is lost.
    fn send(
        &self,
        _from: BrokerId,
        to: BrokerId,
        _service: Service,
        _message: Bytes,
    ) -> Result<(), Error> {
        Err(Error::Unreachable(to))
    }
}

impl Mesh {
    pub fn over(this: BrokerId, wire: Arc<dyn Wire>) -> Self {
        let mesh = Self::alone(this);
        assert!(mesh.0.wire.set(wire).is_ok(), "a new mesh has no wire");
        mesh
    }

    /// What the failure detector would find.
    pub fn hears(&self, peer: BrokerId, answers: bool) {
        self.0.alive.send_if_modified(|alive| {
            let before = alive.peers.insert(peer, answers);
            before != Some(answers)
        });
    }

    /// A one-way message of a peer has come.
    pub fn take_message(&self, from: BrokerId, service: Service, message: Bytes) {
        listener::deliver(from, service as u8, message, &self.0.handlers);
    }

    /// A call of a peer has come. It begins at once, as with a socket; `None` inside and outside: refused.
    pub fn take(
        &self,
        from: BrokerId,
        service: Service,
        request: Bytes,
    ) -> Option<BoxFuture<'static, Option<Bytes>>> {
        let started = listener::call(&self.0.handlers, from, service as u8, request);
        Some(started?.boxed())
    }
}
