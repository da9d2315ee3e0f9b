//! `spec.takeOver` of a standby, and `spec.handOver` of its primary. The brokers take each order any number of times.

use api::admin::{self, ErrorCode, Handover, HandoverPhase};
use api::client;
use crds::broker_cluster::{
    BrokerCluster, BrokerClusterSpec, HANDED_OVER, Order, RestorePhase, STANDBY, TakeOver,
};
use crds::condition::{AVAILABLE, DEGRADED, Finding, Summary};
use kube::ResourceExt;

use super::pass::Pass;
use super::restore;
use super::view::View;
use crate::declared::Cause;
use crate::desk::Note;
use crate::error::{Doing, Error};

const FOLLOWING: &str = "Following";
const NOT_FOLLOWING: &str = "NotFollowing";
const FAILING_BACK: &str = "FailingBack";

pub(super) fn follows(cluster: &BrokerCluster) -> bool {
    let restore = cluster.spec.restore.as_ref();
    restore.is_some_and(|restore| restore.follow == Some(true))
}

/// Runs after the restore's report, and replaces the state of a cluster that is not meant to serve.
pub(super) async fn step(pass: &mut Pass<'_>, view: &View) {
    let phase = pass.status.restore.as_ref().map(|of| of.phase);
    pass.status.spent_order = spent(&pass.object.spec, phase, pass.status.spent_order);
    if !restore::is_under_way(&pass.status) {
        let ordered = hand_over(pass, view).await;
        let answer = pass.attempt(ordered).flatten();
        match answer.as_ref().or(view.handover.as_ref()) {
            Some(seen) => report_handover(pass, seen),
            None => keep_handover(pass),
        }
        close_for_handover(&mut pass.findings);
    }
    if follows(pass.object) {
        report(pass, view, phase);
        let ordered = take_over(pass, view).await;
        pass.attempt(ordered);
    }
}

/// A forgotten order must not act again after the roles were changed by the command line. Both clusters could then serve.
fn spent(
    spec: &BrokerClusterSpec,
    phase: Option<RestorePhase>,
    was: Option<Order>,
) -> Option<Order> {
    let (order, is_done) = match (spec.take_over, spec.hand_over) {
        (Some(_), _) => (
            Order::TakeOver,
            matches!(phase, Some(RestorePhase::Held | RestorePhase::Finished)),
        ),
        (None, Some(true)) => (Order::HandOver, phase == Some(RestorePhase::Following)),
        (None, _) => return None,
    };
    (is_done || was == Some(order)).then_some(order)
}

fn report(pass: &mut Pass<'_>, view: &View, phase: Option<RestorePhase>) {
    let problem = view.restore.as_ref().map(|of| of.problem.as_deref());
    let (holds, cause) = standby(phase, problem);
    pass.findings.push(cause.finding(STANDBY, holds));
    if phase == Some(RestorePhase::Following) {
        let closed = Cause::new(STANDBY, "a standby serves no client");
        pass.findings.retain(|finding| finding.kind != AVAILABLE);
        pass.findings.push(closed.finding(AVAILABLE, Some(false)));
    }
    settle_degraded(&mut pass.findings, &cause);
    let Cause { reason, message } = cause;
    match reason {
        FOLLOWING => pass.state = Some(Summary::Ready { reason, message }),
        NOT_FOLLOWING | FAILING_BACK => pass.state = Some(Summary::Reconciling { reason, message }),
        _ => {}
    }
}

/// No broker of a standby describes the cluster, so `Degraded` would stay unknown.
fn settle_degraded(findings: &mut [Finding], cause: &Cause) {
    let is_open = |of: &&mut Finding| of.kind == DEGRADED && of.holds.is_none();
    if let Some(finding) = findings.iter_mut().find(is_open)
        && matches!(cause.reason, FOLLOWING | NOT_FOLLOWING)
    {
        *finding = cause.finding(DEGRADED, Some(cause.reason == NOT_FOLLOWING));
    }
}

