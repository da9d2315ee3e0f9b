//! The reason why a page cannot be shown, or a form is refused.

use api::admin::ErrorBody;
use axum::http::StatusCode;

pub(crate) type Result<T> = std::result::Result<T, Problem>;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Problem {
    pub(crate) status: StatusCode,
    pub(crate) message: String,
    /// The field of the form beside which the message stands.
    pub(crate) field: Option<String>,
}

impl Problem {
    pub(crate) fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self {
            status,
            message: message.into(),
            field: None,
        }
    }

    pub(crate) fn invalid(field: &str, message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message).about(field)
    }

    pub(crate) fn forbidden(message: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, message)
    }

    pub(crate) fn not_found(message: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, message)
    }

    pub(crate) fn unavailable(message: impl Into<String>) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, message)
    }

    pub(crate) fn internal(message: impl Into<String>) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, message)
    }

    /// Names the field, if the input is at fault and the API has named none.
    pub(crate) fn about(mut self, field: &str) -> Self {
        if self.status.is_client_error() && self.status != StatusCode::FORBIDDEN {
            self.field.get_or_insert_with(|| field.to_owned());
        }
        self
    }

    /// The management API's 404 does not say which object is missing.
    pub(crate) fn if_missing(self, message: &str) -> Self {
        if self.status == StatusCode::NOT_FOUND {
            Self::not_found(message)
        } else {
            self
        }
    }

    /// The message with a capital and a full stop. A first word that may be a name keeps its case.
    pub(crate) fn sentence(&self) -> String {
        let mut text = self
            .message
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ");
        let is_word = text
            .split(' ')
            .next()
            .is_some_and(|word| word.bytes().all(|byte| byte.is_ascii_lowercase()));
        if is_word && let Some(first) = text.get_mut(..1) {
            first.make_ascii_uppercase();
        }
        if !text.ends_with(['.', '?']) {
            text.push('.');
        }
        text
    }
}

impl From<ErrorBody> for Problem {
    fn from(error: ErrorBody) -> Self {
        Self {
            status: StatusCode::from_u16(error.code.status())
                .unwrap_or(StatusCode::INTERNAL_SERVER_ERROR),
            message: error.message,
            field: error.field,
        }
    }
}
