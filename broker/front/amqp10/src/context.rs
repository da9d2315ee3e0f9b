//! The state that the sessions of one connection share.

use std::collections::BTreeMap;
use std::sync::Arc;

use amqp10_wire::Error;
use broker_net::socket::Parts;
use broker_queue::{ChannelId, Outcome, Receipt};
use broker_vhost::consumer;
use broker_vhost::direct_reply::Inbox;
use broker_vhost::memory_charge::MemoryCharge;
use broker_vhost::publisher::Publisher;
use broker_vhost::topology::Client;
use bytes::{Bytes, BytesMut};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;

use crate::Config;
use crate::handshake::Negotiated;
use crate::session::Finished;

/// Output above which a connection stops reading and delivering until it has gone out.
pub(crate) const OUTPUT_BYTES_MAX: usize = 1 << 20;
/// Bytes that a client may publish on its old credit while queues lag. Beyond them its socket is not read.
const OVERDRAFT_BYTES_MAX: usize = 16 << 20;
/// The same while a broker is short of memory or disk.
const SHORT_OVERDRAFT_BYTES_MAX: usize = 1 << 20;

pub(crate) struct Context {
    /// Goes out before `out`.
    pub parts: Parts,
    pub out: BytesMut,
    pub client: Arc<Client>,
    pub config: Arc<Config>,
    pub negotiated: Negotiated,
    pub queues: broker_queue::Session,
    pub publisher: Publisher,
    /// The session and the handle of each link.
    pub links: BTreeMap<ChannelId, (u16, u32)>,
    pub consumers: usize,
    /// At most one operation for each session, and the cleanups of links that the broker has ended.
    pub operations: FuturesUnordered<BoxFuture<'static, Option<Finished>>>,
    /// Where direct replies arrive. The first link for them makes it.
    pub inbox: Option<Arc<Inbox>>,
    /// The token of `PUT /auth/tokens`, until it is checked.
    pub new_token: Option<Bytes>,
    /// Frames that wait behind operations.
    pub waiting_bytes: MemoryCharge,
    /// Replies and flows that wait for a session's window.
    pub unsent_bytes: usize,
    /// Bytes that were published since the queues had no capacity, once for each queue.
    pub overdraft_bytes: usize,
    /// Deliveries that the client has accepted, until [`Self::settle_accepted`].
    pub accepted: Vec<Receipt>,
}

impl Context {
    pub(crate) fn new(
        client: Client,
        config: Arc<Config>,
        negotiated: Negotiated,
        queues: broker_queue::Session,
    ) -> Self {
        Self {
            parts: Parts::default(),
            out: BytesMut::new(),
            publisher: Publisher::trusting_known_routes(&client),
            waiting_bytes: MemoryCharge::of(&client.front.waiting_bytes),
            client: Arc::new(client),
            config,
            negotiated,
            queues,
            links: BTreeMap::new(),
            consumers: 0,
            operations: FuturesUnordered::new(),
            inbox: None,
            new_token: None,
            unsent_bytes: 0,
            overdraft_bytes: 0,
            accepted: Vec::new(),
        }
    }

    #[inline]
    pub(crate) fn output_bytes(&self) -> usize {
        self.parts.len() + self.out.len()
    }

    pub(crate) fn has_output(&self) -> bool {
        self.output_bytes() > 0
    }

    #[inline]
    pub(crate) fn has_room(&self) -> bool {
        self.output_bytes() < OUTPUT_BYTES_MAX
    }

    /// Whether the queues take more publishes now.
    pub(crate) fn has_capacity(&self) -> bool {
        self.queues.capacity().now_or_never().is_some()
    }

    #[inline]
    pub(crate) fn is_overdrawn(&self) -> bool {
        self.overdraft_bytes > OVERDRAFT_BYTES_MAX
            || (self.overdraft_bytes > SHORT_OVERDRAFT_BYTES_MAX && self.queues.is_short())
    }

    pub(crate) fn waits_too_much(&self) -> bool {
        let (config, waiting) = (&self.client.front.config, &self.waiting_bytes);
        let total_max = config.contents_bytes_max.max(config.waiting_bytes_max);
        waiting.own() >= config.waiting_bytes_max
            || (waiting.own() > 0 && waiting.total() >= total_max)
    }

    /// Acknowledges in one request what came in many dispositions.
    pub(crate) fn settle_accepted(&mut self) {
        if !self.accepted.is_empty() {
            let (receipts, metrics) = (
                std::mem::take(&mut self.accepted),
                &self.client.front.metrics,
            );
            consumer::settle(
                &mut self.queues,
                receipts.into_iter(),
                Outcome::Ack,
                metrics,
            );
        }
    }

    /// Sends to the queues all that has gathered.
    pub(crate) fn flush(&mut self) {
        self.settle_accepted();
        self.queues.flush();
        self.publisher.flush(&self.client);
    }

    pub(crate) fn fitted(&self, error: Error) -> Error {
        error.fitted(self.negotiated.frame_max)
    }
}
