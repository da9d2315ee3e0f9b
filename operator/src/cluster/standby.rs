//! `spec.takeOver` of a standby, and `spec.handOver` of its primary. The brokers take each order any number of times.

use api::admin::{self, Handover, HandoverPhase};
use crds::broker_cluster::{HANDED_OVER, RestorePhase, STANDBY, TakeOver};
use crds::condition::{Finding, Summary};
use kube::ResourceExt;

use super::pass::Pass;
use super::view::View;
use crate::declared::Cause;
use crate::desk::Note;
use crate::error::{Doing, Error};
use crate::plan::is_refusal;

/// Runs after the restore's report, and replaces the state of a cluster that is not meant to serve.
pub(super) async fn step(pass: &mut Pass<'_>, view: &View) {
    report(pass, view);
    let ordered = take_over(pass, view).await;
    pass.attempt(ordered);
    let ordered = hand_over(pass, view).await;
    let answer = pass.attempt(ordered).flatten();
    match answer.as_ref().or(view.handover.as_ref()) {
        Some(seen) => report_handover(pass, seen),
        None => keep_handover(pass),
    }
}

fn report(pass: &mut Pass<'_>, view: &View) {
    let restore = pass.object.spec.restore.as_ref();
    if restore.is_none_or(|of| of.follow != Some(true)) {
        return;
    }
    let phase = pass.status.restore.as_ref().map(|of| of.phase);
    let problem = view.restore.as_ref().map(|of| of.problem.as_deref());
    let (holds, cause) = standby(phase, problem);
    pass.findings.push(cause.finding(STANDBY, holds));
    if phase == Some(RestorePhase::Following) {
        let Cause { reason, message } = cause;
        pass.state = Some(match problem {
            Some(None) => Summary::Ready { reason, message },
            _ => Summary::Reconciling { reason, message },
        });
    }
}

/// `problem` is absent if no broker has answered.
fn standby(phase: Option<RestorePhase>, problem: Option<Option<&str>>) -> (Option<bool>, Cause) {
    let (holds, reason, message) = match (phase, problem) {
        (Some(RestorePhase::Held | RestorePhase::Finished), _) => (
            Some(false),
            "TookOver",
            "the cluster serves, and follows no more".to_owned(),
        ),
        (None, _) | (_, None) => (
            None,
            "NotObserved",
            "no broker tells of the standby".to_owned(),
        ),
        (Some(RestorePhase::Following), Some(None)) => (
            Some(true),
            "Following",
            "the cluster is a standby, and serves no client; status.restore has its lag".to_owned(),
        ),
        (Some(RestorePhase::Following), Some(Some(problem))) => (
            Some(true),
            "NotFollowing",
            format!("the standby falls behind; {problem}"),
        ),
        (Some(_), Some(_)) => (
            Some(false),
            "NotRestored",
            "the cluster has no point of its primary; see the condition Restored".to_owned(),
        ),
    };
    (holds, Cause::new(reason, message))
}

async fn take_over(pass: &mut Pass<'_>, view: &View) -> Result<(), Error> {
    let phase = view.restore.as_ref().map(|of| of.phase);
    let is_due = phase == Some(admin::RestorePhase::Following) && !pass.is_paused();
    let Some(order) = pass.object.spec.take_over.filter(|_| is_due) else {
        return Ok(());
    };
    let namespace = pass.object.namespace().unwrap_or_default();
    let brokers = pass.desk.directory.admin(&namespace, &view.name)?;
    let answer = match order {
        TakeOver::Promote => Box::pin(brokers.promote_standby()).await,
        TakeOver::FailOver => Box::pin(brokers.fail_over_standby()).await,
    };
    let cause = match answer {
        Err(error) if is_refusal(&error) && order == TakeOver::Promote => Cause::new(
            "AwaitingHandover",
            format!("set spec.handOver of the primary to true; {error}"),
        ),
        answer => {
            let problem = answer.doing("take over")?.problem;
            let problem = problem.map(|problem| format!("; {problem}"));
            let message = format!("the standby takes over{}", problem.unwrap_or_default());
            Cause::new("TakingOver", message)
        }
    };
    pass.more = true;
    pass.state = Some(cause.reconciling());
    Ok(())
}

