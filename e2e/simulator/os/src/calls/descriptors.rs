//! The simulated descriptors of a process. The kernel does not know them, and their numbers are above all real ones.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use super::epoll::Epoll;
use super::socket::Socket;
use super::{Outcome, done, failure};
use crate::Changes;
use crate::process::seccomp::Answer;

pub(super) const FIRST_FD: u32 = 10_000;

#[derive(Clone)]
pub(super) enum Object {
    Socket(Rc<Socket>),
    Epoll(Rc<Epoll>),
    /// An eventfd. It is always readable, which is enough for an edge-triggered waker.
    Event(Rc<Changes>),
}

#[derive(Default)]
pub(crate) struct Descriptors(RefCell<BTreeMap<u32, Object>>);

impl Descriptors {
    pub(crate) fn close_all(&self) {
        self.0.take();
    }

    /// Takes the lowest free number, as the kernel does.
    pub(super) fn add(&self, object: Object) -> u32 {
        let mut all = self.0.borrow_mut();
        let in_use = all
            .keys()
            .zip(FIRST_FD..)
            .take_while(|(fd, next)| *fd == next);
        let fd = FIRST_FD + in_use.count() as u32;
        all.insert(fd, object);
        fd
    }

    pub(super) fn open(&self, object: Object) -> Outcome {
        Ok(Answer::Value(self.add(object).into()))
    }

    pub(super) fn get(&self, fd: u64) -> io::Result<Object> {
        let object = self.0.borrow().get(&(fd as u32)).cloned();
        object.map_or_else(|| failure(libc::EBADF), Ok)
    }

    pub(super) fn close(&self, fd: u64) -> Outcome {
        let object = self.0.borrow_mut().remove(&(fd as u32));
        object.map_or_else(|| failure(libc::EBADF), |_| done())
    }

    pub(super) fn control(&self, fd: u64, command: i32) -> Outcome {
        let object = self.get(fd)?;
        match command {
            libc::F_DUPFD | libc::F_DUPFD_CLOEXEC => self.open(object),
            libc::F_GETFL => Ok(Answer::Value((libc::O_RDWR | libc::O_NONBLOCK) as u64)),
            _ => done(),
        }
    }
}
