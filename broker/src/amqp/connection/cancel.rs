//! `basic.cancel`. Its answer follows the deliveries under way, and the deletion of an auto-delete queue that has
//! lost its last consumer: a client that declares the same name next must get a new queue, not the one that goes.

use amqp_wire::ShortStr;
use amqp_wire::method::basic;

use super::Connection;
use super::leaving::await_deletion;
use super::operation::Done;
use crate::amqp::channel::Answer;
use crate::amqp::outage::Outage;
use crate::queue::Consumer;

/// Class and method id.
const CANCEL: (u16, u16) = (60, 30);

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
            let late = Outage::late(&queue, "cancelling a consumer of");
            let client = self.client.clone();
            self.begin(number, CANCEL, late, async move {
                await_deletion(&client, vec![queue]).await;
                Ok(answer.map_or(Done::Silently, |tag| Done::Cancelled(consumer, tag)))
            });
        } else if let Some(tag) = answer {
            self.cancel_ok(number, consumer, tag);
        }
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
