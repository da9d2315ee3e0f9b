//! A broker's record of one open connection.

use std::sync::atomic::AtomicUsize;

use machine::value::Value;

use super::connection::GIVEN_NAME;
use super::controls::Sender;
use super::{Connection, Which};

pub(super) struct Entry {
    /// Without its client properties.
    connection: Connection,
    /// A table would take 640 bytes for its first property.
    client_properties: Box<[(String, Value)]>,
    pub(super) controls: Sender,
    pub(super) channels: AtomicUsize,
}

impl Entry {
    pub(super) fn new(mut connection: Connection, controls: Sender) -> Self {
        let table = std::mem::take(&mut connection.client_properties);
        // A block that is allocated larger and then shrunk would leave a hole.
        let mut client_properties = Vec::with_capacity(table.len());
        client_properties.extend(table);
        Self {
            connection,
            client_properties: client_properties.into_boxed_slice(),
            controls,
            channels: AtomicUsize::new(0),
        }
    }

    pub(super) fn connection(&self) -> Connection {
        Connection {
            client_properties: self.client_properties.iter().cloned().collect(),
            ..self.connection.clone()
        }
    }

    pub(super) fn is(&self, which: &Which) -> bool {
        which.matches(&self.connection, self.given_name())
    }

    fn given_name(&self) -> Option<&String> {
        let mut properties = self.client_properties.iter();
        match properties.find(|(key, _)| key == GIVEN_NAME)? {
            (_, Value::String(name)) => Some(name),
            _ => None,
        }
    }
}
