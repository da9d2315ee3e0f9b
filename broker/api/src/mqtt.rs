//! What the admin API and the console need of the MQTT front, which they do not import.

use std::pin::Pin;
use std::sync::Arc;

use crate::admin::{
    ErrorBody, MqttSession, MqttSessionPage, MqttSessionSearch, RetainedMessage, RetainedPage,
    RetainedSearch,
};

pub const SESSION_QUEUE_PREFIX: &str = "mqtt-subscription-";

/// The queue of a session. In permissions, its name also stands for a session that has no queue.
#[must_use]
pub fn session_queue(client_id: &str) -> String {
    format!("{SESSION_QUEUE_PREFIX}{client_id}qos1")
}

pub type Answer<'a, T> = Pin<Box<dyn Future<Output = Result<T, ErrorBody>> + Send + 'a>>;

/// The retained messages and the sessions of the whole cluster. Each method ends in bounded time, and checks no rights.
/// The caller counts the messages of a session.
pub trait MqttState: Send + Sync {
    fn list_retained<'a>(
        &'a self,
        vhost: &'a str,
        search: RetainedSearch,
    ) -> Answer<'a, RetainedPage>;

    /// The payload is cut at `bytes_max`.
    fn show_retained<'a>(
        &'a self,
        vhost: &'a str,
        topic: &'a str,
        bytes_max: usize,
    ) -> Answer<'a, RetainedMessage>;

    /// Succeeds also if the topic has no message. No subscriber is told.
    fn delete_retained<'a>(&'a self, vhost: &'a str, topic: &'a str) -> Answer<'a, ()>;

    fn list_sessions<'a>(
        &'a self,
        vhost: &'a str,
        search: MqttSessionSearch,
    ) -> Answer<'a, MqttSessionPage>;

    fn show_session<'a>(&'a self, vhost: &'a str, client_id: &'a str) -> Answer<'a, MqttSession>;

    /// Does what a clean start does: closes the client's connection, sends its will, and deletes its queue.
    fn delete_session<'a>(self: Arc<Self>, vhost: &'a str, client_id: &'a str) -> Answer<'a, ()>;
}
