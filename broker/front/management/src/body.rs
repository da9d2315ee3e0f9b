//! The body of a request: a JSON object, whose values RabbitMQ takes as text too.

pub(super) mod weight;

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Bytes, HttpBody as _};
use axum::extract::{FromRequest, Request};
use axum::http::StatusCode;
use broker_net::Claim;
use broker_queue_store::values::json;
use broker_runtime::memory::{self, Reservation};
use machine::value::Table;
use serde_json::{Map, Value, json};
use tokio::time::timeout;

use super::{Api, Failure};

/// Bytes of a body, where [`LARGE_BYTES_MAX`] is not said to hold.
pub(super) const BYTES_MAX: usize = 1 << 20;

/// Bytes of one that carries a message, the largest that AMQP takes in base64, or definitions, of some hundred
/// thousand objects.
pub(super) const LARGE_BYTES_MAX: usize = 32 << 20;

/// Bytes that one may take in memory once it is read.
const WEIGHT_MAX: usize = 64 << 20;

/// Bytes of all bodies that are being read or carried out on this broker; who comes then waits.
pub(super) const ROOM_BYTES: usize = 128 << 20;

/// Time for a body to come whole, since others may wait for its room.
const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// Editors on Windows put it before UTF-8.
pub(super) const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// An empty body is an empty object.
#[derive(Clone, Debug, Default)]
pub(super) struct Body {
    fields: Map<String, Value>,
    /// Given back when the request is carried out.
    _room: Option<Arc<Claim>>,
}

impl From<Map<String, Value>> for Body {
    fn from(fields: Map<String, Value>) -> Self {
        Self {
            fields,
            _room: None,
        }
    }
}

impl FromRequest<Api> for Body {
    type Rejection = Failure;

    async fn from_request(request: Request, api: &Api) -> Result<Self, Failure> {
        let (bytes, mut room) = receive(request, api).await?;
        if bytes.is_empty() {
            return Ok(Self::default());
        }
        let weight = weight::of(&bytes);
        if weight > WEIGHT_MAX {
            let reason =
                format!("the body holds too much: {weight} bytes in memory, not {WEIGHT_MAX}");
            return Err(too_large(reason));
        }
        make_room(&mut room, bytes.len(), weight).await;
        let json = bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(&bytes);
        match serde_json::from_slice(json) {
            Ok(Value::Object(fields)) => Ok(Self::holding(fields, room)),
            _ => Err(Failure::bad_request("not_json")),
        }
    }
}

