//! Futexes and sleeps.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use super::{Outcome, done, failure};
use crate::process::Process;
use crate::process::clock::UPTIME;
use crate::process::seccomp::{Answer, Call};
use crate::{Changes, random, time};

/// The waiting threads of a process, by address.
#[derive(Default)]
pub(crate) struct Futexes(RefCell<BTreeMap<u64, VecDeque<Rc<Waiter>>>>);

#[derive(Default)]
struct Waiter {
    is_woken: Cell<bool>,
    changes: Changes,
}

impl Futexes {
    /// Returns the number of woken threads.
    pub(crate) fn wake(&self, address: u64, count_max: u64) -> u64 {
        let mut all = self.0.borrow_mut();
        let Some(waiters) = all.get_mut(&address) else {
            return 0;
        };
        let count = waiters.len().min(count_max as usize);
        for waiter in waiters.drain(..count) {
            waiter.is_woken.set(true);
            waiter.changes.notify();
        }
        if waiters.is_empty() {
            all.remove(&address);
        }
        count as u64
    }

    async fn wait(&self, address: u64, limit: Duration) -> Outcome {
        let waiter = Rc::<Waiter>::default();
        self.0
            .borrow_mut()
            .entry(address)
            .or_default()
            .push_back(Rc::clone(&waiter));
        if time::timeout(limit, waiter.changes.until(|| waiter.is_woken.get()))
            .await
            .is_some()
        {
            return done();
        }
        if let Some(waiters) = self.0.borrow_mut().get_mut(&address) {
            waiters.retain(|other| !Rc::ptr_eq(other, &waiter));
        }
        failure(libc::ETIMEDOUT)
    }
}

pub(super) async fn futex(process: &Process, call: &Call) -> Outcome {
    let [address, operation, value, timeout, ..] = call.args;
    let (operation, value) = (operation as i32, value as u32);
    match operation & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => {
            Ok(Answer::Value(process.futexes.wake(address, value.into())))
        }
        command @ (libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET) => {
            if process.memory.read_u32(address)? != value {
                return failure(libc::EAGAIN);
            }
            let limit = match (timeout, command) {
                (0, _) => Duration::MAX,
                (_, libc::FUTEX_WAIT) => process.memory.read_duration(timeout)?,
                _ => {
                    let is_wall = operation & libc::FUTEX_CLOCK_REALTIME != 0;
                    time_until(process, is_wall, process.memory.read_duration(timeout)?)
                }
            };
            process.futexes.wait(address, limit).await
        }
        command => panic!("the futex command {command} is not simulated"),
    }
}

pub(super) async fn sleep(process: &Process, clock: i32, flags: i32, time: u64) -> Outcome {
    let mut duration = process.memory.read_duration(time)?;
    if flags & libc::TIMER_ABSTIME != 0 {
        duration = time_until(process, clock == libc::CLOCK_REALTIME, duration);
    }
    time::sleep(duration).await;
    done()
}

/// The caller spins, so the other threads must get ahead.
pub(super) async fn give_way() -> Outcome {
    time::sleep(random::micros(1..=50)).await;
    done()
}

fn time_until(process: &Process, is_wall: bool, deadline: Duration) -> Duration {
    deadline.saturating_sub(match is_wall {
        true => process.host.wall_time(),
        false => UPTIME + time::now(),
    })
}
