//! One end of a connection. A task for each direction carries the bytes.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::rc::{Rc, Weak};
use std::time::Duration;

use super::{NETWORK, travel};
use crate::time::{now, sleep, sleep_until};
use crate::{Changes, random, task, trace};

/// A writer waits while its peer has not read so many bytes.
const WINDOW_BYTES: usize = 256 << 10;
/// A keepalive probe finds that the peer has lost power at most this much later.
const KEEPALIVE_MS_MAX: u64 = 120_000;

/// Dropping it closes the socket.
pub struct Stream(Rc<End>);

pub(super) struct End {
    local: SocketAddrV4,
    remote: SocketAddrV4,
    state: RefCell<State>,
    /// For the socket's owner.
    changes: Rc<Changes>,
    /// For the task that carries `unsent`.
    sending: Changes,
}

#[derive(Default)]
struct State {
    peer: Weak<End>,
    received: VecDeque<u8>,
    unsent: Vec<u8>,
    /// Written here, and not yet read by the peer.
    unread_bytes: usize,
    stalled_until: Duration,
    has_fin: bool,
    is_shut_down: bool,
    is_reset: bool,
    is_closed: bool,
    has_vanished: bool,
}

impl Stream {
    pub(crate) fn pair(first: SocketAddrV4, second: SocketAddrV4) -> (Self, Self) {
        let end = |local, remote| {
            Rc::new(End {
                local,
                remote,
                state: RefCell::default(),
                changes: Rc::default(),
                sending: Changes::default(),
            })
        };
        let (a, b) = (end(first, second), end(second, first));
        for (from, to) in [(&a, &b), (&b, &a)] {
            from.state.borrow_mut().peer = Rc::downgrade(to);
            NETWORK.with_borrow_mut(|network| network.ends.push(Rc::downgrade(from)));
            task::spawn(carry(Rc::clone(from), Rc::clone(to))).detach();
        }
        (Self(a), Self(b))
    }

    pub fn local(&self) -> SocketAddrV4 {
        self.0.local
    }

    pub fn remote(&self) -> SocketAddrV4 {
        self.0.remote
    }

    /// The bytes that have arrived, and none at the end of the stream. Cancelling it loses nothing.
    pub async fn read(&self) -> io::Result<Vec<u8>> {
        let read = || unless_blocked(self.try_read(usize::MAX, false));
        self.0.changes.until_some(read).await
    }

    pub async fn write_all(&self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let write = || unless_blocked(self.try_write(bytes));
            bytes = &bytes[self.0.changes.until_some(write).await?..];
        }
        Ok(())
    }

    /// Sends FIN after the written bytes.
    pub fn shut_down(&self) {
        self.0.state.borrow_mut().is_shut_down = true;
        self.0.sending.notify();
    }

    pub(crate) fn try_read(&self, len_max: usize, is_peek: bool) -> io::Result<Vec<u8>> {
        let mut state = self.0.state.borrow_mut();
        if state.received.is_empty() {
            return match (state.has_fin, state.is_reset) {
                (true, _) => Ok(Vec::new()),
                (false, true) => Err(io::Error::from_raw_os_error(libc::ECONNRESET)),
                (false, false) => Err(io::Error::from_raw_os_error(libc::EAGAIN)),
            };
        }
        let len = len_max.min(state.received.len());
        let bytes = state.received.make_contiguous()[..len].to_vec();
        if !is_peek {
            state.received.drain(..len);
            if let Some(peer) = state.peer.upgrade() {
                peer.open_window(len);
            }
        }
        Ok(bytes)
    }

    pub(crate) fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        let mut state = self.0.state.borrow_mut();
        if state.is_reset || state.is_shut_down {
            return Err(io::Error::from_raw_os_error(libc::EPIPE));
        }
        let len = bytes.len().min(WINDOW_BYTES - state.unread_bytes);
        if len == 0 && !bytes.is_empty() {
            return Err(io::Error::from_raw_os_error(libc::EAGAIN));
        }
        trace::digest_of(&bytes[..len]);
        state.unsent.extend_from_slice(&bytes[..len]);
        state.unread_bytes += len;
        self.0.sending.notify();
        Ok(len)
    }

    pub(crate) fn received_bytes(&self) -> usize {
        self.0.state.borrow().received.len()
    }

    /// As `epoll` reports them.
    pub(crate) fn events(&self) -> i32 {
        let state = self.0.state.borrow();
        let when = |is_set, events| if is_set { events } else { 0 };
        when(!state.received.is_empty(), libc::EPOLLIN)
            | when(state.unread_bytes < WINDOW_BYTES, libc::EPOLLOUT)
            | when(
                state.has_fin || state.is_reset,
                libc::EPOLLIN | libc::EPOLLRDHUP,
            )
            | when(
                state.is_reset,
                libc::EPOLLOUT | libc::EPOLLHUP | libc::EPOLLERR,
            )
    }

    pub(crate) fn changes(&self) -> &Rc<Changes> {
        &self.0.changes
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        self.0.state.borrow_mut().is_closed = true;
        self.shut_down();
    }
}

