//! Edge-triggered `epoll`, and the `eventfd` that wakes it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::mem::offset_of;
use std::rc::{Rc, Weak};
use std::time::Duration;

use super::descriptors::Object;
use super::socket::Socket;
use super::{Outcome, done, failure};
use crate::process::Process;
use crate::process::seccomp::Answer;
use crate::{Changes, time};

const EVENT_BYTES: usize = size_of::<libc::epoll_event>();
const TOKEN_AT: usize = offset_of!(libc::epoll_event, u64);

#[derive(Default)]
pub(super) struct Epoll {
    interests: RefCell<BTreeMap<u64, Interest>>,
    /// The descriptors that have changed since they were last reported.
    edges: RefCell<BTreeSet<u64>>,
    changes: Changes,
}

struct Interest {
    /// `None` for an eventfd.
    socket: Option<Weak<Socket>>,
    /// The `epoll_event` of the registration.
    event: Vec<u8>,
    _watcher: Rc<dyn Fn()>,
}

pub(super) fn create(process: &Process) -> Outcome {
    process.descriptors.open(Object::Epoll(Rc::default()))
}

pub(super) fn create_event(process: &Process) -> Outcome {
    process.descriptors.open(Object::Event(Rc::default()))
}

pub(super) fn control(
    process: &Process,
    epoll: u64,
    operation: i32,
    fd: u64,
    event: u64,
) -> Outcome {
    let epoll = find(process, epoll)?;
    epoll.interests.borrow_mut().remove(&fd);
    if operation == libc::EPOLL_CTL_DEL {
        return done();
    }
    let event = process.memory.read(&[(event, EVENT_BYTES as u64)])?;
    assert!(
        mask(&event) & libc::EPOLLET != 0,
        "only edge-triggered epoll is simulated"
    );
    let weak = Rc::downgrade(&epoll);
    let watcher: Rc<dyn Fn()> = Rc::new(move || {
        if let Some(epoll) = weak.upgrade() {
            epoll.edges.borrow_mut().insert(fd);
            epoll.changes.notify();
        }
    });
    let socket = match process.descriptors.get(fd)? {
        Object::Socket(socket) => {
            socket.changes.watch(&watcher);
            watcher();
            Some(Rc::downgrade(&socket))
        }
        Object::Event(changes) => {
            changes.watch(&watcher);
            None
        }
        Object::Epoll(_) => return failure(libc::EINVAL),
    };
    let interest = Interest {
        socket,
        event,
        _watcher: watcher,
    };
    epoll.interests.borrow_mut().insert(fd, interest);
    done()
}

pub(super) async fn wait(
    process: &Process,
    epoll: u64,
    events: u64,
    count_max: usize,
    timeout_ms: i32,
) -> Outcome {
    let epoll = find(process, epoll)?;
    let limit = u64::try_from(timeout_ms).map_or(Duration::MAX, Duration::from_millis);
    let take = || Some(epoll.take_events(count_max)).filter(|bytes| !bytes.is_empty());
    let Some(bytes) = time::timeout(limit, epoll.changes.until_some(take)).await else {
        return done();
    };
    process.memory.write_at(events, &bytes)?;
    Ok(Answer::Value((bytes.len() / EVENT_BYTES) as u64))
}

impl Epoll {
    fn take_events(&self, count_max: usize) -> Vec<u8> {
        let (interests, mut edges) = (self.interests.borrow(), self.edges.borrow_mut());
        let changed = std::iter::from_fn(|| edges.pop_first());
        let events = changed.filter_map(|fd| interests.get(&fd)?.event());
        events.take(count_max).flatten().collect()
    }
}

impl Interest {
    fn event(&self) -> Option<[u8; EVENT_BYTES]> {
        let ready = match &self.socket {
            Some(socket) => socket.upgrade()?.events(),
            None => libc::EPOLLIN,
        };
        let ready = ready & (mask(&self.event) | libc::EPOLLERR | libc::EPOLLHUP);
        let mut event = [0; EVENT_BYTES];
        event[..4].copy_from_slice(&ready.to_ne_bytes());
        event[TOKEN_AT..].copy_from_slice(&self.event[TOKEN_AT..]);
        (ready != 0).then_some(event)
    }
}

fn mask(event: &[u8]) -> i32 {
    i32::from_ne_bytes(event.as_chunks().0[0])
}

fn find(process: &Process, fd: u64) -> io::Result<Rc<Epoll>> {
    match process.descriptors.get(fd)? {
        Object::Epoll(epoll) => Ok(epoll),
        _ => failure(libc::EINVAL),
    }
}
