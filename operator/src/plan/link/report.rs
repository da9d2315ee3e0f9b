//! The status of a `Link` that follows from the brokers' answer.

use api::admin::{self, LinkFinding, LinkState};
use crds::condition::{Summary, shortened};
use crds::link::{Action, CutOver, Finding, LinkSpec, LinkStatus, Members, Outcome, State};

use super::cut_over::{self, Due};
use crate::declared::Cause;

const FINDINGS_MAX: usize = 20;
/// A finding may quote the source.
const TEXT_BYTES_MAX: usize = 1024;

/// Sets the fields that the brokers tell.
pub(crate) fn observe(status: &mut LinkStatus, seen: &admin::LinkStatus) {
    let count = |state: Option<LinkState>| {
        let members = seen.members.iter();
        let counted = members.filter(|member| state.is_none_or(|state| member.state == state));
        i32::try_from(counted.count()).unwrap_or(i32::MAX)
    };
    let total = u128::from(seen.copied) + u128::from(seen.remaining);
    let percent = (u128::from(seen.copied) * 100).checked_div(total);
    let problems = seen.members.iter().filter_map(|of| of.problem.as_ref());
    status.state = state(seen.state);
    status.source_id.clone_from(&seen.source_id);
    status.lag_seconds = seen.lag_seconds.map(crate::status::whole_seconds);
    status.copied = i64::try_from(seen.copied).ok();
    status.remaining = i64::try_from(seen.remaining).ok();
    status.percent = percent.and_then(|percent| i32::try_from(percent).ok());
    status.members = Some(Members {
        total: count(None),
        stopped: count(Some(LinkState::Stopped)),
        promoted: count(Some(LinkState::Promoted)),
    });
    status.findings = findings(problems.chain(&seen.findings.first));
}

/// The blocking ones come first.
pub fn findings<'a>(all: impl IntoIterator<Item = &'a LinkFinding>) -> Vec<Finding> {
    let mut all: Vec<_> = all.into_iter().collect();
    all.sort_by_key(|finding| !finding.is_blocking);
    let shown = |finding: &LinkFinding| Finding {
        reason: finding.reason.clone(),
        subject: shortened(&finding.subject, TEXT_BYTES_MAX),
        message: shortened(&finding.message, TEXT_BYTES_MAX),
        blocking: finding.is_blocking,
    };
    all.into_iter().take(FINDINGS_MAX).map(shown).collect()
}

fn state(seen: LinkState) -> Option<State> {
    Some(match seen {
        LinkState::Copying => State::Copying,
        LinkState::Following => State::Following,
        LinkState::Paused => State::Paused,
        LinkState::NeedsCredentials => State::NeedsCredentials,
        LinkState::Unreachable => State::Unreachable,
        LinkState::Stopped => State::Stopped,
        LinkState::Promoting => State::Promoting,
        LinkState::Promoted => State::Promoted,
        LinkState::Unknown => return None,
    })
}

/// `status` has the observation `seen`, and the last attempt at a cut-over.
pub(crate) fn summary(spec: &LinkSpec, status: &LinkStatus, seen: &admin::LinkStatus) -> Summary {
    let due = cut_over::due(spec, &status.failed_over, seen);
    if let Some(due) = due.as_ref().filter(|due| due.is_possible) {
        return cutting_over(due, status.cut_over.as_ref()).reconciling();
    }
    let message = with_blocker(&seen.message, &status.findings);
    let unmatched = cut_over::unmatched(spec, &status.failed_over, &seen.members);
    let is_partial = status.findings.iter().any(|finding| finding.blocking);
    let waits = |reason| Cause::new(reason, &message).reconciling();
    let ready = |reason| Summary::Ready {
        reason,
        message: seen.message.clone(),
    };
    match (seen.state, unmatched) {
        (LinkState::Unknown, _) => waits("NotObserved"),
        (LinkState::NeedsCredentials, _) => waits("NeedsCredentials"),
        (LinkState::Unreachable, _) => waits("SourceUnreachable"),
        (LinkState::Stopped, _) => Cause::new("CopyingStopped", &message).stalled(),
        (LinkState::Copying, _) => waits("Copying"),
        (LinkState::Promoting, _) => waits("Promoting"),
        (_, Some((field, pattern))) => {
            let message = format!("spec.{field}: nothing in the link matches {pattern}");
            Cause::new("NoMatch", message).stalled()
        }
        (LinkState::Paused, None) if due.is_some() => {
            let message = "spec.promote waits until spec.paused is false";
            Cause::new("PromotionPaused", message).stalled()
        }
        (LinkState::Paused, None) => ready("LinkPaused"),
        (LinkState::Promoted, None) => ready("Promoted"),
        (LinkState::Following, None) if due.is_some() => waits("Copying"),
        (LinkState::Following, None) if is_partial => waits("PartlyCopied"),
        (LinkState::Following, None) => ready("Following"),
    }
}

fn cutting_over(due: &Due, last: Option<&CutOver>) -> Cause {
    if let Some(last) = last.filter(|of| of.action == due.action && of.result == Outcome::Failed) {
        let told = with_blocker(last.message.as_deref().unwrap_or_default(), &last.findings);
        let next = last.next_attempt_at.as_ref().map(|at| at.0.to_string());
        let message = format!(
            "{told} The next attempt is at {}.",
            next.unwrap_or_default()
        );
        return Cause::new("CutOverRefused", message);
    }
    let first = due.names.first().map_or("", String::as_str);
    let names = match due.names.len().saturating_sub(1) {
        0 => first.to_owned(),
        more => format!("{first} and {more} more"),
    };
    match due.action {
        Action::Promote => Cause::new("Promoting", format!("promoting {names}")),
        Action::FailOver => Cause::new("FailingOver", format!("failing over {names}")),
    }
}

pub fn with_blocker(message: &str, findings: &[Finding]) -> String {
    match findings.iter().find(|finding| finding.blocking) {
        Some(of) if of.subject.is_empty() => format!("{message} {}: {}", of.reason, of.message),
        Some(of) => format!("{message} {}, {}: {}", of.reason, of.subject, of.message),
        None => message.to_owned(),
    }
}
