//! Retained messages come from this broker's index, as they do for a subscriber.

use std::convert::Infallible;
use std::future::ready;

use api::admin::{
    ErrorBody, ErrorCode, Payload, RetainedMessage, RetainedPage, RetainedSearch, RetainedSummary,
};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use machine::metadata::MQTT_RETAINED_TOPIC as TOPIC;
use mqtt_wire::Forwarded;
use mqtt_wire::topic::{Filter, check_name};
use uuid::Uuid;

use super::{current_scope, cut_page, error, has_topic, in_time, invalid, page_rows};
use crate::Mqtt;
use crate::message::Message;
use crate::retained::{Found, LastWrite, Next, Search};

pub(super) async fn list(
    mqtt: &Mqtt,
    vhost: &str,
    asked: RetainedSearch,
) -> Result<RetainedPage, ErrorBody> {
    let rows = page_rows(asked.limit)?;
    check_filter(&asked.filter)?;
    let scope = current_scope(mqtt, vhost).await?;
    in_time(TOPIC, Box::pin(mqtt.retained.await_complete())).await?;
    let mut search = Search {
        filter: asked.filter.into(),
        after: asked.after,
    };
    let mut messages = Vec::new();
    while messages.len() <= rows {
        match mqtt.retained.next(&scope, &mut search) {
            Next::Found(found) => {
                messages.push(summary(&found));
                search.after = Some(found.topic);
            }
            Next::Later => tokio::task::yield_now().await,
            Next::End => break,
        }
    }
    let next = cut_page(&mut messages, rows, |message| &message.topic);
    Ok(RetainedPage { messages, next })
}

pub(super) async fn show(
    mqtt: &Mqtt,
    vhost: &str,
    topic: &str,
    bytes_max: usize,
) -> Result<RetainedMessage, ErrorBody> {
    check_topic(topic)?;
    let scope = current_scope(mqtt, vhost).await?;
    in_time(TOPIC, Box::pin(mqtt.retained.await_complete())).await?;
    let mut search = Search {
        filter: topic.into(),
        after: None,
    };
    let Next::Found(found) = mqtt.retained.next(&scope, &mut search) else {
        return Err(error(
            ErrorCode::NotFound,
            format!("no retained message for the topic '{topic}'"),
        ));
    };
    let summary = summary(&found);
    let Some(message) = in_time(TOPIC, Box::pin(mqtt.retained.load(found))).await? else {
        return Err(error(
            ErrorCode::Unavailable,
            "the message has just been replaced; try again",
        ));
    };
    let forwarded = Forwarded::parse(&message.forwarded).unwrap_or_default();
    let user_properties = forwarded
        .user
        .iter()
        .map(|&(name, value)| (name.to_owned(), value.to_owned()));
    Ok(RetainedMessage {
        summary,
        content_type: forwarded.content_type.map(str::to_owned),
        user_properties: user_properties.collect(),
        payload: beginning(&message.payload, bytes_max),
        cut: message.payload.len() > bytes_max,
    })
}

pub(super) async fn delete(mqtt: &Mqtt, vhost: &str, topic: &str) -> Result<(), ErrorBody> {
    check_topic(topic)?;
    let scope = current_scope(mqtt, vhost).await?;
    if !has_topic(mqtt, TOPIC) {
        return Ok(());
    }
    let empty = Message {
        topic: topic.to_owned(),
        ..Message::default()
    };
    // Each deletion is a session of its own. No limit refuses an empty payload.
    let session = Uuid::new_v4().to_string().into();
    let confirm = || ready(Ok::<_, Infallible>(()));
    let writing =
        Box::pin(
            mqtt.retained
                .write((&scope, &session), LastWrite::None, [&empty], confirm),
        );
    in_time(TOPIC, writing).await.map(drop)
}

fn check_filter(filter: &str) -> Result<(), ErrorBody> {
    match Filter::parse(filter) {
        _ if filter.is_empty() => Ok(()),
        Ok(Filter { group: None, .. }) => Ok(()),
        Ok(_) => Err(invalid(
            "filter",
            "a shared subscription gets no retained messages; leave $share/GROUP/ out",
        )),
        Err(violation) => Err(invalid("filter", violation.text)),
    }
}

fn check_topic(topic: &str) -> Result<(), ErrorBody> {
    check_name(topic).map_err(|violation| invalid("topic", violation.text))
}

fn summary(found: &Found) -> RetainedSummary {
    RetainedSummary {
        topic: found.topic.clone(),
        bytes: found.payload_bytes.into(),
        qos: found.qos.number(),
        expires_at_ms: found.expires_at_ms,
    }
}

/// Text stays text, also if `bytes_max` falls inside a character.
fn beginning(payload: &[u8], bytes_max: usize) -> Payload {
    match str::from_utf8(payload) {
        Ok(text) => Payload::Text(text[..text.floor_char_boundary(bytes_max)].to_owned()),
        Err(_) => Payload::Base64(BASE64_STANDARD.encode(&payload[..payload.len().min(bytes_max)])),
    }
}
