//! Subscriptions by regular expression (KIP-848). A pattern has RE2's syntax and must match the whole name of a topic.

use std::collections::BTreeSet;
use std::sync::Arc;

use broker_coordinator_machine::{Command, GroupId, PatternTopics};
use machine::access::acl::{Operation, ResourceType};

use crate::dispatch::Call;
use crate::pattern::compile;

/// The reason why the pattern is refused, if it is.
pub(super) async fn problem(pattern: Arc<str>) -> Option<String> {
    let checked = tokio::task::spawn_blocking(move || compile(&pattern, false).err()).await;
    let error = checked.ok()??.to_string();
    // The lines before the last one repeat the pattern.
    let reason = error.lines().last().unwrap_or_default();
    let reason = reason.strip_prefix("error: ").unwrap_or(reason);
    Some(format!(
        "The subscription's regular expression is invalid: {reason}"
    ))
}

/// Tells the group which topics match, out of those that the client may describe. After a failure the group asks again.
pub(super) async fn resolve(call: &Call, group: &GroupId, pattern: Arc<str>) {
    let rights = call.rights();
    let search = move || {
        let regex = compile(&pattern, false).ok()?;
        let names = rights.image.topic_names.keys();
        let topics: BTreeSet<_> = names
            .filter(|name| regex.is_match(name.as_bytes()))
            .filter(|name| rights.has(Operation::Describe, ResourceType::Topic, name))
            .cloned()
            .collect();
        let version = rights.image.index;
        Some(PatternTopics {
            pattern,
            topics,
            version,
        })
    };
    if let Ok(Some(found)) = tokio::task::spawn_blocking(search).await {
        let submitted = call
            .front
            .groups
            .submit(group, Command::PatternTopics(found));
        if let Err(error) = submitted.await {
            tracing::debug!(%group, %error, "the topics of a regular expression were not stored");
        }
    }
}
