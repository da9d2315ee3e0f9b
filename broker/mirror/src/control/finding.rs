//! Builds findings and reports. Their texts may quote names from the source.

use api::admin::{LinkFinding, LinkReport, Named};

/// Findings that one report spells out.
const REPORTED_MAX: usize = 1_000;
const TEXT_CHARS_MAX: usize = 1_000;

pub(super) fn warning(reason: &str, subject: &str, message: impl AsRef<str>) -> LinkFinding {
    LinkFinding {
        reason: reason.to_owned(),
        subject: printable(subject),
        message: printable(message.as_ref()),
        is_blocking: false,
    }
}

pub(super) fn blocker(reason: &str, subject: &str, message: impl AsRef<str>) -> LinkFinding {
    blocking(warning(reason, subject, message))
}

pub(super) fn blocking(finding: LinkFinding) -> LinkFinding {
    LinkFinding {
        is_blocking: true,
        ..finding
    }
}

pub(super) fn blocks(findings: &[LinkFinding]) -> bool {
    findings.iter().any(|finding| finding.is_blocking)
}

pub(super) fn printable(text: &str) -> String {
    let shown = |c: char| if c.is_control() { '?' } else { c };
    text.chars().take(TEXT_CHARS_MAX).map(shown).collect()
}

/// Blocking findings come first, and each is listed once.
pub(super) fn named(mut findings: Vec<LinkFinding>, listed_max: usize) -> Named<LinkFinding> {
    findings.sort_by(|a, b| {
        let key = |of: &LinkFinding| !of.is_blocking;
        (key(a), &a.reason, &a.subject, &a.message).cmp(&(
            key(b),
            &b.reason,
            &b.subject,
            &b.message,
        ))
    });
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
pub(super) fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Such as `a, b and 3 more`.
pub(super) fn listed<T: std::fmt::Display>(names: impl IntoIterator<Item = T>) -> String {
    let mut listed = Named::default();
    names.into_iter().for_each(|name| listed.add(|| name));
    listed.to_string()
}