impl End {
    /// Whether this end is on `host`, and the other end is not.
    pub(super) fn is_remote_from(&self, host: Ipv4Addr) -> bool {
        *self.local.ip() == host && *self.remote.ip() != host
    }

    pub(super) fn reset_both(&self) {
        self.reset();
        let peer = self.state.borrow().peer.upgrade();
        peer.inspect(|peer| peer.reset());
    }

    pub(super) fn stall_arrivals(&self, duration: Duration) {
        self.state.borrow_mut().stalled_until = now() + duration;
    }

    pub(super) fn vanish(&self) {
        self.state.borrow_mut().has_vanished = true;
        self.sending.notify();
    }

    fn reset(&self) {
        self.state.borrow_mut().is_reset = true;
        self.changes.notify();
        self.sending.notify();
    }

    fn open_window(&self, bytes: usize) {
        let mut state = self.state.borrow_mut();
        let was_full = state.unread_bytes == WINDOW_BYTES;
        state.unread_bytes -= bytes;
        if was_full {
            self.changes.notify();
        }
    }

    fn is_broken(&self) -> bool {
        let state = self.state.borrow();
        state.is_reset || state.has_vanished
    }
}

async fn carry(from: Rc<End>, to: Rc<End>) {
    let route = (*from.local.ip(), *to.local.ip());
    let has_work = || {
        let state = from.state.borrow();
        !state.unsent.is_empty() || state.is_shut_down || from.is_broken()
    };
    loop {
        from.sending.until(has_work).await;
        if from.state.borrow().has_vanished {
            sleep(random::millis(1_000..=KEEPALIVE_MS_MAX)).await;
            travel(route).await;
            return to.reset();
        }
        travel(route).await;
        let stalled_until = to.state.borrow().stalled_until;
        sleep_until(stalled_until).await;
        if from.state.borrow().is_reset {
            return;
        }
        if !from.is_broken() && !deliver(&from, &to).await {
            return;
        }
    }
}

/// False when this direction has ended.
async fn deliver(from: &End, to: &End) -> bool {
    let (bytes, is_last, is_abort) = {
        let mut state = from.state.borrow_mut();
        let len = match state.unsent.len() {
            len @ 2.. if random::one_in(16) => 1 + random::index(len - 1),
            len => len,
        };
        let rest = state.unsent.split_off(len);
        let bytes = std::mem::replace(&mut state.unsent, rest);
        let is_last = state.is_shut_down && state.unsent.is_empty();
        (
            bytes,
            is_last,
            state.is_closed && !state.received.is_empty(),
        )
    };
    if !bytes.is_empty() && (to.is_broken() || to.state.borrow().is_closed) {
        travel((*to.local.ip(), *from.local.ip())).await;
        from.reset();
        return false;
    }
    to.state.borrow_mut().received.extend(bytes);
    match (is_last, is_abort) {
        (true, true) => to.reset(),
        (true, false) => to.state.borrow_mut().has_fin = true,
        (false, _) => {}
    }
    to.changes.notify();
    !is_last
}

fn unless_blocked<T>(result: io::Result<T>) -> Option<io::Result<T>> {
    let is_blocked = matches!(&result, Err(error) if error.kind() == ErrorKind::WouldBlock);
    (!is_blocked).then_some(result)
}
