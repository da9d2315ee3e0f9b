//! The JSON body of a request, within the limits on memory.

use axum::extract::{FromRequest, Request};
use axum::http::{HeaderMap, header};
use serde::de::DeserializeOwned;
use tokio::sync::OwnedSemaphorePermit;

use super::{Api, Failure};

const MEDIA_TYPES: [&str; 4] = [
    "application/vnd.schemaregistry.v1+json",
    "application/vnd.schemaregistry+json",
    "application/json",
    "application/octet-stream",
];

/// The number of connections bounds the memory of such bodies, so slow senders of large ones cannot hold them up.
const SMALL_BYTES: usize = 32 << 10;

/// The second field holds the body's share of memory until the request ends.
pub(super) struct Body<T>(pub(super) T, pub(super) OwnedSemaphorePermit);

impl<T: DeserializeOwned> FromRequest<Api> for Body<T> {
    type Rejection = Failure;

    async fn from_request(request: Request, api: &Api) -> Result<Self, Failure> {
        if !is_json(request.headers()) {
            return Err(Failure::new(
                415,
                "HTTP 415 Unsupported Media Type; send Content-Type: application/json",
            ));
        }
        let max = api.limits.body_bytes_max();
        let announced = request.headers().get(header::CONTENT_LENGTH);
        let bytes = announced
            .and_then(|length| length.to_str().ok()?.parse().ok())
            .unwrap_or(max);
        let share = u32::try_from(bytes)
            .ok()
            .filter(|_| bytes <= max)
            .ok_or_else(|| api.limits.too_large())?;
        let share = if bytes <= SMALL_BYTES { 0 } else { share };
        let permit = api
            .bodies
            .clone()
            .acquire_many_owned(share)
            .await
            .map_err(|_| Failure::timed_out())?;
        let body = axum::body::to_bytes(request.into_body(), bytes)
            .await
            .map_err(|_| api.limits.too_large())?;
        let value = serde_json::from_slice(&body).map_err(|error| {
            Failure::new(400, format!("The request's body is not valid: {error}"))
        })?;
        Ok(Self(value, permit))
    }
}

/// A page of another site can make a browser send a form, plain text or no media type at all, but not JSON.
fn is_json(headers: &HeaderMap) -> bool {
    let Some(given) = headers.get(header::CONTENT_TYPE) else {
        return !headers.contains_key(header::ORIGIN);
    };
    let given = given
        .to_str()
        .unwrap_or_default()
        .split(';')
        .next()
        .unwrap_or_default();
    MEDIA_TYPES
        .iter()
        .any(|known| known.eq_ignore_ascii_case(given.trim()))
}
