//! The handle of a connection, and the state that it shares with its channels and its driver.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use amqp_wire::method::channel;
use bytes::BytesMut;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{Notify, mpsc};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::handshake::Opened;
use super::{Channel, Error, Event, Peer, driver};

/// Bytes of received events that a connection's channels may hold. One read may exceed it.
pub const HELD_BYTES_MAX: usize = 32 << 20;

/// The memory of an event beside its properties and its body.
const EVENT_BYTES: usize = 512;

pub(super) trait Io: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}
pub(super) type Socket = Box<dyn Io>;

/// Cheap to clone. The connection closes with the last clone, and each channel has one.
#[derive(Clone)]
pub struct Connection {
    pub(super) shared: Arc<Shared>,
    _closes: Arc<DropGuard>,
}

pub(super) struct Shared {
    pub(super) peer: Arc<Peer>,
    pub(super) frame_max: usize,
    channel_max: u16,
    pub(super) state: Mutex<State>,
    /// Wakes the driver for new output, and for room to read.
    pub(super) wake: Notify,
    pub(super) is_blocked: AtomicBool,
    held_bytes: AtomicUsize,
    pub(super) closing: CancellationToken,
    pub(super) ended: CancellationToken,
}

#[derive(Default)]
pub(super) struct State {
    /// It has each held message at most once, so the bound of the source's connection is its bound too.
    pub(super) output: BytesMut,
    pub(super) channels: BTreeMap<u16, Slot>,
    last_channel: u16,
    pub(super) failure: Option<Error>,
}

pub(super) enum Slot {
    /// Each event in the queue has a [`Charge`].
    Open(mpsc::UnboundedSender<(Event, Charge)>),
    /// The server has closed the channel, and its handle still exists.
    Failed(Error),
    /// The handle is gone, and `channel.close-ok` has not come.
    Closing { has_crossed: bool },
}

/// The memory of one event, counted against [`HELD_BYTES_MAX`] until this is dropped.
pub struct Charge {
    shared: Arc<Shared>,
    bytes: usize,
}

impl Drop for Charge {
    fn drop(&mut self) {
        let before = (self.shared.held_bytes).fetch_sub(self.bytes, Ordering::AcqRel);
        if before >= HELD_BYTES_MAX {
            self.shared.wake.notify_one();
        }
    }
}

impl Shared {
    pub(super) fn charge(self: &Arc<Self>, event: &Event) -> Charge {
        let bytes = match event {
            Event::Delivered(super::Delivery { message, .. }) | Event::Returned(message) => {
                EVENT_BYTES + message.properties.len() + message.body.len()
            }
            Event::Method(_) | Event::Unreadable(_) => EVENT_BYTES,
        };
        self.held_bytes.fetch_add(bytes, Ordering::AcqRel);
        let shared = Arc::clone(self);
        Charge { shared, bytes }
    }

    pub(super) fn has_room(&self) -> bool {
        self.held_bytes.load(Ordering::Acquire) < HELD_BYTES_MAX
    }

    /// Every channel gets `error` after the events that it has.
    pub(super) fn fail(&self, error: Error) {
        let mut state = self.state.lock();
        state.failure.get_or_insert(error);
        state.channels.clear();
    }
}

impl Connection {
    pub(super) fn start(opened: Opened, body_bytes_max: u64) -> Self {
        let shared = Arc::new(Shared {
            peer: Arc::new(opened.peer.clone()),
            frame_max: opened.tuning.frame_max as usize,
            channel_max: opened.tuning.channel_max,
            state: Mutex::default(),
            wake: Notify::new(),
            is_blocked: AtomicBool::new(false),
            held_bytes: AtomicUsize::new(0),
            closing: CancellationToken::new(),
            ended: CancellationToken::new(),
        });
        tokio::spawn(driver::run(opened, Arc::clone(&shared), body_bytes_max));
        Self {
            _closes: Arc::new(shared.closing.clone().drop_guard()),
            shared,
        }
    }

    pub fn peer(&self) -> &Arc<Peer> {
        &self.shared.peer
    }

    pub fn is_open(&self) -> bool {
        self.shared.state.lock().failure.is_none()
    }

    /// Whether the server has said `connection.blocked`.
    pub fn is_blocked(&self) -> bool {
        self.shared.is_blocked.load(Ordering::Relaxed)
    }

    pub async fn channel(&self) -> Result<Channel, Error> {
        let (sender, events) = mpsc::unbounded_channel();
        let number = self.occupy(Slot::Open(sender))?;
        let mut channel = Channel::new(self.clone(), number, events);
        channel.call(channel::Open::default().into()).await?;
        Ok(channel)
    }

    /// Channel numbers are assigned round-robin, so that a closed channel's number is reused as late as possible.
    fn occupy(&self, slot: Slot) -> Result<u16, Error> {
        let (mut state, max) = (self.shared.state.lock(), self.shared.channel_max);
        if let Some(failure) = &state.failure {
            return Err(failure.clone());
        }
        let mut numbers = (state.last_channel + 1..=max).chain(1..=state.last_channel);
        let number = numbers.find(|number| !state.channels.contains_key(number));
        let all_used = || Error::Unusable(format!("the server allows only {max} channels"));
        let number = number.ok_or_else(all_used)?;
        state.channels.insert(number, slot);
        state.last_channel = number;
        Ok(number)
    }

    /// Closes the connection, and gives `error` to each of its channels.
    pub fn abort(&self, error: Error) {
        self.shared.fail(error);
        self.shared.closing.cancel();
    }

    /// Sends what is waiting, and waits a bounded time for the server's `connection.close-ok`.
    pub async fn close(&self) {
        self.shared.closing.cancel();
        self.shared.ended.cancelled().await;
    }
}
