//! The errors of this crate, in the form of the admin API.

use api::admin::{ErrorBody, ErrorCode};

pub(crate) fn new(code: ErrorCode, message: impl Into<String>) -> ErrorBody {
    ErrorBody {
        code,
        message: message.into(),
        field: None,
    }
}

pub(crate) fn invalid(field: &str, message: impl Into<String>) -> ErrorBody {
    ErrorBody {
        field: Some(field.to_owned()),
        ..new(ErrorCode::Invalid, message)
    }
}

pub(crate) fn not_found(noun: &str, name: &str) -> ErrorBody {
    new(ErrorCode::NotFound, format!("no {noun} '{name}'"))
}

pub(crate) fn unavailable(message: impl Into<String>) -> ErrorBody {
    new(ErrorCode::Unavailable, message)
}

pub(crate) fn busy() -> ErrorBody {
    unavailable("the broker is busy with other searches; try again")
}
