//! `spec.promote` and `spec.failOver`: which members are due, and when an attempt may start.

use std::slice::from_ref;

use api::admin::{self, LinkMember, LinkReport, LinkState, matches_any};
use crds::link::{Action, CutOver, LinkSpec, Outcome};
use k8s_openapi::jiff::Timestamp;

use super::report::findings;
use crate::status::time;

/// Each attempt at a promotion may pause the writes, so the wait doubles from the first to the longest.
const FIRST_WAIT_MS: i64 = 30_000;
const LONGEST_WAIT_MS: i64 = 900_000;

/// Members that the spec wants cut over, and that are not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Due {
    pub action: Action,
    pub names: Vec<String>,
    /// False while an attempt would surely fail.
    pub is_possible: bool,
}

/// The patterns of `spec.failOver` that have acted. A topic that the source creates later must not fail over empty.
pub(crate) fn failed_over(
    spec: &LinkSpec,
    before: &[String],
    members: &[LinkMember],
) -> Vec<String> {
    let has_acted = |pattern: &&String| {
        let mut selected = selected(from_ref(*pattern), members).peekable();
        let is_done = selected.peek().is_some() && selected.all(is_promoted);
        is_done || before.contains(*pattern)
    };
    spec.fail_over.iter().filter(has_acted).cloned().collect()
}

pub fn due(spec: &LinkSpec, acted: &[String], seen: &admin::LinkStatus) -> Option<Due> {
    let mut fail_over = spec.fail_over.clone();
    fail_over.retain(|pattern| !acted.contains(pattern));
    let is_possible = |member: &&LinkMember| match member.state {
        LinkState::Following => true,
        // The promotion of a virtual host drains its queues.
        LinkState::Copying | LinkState::Promoting => spec.rabbitmq.is_some(),
        _ => false,
    };
    let of = |action, patterns: &[String]| {
        let open = selected(patterns, &seen.members).filter(|member| !is_promoted(member));
        let open: Vec<_> = open.collect();
        (!open.is_empty()).then(|| Due {
            action,
            names: open.iter().map(|member| member.name.clone()).collect(),
            is_possible: action == Action::FailOver || open.iter().all(is_possible),
        })
    };
    of(Action::FailOver, &fail_over).or_else(|| of(Action::Promote, &spec.promote))
}

/// A fail-over that came with the resource is from a manifest that is applied again. It waits while the source gives a first copy,
/// because it would make empty mirrors writable.
pub(crate) fn is_early(due: &Due, generation: Option<i64>, state: LinkState) -> bool {
    let is_starting = matches!(state, LinkState::Copying | LinkState::Unknown);
    due.action == Action::FailOver && generation == Some(1) && is_starting
}

/// The field and the first of its patterns that selects no member.
pub fn unmatched<'a>(
    spec: &'a LinkSpec,
    acted: &[String],
    members: &[LinkMember],
) -> Option<(&'static str, &'a String)> {
    let fail_over = spec.fail_over.iter().filter(|of| !acted.contains(of));
    let fail_over = fail_over.map(|pattern| ("failOver", pattern));
    let mut all = fail_over.chain(spec.promote.iter().map(|pattern| ("promote", pattern)));
    all.find(|(_, pattern)| selected(from_ref(*pattern), members).next().is_none())
}

/// The record of a new attempt, if one may start now. `last` does not run any more.
pub(crate) fn begin(
    due: &Due,
    last: Option<&CutOver>,
    generation: i64,
    now: Timestamp,
) -> Option<CutOver> {
    let last = last.filter(|last| last.action == due.action && last.generation == generation);
    let next = last.and_then(|last| last.next_attempt_at.as_ref());
    let failed = last.filter(|last| last.result == Outcome::Failed);
    (due.is_possible && next.is_none_or(|next| next.0 <= now)).then(|| CutOver {
        action: due.action,
        result: Outcome::Running,
        generation,
        attempts: failed.map_or(1, |last| last.attempts.saturating_add(1)),
        next_attempt_at: None,
        message: None,
        findings: Vec::new(),
    })
}

/// `answer` is the brokers' report, or the reason why there is none.
pub(crate) fn end(attempt: CutOver, answer: Result<LinkReport, String>, now: Timestamp) -> CutOver {
    let report = answer.unwrap_or_else(|message| LinkReport {
        message,
        ..LinkReport::default()
    });
    let doublings = attempt.attempts.saturating_sub(1).clamp(0, 8);
    let wait_ms = (FIRST_WAIT_MS << doublings).min(LONGEST_WAIT_MS);
    CutOver {
        result: match report.is_ok {
            true => Outcome::Succeeded,
            false => Outcome::Failed,
        },
        next_attempt_at: time(now.as_millisecond() + wait_ms),
        findings: findings(&report.findings.first),
        message: Some(report.message),
        ..attempt
    }
}

/// The record of an attempt that has ended, once no other will follow. The brokers finish a cut-over without its caller,
/// so their members decide the result. `acted` is the result of [`failed_over`].
pub(crate) fn settled(
    last: &CutOver,
    spec: &LinkSpec,
    acted: &[String],
    members: &[LinkMember],
) -> Option<CutOver> {
    let (patterns, is_done) = match last.action {
        Action::FailOver => (
            &spec.fail_over,
            spec.fail_over.iter().all(|of| acted.contains(of)),
        ),
        Action::Promote => {
            let mut selected = selected(&spec.promote, members).peekable();
            (
                &spec.promote,
                selected.peek().is_some() && selected.all(is_promoted),
            )
        }
    };
    if last.result == Outcome::Running || !(is_done || patterns.is_empty()) {
        return None;
    }
    let mut settled = CutOver {
        next_attempt_at: None,
        ..last.clone()
    };
    if last.result == Outcome::Failed && !patterns.is_empty() {
        settled.result = Outcome::Succeeded;
        settled.message = Some("The brokers have completed it.".to_owned());
        settled.findings.clear();
    }
    Some(settled)
}

fn selected<'a>(
    patterns: &'a [String],
    members: &'a [LinkMember],
) -> impl Iterator<Item = &'a LinkMember> {
    members.iter().filter(|of| matches_any(patterns, &of.name))
}

fn is_promoted(member: &LinkMember) -> bool {
    member.state == LinkState::Promoted
}
