//! What a `PUT` has done.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use machine::metadata::command::Reply;

/// Something is there as it was asked for: 201 when it is new, 204 when it was there, as RabbitMQ answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Declared {
    pub(super) is_new: bool,
}

impl From<Reply> for Declared {
    fn from(reply: Reply) -> Self {
        Self {
            is_new: reply == Reply::Declared { created: true },
        }
    }
}

impl IntoResponse for Declared {
    fn into_response(self) -> Response {
        let status = if self.is_new {
            StatusCode::CREATED
        } else {
            StatusCode::NO_CONTENT
        };
        status.into_response()
    }
}
