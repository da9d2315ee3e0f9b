//! The list of open connections. It changes when a connection opens or closes, and never for a request.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::admin::KafkaConnection;
use broker_runtime::clock::wall_ms;
use model::BrokerId;
use parking_lot::Mutex;

use crate::session::Session;

/// Of a client id, and of a library's name or version.
const LABEL_CHARS_MAX: usize = 255;

/// The first session of each connection, and its start. A later login keeps the user.
#[derive(Default)]
pub(crate) struct Clients(Mutex<BTreeMap<u64, (Arc<Session>, i64)>>);

/// Keeps a connection in the list until it is dropped.
pub(crate) struct Listed<'a> {
    clients: &'a Clients,
    key: u64,
}

impl Clients {
    pub(crate) fn enter(&self, session: Arc<Session>) -> Listed<'_> {
        let mut open = self.0.lock();
        let key = open.last_key_value().map_or(0, |(last, _)| last + 1);
        open.insert(key, (session, wall_ms()));
        Listed { clients: self, key }
    }

    /// Oldest first.
    pub(crate) fn list(&self, this: BrokerId) -> Vec<KafkaConnection> {
        let open: Vec<_> = self.0.lock().values().cloned().collect();
        let shown = open.into_iter().map(|(session, since_ms)| KafkaConnection {
            broker: this.0,
            address: session.permissions.origin.address.to_string(),
            user: session.login.name.clone(),
            client_id: session.client_id.get().cloned().unwrap_or_default(),
            software: session.software.get().cloned().unwrap_or_default(),
            listener: session.listener().name.to_string(),
            since_ms,
        });
        shown.collect()
    }
}

impl Drop for Listed<'_> {
    fn drop(&mut self) {
        self.clients.0.lock().remove(&self.key);
    }
}

/// A bounded copy, which does not keep the request's buffer alive.
pub(crate) fn label(text: &str) -> String {
    text.chars().take(LABEL_CHARS_MAX).collect()
}
