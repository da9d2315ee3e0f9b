//! A connection as others list it, close it, or take its rights away.

use amqp_wire::ReplyCode;
use broker_queue_store::values;
use broker_vhost::publisher::Publisher;
use broker_vhost::revocation;
use broker_vhost::tracking::{Activity, Channel, Consumer, Control};

use super::Connection;
use crate::error::Error;
use crate::subscription::Ack;

impl Connection {
    pub(super) fn control(&self, control: Control) -> Result<(), Error> {
        match control {
            // Whoever has asked may have stopped waiting.
            Control::Describe(asked) => drop(asked.send(self.activity())),
            Control::Close(reason) => {
                return Err(Error::coded(ReplyCode::ConnectionForced, reason));
            }
        }
        Ok(())
    }

    /// Fails if the connection consumes without the right to. The messages of a transaction are checked at its commit.
    pub(super) fn review_access(&mut self) -> Result<(), Error> {
        self.revocation.review(&self.client)?;
        if revocation::is_vhost_deleted(&self.client) {
            return Ok(());
        }
        // Publishes along a known route are not checked again.
        self.publisher = Publisher::new(&self.client);
        self.needs_lease = true;
        for subscription in self.subscriptions.values() {
            (self.client.may_consume(&subscription.queue)).map_err(Error::of)?;
            if let Some(to) = &subscription.bound {
                self.client.may_subscribe(to).map_err(Error::of)?;
            }
        }
        Ok(())
    }

    fn activity(&self) -> Activity {
        let consumers = self.subscriptions.iter().map(|(consumer, of)| Consumer {
            key: Some(self.session.key_of(*consumer)),
            tag: String::from_utf8_lossy(&of.tag.0).into_owned(),
            queue: of.queue.name.to_string(),
            no_ack: of.options.ack == Ack::Auto,
            exclusive: false,
            prefetch: of.options.prefetch,
            arguments: values::from_wire(&of.options.arguments),
        });
        let transactions = &self.transactions.open;
        let channel = Channel {
            number: 1,
            transactional: !transactions.is_empty(),
            unacked: self.unacked.len(),
            unconfirmed: self.replies.open_len(),
            uncommitted: transactions.iter().map(|open| open.sends.len()).sum(),
            acks_uncommitted: transactions.iter().map(|open| open.settlements.len()).sum(),
            consumers: consumers.collect(),
            ..Channel::default()
        };
        Activity {
            blocked: self.session.is_blocked(),
            received_bytes: self.framed.received_bytes,
            sent_bytes: self.framed.sent_bytes,
            channels: vec![channel],
        }
    }
}
