//! The calls on non-blocking TCP sockets of IPv4. Options have no effect.

use std::cell::RefCell;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::rc::Rc;

use super::descriptors::Object;
use super::{Outcome, done, failure};
use crate::net::{self, Listener, Stream};
use crate::process::Process;
use crate::process::memory::Range;
use crate::process::seccomp::Answer;
use crate::task::Task;
use crate::{Changes, task};

const ADDRESS_BYTES: u32 = 16;

pub(super) struct Socket {
    state: RefCell<State>,
    pub(super) changes: Rc<Changes>,
    /// Passes the changes of the listener or the stream on.
    relay: Rc<dyn Fn()>,
}

enum State {
    New,
    Listening(Listener),
    Connecting(#[expect(dead_code, reason = "a close cancels it")] Task<()>),
    Refused,
    Connected(Stream),
}

impl Socket {
    fn new(state: State) -> Rc<Self> {
        let changes = Rc::<Changes>::default();
        let relayed = Rc::clone(&changes);
        let socket = Rc::new(Self {
            state: RefCell::new(State::New),
            changes,
            relay: Rc::new(move || relayed.notify()),
        });
        socket.enter(state);
        socket
    }

    fn enter(&self, state: State) {
        match &state {
            State::Listening(listener) => listener.changes().watch(&self.relay),
            State::Connected(stream) => stream.changes().watch(&self.relay),
            _ => {}
        }
        self.state.replace(state);
        self.changes.notify();
    }

