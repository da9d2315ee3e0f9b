//! The task of one thread: it answers the thread's call, lets the thread run, and takes its next call.

use std::rc::{Rc, Weak};
use std::time::Duration;

use super::Process;
use super::seccomp::{self, Answer, Call};
use crate::{calls, random, task, time, trace};

/// The simulated time of a system call and of the computing before it.
const CALL_TIME: Duration = Duration::from_micros(3);
/// The executor picks again at one in so many calls.
const YIELDS_ONE_IN: u64 = 4;

/// `id_word` is the address that the kernel clears at the thread's end, or 0 for the first thread.
pub(super) fn start(process: &Rc<Process>, call: Call, id_word: u64) {
    let task = task::spawn(run(Rc::downgrade(process), call, id_word));
    process.threads.borrow_mut().insert(call.thread, task);
}

async fn run(process: Weak<Process>, mut call: Call, id_word: u64) {
    while let Some(process) = process.upgrade() {
        time::advance_to(time::now() + CALL_TIME);
        trace::count_call(call.number);
        let answer = calls::answer(&process, &call).await;
        if random::one_in(process.host.preempts_one_in.get()) {
            time::sleep(random::millis(0..=30)).await;
        } else if random::one_in(YIELDS_ONE_IN) {
            task::yield_now().await;
        }
        process.changes.until(|| process.pauses.get() == 0).await;
        match resume(&process, &call, &answer, id_word) {
            Some(next) => call = next,
            None => return,
        }
    }
}

/// Runs the thread until its next call. `None` if it has ended.
fn resume(process: &Rc<Process>, call: &Call, answer: &Answer, id_word: u64) -> Option<Call> {
    let new_id_word = calls::new_thread(process, call);
    if calls::is_epoll_wait(call.number) && process.wants_sigterm.take() {
        seccomp::terminate(process.id, call);
    }
    process.clock.show(&process.host);
    process.supervisor.answer(call, answer);
    if call.number == libc::SYS_exit {
        end(process, call, id_word);
        return None;
    }
    let mut next = process.receive()?;
    if let Some(id_word) = new_id_word {
        // The new thread stops before it touches shared memory.
        let mut other = process.receive()?;
        if other.thread == call.thread {
            std::mem::swap(&mut next, &mut other);
        }
        start(process, other, id_word);
    }
    process.clock.follow();
    if next.number == libc::SYS_set_tid_address {
        // The loader calls it first, so the process has a new program.
        process.threads.take();
        process.descriptors.close_all();
        start(process, next, 0);
        return None;
    }
    assert_eq!(
        next.thread, call.thread,
        "two threads ran at once: {next:?}"
    );
    Some(next)
}

fn end(process: &Process, call: &Call, id_word: u64) {
    while process.memory.read_u32(id_word).is_ok_and(|id| id != 0) {
        std::thread::yield_now();
    }
    process.futexes.wake(id_word, u64::MAX);
    process.threads.borrow_mut().remove(&call.thread);
}
