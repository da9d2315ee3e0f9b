//! Which records of its topic a queue lets in: said as bindings say it, to a topic exchange of the key and to a
//! headers exchange of the headers. Where both are given both must match.

use super::{headers, topic};
use crate::metadata::topology::SOURCE_TOPIC;
use crate::queue::InvalidArgument;
use crate::value::{Table, Value};

/// Argument with a pattern for the key, as `eu.#`.
pub const KEY: &str = "x-source-key";
/// Argument with a table of headers, and perhaps `x-match`.
pub const HEADERS: &str = "x-source-headers";

/// As of a binding's key: each word of it is tried on each record.
const PATTERN_BYTES_MAX: usize = 255;

/// The default lets everything in.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Filter {
    key: Option<String>,
    headers: Option<Table>,
}

impl Filter {
    /// What the arguments of a queue ask for.
    ///
    /// # Errors
    /// [`InvalidArgument`] for a value that no binding could have, and for a queue that is fed from no topic.
    pub fn of(arguments: &Table) -> Result<Self, InvalidArgument> {
        let invalid = |name, reason| Err(InvalidArgument { name, reason });
        let key = match arguments.get(KEY) {
            None => None,
            Some(Value::String(key)) if key.len() <= PATTERN_BYTES_MAX => Some(key.clone()),
            Some(_) => {
                return invalid(KEY, "expected a pattern such as eu.#, of 255 bytes at most");
            }
        };
        let headers = match arguments.get(HEADERS) {
            None => None,
            Some(Value::Table(asked)) if headers::has_known_mode(asked) => Some(asked.clone()),
            Some(Value::Table(_)) => {
                return invalid(
                    HEADERS,
                    "expected x-match to be all, any, all-with-x or any-with-x",
                );
            }
            Some(_) => return invalid(HEADERS, "expected a table"),
        };
        if is_asked(arguments) && !arguments.contains_key(SOURCE_TOPIC) {
            let name = if key.is_some() { KEY } else { HEADERS };
            return invalid(name, "it filters a topic; name one with x-source-topic");
        }
        Ok(Self { key, headers })
    }

    /// Whether a message comes in. Its `headers` are asked for only where they decide.
    pub fn admits(&self, key: &str, headers: impl FnOnce() -> Table) -> bool {
        let (pattern, asked) = (self.key.as_deref(), self.headers.as_ref());
        pattern.is_none_or(|pattern| topic::matches(pattern, key))
            && asked.is_none_or(|asked| headers::matches(asked, &headers()))
    }
}

/// Whether a queue with these arguments wants to filter, rightly or not.
pub fn is_asked(arguments: &Table) -> bool {
    arguments.contains_key(KEY) || arguments.contains_key(HEADERS)
}

#[cfg(test)]
mod tests;
