//! Subscriptions by regular expression (KIP-848). A pattern has RE2's syntax and must match the whole name of a topic.

use std::collections::BTreeSet;
use std::sync::Arc;

use broker_coordinator_machine::{Command, GroupId, PatternTopics};
use machine::access::acl::{Operation, ResourceType};
use regex::bytes::{Regex, RegexBuilder};

use crate::dispatch::Call;

/// Memory of one compiled pattern.
const COMPILED_BYTES_MAX: usize = 1 << 20;

/// The reason why the pattern is refused, if it is.
pub(super) async fn problem(pattern: Arc<str>) -> Option<String> {
    let checked = tokio::task::spawn_blocking(move || compile(&pattern).err()).await;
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
        let regex = compile(&pattern).ok()?;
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

fn compile(pattern: &str) -> Result<Regex, regex::Error> {
    let build = |text: &str| {
        let mut builder = RegexBuilder::new(text);
        builder.size_limit(COMPILED_BYTES_MAX);
        // Topic names are ASCII, and ASCII classes are far smaller. Only classes such as `\pL` need Unicode.
        let ascii = builder.unicode(false).build();
        ascii.or_else(|_| builder.unicode(true).build())
    };
    let pattern = unquoted(pattern);
    // Alone first: the parentheses below would make `a)(b` valid.
    build(&pattern)?;
    build(&format!("^(?:{pattern})$"))
}

/// Replaces RE2's `\Q…\E`, which Java's `Pattern.quote` produces, by escaped text.
fn unquoted(mut pattern: &str) -> String {
    let mut result = String::with_capacity(pattern.len());
    while let Some((before, after)) = pattern.split_once('\\') {
        result.push_str(before);
        if let Some(quoted) = after.strip_prefix('Q') {
            let (literal, rest) = quoted.split_once("\\E").unwrap_or((quoted, ""));
            result.push_str(&regex::escape(literal));
            pattern = rest;
        } else {
            let mut chars = after.chars();
            result.push('\\');
            result.extend(chars.next());
            pattern = chars.as_str();
        }
    }
    result + pattern
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_matches_whole_names() {
        for (pattern, name, matches) in [
            ("orders", "orders", true),
            ("orders", "orders-v2", false),
            ("a|orders", "my-orders", false),
            (r"orders-\d+", "orders-12", true),
            (r"\Qa.b\E.*", "a.b-1", true),
            (r"\Qa.b", "axb", false),
            (r"a\\Q", "a", false),
            (r"(?i)\pL+", "Orders", true),
            (r"\w{249}", "orders", false),
        ] {
            let regex = compile(pattern).unwrap();
            assert_eq!(regex.is_match(name.as_bytes()), matches, "{pattern} {name}");
        }
    }

    #[test]
    fn bad_syntax_and_huge_programs_are_refused() {
        for pattern in ["[", "a)(b", "(?=a)", r"(a)\1", "\\", "((a{999}){999}){999}"] {
            assert!(compile(pattern).is_err(), "{pattern}");
        }
    }
}
