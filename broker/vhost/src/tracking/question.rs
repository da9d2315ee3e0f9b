//! What brokers ask each other about their connections, as JSON: rarely, and across builds.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::Connection;

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Question {
    List,
    Count(Which),
    CountChannels(Which),
    Close(Which, String),
}

/// Some of the open connections.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Which {
    All,
    /// By the name that the broker gave it, by the one that its client did, or by its `pid`.
    Named(String),
    OfUser(String),
    InVhost(String),
}

impl Question {
    pub(super) fn encode(&self) -> Bytes {
        // Plain values always serialise.
        serde_json::to_vec(self).unwrap_or_default().into()
    }

    pub(super) fn decode(bytes: &[u8]) -> serde_json::Result<Self> {
        serde_json::from_slice(bytes)
    }
}

impl Which {
    pub fn is(&self, connection: &Connection) -> bool {
        self.matches(connection, connection.client_given_name())
    }

    pub(super) fn matches(&self, connection: &Connection, given_name: Option<&String>) -> bool {
        match self {
            Self::All => true,
            Self::Named(name) => {
                *name == connection.name || given_name == Some(name) || *name == connection.pid()
            }
            Self::OfUser(user) => *user == connection.user,
            Self::InVhost(vhost) => *vhost == connection.vhost,
        }
    }
}
