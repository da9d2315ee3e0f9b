//! Builds findings and reports. Their texts may quote names from the source.

use std::fmt::Display;

use api::admin::{LinkFinding, LinkReport, Named};

use crate::Reason;

/// Findings that one report spells out.
const REPORTED_MAX: usize = 1_000;
const TEXT_CHARS_MAX: usize = 1_000;

pub fn warning(reason: Reason, subject: &str, message: impl AsRef<str>) -> LinkFinding {
    LinkFinding {
        reason: reason.name().to_owned(),
        subject: printable(subject),
        message: printable(message.as_ref()),
        is_blocking: false,
    }
}

pub fn blocker(reason: Reason, subject: &str, message: impl AsRef<str>) -> LinkFinding {
    blocking(warning(reason, subject, message))
}

pub fn blocking(finding: LinkFinding) -> LinkFinding {
    LinkFinding {
        is_blocking: true,
        ..finding
    }
}

pub fn blocks(findings: &[LinkFinding]) -> bool {
    findings.iter().any(|finding| finding.is_blocking)
}

pub fn printable(text: &str) -> String {
    let shown = |c: char| if c.is_control() { '?' } else { c };
    text.chars().take(TEXT_CHARS_MAX).map(shown).collect()
}

/// Blocking findings come first, and each is listed once.
pub fn named(mut findings: Vec<LinkFinding>, listed_max: usize) -> Named<LinkFinding> {
    fn key(finding: &LinkFinding) -> (bool, &str, &str, &str) {
        (
            !finding.is_blocking,
            &finding.reason,
            &finding.subject,
            &finding.message,
        )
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
pub fn report(
    members: Vec<String>,
    findings: Vec<LinkFinding>,
    done: &str,
    refused: &str,
) -> LinkReport {
    let is_ok = !blocks(&findings);
    LinkReport {
        is_ok,
        message: if is_ok { done } else { refused }.to_owned(),
        source: None,
        members,
        findings: named(findings, REPORTED_MAX),
    }
}

/// Such as `1 topic` or `3 topics`.
pub fn counted<N: Display + PartialEq + From<u8>>(count: N, noun: &str) -> String {
    let plural = if count == N::from(1) { "" } else { "s" };
    format!("{count} {noun}{plural}")
}

/// Such as `a, b and 3 more`.
pub fn listed<T: Display>(names: impl IntoIterator<Item = T>) -> String {
    let mut listed = Named::default();
    names.into_iter().for_each(|name| listed.add(|| name));
    listed.to_string()
}