/// `problem` is absent if no broker has answered.
fn standby(phase: Option<RestorePhase>, problem: Option<Option<&str>>) -> (Option<bool>, Cause) {
    use RestorePhase::{Copying, Finished, Following, Held, Ignored, Preparing};
    let told = |holds, reason, message: &str| (holds, Cause::new(reason, message));
    match (phase, problem) {
        (None, _) | (_, None) => told(None, "NotObserved", "no broker tells of the standby"),
        (Some(Following), Some(None)) => {
            let message = "the cluster is a standby, and status.restore has its lag";
            told(Some(true), FOLLOWING, message)
        }
        (Some(Following), Some(Some(problem))) => {
            let message = format!("the standby has a problem: {problem}");
            told(Some(true), NOT_FOLLOWING, &message)
        }
        (Some(Preparing | Copying), Some(_)) => {
            let message = "the cluster has no point of its primary yet; see the condition Restored";
            told(Some(false), "NotRestored", message)
        }
        (Some(Held | Finished), Some(None)) => {
            told(Some(false), "TookOver", "the cluster does not follow")
        }
        (Some(Held | Finished | Ignored), Some(problem)) => {
            let problem = problem.map(|problem| format!(": {problem}"));
            let problem = problem.unwrap_or_default();
            let message = format!("the cluster is not a standby yet{problem}");
            told(Some(false), FAILING_BACK, &message)
        }
    }
}

async fn take_over(pass: &mut Pass<'_>, view: &View) -> Result<(), Error> {
    let phase = view.restore.as_ref().map(|of| of.phase);
    let is_due = phase == Some(admin::RestorePhase::Following) && !pass.is_paused();
    let Some(order) = pass.object.spec.take_over.filter(|_| is_due) else {
        return Ok(());
    };
    if pass.status.spent_order == Some(Order::TakeOver) {
        let message =
            "spec.takeOver has acted before, and the cluster is a standby again: remove the field";
        let (reason, message) = ("OrderSpent", message.to_owned());
        return Err(Error::Stalled { reason, message });
    }
    let namespace = pass.object.namespace().unwrap_or_default();
    let brokers = pass.desk.directory.admin(&namespace, &view.name)?;
    let answer = match order {
        TakeOver::Promote => Box::pin(brokers.promote_standby()).await,
        TakeOver::FailOver => Box::pin(brokers.fail_over_standby()).await,
    };
    let cause = match answer {
        Err(error) if is_refusal(&error) && order == TakeOver::Promote => Cause::new(
            "AwaitingHandover",
            "the standby lacks the last point of its primary: set spec.handOver of the primary to true",
        ),
        Err(error) if error.code() == Some(ErrorCode::Unavailable) => {
            Cause::new("TakingOver", format!("spec.takeOver waits: {error}"))
        }
        answer => {
            let problem = answer.doing("take over")?.problem;
            let problem = problem.map(|problem| format!("; {problem}"));
            let problem = problem.unwrap_or_default();
            if order == TakeOver::FailOver {
                let loss =
                    "spec.takeOver fails over: the primary's writes after its last point are lost";
                pass.took(Note::warning("FailingOver", format!("{loss}{problem}")))
                    .await;
            }
            let message = format!("the standby takes over{problem}");
            Cause::new("TakingOver", message)
        }
    };
    pass.more = true;
    pass.state = Some(cause.reconciling());
    Ok(())
}

