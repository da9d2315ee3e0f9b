//! A session's slow operation, which does not hold up its connection, and the frames that wait behind it.

use std::collections::VecDeque;

use amqp10_wire::Error;
use amqp10_wire::performative::reply;
use bytes::Bytes;
use futures::FutureExt as _;

use super::{Session, State};
use crate::context::Context;
use crate::fault::Fault;
use crate::terminus::Node;

/// Bytes charged for each waiting frame, in addition to its size.
const WAITING_FRAME_BYTES: usize = 128;

pub(crate) struct Finished {
    pub channel: u16,
    session: u64,
    done: Done,
}

/// The step that the session takes after an operation. An `attach` is kept as the body of its frame.
pub(super) enum Done {
    /// The user's channels are counted. There is an error if they are too many.
    Counted(Option<Error>),
    Resolved(Bytes, Result<Node, Fault>),
    Subscribed(Bytes, Result<(), Fault>),
    /// The link with this handle has a new consumer after a timeout.
    Resumed(u32, Result<(), Fault>),
    /// The reply to a management request, for the link with this handle.
    Managed(u32, Result<Bytes, Error>),
    Detached {
        handle: u32,
        closed: bool,
    },
    Ended,
}

/// Bodies of frames, in their order.
#[derive(Default)]
pub(crate) struct Waiting(VecDeque<Bytes>);

impl Waiting {
    pub(crate) fn pop(&mut self, cx: &mut Context) -> Option<Bytes> {
        let body = self.0.pop_front()?;
        cx.waiting_bytes.remove(body.len() + WAITING_FRAME_BYTES);
        Some(body)
    }
}

impl Session {
    pub(crate) fn is_busy(&self) -> bool {
        self.is_busy
    }

    /// Every operation bounds its own time.
    pub(super) fn operate(
        &mut self,
        cx: &mut Context,
        operation: impl Future<Output = Done> + Send + 'static,
    ) {
        // The operation's requests must reach the queues after the earlier ones.
        cx.flush();
        self.is_busy = true;
        let (channel, session) = (self.channel, self.id);
        let finished = move |done| {
            Some(Finished {
                channel,
                session,
                done,
            })
        };
        cx.operations.push(operation.map(finished).boxed());
    }

    /// Keeps a copy of the frame, which would otherwise keep all that was read with it.
    pub(crate) fn put_off(&mut self, cx: &mut Context, body: &[u8]) {
        cx.waiting_bytes.add(body.len() + WAITING_FRAME_BYTES);
        self.waiting.0.push_back(Bytes::copy_from_slice(body));
    }

    pub(crate) fn take_waiting(&mut self) -> Waiting {
        std::mem::take(&mut self.waiting)
    }

    /// Takes back the rest of [`Self::take_waiting`], when another operation has begun.
    pub(crate) fn keep_waiting(&mut self, mut earlier: Waiting) {
        earlier.0.append(&mut self.waiting.0);
        self.waiting = earlier;
    }

    pub(crate) fn awaits(&self, finished: &Finished) -> bool {
        self.id == finished.session
    }

    pub(crate) fn finish(&mut self, cx: &mut Context, finished: Finished) -> State {
        self.is_busy = false;
        let outcome = match finished.done {
            Done::Counted(refusal) => refusal.map_or(Ok(()), Err),
            Done::Resolved(attach, node) => self.resolved(cx, &attach, node),
            Done::Subscribed(attach, outcome) => self.subscribed(cx, &attach, outcome),
            Done::Resumed(handle, outcome) => self.resumed(cx, handle, outcome),
            Done::Managed(handle, reply) => {
                reply.and_then(|reply| self.enqueue_managed(cx, handle, reply))
            }
            Done::Detached { handle, closed } => {
                reply::detach(&mut cx.out, self.channel, handle, closed, None);
                Ok(())
            }
            Done::Ended => {
                reply::end(&mut cx.out, self.channel, None);
                return State::Ended;
            }
        };
        self.state_after(cx, outcome)
    }
}
