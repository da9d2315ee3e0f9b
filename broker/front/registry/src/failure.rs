//! Errors in the form of Confluent's registry.

use axum::Json;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use broker_contract::registration::Refused;
use machine::metadata::registry::Refusal;
use serde::Serialize;

/// The first three digits of the code are the HTTP status.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Failure {
    error_code: u32,
    message: String,
}

impl Failure {
    pub(super) fn new(error_code: u32, message: impl Into<String>) -> Self {
        Self {
            error_code,
            message: message.into(),
        }
    }

    pub(super) fn unknown_schema() -> Self {
        Self::new(40403, "Schema not found")
    }

    pub(super) fn invalid_schema(reason: impl std::fmt::Display) -> Self {
        Refused::invalid_schema(reason).into()
    }

    pub(super) fn not_permitted(message: impl Into<String>) -> Self {
        Refused::not_permitted(message).into()
    }

    pub(super) fn timed_out() -> Self {
        Refused::timed_out().into()
    }
}

impl From<Refused> for Failure {
    fn from(refused: Refused) -> Self {
        Self::new(refused.code, refused.message)
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        Refused::from(refusal).into()
    }
}

impl From<broker_metadata::Unavailable> for Failure {
    fn from(_: broker_metadata::Unavailable) -> Self {
        Self::new(
            50002,
            "This broker cannot reach the metadata quorum; try again, or try another broker",
        )
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        let status = if self.error_code > 999 {
            self.error_code / 100
        } else {
            self.error_code
        };
        let status = u16::try_from(status)
            .ok()
            .and_then(|status| StatusCode::from_u16(status).ok());
        let mut response = (
            status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR),
            Json(self),
        )
            .into_response();
        if response.status() == StatusCode::UNAUTHORIZED {
            let challenge = HeaderValue::from_static("Basic realm=\"Millrace\"");
            response
                .headers_mut()
                .insert(header::WWW_AUTHENTICATE, challenge);
        }
        response
    }
}
