//! The reason why a record or a message fails a check.

use std::borrow::Cow;
use std::fmt;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// One of the documented reasons, such as `unknown-schema-id`. It holds no text of the client.
    pub reason: Cow<'static, str>,
    pub detail: String,
}

pub(crate) const UNFRAMED: &str = "unframed";
pub(crate) const UNKNOWN_ID: &str = "unknown-schema-id";
pub(crate) const WRONG_SUBJECT: &str = "wrong-subject";
pub(crate) const INVALID_PAYLOAD: &str = "invalid-payload";
pub(crate) const UNKNOWN_VERSION: &str = "unknown-schema-version";
pub(crate) const MALFORMED: &str = "malformed-envelope";
/// The start of the detail of a fault in a record's key.
pub(crate) const IN_KEY: &str = "in the key: ";

impl Fault {
    #[cold]
    pub(crate) fn new(reason: impl Into<Cow<'static, str>>, detail: impl Into<String>) -> Self {
        Self {
            reason: reason.into(),
            detail: detail.into(),
        }
    }

    pub fn is_in_key(&self) -> bool {
        self.detail.starts_with(IN_KEY)
    }

    /// Whether a broker with newer metadata could judge otherwise.
    pub fn may_be_stale(&self) -> bool {
        [UNKNOWN_ID, WRONG_SUBJECT, UNKNOWN_VERSION].contains(&&*self.reason)
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.reason, api::escape::line(&self.detail))
    }
}
