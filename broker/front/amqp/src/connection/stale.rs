//! Publishes on a broker whose image may lack a queue or a binding.
//!
//! The connection checks the broker's lease once for each read of its socket. While a renewal is under way it reads
//! no further publish. Once the broker is cut off, it refuses each publish that asks for a confirm and could reach a
//! queue that the broker does not know.

use broker_metadata::Freshness;
use broker_queue::Confirm;

use super::Connection;
use crate::channel::Mode;
use crate::confirms::Told;
use crate::reply_code::Error;
use broker_vhost::outage::Outage;
use broker_vhost::publish::Routed;

impl Connection {
    /// Whether publishes in the input must wait for a renewal of the lease.
    pub(super) fn is_behind(&mut self) -> bool {
        match self.client.front.metadata.freshness(self.received_at) {
            Freshness::Current => self.is_cut_off = false,
            Freshness::CutOff => self.is_cut_off = true,
            Freshness::Behind => return true,
        }
        false
    }

    /// For a broker that is cut off. True if the publish has been answered with a nack.
    pub(super) fn refuse_if_unsure(&mut self, number: u16, routed: &Routed) -> Result<bool, Error> {
        if routed.is_complete_on_any_image() {
            return Ok(false);
        }
        self.refuse(number)
    }

    /// Answers the channel's next publish with a nack. False if the channel has no way to tell its client.
    pub(super) fn refuse(&mut self, number: u16) -> Result<bool, Error> {
        let Some(channel) = self.channels.get_mut(&number) else {
            return Ok(false);
        };
        let confirms = match &mut channel.mode {
            Mode::Plain => return Ok(false),
            Mode::Transaction(_) => return Err(Outage::CutOff.into()),
            Mode::Confirm(confirms) => confirms,
        };
        let seq = confirms.number();
        for told in confirms.settle(&[Confirm { seq, ack: false }]) {
            if let Told::Nack(nack) = told {
                self.wire.send(number, &nack);
            }
        }
        self.metrics.messages_refused.inc();
        Ok(true)
    }
}
