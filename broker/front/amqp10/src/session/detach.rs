//! The ends of links and sessions. A client that asked for one gets its answer when the queues that end with it are gone.

use std::sync::Arc;

use amqp10_wire::Error;
use amqp10_wire::performative::reply;
use broker_vhost::leaving::{GIVE_UP_TIMEOUT, await_deletion};
use broker_vhost::topology::{self, Client};
use futures::FutureExt as _;
use machine::metadata::image::Queue;
use tokio::time::timeout;

use super::operation::Done;
use super::{Session, State};
use crate::context::Context;
use crate::link::Role;

/// The queues that end with some links.
#[derive(Default)]
pub(crate) struct Remains {
    temporary: Vec<Arc<Queue>>,
    /// Queues that are deleted if they have lost their last consumer.
    pub auto_delete: Vec<Arc<Queue>>,
}

impl Remains {
    pub(super) fn of_temporary(queue: Option<Arc<Queue>>) -> Self {
        Self {
            temporary: queue.into_iter().collect(),
            ..Self::default()
        }
    }

    fn is_empty(&self) -> bool {
        self.temporary.is_empty() && self.auto_delete.is_empty()
    }

    async fn clear(self, client: Arc<Client>) {
        let deleting = async {
            for queue in &self.temporary {
                topology::queue::delete_now(&client, queue).await?;
            }
            client.front.metadata.await_others().await;
            Ok::<_, topology::Error>(())
        };
        if !matches!(timeout(GIVE_UP_TIMEOUT, deleting).await, Ok(Ok(()))) {
            tracing::warn!(
                "the queue of a dynamic terminus is not deleted; it ends with its connection"
            );
        }
        await_deletion(&client, self.auto_delete).await;
    }

    /// Nobody waits for the answer.
    pub(super) fn clear_unawaited(mut self, cx: &Context) {
        self.auto_delete.clear();
        if !self.is_empty() {
            cx.operations
                .push(self.clear(cx.client.clone()).map(|()| None).boxed());
        }
    }
}

impl Session {
    /// The client's `detach`.
    pub(super) fn detach(
        &mut self,
        cx: &mut Context,
        handle: u32,
        closed: bool,
    ) -> Result<(), Error> {
        let mut remains = Remains::default();
        if !self.drop_link(cx, handle, &mut remains) {
            self.detached.remove(&handle);
        } else if remains.is_empty() {
            reply::detach(&mut cx.out, self.channel, handle, closed, None);
        } else {
            let clearing = remains.clear(cx.client.clone());
            self.operate(
                cx,
                clearing.map(move |()| Done::Detached { handle, closed }),
            );
        }
        Ok(())
    }

    /// The client's `end`.
    pub(super) fn end(&mut self, cx: &mut Context) -> State {
        let remains = self.drop_links(cx);
        if remains.is_empty() {
            reply::end(&mut cx.out, self.channel, None);
            return State::Ended;
        }
        let clearing = remains.clear(cx.client.clone());
        self.operate(cx, clearing.map(|()| Done::Ended));
        State::Running
    }

    /// Detaches a link whose `attach` is answered.
    pub(super) fn fail_link(&mut self, cx: &mut Context, handle: u32, error: Error) {
        let peer = cx.client.access.permissions.origin.address;
        tracing::debug!(%peer, channel = self.channel, handle, ?error, "AMQP 1.0 link detached");
        let mut remains = Remains::default();
        self.drop_link(cx, handle, &mut remains);
        remains.clear_unawaited(cx);
        self.detached.insert(handle);
        let error = cx.fitted(error);
        reply::detach(&mut cx.out, self.channel, handle, true, Some(&error));
    }

    /// Sends `end` with the error. The connection forgets the session then.
    pub(crate) fn fail(&mut self, cx: &mut Context, error: Error) {
        let peer = cx.client.access.permissions.origin.address;
        tracing::debug!(%peer, channel = self.channel, ?error, "AMQP 1.0 session ended");
        cx.client.front.metrics.channel_errors.inc();
        self.drop_links(cx).clear_unawaited(cx);
        let error = cx.fitted(error);
        reply::end(&mut cx.out, self.channel, Some(&error));
    }

    /// The last call on a session, which has no links any more.
    pub(crate) fn release(mut self, cx: &mut Context) {
        while self.waiting.pop(cx).is_some() {}
        cx.client.front.metrics.channels.dec();
    }

    pub(crate) fn drop_links(&mut self, cx: &mut Context) -> Remains {
        let mut remains = Remains::default();
        self.unsettled.clear();
        while let Some(&handle) = self.links.keys().next() {
            self.drop_link(cx, handle, &mut remains);
        }
        remains
    }

    /// The link's unsettled deliveries go back to their queue. False if there is no such link.
    pub(super) fn drop_link(
        &mut self,
        cx: &mut Context,
        handle: u32,
        remains: &mut Remains,
    ) -> bool {
        let Some(link) = self.links.remove(&handle) else {
            return false;
        };
        cx.settle_accepted();
        cx.queues.close_channel(link.channel);
        cx.links.remove(&link.channel);
        self.outbox.forget(cx, handle);
        if let Some((_, subscription)) = link.subscription() {
            cx.consumers -= 1;
            cx.client.front.metrics.consumers.dec();
            self.unsettled
                .retain(|_, receipt| receipt.consumer != subscription.consumer);
            self.released.retain(|_, of| *of != handle);
            self.resumable.retain(|of| *of != handle);
            if subscription.queue.auto_delete {
                remains.auto_delete.push(subscription.queue.clone());
            }
        }
        if let Role::Incoming(incoming) = link.role {
            self.publishers -= usize::from(incoming.is_publisher());
            self.unfinished_bytes -= incoming.partial.map_or(0, |partial| partial.bytes.len());
            self.low_on_credit.retain(|other| *other != handle);
        }
        remains.temporary.extend(link.temporary);
        true
    }
}
