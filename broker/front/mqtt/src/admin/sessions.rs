//! Sessions come from their coordinators. A deletion takes the steps of a client with a clean start and no expiry, so it
//! is ordered with the session's connections and its will.

use std::sync::Arc;
use std::time::Duration;

use api::admin::{ErrorBody, ErrorCode, MqttSession, MqttSessionPage, MqttSessionSearch};
use machine::metadata::MQTT_SESSIONS_TOPIC as TOPIC;
use machine::metadata::command::{Refusal, Reply as Applied};
use machine::metadata::image::Queue;
use machine::metadata::topology::deletion;
use tokio::time::timeout;

use super::{current_scope, cut_off, cut_page, error, has_topic, in_time, invalid, page_rows};
use crate::sessions::{Command, Owner, Reply, key};
use crate::{Mqtt, SESSION_DETAILS_LEVEL, names};

/// It covers a takeover, and the wait for a retained will.
const DELETION_TIMEOUT: Duration = Duration::from_secs(18);

pub(super) async fn list(
    mqtt: &Mqtt,
    vhost: &str,
    asked: MqttSessionSearch,
) -> Result<MqttSessionPage, ErrorBody> {
    let rows = page_rows(asked.limit)?;
    let scope = current_scope(mqtt, vhost).await?;
    if !has_sessions(mqtt)? {
        return Ok(MqttSessionPage::default());
    }
    let command = Command::List {
        prefix: key(&scope, &asked.prefix),
        after: asked.after.map(|client_id| key(&scope, &client_id)),
        limit: rows + 1,
    };
    let mut sessions = Vec::new();
    for reply in in_time(TOPIC, mqtt.sessions.ask_all(command)).await? {
        if let Reply::Listed(listed) = reply {
            sessions.extend(listed);
        }
    }
    sessions.sort_unstable_by(|one, other| one.client_id.cmp(&other.client_id));
    let next = cut_page(&mut sessions, rows, |session| &session.client_id);
    Ok(MqttSessionPage { sessions, next })
}

pub(super) async fn show(
    mqtt: &Mqtt,
    vhost: &str,
    client_id: &str,
) -> Result<MqttSession, ErrorBody> {
    let key = session_key(mqtt, vhost, client_id).await?;
    find(mqtt, &key).await?.ok_or_else(|| missing(client_id))
}

pub(super) async fn delete(mqtt: Arc<Mqtt>, vhost: &str, client_id: &str) -> Result<(), ErrorBody> {
    let key = session_key(&mqtt, vhost, client_id).await?;
    let (vhost, queue) = (vhost.to_owned(), names::session_queue(client_id));
    // An interrupted deletion leaves only the queue, which the client's next connection would adopt.
    let has_queue = has_topic(&mqtt, TOPIC) && find_queue(&mqtt, &vhost, &queue).is_some();
    if find(&mqtt, &key).await?.is_none() && !has_queue {
        return Err(missing(client_id));
    }
    let (local_owner, owner) = mqtt.sessions.enter().ok_or_else(cut_off)?;
    // The task outlasts a request that is dropped. Otherwise the session would keep an owner that does not exist.
    let deleting = tokio::spawn(async move {
        let starting = Box::pin(start_clean(
            &mqtt,
            &key,
            owner,
            (vhost.as_str(), queue.as_str()),
        ));
        let outcome = timeout(DELETION_TIMEOUT, starting).await;
        let disconnect = Command::Disconnect {
            connection: owner.connection,
            expiry_s: 0,
            sends_will: false,
            in_flight: None,
            user: None,
        };
        Box::pin(mqtt.sessions.ask(&key, disconnect)).await;
        drop(local_owner);
        outcome
    });
    match timeout(DELETION_TIMEOUT, deleting).await {
        Ok(Ok(Ok(outcome))) => outcome,
        _ => Err(unfinished()),
    }
}

async fn start_clean(
    mqtt: &Mqtt,
    key: &Arc<str>,
    owner: Owner,
    (vhost, queue): (&str, &str),
) -> Result<(), ErrorBody> {
    let connect = |evicted: Option<u64>| Command::Connect {
        owner,
        clean_start: true,
        expiry_s: 0,
        will: None,
        is_forced: evicted.is_some(),
        evicted,
        claim: None,
    };
    if mqtt.sessions.connect(key, connect).await == Reply::Full {
        let message = format!(
            "the cluster has no room for more sessions; delete the queue '{queue}' instead"
        );
        return Err(error(ErrorCode::Conflict, message));
    }
    // The former owner may have changed the queue until now.
    if !mqtt.front.security.is_current().await {
        return Err(unfinished());
    }
    let Some(queue) = find_queue(mqtt, vhost, queue) else {
        return Ok(());
    };
    let check_owner = Command::Save {
        connection: owner.connection,
        subscriptions: None,
        in_flight: None,
        user: None,
    };
    // A client that has taken the session since then deletes the old queue itself, and may have a new one.
    if mqtt.sessions.ask(key, check_owner).await != Reply::Done {
        return Ok(());
    }
    let metadata = &mqtt.front.metadata;
    let command = deletion::command(&metadata.image(), &queue);
    match metadata.submit_for_client(command).await {
        Ok(Applied::Refused(refusal)) if !matches!(refusal, Refusal::NotFound(_)) => Err(error(
            ErrorCode::Conflict,
            format!("the session has ended, but its queue stays: {refusal}"),
        )),
        Ok(_) => {
            metadata.await_others().await;
            Ok(())
        }
        Err(_) => Err(unfinished()),
    }
}

async fn session_key(mqtt: &Mqtt, vhost: &str, client_id: &str) -> Result<Arc<str>, ErrorBody> {
    if client_id.contains('\0') {
        return Err(invalid("client_id", "a client id must not contain U+0000"));
    }
    Ok(key(&current_scope(mqtt, vhost).await?, client_id))
}

async fn find(mqtt: &Mqtt, key: &Arc<str>) -> Result<Option<MqttSession>, ErrorBody> {
    if !has_sessions(mqtt)? {
        return Ok(None);
    }
    let asking = Box::pin(mqtt.sessions.ask(key, Command::Describe));
    Ok(match in_time(TOPIC, asking).await? {
        Reply::Described(session) => session.map(|session| *session),
        _ => None,
    })
}

fn find_queue(mqtt: &Mqtt, vhost: &str, name: &str) -> Option<Arc<Queue>> {
    let image = mqtt.front.metadata.image();
    image.vhosts.get(vhost)?.queues.get(name).cloned()
}

/// Whether any client has ever connected. Fails if a coordinator may be too old to describe its sessions.
fn has_sessions(mqtt: &Mqtt) -> Result<bool, ErrorBody> {
    let has_sessions = has_topic(mqtt, TOPIC);
    if has_sessions && !mqtt.stores_session_details() {
        let level = SESSION_DETAILS_LEVEL.0;
        let message = format!(
            "showing MQTT sessions needs feature level {level} of millrace.version; upgrade the brokers, then raise the level"
        );
        return Err(error(ErrorCode::Conflict, message));
    }
    Ok(has_sessions)
}

fn missing(client_id: &str) -> ErrorBody {
    error(
        ErrorCode::NotFound,
        format!("no MQTT session '{client_id}'"),
    )
}

fn unfinished() -> ErrorBody {
    error(
        ErrorCode::Unavailable,
        "the cluster has not answered in time, and the session may have ended without its queue; delete it again",
    )
}
