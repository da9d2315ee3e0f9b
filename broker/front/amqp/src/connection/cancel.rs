//! `basic.cancel`. Its answer follows the deliveries under way, and the deletion of an auto-delete queue that has
//! lost its last consumer: a client that declares the same name next must get a new queue, not the one that goes.

use amqp_wire::ShortStr;
use amqp_wire::method::{Method, basic};
use broker_queue::Consumer;
use tokio::sync::oneshot;

use super::Connection;
use super::operation::Done;
use crate::channel::Answer;
use broker_vhost::leaving::await_deletion;
use broker_vhost::outage::Outage;

/// Class and method id.
const CANCEL: (u16, u16) = (60, 30);

/// What the broker was doing when a queue did not answer.
const CANCELLING: &str = "cancelling a consumer of";

impl Connection {
    pub(super) fn cancel(&mut self, number: u16, cancel: &basic::Cancel) {
        let Some(channel) = self.channels.get_mut(&number) else {
            return;
        };
        channel
            .replies
            .take_if(|replies| *replies.tag == *cancel.consumer_tag);
        // Unknown tags are no error, and a consumer of direct replies is gone at once.
        let consumer = channel.consumer_by_tag(&cancel.consumer_tag);
        let mut auto_delete = None;
        if let Some(consumer) = consumer
            && let Some(known) = channel.consumers.get_mut(&consumer)
        {
            known.cancel.get_or_insert(Answer::Unwanted);
            let mut queues = channel.auto_delete.iter();
            auto_delete = queues.rfind(|q| q.name == known.terms.queue).cloned();
            self.session.cancel(consumer);
        }
        let answer = (!cancel.no_wait).then(|| cancel.consumer_tag.clone());
        if let Some(queue) = auto_delete {
            let late = Outage::late(&queue, CANCELLING);
            let client = self.client.clone();
            self.begin(number, CANCEL, late, async move {
                await_deletion(&client, vec![queue]).await;
                Ok(answer.map_or(Done::Silently, |tag| Done::Cancelled(consumer, tag)))
            });
        } else if let Some(tag) = answer {
            self.cancel_ok(number, consumer, tag);
        }
    }

    /// Puts off a method that names the tag of a consumer whose cancel is under way; `false` for any other tag.
    ///
    /// The method follows the consumer's last delivery. Otherwise the client would take that delivery for one of
    /// the next consumer with the tag, which may have another queue or acknowledge differently.
    pub(super) fn await_cancel(&mut self, number: u16, tag: &str, method: &basic::Method) -> bool {
        let Some(channel) = self.channels.get_mut(&number) else {
            return false;
        };
        let consumer = channel.consumer_by_tag(tag);
        let known = consumer.and_then(|consumer| channel.consumers.get_mut(&consumer));
        let Some(known) = known.filter(|known| known.cancel.is_some()) else {
            return false;
        };
        let (ended, end) = oneshot::channel();
        known.ended = Some(ended);
        let late = Outage::late(&known.queue, CANCELLING);
        let method = Method::Basic(method.clone());
        self.begin(number, method.ids(), late, async move {
            // The sender is dropped with the consumer.
            let _dropped = end.await;
            Ok(Done::Again(method))
        });
        true
    }

    /// Answers now, or with the consumer's last event if that is still to come.
    pub(super) fn cancel_ok(
        &mut self,
        number: u16,
        consumer: Option<Consumer>,
        consumer_tag: ShortStr,
    ) {
        let channel = self.channels.get_mut(&number);
        match channel.and_then(|channel| channel.consumers.get_mut(&consumer?)) {
            Some(known) => known.cancel = Some(Answer::Wanted),
            None => self.wire.send(number, &basic::CancelOk { consumer_tag }),
        }
    }
}
