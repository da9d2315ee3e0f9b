//! The questions and orders that wait for one connection.
//!
//! Most connections never get one, so the list is a part of the connection's entry. An empty channel of `futures` takes
//! four blocks, and one of Tokio 1.5 KiB.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::Activity;
use super::entry::Entry;

/// Controls that may wait for one connection. Further ones are refused.
const CONTROLS_MAX: usize = 16;

/// A request of the management API to a connection.
pub enum Control {
    Describe(oneshot::Sender<Activity>),
    /// Close, for this reason.
    Close(String),
}

#[derive(Default)]
pub(super) struct Mailbox(Mutex<State>);

#[derive(Default)]
struct State {
    waiting: VecDeque<Control>,
    waker: Option<Waker>,
    is_closed: bool,
}

/// The connection's end of its mailbox. The controls that wait are dropped with it.
pub struct Controls(pub(super) Arc<Entry>);

impl Mailbox {
    /// False if the connection has ended, or too many controls wait.
    pub(super) fn offer(&self, control: Control) -> bool {
        let mut state = self.0.lock();
        if state.is_closed || state.waiting.len() >= CONTROLS_MAX {
            return false;
        }
        state.waiting.push_back(control);
        let waker = state.waker.take();
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }
        true
    }

    fn poll_take(&self, context: &Context<'_>) -> Poll<Option<Control>> {
        let mut state = self.0.lock();
        let control = state.waiting.pop_front();
        if control.is_some() || state.is_closed {
            state.waiting.shrink_to_fit();
            return Poll::Ready(control);
        }
        match &mut state.waker {
            Some(waker) => waker.clone_from(context.waker()),
            none => *none = Some(context.waker().clone()),
        }
        Poll::Pending
    }
}

impl Controls {
    /// Cancel-safe.
    pub fn recv(&mut self) -> impl Future<Output = Option<Control>> {
        let mailbox = &self.0.controls;
        poll_fn(move |context| mailbox.poll_take(context))
    }

    /// Refuses further controls.
    pub fn close(&mut self) {
        self.0.controls.0.lock().is_closed = true;
    }
}

impl Drop for Controls {
    fn drop(&mut self) {
        *self.0.controls.0.lock() = State {
            is_closed: true,
            ..State::default()
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_so_many_controls_wait_and_none_leaves_memory_behind() {
        let mailbox = Mailbox::default();
        let context = Context::from_waker(Waker::noop());
        let offer = || mailbox.offer(Control::Close(String::new()));
        let taken = (0..2 * CONTROLS_MAX).filter(|_| offer());
        assert_eq!(taken.count(), CONTROLS_MAX);
        assert!(mailbox.poll_take(&context).is_ready());
        assert!(offer());
        let left = (0..2 * CONTROLS_MAX).filter(|_| mailbox.poll_take(&context).is_ready());
        assert_eq!(left.count(), CONTROLS_MAX);
        assert_eq!(mailbox.0.lock().waiting.capacity(), 0);
    }
}
