//! Refusals, with the error codes of Confluent's registry.

use machine::metadata::registry::Refusal;

#[derive(Clone, Debug)]
pub struct Refused {
    /// The first three digits are the HTTP status.
    pub code: u32,
    pub message: String,
}

impl Refused {
    pub fn new(code: u32, message: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
        }
    }

    pub fn invalid_schema(reason: impl std::fmt::Display) -> Self {
        Self::new(42201, format!("Invalid schema: {reason}"))
    }

    pub fn not_permitted(message: impl Into<String>) -> Self {
        Self::new(42205, message)
    }

    pub fn timed_out() -> Self {
        Self::new(
            50002,
            "The operation timed out, and may still take effect; try again",
        )
    }
}

impl From<Refusal> for Refused {
    fn from(refusal: Refusal) -> Self {
        let code = match refusal {
            Refusal::UnknownSubject(_) => 40401,
            Refusal::UnknownVersion(_) => 40402,
            Refusal::SubjectIsDeleted(_) => 40404,
            Refusal::SubjectIsLive(_) => 40405,
            Refusal::VersionIsDeleted(..) => 40406,
            Refusal::VersionIsLive(..) => 40407,
            Refusal::UnknownReference(..) | Refusal::NotNextVersion(_) => {
                return Self::invalid_schema(refusal);
            }
            Refusal::ReadOnly(_)
            | Refusal::NotImporting(_)
            | Refusal::Importing(_)
            | Refusal::IdIsTaken(_)
            | Refusal::VersionIsTaken(..)
            | Refusal::NotEmpty
            | Refusal::NumbersUsedUp => 42205,
            Refusal::Referenced(..) => 42206,
            Refusal::Stale => 50002,
        };
        Self::new(code, refusal.to_string())
    }
}