impl Body {
    /// A body that keeps `room` until its request is carried out.
    pub(super) fn holding(fields: Map<String, Value>, room: Claim) -> Self {
        Self {
            fields,
            _room: Some(Arc::new(room)),
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<&Value> {
        self.fields.get(name)
    }

    /// # Errors
    /// 400 that names all that are missing.
    pub(super) fn require(&self, names: &[&str]) -> Result<(), Failure> {
        let missing = names
            .iter()
            .filter(|name| !self.fields.contains_key(**name));
        let missing: Vec<String> = missing
            .map(|name| format!("{{key_missing,{name}}}"))
            .collect();
        if missing.is_empty() {
            return Ok(());
        }
        Err(Failure::bad_request(format!("[{}]", missing.join(","))))
    }

    /// What is not given or `null` is empty.
    pub(super) fn text(&self, name: &str) -> Result<&str, Failure> {
        match self.get(name) {
            None | Some(Value::Null) => Ok(""),
            Some(Value::String(text)) => Ok(text),
            Some(_) => Err(Failure::bad_request(json!(["not_string", name]))),
        }
    }

    /// False when it is not given.
    pub(super) fn flag(&self, name: &str) -> Result<bool, Failure> {
        match self.get(name) {
            None | Some(Value::Null) => Ok(false),
            Some(Value::Bool(flag)) => Ok(*flag),
            Some(Value::String(text)) if text == "true" => Ok(true),
            Some(Value::String(text)) if text == "false" => Ok(false),
            Some(_) => Err(Failure::bad_request(json!(["not_boolean", name]))),
        }
    }

    pub(super) fn number(&self, name: &str) -> Result<Option<i64>, Failure> {
        let number = match self.get(name) {
            None | Some(Value::Null) => return Ok(None),
            // Also `1.0`, which Rust prints as `1`.
            Some(Value::Number(number)) => number
                .as_i64()
                .or_else(|| number.as_f64()?.to_string().parse().ok()),
            Some(Value::String(text)) => text.trim().parse().ok(),
            Some(_) => None,
        };
        let wrong = || Failure::bad_request(json!(["not_int", name]));
        number.map(Some).ok_or_else(wrong)
    }

    /// Arguments or headers. Some clients write an empty list for none, and `rabbitmqctl export_definitions` of 4.0 a
    /// list of pairs for the definition of an operator's policy.
    pub(super) fn table(&self, name: &str) -> Result<Table, Failure> {
        let wrong = || Failure::bad_request(json!(["not_a_table", name]));
        match self.get(name) {
            None | Some(Value::Null) => Ok(Table::new()),
            Some(Value::Array(items)) => {
                let pair = |item: &Value| match item.as_array()?.as_slice() {
                    [Value::String(name), value] => Some((name.clone(), value.clone())),
                    _ => None,
                };
                let map: Option<Map<String, Value>> = items.iter().map(pair).collect();
                map.as_ref().and_then(json::table).ok_or_else(wrong)
            }
            Some(Value::Object(map)) => json::table(map).ok_or_else(wrong),
            Some(_) => Err(wrong()),
        }
    }

    /// A list of words, or one text with commas between them.
    pub(super) fn words(&self, name: &str) -> Result<Vec<String>, Failure> {
        let words: Vec<&str> = match self.get(name) {
            Some(Value::Array(items)) => items.iter().filter_map(Value::as_str).collect(),
            _ => self.text(name)?.split(',').collect(),
        };
        let words = words.into_iter().map(str::trim);
        let words = words.filter(|word| !word.is_empty());
        Ok(words.map(str::to_owned).collect())
    }

    /// An object inside; an empty one where there is none.
    pub(super) fn object(&self, name: &str) -> Self {
        match self.get(name) {
            Some(Value::Object(fields)) => fields.clone().into(),
            _ => Self::default(),
        }
    }
}

/// The bytes of a request, and the memory that is claimed for them.
///
/// # Errors
/// 413 for too many, 408 when they do not come in time.
pub(super) async fn receive(request: Request, api: &Api) -> Result<(Bytes, Claim), Failure> {
    let mut room = api.bodies.claim();
    room.admit().await;
    let announced = request.body().size_hint().upper();
    let announced = announced.and_then(|bytes| usize::try_from(bytes).ok());
    room.set(announced.unwrap_or(usize::MAX).min(LARGE_BYTES_MAX));
    let read = timeout(READ_TIMEOUT, Bytes::from_request(request, api)).await;
    let late = |_| {
        let reason = format!("the body did not come within {READ_TIMEOUT:?}");
        Failure::new(StatusCode::REQUEST_TIMEOUT, "bad_request", reason)
    };
    let bytes = read.map_err(late)?.map_err(|rejection| {
        let reason = match rejection.status() {
            StatusCode::PAYLOAD_TOO_LARGE => format!(
                "the body is too large: {LARGE_BYTES_MAX} bytes are taken of a message or of definitions, which \
                 can be imported in parts, and {BYTES_MAX} of anything else"
            ),
            _ => rejection.body_text(),
        };
        Failure::new(rejection.status(), "bad_request", reason)
    })?;
    Ok((bytes, room))
}

/// Waits until a text of `bytes` may be parsed, and claims its `weight`.
pub(super) async fn make_room(room: &mut Claim, bytes: usize, weight: usize) {
    room.set(bytes);
    room.admit().await;
    room.set(weight);
}

/// Reserves the memory for parsing a large text.
///
/// # Errors
/// 503 if the broker has too little.
pub(super) fn reserve(weight: usize) -> Result<Option<Reservation<'static>>, Failure> {
    if weight < memory::LARGE_BYTES {
        return Ok(None);
    }
    let budget = &memory::PROCESS;
    let reservation = budget.try_reserve_late(weight);
    let refusal = || Failure::unavailable(budget.exhausted().to_string());
    reservation.map(Some).ok_or_else(refusal)
}

pub(super) fn too_large(reason: String) -> Failure {
    Failure::new(StatusCode::PAYLOAD_TOO_LARGE, "bad_request", reason)
}

/// A name or key that fits AMQP's short strings.
pub(super) fn short(text: &str) -> Result<&str, Failure> {
    if text.len() <= amqp_wire::ShortStr::LEN_MAX {
        return Ok(text);
    }
    let why = "names and routing keys have at most 255 bytes";
    Err(Failure::bad_request(why))
}
