//! A connection as whoever watches or closes it from outside deals with it.

use std::net::SocketAddr;

use amqp_wire::{Exception, ReplyCode};
use broker_queue_store::values;
use broker_runtime::clock::wall_ms;

use super::{Connection, Opened};
use crate::channel::{Channel, Mode};
use broker_vhost::tracking::{self, Activity, Consumer, Control, Tracked};

/// Counts a new connection in among the open ones.
pub(super) fn track(opened: &Opened, peer: SocketAddr, local: SocketAddr) -> Tracked {
    let Opened { wire, client, .. } = opened;
    client.front.tracking.enter(tracking::Connection {
        broker: client.front.metadata.this_broker(),
        number: 0,
        name: format!("{peer} -> {local}"),
        peer,
        local,
        vhost: client.vhost.to_string(),
        user: client.user.clone(),
        protocol: None,
        mechanism: wire.mechanism().to_owned(),
        has_tls: client.access.permissions.origin.listener.protocol.has_tls(),
        client_properties: values::from_wire(wire.client_properties()),
        channel_max: wire.channel_max(),
        frame_max: wire.frame_max() as u64,
        heartbeat_s: wire.heartbeat_s(),
        connected_at_ms: wall_ms(),
        activity: None,
    })
}

impl Connection {
    pub(super) fn control(&mut self, control: Control) {
        match control {
            // Whoever has asked may have stopped waiting.
            Control::Describe(asked) => drop(asked.send(self.activity())),
            Control::Close(reason) => {
                let error = Exception::new(ReplyCode::ConnectionForced, reason);
                self.wire.fail(0, error);
            }
        }
    }

    fn activity(&self) -> Activity {
        let channels = self.channels.iter();
        let mut channels: Vec<_> = channels
            .map(|(number, channel)| described(&self.session, *number, channel))
            .collect();
        channels.sort_by_key(|channel| channel.number);
        Activity {
            blocked: self.blocked,
            received_bytes: self.received_bytes,
            sent_bytes: self.sent_bytes,
            channels,
        }
    }
}

fn described(session: &broker_queue::Session, number: u16, channel: &Channel) -> tracking::Channel {
    let (mut unconfirmed, mut uncommitted, mut acks_uncommitted) = (0, 0, 0);
    match &channel.mode {
        Mode::Plain => {}
        Mode::Confirm(confirms) => unconfirmed = confirms.open_len(),
        Mode::Transaction(transaction) => {
            uncommitted = transaction.publishes.len();
            let settles = transaction.settles.iter();
            acks_uncommitted = settles.map(|(taken, _)| taken.len()).sum();
        }
    }
    let consumers = channel.consumers.iter().map(|(id, consumer)| Consumer {
        key: Some(session.key_of(*id)),
        tag: consumer.tag.to_string(),
        queue: consumer.terms.queue.to_string(),
        no_ack: consumer.no_ack,
        exclusive: consumer.terms.exclusive,
        prefetch: consumer.terms.prefetch,
        arguments: consumer.terms.arguments.clone(),
    });
    let mut consumers: Vec<_> = consumers.collect();
    consumers.sort_by(|a, b| a.tag.cmp(&b.tag));
    tracking::Channel {
        number,
        prefetch: channel.prefetch,
        window: channel.window,
        confirms: matches!(channel.mode, Mode::Confirm(_)),
        transactional: matches!(channel.mode, Mode::Transaction(_)),
        unacked: channel.unacked.len(),
        unconfirmed,
        uncommitted,
        acks_uncommitted,
        consumers,
    }
}
