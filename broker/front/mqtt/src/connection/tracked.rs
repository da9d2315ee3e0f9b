//! A connection as the management API lists and closes it.

use std::net::SocketAddr;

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
    let web = if socket.is_websocket() { "Web " } else { "" };
    let version = connect.version.to_string().replace('.', "-");
    let client_id = Value::String(client_id.to_owned());
    client.front.tracking.enter(tracking::Connection {
        client_properties: Table::from([("client_id".to_owned(), client_id)]),
        heartbeat_s: connect.keep_alive_s,
        ..tracking::Connection::of(client, local, format!("{web}MQTT {version}"), wall_ms())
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
            .queues
            .iter()
            .filter(|queues| !queues.consumers.is_empty())
            .map(|queues| {
                let consumers = queues.consumers.iter().map(|consuming| tracking::Consumer {
                    tag: "mqtt".to_owned(),
                    queue: consuming.queue.name.to_string(),
                    no_ack: false,
                    exclusive: false,
                    prefetch,
                    arguments: Table::new(),
                    key: Some(queues.session.key_of(consuming.consumer)),
                });
                tracking::Channel {
                    number: 1,
                    prefetch,
                    confirms: true,
                    unacked: self.outbound.len() + queues.pending.len(),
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
