//! Builds the findings and reports of links from RabbitMQ. Each message becomes a sentence.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;

use api::admin::{LinkFinding, LinkReport, pattern_advice, unmatched_patterns};
use broker_link::{Reason, finding};

use crate::question::QueueName;
pub(super) use finding::{blocks, counted, named, printable};

pub(super) type Vhosts = BTreeSet<Arc<str>>;

/// A finding with its virtual host. One about a user has none.
pub(super) type Found = (Option<Arc<str>>, LinkFinding);

pub(super) fn warning(reason: Reason, subject: &str, message: impl AsRef<str>) -> LinkFinding {
    finding::warning(reason, subject, sentence(message.as_ref()))
}

pub(super) fn blocker(reason: Reason, subject: &str, message: impl AsRef<str>) -> LinkFinding {
    finding::blocking(warning(reason, subject, message))
}

pub(super) fn unavailable(why: impl Display) -> LinkFinding {
    blocker(Reason::SourceUnavailable, "source", why.to_string())
}

/// A warning for each pattern that matches none of the source's `vhosts`.
pub(super) fn unmatched(patterns: &[String], vhosts: &Vhosts) -> Vec<LinkFinding> {
    let unmatched = unmatched_patterns(patterns, vhosts.iter().map(|vhost| &**vhost));
    let finding = |pattern: &str| {
        let advice = pattern_advice(pattern).unwrap_or_default();
        let message = format!("no virtual host of the source matches '{pattern}'. {advice}");
        warning(Reason::NoVhost, pattern, message.trim_end())
    };
    unmatched.into_iter().map(finding).collect()
}

/// Gives a text a capital and a full stop. The name of a field or a key at its start stays as it is.
pub(super) fn sentence(text: &str) -> String {
    let mut text = printable(text.trim_end_matches('.')) + ".";
    let is_word = |first: &str| first.chars().all(char::is_alphabetic);
    if text.split(' ').next().is_some_and(is_word)
        && let Some(first) = text.get_mut(..1)
    {
        first.make_ascii_uppercase();
    }
    text
}

/// The subject of a finding about a queue.
pub(super) fn subject((vhost, queue): &QueueName) -> String {
    format!("queue '{queue}' in '{vhost}'")
}

/// `done` is the message without a blocking finding, and `refused` the one with it.
pub(super) fn report(
    vhosts: &Vhosts,
    findings: Vec<LinkFinding>,
    done: &str,
    refused: &str,
) -> LinkReport {
    let members = vhosts.iter().map(|vhost| printable(vhost)).collect();
    finding::report(members, findings, &sentence(done), &sentence(refused))
}

pub(super) fn counted_vhosts(vhosts: &Vhosts) -> String {
    counted(vhosts.len() as u64, "virtual host")
}
