//! A connection as the management API lists and closes it.

use std::net::SocketAddr;

use broker_auth::Proof;
use broker_net::socket::Socket;
use broker_runtime::clock::wall_ms;
use broker_vhost::topology::Client;
use broker_vhost::tracking::{self, Activity, Control, Tracked};
use machine::value::{Table, Value};
use mqtt_wire::{Connect, Reason};

use super::{Connection, End};

pub(super) fn track(
    client: &Client,
    client_id: &str,
    connect: &Connect,
    (socket, local): (&Socket, SocketAddr),
) -> Tracked {
    let origin = &client.access.permissions.origin;
    let (web, version) = (
        if socket.is_websocket() { "Web " } else { "" },
        connect.version.to_string(),
    );
    client.front.tracking.enter(tracking::Connection {
        broker: client.front.metadata.this_broker(),
        number: 0,
        name: format!("{} -> {local}", origin.address),
        peer: origin.address,
        local,
        vhost: client.vhost.to_string(),
        user: client.user.clone(),
        mechanism: if client.access.login().proof == Proof::Certificate {
            "EXTERNAL"
        } else {
            "PLAIN"
        }
        .to_owned(),
        protocol: Some(format!("{web}MQTT {}", version.replace('.', "-"))),
        has_tls: origin.listener.protocol.has_tls(),
        client_properties: Table::from([(
            "client_id".to_owned(),
            Value::String(client_id.to_owned()),
        )]),
        channel_max: 0,
        frame_max: 0,
        heartbeat_s: connect.keep_alive_s,
        connected_at_ms: wall_ms(),
        activity: None,
    })
}

impl Connection {
    pub(super) fn control(&self, control: Control) -> Result<(), End> {
        match control {
            Control::Describe(asked) => {
                // The caller may have stopped waiting.
                drop(asked.send(self.activity()));
                Ok(())
            }
            Control::Close(reason) => Err(End::refused(Reason::ADMINISTRATIVE_ACTION, reason)),
        }
    }

    /// Consumers are listed by channel, so a connection that has some shows one.
    fn activity(&self) -> Activity {
        let prefetch = self.outbound.window();
        let channel = self
            .link
            .iter()
            .filter(|link| !link.consumers.is_empty())
            .map(|link| {
                let consumers = link.consumers.iter().map(|consuming| tracking::Consumer {
                    tag: "mqtt".to_owned(),
                    queue: consuming.queue.name.to_string(),
                    no_ack: false,
                    exclusive: false,
                    prefetch,
                    arguments: Table::new(),
                    key: Some(link.session.key_of(consuming.consumer)),
                });
                tracking::Channel {
                    number: 1,
                    prefetch,
                    confirms: true,
                    unacked: self.outbound.len() + link.pending.len(),
                    unconfirmed: self.inbound.len(),
                    consumers: consumers.collect(),
                    ..tracking::Channel::default()
                }
            });
        Activity {
            blocked: self.is_blocked(),
            received_bytes: self.received_bytes,
            sent_bytes: self.output.sent_bytes,
            channels: channel.collect(),
        }
    }
}
