//! Responses to the sessions of one other broker.

use std::sync::Arc;
use std::time::Duration;

use broker_peer::{Mesh, Service};
use broker_runtime::clock::sleep;
use bytes::Bytes;
use model::BrokerId;
use tokio::sync::mpsc;

use super::frame::Frame;
use crate::budget::Budget;
use crate::deliveries::{Deliveries, UnderWay};
use crate::mailbox::charge::Charge;
use crate::protocol::{Delivered, Reply, Response};

/// Pushes of one frame.
const PUSHES_MAX: usize = 1_024;
/// Bytes of messages in one frame, which is a copy of them. A larger message goes alone.
const FRAME_BYTES_MAX: usize = 8 << 20;
/// Between two tries to tell a peer that something was lost.
const RETRY: Duration = Duration::from_millis(100);

/// A larger frame slows its sender while this broker is short of memory.
const SMALL_FRAME_BYTES: usize = 256 << 10;
/// The reply to such a frame waits for so many times [`RETRY`]. Stalled consumers are disconnected meanwhile.
const HOLDS_MAX: usize = 50;

/// A push, and the memory of its deliveries.
pub(super) type Charged = (Push, Option<(Charge, UnderWay)>);

pub(super) struct Push {
    pub(super) session: u64,
    pub(super) responses: Vec<Response>,
}

impl Push {
    pub(super) fn charged(self, budget: &Arc<Budget>) -> Charged {
        let messages = self.responses.iter().flat_map(|response| match response {
            Response::Deliver { deliveries, .. } => deliveries.as_slice(),
            _ => &[],
        });
        let messages = messages.map(|delivered| &delivered.message);
        let bytes = push_bytes(&self);
        let charge = (bytes > 0).then(|| {
            (
                Charge::of(budget, messages, bytes),
                budget.deliveries.mark_outbound(bytes),
            )
        });
        (self, charge)
    }
}

pub(super) fn is_large(pushes: &[Push]) -> bool {
    pushes.iter().map(push_bytes).sum::<usize>() > SMALL_FRAME_BYTES
}

/// The sender has one frame under way at a time, so its backlogs wait with this reply.
pub(super) async fn hold_reply(deliveries: Arc<Deliveries>) -> Bytes {
    for _ in (0..HOLDS_MAX).take_while(|_| deliveries.is_overfull()) {
        sleep(RETRY).await;
    }
    Bytes::new()
}

pub(super) async fn run(
    broker: BrokerId,
    mesh: Mesh,
    mut pushes: mpsc::UnboundedReceiver<Charged>,
) {
    let mut waiting = Vec::new();
    while pushes.recv_many(&mut waiting, PUSHES_MAX).await > 0 {
        let (taken, _charges): (Vec<_>, Vec<_>) = waiting.drain(..).unzip();
        for pushes in frames(taken) {
            let frame = Frame::Push(pushes).encode();
            if let Err(error) = mesh.call(broker, Service::Queue, frame).await {
                tracing::debug!(%broker, %error, "responses to a broker may be lost");
                resync(broker, mesh.clone()).await;
            }
        }
    }
}

/// The pushes of each frame, in order.
fn frames(pushes: Vec<Push>) -> Vec<Vec<Push>> {
    if pushes.iter().map(push_bytes).sum::<usize>() <= FRAME_BYTES_MAX {
        return vec![pushes];
    }
    let divided = pushes.into_iter().flat_map(|Push { session, responses }| {
        let responses = responses.into_iter().flat_map(divide);
        let runs = runs(responses, response_bytes).into_iter();
        runs.map(move |responses| Push { session, responses })
    });
    runs(divided, push_bytes)
}

fn divide(response: Response) -> Vec<Response> {
    let Response::Deliver {
        consumer,
        deliveries,
    } = response
    else {
        return vec![response];
    };
    let runs = runs(deliveries, delivery_bytes).into_iter();
    runs.map(|deliveries| Response::Deliver {
        consumer,
        deliveries,
    })
    .collect()
}

/// Groups neighbours while they fit one frame.
fn runs<T>(items: impl IntoIterator<Item = T>, bytes: fn(&T) -> usize) -> Vec<Vec<T>> {
    let (mut runs, mut used) = (Vec::<Vec<T>>::new(), 0);
    for item in items {
        let bytes = bytes(&item);
        used += bytes;
        match runs.last_mut() {
            Some(run) if used <= FRAME_BYTES_MAX => run.push(item),
            _ => {
                runs.push(vec![item]);
                used = bytes;
            }
        }
    }
    runs
}

fn push_bytes(push: &Push) -> usize {
    push.responses.iter().map(response_bytes).sum()
}

fn response_bytes(response: &Response) -> usize {
    match response {
        Response::Deliver { deliveries, .. }
        | Response::Called {
            reply: Reply::Browsed(deliveries),
            ..
        } => deliveries.iter().map(delivery_bytes).sum(),
        Response::Called {
            reply: Reply::Got(Some((delivered, _))),
            ..
        } => delivery_bytes(delivered),
        _ => 0,
    }
}

fn delivery_bytes(delivered: &Delivered) -> usize {
    delivered.message.encoded().len()
}

/// Tells `broker` that something may be lost. A peer that stops answering is told when it is back.
pub(super) async fn resync(broker: BrokerId, mesh: Mesh) {
    let alive = mesh.alive();
    loop {
        let frame = Frame::Resync.encode();
        if mesh.call(broker, Service::Queue, frame).await.is_ok() {
            return;
        }
        if !alive.borrow().is_alive(broker) {
            return;
        }
        sleep(RETRY).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::Message;

    #[test]
    fn large_deliveries_are_spread_over_frames_in_order() {
        let message = Message {
            body: vec![0; FRAME_BYTES_MAX / 3].into(),
            ..Message::default()
        };
        let delivered = |position| Delivered {
            position,
            redelivered: false,
            delivery_count: 0,
            acquired_count: 0,
            message: (&message).into(),
        };
        let deliver = |positions: std::ops::Range<u64>| Response::Deliver {
            consumer: 1,
            deliveries: positions.map(delivered).collect(),
        };
        let confirm = || Response::Confirmed { publishes: vec![1] };
        let pushes = [
            (1, vec![deliver(0..3), confirm()]),
            (2, vec![deliver(3..4)]),
            (3, vec![deliver(4..5)]),
        ];
        let pushes = pushes.map(|(session, responses)| Push { session, responses });
        let open = |frame: Vec<Push>| {
            Vec::from_iter(frame.into_iter().map(|push| (push.session, push.responses)))
        };
        let expected = [
            vec![(1, vec![deliver(0..2)])],
            vec![
                (1, vec![deliver(2..3), confirm()]),
                (2, vec![deliver(3..4)]),
            ],
            vec![(3, vec![deliver(4..5)])],
        ];
        assert!(frames(pushes.into()).into_iter().map(open).eq(expected));
    }
}
