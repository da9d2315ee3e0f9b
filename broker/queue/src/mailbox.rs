//! Where hosts put what a session has to hear. One lock and one wake-up per batch, not per message.

pub(crate) mod charge;
mod stopwatch;

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use broker_runtime::background::Background;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use self::charge::Charge;
use self::stopwatch::Stopwatch;
use super::budget::Budget;
use super::pack::{Packs, kept_bytes};
use super::protocol::{Delivered, Reply, Response};

/// Deliveries that would keep so many times their size in memory are copied: consumers that take turns each get a few
/// messages of many packs.
const SPARSE: usize = 4;

/// Bounded by what the session asked for: confirms by its publishes in flight, deliveries by the
/// windows of its consumers. Deliveries count in the budget until they are written.
pub(crate) struct Mailbox {
    budget: Arc<Budget>,
    waiting: Mutex<Vec<Waiting>>,
    arrived: Notify,
    calls: Mutex<Calls>,
    /// Only in the session of a client.
    stopwatch: OnceLock<Stopwatch>,
}

pub(crate) struct Waiting {
    pub(crate) response: Response,
    /// What its messages take, if it has any.
    pub(crate) share: Option<Arc<Charge>>,
}

#[derive(Default)]
struct Calls {
    last: u64,
    open: HashMap<u64, Open>,
}

struct Open {
    caller: oneshot::Sender<Reply>,
    /// Who holds what the reply brings.
    getter: Option<u32>,
}

impl Mailbox {
    pub(crate) fn new(budget: Arc<Budget>) -> Self {
        Self {
            budget,
            waiting: Mutex::default(),
            arrived: Notify::new(),
            calls: Mutex::default(),
            stopwatch: OnceLock::new(),
        }
    }

    /// From now on, `background` hears how long publishes wait.
    pub(crate) fn report_to(&self, background: Background) {
        self.stopwatch.get_or_init(|| Stopwatch::new(background));
    }

    /// The publish with this number is handed on, and will be answered here.
    pub(crate) fn expect_answer(&self, publish: u64) {
        if let Some(stopwatch) = self.stopwatch.get() {
            stopwatch.start(publish);
        }
    }

    /// Replies of calls go straight to their callers; the rest waits for the events' reader.
    pub(crate) fn put(&self, responses: impl IntoIterator<Item = Response>) {
        let mut waiting = self.waiting.lock();
        for response in responses {
            if let Some(stopwatch) = self.stopwatch.get() {
                stopwatch.hear(&response);
            }
            match response {
                Response::Called { call, reply } => self.answer(call, reply),
                mut response => {
                    let share = self.share_of(&mut response);
                    waiting.push(Waiting { response, share });
                }
            }
        }
        if !waiting.is_empty() {
            drop(waiting);
            self.arrived.notify_one();
        }
    }

    fn share_of(&self, response: &mut Response) -> Option<Arc<Charge>> {
        let Response::Deliver { deliveries, .. } = response else {
            return None;
        };
        let kept = |deliveries: &[Delivered]| kept_bytes(deliveries.iter().map(|d| &d.message));
        let mut bytes = kept(deliveries);
        let own: usize = deliveries.iter().map(|d| d.message.memory_bytes()).sum();
        if bytes > own * SPARSE {
            repack(deliveries);
            bytes = kept(deliveries);
        }
        let messages = deliveries.iter().map(|d| &d.message);
        Some(Arc::new(Charge::of(&self.budget, messages, bytes)))
    }

    /// Number for a new call and where its reply arrives. `getter`: the consumer that holds what that brings.
    pub(crate) fn call(&self, getter: Option<u32>) -> (u64, oneshot::Receiver<Reply>) {
        let (caller, receiver) = oneshot::channel();
        let mut calls = self.calls.lock();
        calls.last += 1;
        let call = calls.last;
        calls.open.insert(call, Open { caller, getter });
        (call, receiver)
    }

    pub(crate) fn last_call(&self) -> u64 {
        self.calls.lock().last
    }

    /// Who holds what the reply to that call brings, if somebody still waits for it.
    pub(crate) fn getter(&self, call: u64) -> Option<u32> {
        self.calls.lock().open.get(&call)?.getter
    }

    /// Nobody waits for that reply any more.
    pub(crate) fn forget(&self, call: u64) {
        self.calls.lock().open.remove(&call);
    }

    fn answer(&self, call: u64, reply: Reply) {
        if let Some(open) = self.calls.lock().open.remove(&call) {
            // A caller that stopped waiting is a closed connection.
            drop(open.caller.send(reply));
        }
    }

    /// Everything that waits; waits for the first. Cancel-safe.
    pub(crate) async fn take(&self) -> Vec<Waiting> {
        loop {
            let waiting = std::mem::take(&mut *self.waiting.lock());
            if !waiting.is_empty() {
                return waiting;
            }
            self.arrived.notified().await;
        }
    }

    pub(crate) fn try_take(&self) -> Vec<Waiting> {
        std::mem::take(&mut *self.waiting.lock())
    }
}

fn repack(deliveries: &mut [Delivered]) {
    let mut packs = Packs::default();
    for delivered in deliveries {
        let message = delivered.message.clone();
        let (envelope, body) = message.split();
        packs.push(&mut delivered.message, envelope, body);
    }
    packs.finish(|place, message| *place = message);
}

#[cfg(test)]
mod tests;
