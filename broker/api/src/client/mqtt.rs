//! The retained messages and the sessions of MQTT clients.

use reqwest::Method;

use super::{Admin, Error};
use crate::admin::{
    MqttSession, MqttSessionPage, MqttSessionSearch, RetainedMessage, RetainedPage, RetainedSearch,
};

impl Admin {
    pub async fn retained_messages(
        &self,
        vhost: &str,
        search: RetainedSearch,
    ) -> Result<RetainedPage, Error> {
        let query = page_query(("filter", search.filter), search.after, search.limit);
        self.json(
            Method::GET,
            &["v1", "vhosts", vhost, "mqtt", "retained"],
            &query,
            &(),
        )
        .await
    }

    pub async fn retained_message(
        &self,
        vhost: &str,
        topic: &str,
        bytes_max: Option<usize>,
    ) -> Result<RetainedMessage, Error> {
        let query = Vec::from_iter(bytes_max.map(|max| ("bytes_max", max.to_string())));
        self.json(
            Method::GET,
            &["v1", "vhosts", vhost, "mqtt", "retained", topic],
            &query,
            &(),
        )
        .await
    }

    pub async fn delete_retained_message(&self, vhost: &str, topic: &str) -> Result<(), Error> {
        self.empty(
            Method::DELETE,
            &["v1", "vhosts", vhost, "mqtt", "retained", topic],
            &[],
            &(),
        )
        .await
    }

    pub async fn mqtt_sessions(
        &self,
        vhost: &str,
        search: MqttSessionSearch,
    ) -> Result<MqttSessionPage, Error> {
        let query = page_query(("prefix", search.prefix), search.after, search.limit);
        self.json(
            Method::GET,
            &["v1", "vhosts", vhost, "mqtt", "sessions"],
            &query,
            &(),
        )
        .await
    }

    pub async fn mqtt_session(&self, vhost: &str, client_id: &str) -> Result<MqttSession, Error> {
        self.get(&["v1", "vhosts", vhost, "mqtt", "sessions", client_id])
            .await
    }

    pub async fn delete_mqtt_session(&self, vhost: &str, client_id: &str) -> Result<(), Error> {
        self.empty(
            Method::DELETE,
            &["v1", "vhosts", vhost, "mqtt", "sessions", client_id],
            &[],
            &(),
        )
        .await
    }
}

fn page_query(
    selection: (&'static str, String),
    after: Option<String>,
    limit: Option<usize>,
) -> Vec<(&'static str, String)> {
    let mut query = vec![selection];
    query.extend(after.map(|after| ("after", after)));
    query.extend(limit.map(|limit| ("limit", limit.to_string())));
    query
}
