//! A listening socket.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddrV4;
use std::rc::Rc;

use super::{NETWORK, Stream, free_port};
use crate::Changes;

pub struct Listener {
    address: SocketAddrV4,
    backlog: Rc<Backlog>,
}

#[derive(Default)]
pub(super) struct Backlog {
    streams: RefCell<VecDeque<Stream>>,
    changes: Changes,
}

impl Listener {
    /// Port 0 takes a free one.
    pub fn bind(mut address: SocketAddrV4) -> io::Result<Self> {
        if address.port() == 0 {
            address.set_port(free_port());
        }
        let backlog = Rc::<Backlog>::default();
        NETWORK.with_borrow_mut(|network| {
            let place = network.listeners.entry(address).or_default();
            if place.strong_count() > 0 {
                return Err(io::Error::from_raw_os_error(libc::EADDRINUSE));
            }
            *place = Rc::downgrade(&backlog);
            Ok(Self { address, backlog })
        })
    }

    pub fn address(&self) -> SocketAddrV4 {
        self.address
    }

    pub async fn accept(&self) -> Stream {
        self.changes().until_some(|| self.try_accept()).await
    }

    pub(crate) fn try_accept(&self) -> Option<Stream> {
        self.backlog.streams.borrow_mut().pop_front()
    }

    pub(crate) fn is_readable(&self) -> bool {
        !self.backlog.streams.borrow().is_empty()
    }

    pub(crate) fn changes(&self) -> &Changes {
        &self.backlog.changes
    }
}

impl Backlog {
    pub(super) fn push(&self, stream: Stream) {
        self.streams.borrow_mut().push_back(stream);
        self.changes.notify();
    }
}
