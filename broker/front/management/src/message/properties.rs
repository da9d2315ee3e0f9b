//! The properties of a message as JSON. Some clients write a list of none.

use amqp_wire::{Properties, ShortStr};
use broker_queue_store::values;
use broker_queue_store::values::json;
use serde_json::{Value, json};

use super::super::body::{Body, short};
use super::Failure;

pub(super) fn read(body: &Body) -> Result<Properties, Failure> {
    let given = body.object("properties");
    let text = |name: &str| match given.text(name)? {
        "" => Ok(None),
        text => Ok::<_, Failure>(Some(ShortStr::from(short(text)?))),
    };
    let number = |name: &str| {
        let number = given.number(name)?;
        let wrong = |_| Failure::bad_request(json!(["not_int", name]));
        number.map(u64::try_from).transpose().map_err(wrong)
    };
    let byte = |name: &str| {
        let wrong = |_| Failure::bad_request(json!(["not_int", name]));
        number(name)?.map(u8::try_from).transpose().map_err(wrong)
    };
    Ok(Properties {
        content_type: text("content_type")?,
        content_encoding: text("content_encoding")?,
        headers: match given.get("headers") {
            Some(_) => Some(values::to_wire(&given.table("headers")?)),
            None => None,
        },
        delivery_mode: byte("delivery_mode")?,
        priority: byte("priority")?,
        correlation_id: text("correlation_id")?,
        reply_to: text("reply_to")?,
        expiration: text("expiration")?,
        message_id: text("message_id")?,
        timestamp: number("timestamp")?,
        kind: text("type")?,
        user_id: text("user_id")?,
        app_id: text("app_id")?,
        cluster_id: text("cluster_id")?,
    })
}

/// Those that are there.
pub(super) fn shown(properties: &Properties) -> Value {
    let mut shown = json::properties(properties);
    if let Some(headers) = &properties.headers {
        let headers = json::object(&values::from_wire(headers));
        shown.insert("headers".to_owned(), headers);
    }
    Value::Object(shown)
}
