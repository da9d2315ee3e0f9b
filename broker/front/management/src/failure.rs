//! Failures to HTTP, as RabbitMQ words them: the one place where causes become answers of this API.

use amqp_wire::{Exception, ReplyCode};
use axum::Json;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use broker_metadata as metadata;
use machine::metadata::command::Refusal;
use serde_json::{Value, json};

/// Why a request was not carried out.
#[derive(Debug)]
pub(super) struct Failure {
    status: StatusCode,
    error: &'static str,
    reason: Value,
    /// The client may log in and try again.
    asks_login: bool,
}

impl Failure {
    pub(super) fn new(status: StatusCode, error: &'static str, reason: impl Into<Value>) -> Self {
        Self {
            status,
            error,
            reason: reason.into(),
            asks_login: false,
        }
    }

    pub(super) fn bad_request(reason: impl Into<Value>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "bad_request", reason)
    }

    /// A policy, a limit or a parameter that cannot hold.
    pub(super) fn validation_failed(why: &str) -> Self {
        Self::bad_request(format!("Validation failed\n\n{why}\n"))
    }

    pub(super) fn not_found() -> Self {
        Self::new(StatusCode::NOT_FOUND, "Object Not Found", "Not Found")
    }

    /// Logged in, but may not do that. 401, as RabbitMQ has it.
    pub(super) fn not_authorised(reason: impl Into<Value>) -> Self {
        Self::new(StatusCode::UNAUTHORIZED, "not_authorised", reason)
    }

    pub(super) fn login_refused() -> Self {
        Self {
            asks_login: true,
            ..Self::new(StatusCode::UNAUTHORIZED, "not_authorized", "Login failed")
        }
    }

    pub(super) fn unavailable(reason: String) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", reason)
    }

    pub(super) fn reason(&self) -> &Value {
        &self.reason
    }

    /// As [`Self::from`], with the name of the code in the text.
    pub(super) fn named(exception: &Exception) -> Self {
        match exception.code {
            ReplyCode::NotFound => {
                Self::new(StatusCode::NOT_FOUND, "not_found", exception.to_string())
            }
            _ => exception.clone().into(),
        }
    }
}

impl From<Exception> for Failure {
    fn from(exception: Exception) -> Self {
        match exception.code {
            ReplyCode::AccessRefused => Self::not_authorised(exception.to_string()),
            ReplyCode::NotFound => Self::new(StatusCode::NOT_FOUND, "not_found", exception.text),
            ReplyCode::InternalError => Self::unavailable(exception.text),
            _ => Self::bad_request(exception.text),
        }
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::NotFound(_) => Self::not_found(),
            refusal => Self::bad_request(refusal.to_string()),
        }
    }
}

impl From<metadata::Unavailable> for Failure {
    fn from(unavailable: metadata::Unavailable) -> Self {
        Self::unavailable(unavailable.to_string())
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        let body = Json(json!({ "error": self.error, "reason": self.reason }));
        if self.asks_login {
            let login = [(
                header::WWW_AUTHENTICATE,
                "Basic realm=\"RabbitMQ Management\"",
            )];
            return (self.status, login, body).into_response();
        }
        (self.status, body).into_response()
    }
}

pub(super) async fn no_such_path() -> Failure {
    Failure::not_found()
}
