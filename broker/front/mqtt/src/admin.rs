//! The retained messages and the sessions, as the admin API shows and deletes them.
//!
//! No request creates an internal topic, so a cluster without MQTT clients stays without them.

mod retained;
mod sessions;

use std::sync::Arc;
use std::time::Duration;

use api::admin::{
    ErrorBody, ErrorCode, MQTT_PAGE_ROWS_MAX, MqttSession, MqttSessionPage, MqttSessionSearch,
    RetainedMessage, RetainedPage, RetainedSearch,
};
use api::mqtt::{Answer, MqttState};
use tokio::time::timeout;

use crate::{Mqtt, scope};

/// Time for the leaders of an internal topic to be found, and to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

impl MqttState for Mqtt {
    fn list_retained<'a>(
        &'a self,
        vhost: &'a str,
        search: RetainedSearch,
    ) -> Answer<'a, RetainedPage> {
        Box::pin(retained::list(self, vhost, search))
    }

    fn show_retained<'a>(
        &'a self,
        vhost: &'a str,
        topic: &'a str,
        bytes_max: usize,
    ) -> Answer<'a, RetainedMessage> {
        Box::pin(retained::show(self, vhost, topic, bytes_max))
    }

    fn delete_retained<'a>(&'a self, vhost: &'a str, topic: &'a str) -> Answer<'a, ()> {
        Box::pin(retained::delete(self, vhost, topic))
    }

    fn list_sessions<'a>(
        &'a self,
        vhost: &'a str,
        search: MqttSessionSearch,
    ) -> Answer<'a, MqttSessionPage> {
        Box::pin(sessions::list(self, vhost, search))
    }

    fn show_session<'a>(&'a self, vhost: &'a str, client_id: &'a str) -> Answer<'a, MqttSession> {
        Box::pin(sessions::show(self, vhost, client_id))
    }

    fn delete_session<'a>(self: Arc<Self>, vhost: &'a str, client_id: &'a str) -> Answer<'a, ()> {
        Box::pin(sessions::delete(self, vhost, client_id))
    }
}

/// A stale image could lack the virtual host or the internal topics, and an empty list would then be wrong.
async fn current_scope(mqtt: &Mqtt, vhost: &str) -> Result<Arc<str>, ErrorBody> {
    if !mqtt.front.security.is_current().await {
        return Err(cut_off());
    }
    let image = mqtt.front.metadata.image();
    match image.vhosts.get(vhost) {
        Some(found) => Ok(scope::named(vhost, found.created_at).into()),
        None => Err(error(
            ErrorCode::NotFound,
            format!("no virtual host '{vhost}'"),
        )),
    }
}

fn has_topic(mqtt: &Mqtt, topic: &str) -> bool {
    mqtt.front.metadata.image().topic_names.contains_key(topic)
}

/// `topic` is the internal topic whose leaders `asking` needs.
async fn in_time<T>(topic: &str, asking: impl Future<Output = T>) -> Result<T, ErrorBody> {
    timeout(ANSWER_TIMEOUT, asking).await.map_err(|_| {
        let seconds = ANSWER_TIMEOUT.as_secs();
        let message = format!("a leader of the topic {topic} has not answered within {seconds} s; try again, or see `millrace cluster health`");
        error(ErrorCode::Unavailable, message)
    })
}

fn page_rows(limit: Option<usize>) -> Result<usize, ErrorBody> {
    match limit.unwrap_or(MQTT_PAGE_ROWS_MAX) {
        rows @ 1..=MQTT_PAGE_ROWS_MAX => Ok(rows),
        _ => Err(invalid(
            "limit",
            format!("must be 1 to {MQTT_PAGE_ROWS_MAX}"),
        )),
    }
}

/// Keeps `rows` of the sorted `items`. Returns the name of the last one if more follow.
fn cut_page<T>(items: &mut Vec<T>, rows: usize, name: impl Fn(&T) -> &str) -> Option<String> {
    let has_more = items.len() > rows;
    items.truncate(rows);
    items
        .last()
        .filter(|_| has_more)
        .map(|last| name(last).to_owned())
}

fn cut_off() -> ErrorBody {
    error(
        ErrorCode::Unavailable,
        "this broker is cut off from the controller; ask another one",
    )
}

fn error(code: ErrorCode, message: impl Into<String>) -> ErrorBody {
    ErrorBody {
        code,
        message: message.into(),
        field: None,
    }
}

fn invalid(field: &str, message: impl Into<String>) -> ErrorBody {
    ErrorBody {
        field: Some(field.to_owned()),
        ..error(ErrorCode::Invalid, message)
    }
}
