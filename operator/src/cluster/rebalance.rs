//! Passes `spec.rebalance` to the brokers, and reports their moves. The brokers do all the moving.

use api::admin::{self, ErrorCode, RebalancePlan, RebalanceRequest, RebalanceState};
use api::client::Admin;
use crds::broker_cluster::{
    PlanSummary, PlannedBroker, Rebalance, RebalanceAction, RebalanceStatus,
};

use super::level;
use super::pass::{Pass, Work};
use super::report::count;
use super::view::View;
use crate::desk::Note;
use crate::error::{Doing, Error};

const REBALANCING: &str = "Rebalancing";

pub(super) async fn step(pass: &mut Pass<'_>, view: &View) -> Result<(), Error> {
    let Some(admin) = &view.admin else {
        return Ok(());
    };
    let handled = pass.status.rebalance.clone().unwrap_or_default();
    let is_new = |request: &&Rebalance| {
        (handled.id.as_ref(), handled.action) != (Some(&request.id), Some(request.action))
    };
    if let Some(request) = pass.object.spec.rebalance.as_ref().filter(is_new)
        && !pass.is_paused()
    {
        let sent = send(pass, admin, request).await;
        pass.attempt(sent);
    }
    let moves = match admin.rebalance().await {
        // The controller answers this. The conditions say so if there is none.
        Err(e) if e.is_not_found() || e.is_transient() => return Ok(()),
        answer => answer.doing("report their moves")?,
    };
    let mut status = pass.status.rebalance.take().unwrap_or_default();
    status.state = moves.run.as_ref().map(|run| format!("{:?}", run.state));
    status.cause = moves.run.as_ref().map(|run| format!("{:?}", run.cause));
    status.moves_left = count(moves.moves_left);
    status.bytes_left = count(moves.bytes_left);
    status.blocked.clone_from(&moves.blocked);
    pass.status.rebalance = Some(status).filter(|s| *s != RebalanceStatus::default());
    pass.work.extend(work(&moves));
    Ok(())
}

async fn send(pass: &mut Pass<'_>, admin: &Admin, request: &Rebalance) -> Result<(), Error> {
    let start = |dry_run: bool| RebalanceRequest {
        dry_run,
        id: (!dry_run).then(|| request.id.clone()),
    };
    let (answer, verb) = match request.action {
        RebalanceAction::Run => (
            admin.start_rebalance(&start(false)).await.map(Some),
            "started",
        ),
        RebalanceAction::DryRun => (
            admin.start_rebalance(&start(true)).await.map(Some),
            "planned",
        ),
        RebalanceAction::Cancel => (admin.cancel_rebalance().await.map(|()| None), "cancelled"),
    };
    let plan = match answer {
        Err(e) if e.is_not_found() => return Err(level::too_old("spec.rebalance")),
        Err(e) if matches!(e.code(), Some(ErrorCode::Invalid | ErrorCode::Conflict)) => {
            let advice = level::advice(&pass.status).unwrap_or("change or remove the request");
            return Err(Error::Stalled {
                reason: "RebalanceRefused",
                message: format!("spec.rebalance: {e}; {advice}"),
            });
        }
        answer => answer.doing("take the rebalance request")?,
    };
    let status = pass.status.rebalance.get_or_insert_default();
    (status.id, status.action) = (Some(request.id.clone()), Some(request.action));
    status.plan = plan.as_ref().map(summary);
    let message = format!("{verb} rebalance {}", request.id);
    pass.took(Note::normal("RebalanceRequested", message)).await;
    Ok(())
}

fn summary(plan: &RebalancePlan) -> PlanSummary {
    let broker = |load: &admin::BrokerLoad| PlannedBroker {
        id: load.broker,
        replicas_before: count(load.before.replicas),
        replicas_after: count(load.after.replicas),
        leaders_before: count(load.before.leaders),
        leaders_after: count(load.after.leaders),
    };
    PlanSummary {
        moves: count(plan.moves.len()),
        bytes: count(plan.bytes),
        brokers: plan.brokers.iter().map(broker).collect(),
    }
}

/// Moves leave the cluster `Ready`: it serves as the spec asks meanwhile.
fn work(moves: &admin::Rebalance) -> Option<Work> {
    let state = moves.run.as_ref().map(|run| run.state);
    let message = if moves.moves_left > 0 || state == Some(RebalanceState::Running) {
        moves_left(count(moves.moves_left), count(moves.bytes_left))
    } else if state == Some(RebalanceState::Waiting) {
        "a rebalance begins after millrace.rebalance.delay.ms".to_owned()
    } else {
        return None;
    };
    Some(Work {
        reason: REBALANCING,
        message,
        required: false,
    })
}

/// Shards and votes move too, and the brokers know no size of those.
fn moves_left(moves: i64, bytes: i64) -> String {
    let size = match bytes {
        0 => String::new(),
        bytes => format!(" of about {bytes} bytes"),
    };
    match moves {
        1 => format!("1 move{size} is left"),
        moves => format!("{moves} moves{size} are left"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moves_without_bytes_name_no_size() {
        assert_eq!(moves_left(5, 0), "5 moves are left");
        assert_eq!(moves_left(1, 70), "1 move of about 70 bytes is left");
    }
}
