//! Where in the log a consumer begins (its argument `x-stream-offset`), or a queue that is fed from it.

use machine::age::age_ms;
use machine::metadata::topology::equivalence::text_of;
use machine::value::{Table, Value};

/// The name of the argument, and of the header that tells where a message lies.
pub const STREAM_OFFSET: &str = "x-stream-offset";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Start {
    First,
    /// With the batch that was written last.
    Last,
    /// With what is written from now on.
    #[default]
    Next,
    /// Nearer than that if it is not there.
    Offset(i64),
    /// Milliseconds since 1970: with the first message of that time or later.
    Time(i64),
}

#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[error(
    "invalid arg '{name}': '{}' is none of first, last, next, an offset, a timestamp or an interval as 1h",
    text_of(.value)
)]
pub struct InvalidStart {
    name: &'static str,
    value: Value,
}

impl Start {
    /// What the argument `name` says.
    ///
    /// # Errors
    /// [`InvalidStart`].
    pub fn of(arguments: &Table, name: &'static str, now_ms: i64) -> Result<Self, InvalidStart> {
        let start = match arguments.get(name) {
            None => Some(Self::default()),
            Some(Value::Int(offset)) => Some(Self::Offset(*offset)),
            Some(Value::Timestamp(seconds)) => {
                let seconds = i64::try_from(*seconds).unwrap_or(i64::MAX);
                Some(Self::Time(seconds.saturating_mul(1_000)))
            }
            Some(Value::String(text)) => match text.as_str() {
                "first" => Some(Self::First),
                "last" => Some(Self::Last),
                "next" => Some(Self::Next),
                interval => age_ms(interval).map(|age| Self::Time(now_ms.saturating_sub(age))),
            },
            Some(_) => None,
        };
        start.ok_or_else(|| InvalidStart {
            name,
            value: arguments.get(name).cloned().unwrap_or(Value::Void),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_consumer_begins_where_its_argument_says() {
        let of = |value: Value| {
            let arguments = Table::from([(STREAM_OFFSET.to_owned(), value)]);
            Start::of(&arguments, STREAM_OFFSET, 7_200_000)
        };
        let text = |text: &str| Value::String(text.to_owned());
        let none = Start::of(&Table::new(), STREAM_OFFSET, 0);
        assert_eq!(none, Ok(Start::Next));
        assert_eq!(of(text("first")), Ok(Start::First));
        assert_eq!(of(text("last")), Ok(Start::Last));
        assert_eq!(of(Value::Int(5)), Ok(Start::Offset(5)));
        assert_eq!(of(Value::Timestamp(9)), Ok(Start::Time(9_000)));
        assert_eq!(of(text("1h")), Ok(Start::Time(3_600_000)));
        for wrong in ["", "1", "h", "0s", "-1h", "1w", "99999999999999999Y"] {
            assert!(of(text(wrong)).is_err(), "{wrong}");
        }
        assert!(of(Value::Bool(true)).is_err());
    }
}
