//! Group calls of consumers ([`membership`]) and of tools ([`admin`]): requests in, commands to the
//! group's coordinator, replies and codes out.

mod admin;
mod describe;
mod heartbeat;
mod kept;
mod membership;
mod pattern;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use broker_coordinator_machine::{Command, GroupId, GroupKind, Reply};
use kafka_wire::{ErrorCode, Str};

use super::dispatch::Call;
use super::error_code;

/// Has the coordinator carry a command out. A reply of another kind than asked for cannot be.
pub(super) async fn submit<T>(
    call: &Call,
    group: GroupId,
    command: Command,
    expect: impl FnOnce(Reply) -> Option<Result<T, broker_coordinator_machine::Error>>,
) -> Result<T, Failed> {
    let reply = call
        .front
        .groups
        .submit(&group, command)
        .await
        .map_err(|unavailable| Failed::Unavailable(error_code::coordinator(&unavailable)))?;
    match expect(reply) {
        Some(Ok(value)) => Ok(value),
        Some(Err(error)) => Err(Failed::Refused(error)),
        None => Err(Failed::Unavailable(ErrorCode::UnknownServerError)),
    }
}

/// Why a group call came to nothing.
#[derive(Debug)]
pub(super) enum Failed {
    /// The coordinator is elsewhere, loading, or cannot write.
    Unavailable(ErrorCode),
    /// The group said no.
    Refused(broker_coordinator_machine::Error),
}

impl Failed {
    pub(super) fn code(&self) -> ErrorCode {
        match self {
            Self::Unavailable(code) => *code,
            Self::Refused(error) => error_code::group(error),
        }
    }
}

/// An error for a response that has a message.
pub(super) struct Refusal {
    pub(super) code: ErrorCode,
    pub(super) message: Option<Str>,
}

impl Refusal {
    fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        let message = Some(Str::from(message.into()));
        Self { code, message }
    }
}

impl From<Failed> for Refusal {
    fn from(failed: Failed) -> Self {
        match &failed {
            Failed::Refused(error) => Self::new(failed.code(), error.to_string()),
            Failed::Unavailable(code) => Self {
                code: *code,
                message: None,
            },
        }
    }
}

/// Refuses the APIs of a type of group that the feature level or the broker's config does not allow.
fn refuse_unless_enabled(call: &Call, kind: GroupKind) -> Result<(), Refusal> {
    let image = call.front.metadata.image();
    let is_share = kind == GroupKind::Share;
    let has_level = if is_share {
        image.has_share_groups()
    } else {
        image.has_consumer_groups()
    };
    let protocols = call
        .front
        .config
        .setting("group.coordinator.rebalance.protocols");
    let is_listed = |list: &str| {
        list.split(',')
            .any(|name| name.trim().eq_ignore_ascii_case("consumer"))
    };
    let message = if !has_level {
        format!(
            "Groups of type {} need a higher feature level. Upgrade all brokers and raise the level.",
            kind.name()
        )
    } else if !is_share && !protocols.is_none_or(is_listed) {
        "The broker's group.coordinator.rebalance.protocols does not list consumer.".to_owned()
    } else {
        return Ok(());
    };
    Err(Refusal::new(ErrorCode::UnsupportedVersion, message))
}

/// The client's address as Kafka shows it.
fn client_host(call: &Call) -> Arc<str> {
    format!("/{}", call.client.session.permissions.origin.address.ip()).into()
}

/// Text that outlives the request's buffer: groups keep it.
pub(super) fn shared(text: &Str) -> Arc<str> {
    Arc::from(&**text)
}

pub(super) fn shared_option(text: Option<&Str>) -> Option<Arc<str>> {
    text.map(shared)
}

pub(super) fn wire(text: &str) -> Str {
    Str::from(text)
}

pub(super) fn wire_option(text: Option<&Arc<str>>) -> Option<Str> {
    text.map(|text| wire(text))
}
