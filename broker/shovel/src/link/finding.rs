//! Builds findings and reports. Their texts may quote names from the source.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;

use api::admin::{LinkFinding, LinkReport, Named, pattern_advice, unmatched_patterns};

use crate::question::QueueName;

pub(super) const NEEDS_CREDENTIALS: &str = "NeedsCredentials";
pub(super) const OTHER_CLUSTER: &str = "OtherCluster";

/// Findings that one report spells out.
const REPORTED_MAX: usize = 1_000;
const TEXT_CHARS_MAX: usize = 1_000;

pub(super) type Vhosts = BTreeSet<Arc<str>>;

/// A finding with its virtual host. One about a user has none.
pub(super) type Found = (Option<Arc<str>>, LinkFinding);

pub(super) fn warning(reason: &str, subject: &str, message: impl AsRef<str>) -> LinkFinding {
    LinkFinding {
        reason: reason.to_owned(),
        subject: printable(subject),
        message: sentence(message.as_ref()),
        is_blocking: false,
    }
}

pub(super) fn blocker(reason: &str, subject: &str, message: impl AsRef<str>) -> LinkFinding {
    LinkFinding {
        is_blocking: true,
        ..warning(reason, subject, message)
    }
}

pub(super) fn unavailable(why: impl Display) -> LinkFinding {
    blocker("SourceUnavailable", "source", why.to_string())
}

/// A warning for each pattern that matches none of the source's `vhosts`.
pub(super) fn unmatched(patterns: &[String], vhosts: &Vhosts) -> Vec<LinkFinding> {
    let unmatched = unmatched_patterns(patterns, vhosts.iter().map(|vhost| &**vhost));
    let finding = |pattern: &str| {
        let advice = pattern_advice(pattern).unwrap_or_default();
        let message = format!("no virtual host of the source matches '{pattern}'. {advice}");
        warning("NoVhost", pattern, message.trim_end())
    };
    unmatched.into_iter().map(finding).collect()
}

pub(super) fn blocks(findings: &[LinkFinding]) -> bool {
    findings.iter().any(|finding| finding.is_blocking)
}

pub(super) fn printable(text: &str) -> String {
    let shown = |c: char| if c.is_control() { '?' } else { c };
    text.chars().take(TEXT_CHARS_MAX).map(shown).collect()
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

/// Blocking findings come first, and each is listed once.
pub(super) fn named(mut findings: Vec<LinkFinding>, listed_max: usize) -> Named<LinkFinding> {
    fn key(of: &LinkFinding) -> (bool, &str, &str, &str) {
        (!of.is_blocking, &of.reason, &of.subject, &of.message)
    }
    findings.sort_by(|a, b| key(a).cmp(&key(b)));
    findings.dedup();
    let count = findings.len();
    findings.truncate(listed_max);
    Named {
        count,
        first: findings,
    }
}

/// `done` is the message without a blocking finding, and `refused` the one with it.
pub(super) fn report(
    vhosts: &Vhosts,
    findings: Vec<LinkFinding>,
    done: &str,
    refused: &str,
) -> LinkReport {
    let is_ok = !blocks(&findings);
    LinkReport {
        is_ok,
        message: sentence(if is_ok { done } else { refused }),
        source: None,
        members: vhosts.iter().map(|vhost| printable(vhost)).collect(),
        findings: named(findings, REPORTED_MAX),
    }
}

/// Such as `1 queue` or `3 queues`.
pub(super) fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

pub(super) fn counted_vhosts(vhosts: &Vhosts) -> String {
    counted(vhosts.len() as u64, "virtual host")
}