/// Returns the brokers' answer, if they got an order.
async fn hand_over(pass: &mut Pass<'_>, view: &View) -> Result<Option<Handover>, Error> {
    let is_standby = super::restore::is_under_way(&pass.status);
    let wanted = pass.object.spec.hand_over;
    let Some(wanted) = wanted.filter(|_| !pass.is_paused() && !is_standby) else {
        return Ok(None);
    };
    let is_closed = match view.handover.as_ref().map(|of| of.phase) {
        Some(HandoverPhase::Closing | HandoverPhase::Final) => true,
        Some(HandoverPhase::None | HandoverPhase::Reopening) => false,
        Some(HandoverPhase::Unknown) | None => {
            if wanted {
                pass.working("HandingOver", "no broker tells of the handover");
            }
            return Ok(None);
        }
    };
    if wanted == is_closed {
        return Ok(None);
    }
    let namespace = pass.object.namespace().unwrap_or_default();
    let brokers = pass.desk.directory.admin(&namespace, &view.name)?;
    let answer = match wanted {
        true => Box::pin(brokers.hand_over()).await,
        false => Box::pin(brokers.cancel_handover()).await,
    };
    let answer = match answer {
        Err(error) if is_refusal(&error) => {
            let (reason, message) = ("HandoverRefused", format!("spec.handOver: {error}"));
            return Err(Error::Stalled { reason, message });
        }
        answer => answer.doing("change the handover")?,
    };
    pass.took(Note::normal("Handover", &answer.message)).await;
    Ok(Some(answer))
}

fn report_handover(pass: &mut Pass<'_>, seen: &Handover) {
    let (reason, message) = match seen.phase {
        HandoverPhase::None | HandoverPhase::Unknown => return,
        HandoverPhase::Closing => ("HandingOver", "the cluster closes to its clients"),
        HandoverPhase::Reopening => ("Reopening", "the cluster opens to its clients again"),
        HandoverPhase::Final => (
            HANDED_OVER,
            "the cluster serves no client, and the store has its last point",
        ),
    };
    let problem = seen.problem.as_ref().map(|problem| format!("; {problem}"));
    let cause = Cause::new(reason, format!("{message}{}", problem.unwrap_or_default()));
    let is_final = seen.phase == HandoverPhase::Final;
    pass.findings
        .push(cause.finding(HANDED_OVER, Some(is_final)));
    pass.more |= !is_final;
    let Cause { reason, message } = cause;
    pass.state = Some(match is_final {
        true => Summary::Stopped { reason, message },
        false => Summary::Reconciling { reason, message },
    });
}

/// The resources of the cluster go on waiting while no broker answers.
fn keep_handover(pass: &mut Pass<'_>) {
    let unknown = |_| Finding {
        kind: HANDED_OVER,
        holds: None,
        reason: "NotObserved".to_owned(),
        message: "no broker tells of the handover".to_owned(),
    };
    let has_backup = pass.object.spec.backup.is_some();
    let kept = pass.condition(HANDED_OVER).map(unknown);
    pass.findings.extend(kept.filter(|_| has_backup));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_counts_as_a_standby_only_while_a_broker_says_so() {
        use RestorePhase::{Copying, Following, Held};
        for (phase, problem, holds, reason) in [
            (Following, Some(None), Some(true), "Following"),
            (Following, Some(Some("no keys")), Some(true), "NotFollowing"),
            (Following, None, None, "NotObserved"),
            (Copying, Some(None), Some(false), "NotRestored"),
            (Held, None, Some(false), "TookOver"),
        ] {
            let (found, cause) = standby(Some(phase), problem);
            assert_eq!((found, cause.reason), (holds, reason));
        }
    }
}
