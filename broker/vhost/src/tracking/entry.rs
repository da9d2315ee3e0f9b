//! What a broker keeps about one of its open connections: a [`Connection`] in three blocks of memory.

use std::net::SocketAddr;
use std::sync::atomic::AtomicUsize;

use machine::value::Value;
use model::BrokerId;

use super::controls::Mailbox;
use super::{Connection, Which};

pub(super) struct Entry {
    broker: BrokerId,
    number: u64,
    peer: SocketAddr,
    local: SocketAddr,
    /// The name, the virtual host, the user, the mechanism and the protocol.
    texts: Box<str>,
    /// The lengths of all but the last.
    lengths: [usize; 4],
    has_protocol: bool,
    has_tls: bool,
    /// A table would take 640 bytes for its first property.
    client_properties: Box<[(String, Value)]>,
    channel_max: u16,
    frame_max: u64,
    heartbeat_s: u16,
    connected_at_ms: i64,
    pub(super) controls: Mailbox,
    pub(super) channels: AtomicUsize,
}

impl Entry {
    pub(super) fn new(connection: Connection) -> Self {
        let Connection {
            broker,
            number,
            name,
            peer,
            local,
            vhost,
            user,
            mechanism,
            protocol,
            has_tls,
            client_properties: table,
            channel_max,
            frame_max,
            heartbeat_s,
            connected_at_ms,
            activity: _,
        } = connection;
        // A block that is allocated larger and then shrunk would leave a hole.
        let mut client_properties = Vec::with_capacity(table.len());
        client_properties.extend(table);
        let lengths = [name.len(), vhost.len(), user.len(), mechanism.len()];
        let has_protocol = protocol.is_some();
        let texts = [name, vhost, user, mechanism, protocol.unwrap_or_default()];
        Self {
            broker,
            number,
            peer,
            local,
            texts: texts.concat().into_boxed_str(),
            lengths,
            has_protocol,
            has_tls,
            client_properties: client_properties.into_boxed_slice(),
            channel_max,
            frame_max,
            heartbeat_s,
            connected_at_ms,
            controls: Mailbox::default(),
            channels: AtomicUsize::new(0),
        }
    }

    pub(super) fn connection(&self) -> Connection {
        let [name, vhost, user, mechanism, protocol] = self.texts().map(str::to_owned);
        Connection {
            broker: self.broker,
            number: self.number,
            name,
            peer: self.peer,
            local: self.local,
            vhost,
            user,
            mechanism,
            protocol: self.has_protocol.then_some(protocol),
            has_tls: self.has_tls,
            client_properties: self.client_properties.iter().cloned().collect(),
            channel_max: self.channel_max,
            frame_max: self.frame_max,
            heartbeat_s: self.heartbeat_s,
            connected_at_ms: self.connected_at_ms,
            activity: None,
        }
    }

    /// Allocates only for [`Which::Named`], which no login asks.
    pub(super) fn is(&self, which: &Which) -> bool {
        let [_, vhost, user, ..] = self.texts();
        match which {
            Which::All => true,
            Which::Named(_) => which.is(&self.connection()),
            Which::OfUser(wanted) => wanted == user,
            Which::InVhost(wanted) => wanted == vhost,
        }
    }

    fn texts(&self) -> [&str; 5] {
        let (name, rest) = self.texts.split_at(self.lengths[0]);
        let (vhost, rest) = rest.split_at(self.lengths[1]);
        let (user, rest) = rest.split_at(self.lengths[2]);
        let (mechanism, protocol) = rest.split_at(self.lengths[3]);
        [name, vhost, user, mechanism, protocol]
    }
}