    pub(super) fn events(&self) -> i32 {
        match &*self.state.borrow() {
            State::Listening(listener) if listener.is_readable() => libc::EPOLLIN,
            State::Refused => libc::EPOLLIN | libc::EPOLLOUT | libc::EPOLLERR | libc::EPOLLHUP,
            State::Connected(stream) => stream.events(),
            _ => 0,
        }
    }
}

pub(super) fn create(process: &Process, family: i32, kind: i32) -> Outcome {
    let kind = kind & !(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC);
    if (family, kind) != (libc::AF_INET, libc::SOCK_STREAM) {
        return failure(libc::EAFNOSUPPORT);
    }
    process
        .descriptors
        .open(Object::Socket(Socket::new(State::New)))
}

pub(super) fn create_pair(process: &Process, fds: u64) -> Outcome {
    let address = SocketAddrV4::new(process.host.address, 0);
    let ends = <[Stream; 2]>::from(Stream::pair(address, address));
    let add = |end| {
        process
            .descriptors
            .add(Object::Socket(Socket::new(State::Connected(end))))
    };
    process
        .memory
        .write_at(fds, ends.map(add).map(u32::to_ne_bytes).as_flattened())?;
    done()
}

/// A host has one address, and a bound socket listens at once.
pub(super) fn bind(process: &Process, fd: u64, address: u64) -> Outcome {
    let port = read_address(process, address)?.port();
    let listener = Listener::bind(SocketAddrV4::new(process.host.address, port))?;
    find(process, fd)?.enter(State::Listening(listener));
    done()
}

pub(super) fn accept(process: &Process, fd: u64, address: u64, len: u64) -> Outcome {
    let stream = match &*find(process, fd)?.state.borrow() {
        State::Listening(listener) => listener.try_accept(),
        _ => return failure(libc::EINVAL),
    };
    let Some(stream) = stream else {
        return failure(libc::EAGAIN);
    };
    write_address(process, stream.remote(), address, len)?;
    process
        .descriptors
        .open(Object::Socket(Socket::new(State::Connected(stream))))
}

pub(super) fn connect(process: &Process, fd: u64, address: u64) -> Outcome {
    let (socket, from, to) = (
        find(process, fd)?,
        process.host.address,
        read_address(process, address)?,
    );
    let weak = Rc::downgrade(&socket);
    socket.enter(State::Connecting(task::spawn(async move {
        let state = net::connect(from, to)
            .await
            .map_or(State::Refused, State::Connected);
        if let Some(socket) = weak.upgrade() {
            socket.enter(state);
        }
    })));
    failure(libc::EINPROGRESS)
}

pub(super) fn shut_down(process: &Process, fd: u64, how: i32) -> Outcome {
    with_stream(process, fd, |stream| {
        if how != libc::SHUT_RD {
            stream.shut_down();
        }
        done()
    })
}

pub(super) fn name(process: &Process, fd: u64, is_peer: bool, address: u64, len: u64) -> Outcome {
    let name = match (&*find(process, fd)?.state.borrow(), is_peer) {
        (State::Listening(listener), false) => listener.address(),
        (State::Connected(stream), false) => stream.local(),
        (State::Connected(stream), true) => stream.remote(),
        _ => return failure(libc::ENOTCONN),
    };
    write_address(process, name, address, len)?;
    done()
}

pub(super) fn option(
    process: &Process,
    fd: u64,
    option: (i32, i32),
    value: u64,
    len: u64,
) -> Outcome {
    let is_refused = matches!(*find(process, fd)?.state.borrow(), State::Refused);
    let number = match option {
        (libc::SOL_SOCKET, libc::SO_ERROR) if is_refused => libc::ECONNREFUSED,
        (libc::SOL_SOCKET, libc::SO_ERROR) => 0,
        _ => return failure(libc::ENOPROTOOPT),
    };
    process.memory.write_at(value, &number.to_ne_bytes())?;
    process.memory.write_at(len, &4_u32.to_ne_bytes())?;
    done()
}

pub(super) fn control(process: &Process, fd: u64, request: u64, value: u64) -> Outcome {
    match request {
        libc::FIONBIO | libc::FIOCLEX => done(),
        libc::FIONREAD => with_stream(process, fd, |stream| {
            process
                .memory
                .write_at(value, &(stream.received_bytes() as u32).to_ne_bytes())?;
            done()
        }),
        _ => failure(libc::ENOTTY),
    }
}

pub(super) fn read(process: &Process, fd: u64, ranges: &[Range], flags: i32) -> Outcome {
    with_stream(process, fd, |stream| {
        let len_max = ranges.iter().map(|range| range.1 as usize).sum();
        let bytes = stream.try_read(len_max, flags & libc::MSG_PEEK != 0)?;
        process.memory.write(ranges, &bytes)?;
        Ok(Answer::Value(bytes.len() as u64))
    })
}

pub(super) fn write(process: &Process, fd: u64, ranges: &[Range]) -> Outcome {
    if let Object::Event(changes) = process.descriptors.get(fd)? {
        changes.notify();
        return Ok(Answer::Value(8));
    }
    with_stream(process, fd, |stream| {
        let len = stream.try_write(&process.memory.read(ranges)?)?;
        Ok(Answer::Value(len as u64))
    })
}

fn find(process: &Process, fd: u64) -> io::Result<Rc<Socket>> {
    match process.descriptors.get(fd)? {
        Object::Socket(socket) => Ok(socket),
        _ => failure(libc::ENOTSOCK),
    }
}

fn with_stream(process: &Process, fd: u64, call: impl FnOnce(&Stream) -> Outcome) -> Outcome {
    match &*find(process, fd)?.state.borrow() {
        State::Connected(stream) => call(stream),
        _ => failure(libc::ENOTCONN),
    }
}

fn read_address(process: &Process, address: u64) -> io::Result<SocketAddrV4> {
    let bytes = process.memory.read(&[(address, 8)])?;
    let ip = Ipv4Addr::new(bytes[4], bytes[5], bytes[6], bytes[7]);
    Ok(SocketAddrV4::new(
        ip,
        u16::from_be_bytes([bytes[2], bytes[3]]),
    ))
}

fn write_address(process: &Process, name: SocketAddrV4, address: u64, len: u64) -> io::Result<()> {
    if address == 0 {
        return Ok(());
    }
    let family = (libc::AF_INET as u16).to_ne_bytes();
    let bytes = [
        &family[..],
        &name.port().to_be_bytes(),
        &name.ip().octets(),
        &[0; 8],
    ]
    .concat();
    process.memory.write_at(address, &bytes)?;
    process.memory.write_at(len, &ADDRESS_BYTES.to_ne_bytes())
}