/// Returns the brokers' answer, if they got an order.
async fn hand_over(pass: &mut Pass<'_>, view: &View) -> Result<Option<Handover>, Error> {
    let is_spent = pass.status.spent_order == Some(Order::HandOver);
    let wanted = pass.object.spec.hand_over;
    let Some(wanted) = wanted.filter(|_| !pass.is_paused() && !is_spent) else {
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

/// The brokers answer `InUse` to an order that their state does not allow.
fn is_refusal(error: &client::Error) -> bool {
    crate::plan::is_refusal(error) || error.code() == Some(ErrorCode::InUse)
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
    let is_busy = pass.work.iter().any(|work| work.required);
    pass.state = Some(match is_final && !is_busy {
        true => Summary::Stopped { reason, message },
        false => Summary::Reconciling { reason, message },
    });
}

/// The brokers are ready and have a controller throughout a handover, but they take no write.
fn close_for_handover(findings: &mut [Finding]) {
    let Some(handover) = findings.iter().find(|of| of.kind == HANDED_OVER).cloned() else {
        return;
    };
    let is_open = |of: &&mut Finding| of.kind == AVAILABLE && of.holds == Some(true);
    if let Some(available) = findings.iter_mut().find(is_open) {
        available.holds = handover.holds.map(|_| false);
        available.reason = handover.reason;
        available.message = format!("see the condition {HANDED_OVER}");
    }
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
    use serde_json::json;

    use super::*;

    #[test]
    fn a_cluster_counts_as_a_standby_only_while_a_broker_says_so() {
        use RestorePhase::{Copying, Following, Held};
        for (phase, problem, holds, reason) in [
            (Following, Some(None), Some(true), "Following"),
            (Following, Some(Some("no keys")), Some(true), "NotFollowing"),
            (Following, None, None, "NotObserved"),
            (Copying, Some(None), Some(false), "NotRestored"),
            (Held, Some(None), Some(false), "TookOver"),
            (Held, Some(Some("no successor")), Some(false), "FailingBack"),
        ] {
            let (found, cause) = standby(Some(phase), problem);
            assert_eq!((found, cause.reason), (holds, reason));
        }
    }

    #[test]
    fn a_standby_is_degraded_by_its_problem_or_by_its_pods() {
        for (reason, by_pods, expected) in [
            (FOLLOWING, None, Some(false)),
            (NOT_FOLLOWING, None, Some(true)),
            (FOLLOWING, Some(true), Some(true)),
            ("NotObserved", None, None),
        ] {
            let mut findings = [Cause::new("Pods", "").finding(DEGRADED, by_pods)];
            settle_degraded(&mut findings, &Cause::new(reason, ""));
            assert_eq!(findings[0].holds, expected, "{reason}");
        }
    }

    #[test]
    fn an_order_is_spent_from_the_change_of_role_until_it_is_removed() {
        use Order::{HandOver, TakeOver};
        use RestorePhase::{Following, Held};
        for (field, value, phase, was, expected) in [
            ("takeOver", json!("FailOver"), Following, None, None),
            ("takeOver", json!("FailOver"), Held, None, Some(TakeOver)),
            (
                "takeOver",
                json!("FailOver"),
                Following,
                Some(TakeOver),
                Some(TakeOver),
            ),
            (
                "takeOver",
                json!("Promote"),
                Following,
                Some(HandOver),
                None,
            ),
            ("handOver", json!(true), Held, Some(TakeOver), None),
            ("handOver", json!(true), Following, None, Some(HandOver)),
            (
                "handOver",
                json!(true),
                Held,
                Some(HandOver),
                Some(HandOver),
            ),
            ("handOver", json!(false), Held, Some(HandOver), None),
        ] {
            let spec = json!({ "storage": { "size": "1Gi" }, field: value });
            let spec = serde_json::from_value(spec).unwrap();
            assert_eq!(
                spent(&spec, Some(phase), was),
                expected,
                "{field} {phase:?}"
            );
        }
    }

    #[test]
    fn a_cluster_is_not_available_in_any_phase_of_a_handover() {
        let serving = Cause::new("Serving", "").finding(AVAILABLE, Some(true));
        for (reason, handed_over, available) in [
            ("HandingOver", Some(false), Some(false)),
            (HANDED_OVER, Some(true), Some(false)),
            ("NotObserved", None, None),
        ] {
            let handover = Cause::new(reason, "").finding(HANDED_OVER, handed_over);
            let mut findings = [serving.clone(), handover];
            close_for_handover(&mut findings);
            assert_eq!(
                (findings[0].holds, &*findings[0].reason),
                (available, reason)
            );
        }
        let mut alone = [serving.clone()];
        close_for_handover(&mut alone);
        assert_eq!(alone, [serving]);
    }
}
