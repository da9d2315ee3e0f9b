//! `channel.open`, and the limit `max-channels` of a user: over all its connections, on all brokers.

use amqp_wire::method::channel::OpenOk;

use super::Connection;
use super::operation::Done;
use crate::channel::Channel;
use crate::reply_code::Error;
use broker_vhost::outage::Outage;
use broker_vhost::tracking::Which;

/// RabbitMQ blames no method.
const NO_METHOD: (u16, u16) = (0, 0);

impl Connection {
    /// The other brokers are asked only for a user with a limit. The new channel counts before they are, so that
    /// nobody gets beyond it by opening many at once; two that ask for the last one may both be refused.
    pub(super) fn open_channel(&mut self, number: u16) {
        let id = self.session.open_channel();
        self.channels.insert(number, Box::new(Channel::new(id)));
        self.numbers.insert(id, number);
        self.tracked.set_channels(self.channels.len());
        self.metrics.channels.inc();
        self.metrics.channels_opened.inc();
        let front = &self.client.front;
        let Some(limit) = front.user_limit(&self.client.user, "max-channels") else {
            self.wire.send(number, &OpenOk::default());
            return;
        };
        let (tracking, user) = (front.tracking.clone(), self.client.user.clone());
        self.begin(number, NO_METHOD, Outage::CountChannels, async move {
            if tracking.count_channels(Which::OfUser(user.clone())).await as u64 > limit {
                return Err(Error::TooManyChannels { user, limit });
            }
            Ok(Done::With(OpenOk::default().into()))
        });
    }
}
