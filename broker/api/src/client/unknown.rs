//! Recognizes a request that is newer than the broker. Released brokers have no error code for that, only these texts.

use super::Error;
use crate::admin::ErrorCode;

/// The message for a route that a broker lacks. Released brokers send it, so it cannot change.
pub const NO_SUCH_PATH: &str = "no such path in the admin API";

/// The part of a request that a broker does not know.
#[derive(Debug, PartialEq, Eq)]
pub enum Unknown<'a> {
    Route,
    /// A field or a value of the body.
    Name(&'a str),
}

impl Error {
    #[must_use]
    pub fn unknown_part(&self) -> Option<Unknown<'_>> {
        let Self::Refused { body, .. } = self else {
            return None;
        };
        let message = body.message.as_str();
        match body.code {
            ErrorCode::NotFound => (message == NO_SUCH_PATH).then_some(Unknown::Route),
            ErrorCode::Invalid if message.starts_with("Failed to deserialize the JSON body") => {
                let mut signs = ["unknown field `", "unknown variant `"].into_iter();
                let (name, _) =
                    signs.find_map(|sign| message.split_once(sign)?.1.split_once('`'))?;
                Some(Unknown::Name(name))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::ErrorBody;

    #[test]
    fn the_name_of_an_object_is_not_taken_for_a_sign_of_an_older_broker() {
        let field = "Failed to deserialize the JSON body into the target type: ids: unknown field `ids`, expected `at`";
        let group = format!("no group '{NO_SUCH_PATH}'");
        for (code, message, expected) in [
            (ErrorCode::NotFound, NO_SUCH_PATH, Some(Unknown::Route)),
            (ErrorCode::NotFound, &group, None),
            (ErrorCode::Invalid, field, Some(Unknown::Name("ids"))),
            (ErrorCode::Invalid, &format!("'{field}' is no name"), None),
        ] {
            let (status, message) = (code.status(), message.to_owned());
            let body = ErrorBody {
                code,
                message,
                field: None,
            };
            assert_eq!(Error::Refused { status, body }.unknown_part(), expected);
        }
    }
}
