//! What to do to make the brokers hold what a resource asks for: desired spec and observed state in,
//! steps or a refusal out.
//!
//! Pure, so that the operator and local mode plan alike; each has its own way to carry a plan out.
//! A plan is made from a fresh observation each time: carrying out half of one and planning again
//! gives the other half.

use api::admin::ErrorCode;
use api::client;

pub mod backup;
pub mod contract;
pub mod exchange;
pub mod failure;
pub mod group;
pub mod link;
pub mod queue;
pub mod restore;
pub mod schema;
pub mod topic;
pub mod user;

/// Reason of a refusal that ends when the cluster's feature level is raised.
pub(crate) const NEEDS_LEVEL: &str = "NeedsFeatureLevel";

/// The facts of a cluster that plans depend on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Facts {
    /// Brokers, dead ones included: a topic may be created while one restarts.
    pub brokers: usize,
}

/// Why a spec cannot be brought about. Trying again changes nothing; somebody has to change the
/// resource or the cluster.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("spec.{field}: {message}")]
pub struct Refusal {
    /// Path below `spec` of the field that asks for it.
    pub field: &'static str,
    /// CamelCase; the reason of the condition.
    pub reason: &'static str,
    /// Says what is there, what was asked for, and why that cannot be.
    pub message: String,
}

impl Refusal {
    /// `what` is a change that the brokers cannot make yet.
    pub(crate) fn needs_feature_level(field: &'static str, what: &str) -> Self {
        Self {
            field,
            reason: NEEDS_LEVEL,
            message: format!(
                "{what} needs feature level 9: upgrade the brokers, then raise the level"
            ),
        }
    }

    /// Turns the brokers' refusal of a change of `field` into a value.
    ///
    /// # Errors
    /// `error`, if sending the request again may succeed.
    pub(crate) fn by_brokers(
        field: &'static str,
        error: client::Error,
    ) -> Result<Self, client::Error> {
        let reason = match &error {
            error if needs_level(error) => NEEDS_LEVEL,
            error if is_refusal(error) => "Refused",
            _ => return Err(error),
        };
        Ok(Self {
            field,
            reason,
            message: error.to_string(),
        })
    }
}

/// Whether the brokers will give the same answer until the request or the cluster changes.
pub(crate) fn is_refusal(error: &client::Error) -> bool {
    matches!(error.code(), Some(ErrorCode::Invalid | ErrorCode::Conflict))
}

/// The API has no error code for a feature level that is too low.
pub fn needs_level(error: &client::Error) -> bool {
    let signs = [
        "level 9",
        "feature level ",
        "the command needs level ",
        // The answer of brokers that do not know zone rules.
        "Unknown topic config name: millrace.placement.",
    ];
    is_refusal(error) && signs.iter().any(|sign| error.to_string().contains(sign))
}

/// JSON for the brokers: each value keeps its type.
fn json(argument: &crds::argument::Argument) -> serde_json::Value {
    serde_json::json!(argument)
}

/// A property that is fixed once declared, where it is another than asked for.
fn unlike<T: PartialEq + std::fmt::Debug>(what: &str, have: T, want: T) -> Option<String> {
    (have != want).then(|| format!("{what} is {have:?}, wanted {want:?}"))
}

/// Names of the entries in which two argument tables differ, with both values.
fn differences(have: &api::admin::Arguments, want: &api::admin::Arguments) -> Vec<String> {
    let mut keys: Vec<&String> = have.keys().chain(want.keys()).collect();
    keys.sort();
    keys.dedup();
    let shown =
        |v: Option<&serde_json::Value>| v.map_or_else(|| "none".to_owned(), ToString::to_string);
    keys.into_iter()
        .filter(|key| have.get(*key) != want.get(*key))
        .map(|key| {
            format!(
                "{key} is {}, wanted {}",
                shown(have.get(key)),
                shown(want.get(key))
            )
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use api::admin::ErrorBody;

    use super::*;

    #[test]
    fn a_refusal_for_any_feature_level_has_its_own_reason() {
        for (message, reason) in [
            ("this needs feature level 9", NEEDS_LEVEL),
            ("a group can name it from feature level 10 on", NEEDS_LEVEL),
            ("the command needs level 10", NEEDS_LEVEL),
            ("the queue is exclusive", "Refused"),
        ] {
            let body = ErrorBody {
                code: ErrorCode::Conflict,
                message: message.to_owned(),
                field: None,
            };
            let error = client::Error::Refused { status: 409, body };
            assert_eq!(Refusal::by_brokers("type", error).unwrap().reason, reason);
        }
    }
}
