//! The verbs of `millrace cluster` that move replicas.

use std::time::Duration;

use anyhow::{Result, bail};
use api::admin::{
    Holdings, Load, Moved, Rebalance, RebalanceCause, RebalancePlan, RebalanceRequest,
    RebalanceState,
};
use api::client::Admin;

use crate::output::{Format, Progress, Table, counted, list, note, print, show};

/// Between two looks of `--wait`.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(clap::Args)]
pub(crate) struct RebalanceArgs {
    /// Print the plan and move nothing
    #[arg(long, conflicts_with_all = ["cancel", "wait"])]
    dry_run: bool,
    /// End the rebalance, and take back its partition moves that are under way
    #[arg(long, conflicts_with = "wait")]
    cancel: bool,
    /// Return when the rebalance is complete
    #[arg(long)]
    wait: bool,
}

pub(super) async fn rebalance(admin: &Admin, format: Format, args: RebalanceArgs) -> Result<()> {
    if args.cancel {
        admin.cancel_rebalance().await?;
        return status(admin, format).await;
    }
    let request = RebalanceRequest {
        dry_run: args.dry_run,
        id: None,
    };
    let plan = admin.start_rebalance(&request).await?;
    if format == Format::Table && args.dry_run && !plan.moves.is_empty() {
        show(format, &plan, moves)?;
        print("\n")?;
    }
    show(format, &plan, loads)?;
    if format == Format::Table {
        print(&format!(
            "\n{} moves copy {}\n",
            plan.moves.len(),
            size(plan.bytes)
        ))?;
    }
    let mut blocked = Vec::new();
    note_new(&mut blocked, &plan.blocked);
    if !args.wait {
        return Ok(());
    }
    let mut progress = Progress::new();
    loop {
        match look(admin, &mut blocked, &mut progress)
            .await?
            .and_then(|seen| seen.run)
            .map(|run| run.state)
        {
            Some(RebalanceState::Done) => return Ok(()),
            Some(RebalanceState::Cancelled) => bail!("the rebalance was cancelled"),
            _ => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

pub(super) async fn cordon(
    admin: &Admin,
    format: Format,
    brokers: &[i32],
    wait: bool,
) -> Result<()> {
    let registered = admin.cluster().await?.brokers;
    if let Some(id) = brokers
        .iter()
        .find(|id| registered.iter().all(|b| b.id != **id))
        && admin.holdings(*id).await?.is_empty()
    {
        bail!("there is no broker {id}; `millrace cluster` lists the brokers");
    }
    admin.cordon(brokers).await?;
    let mut blocked = Vec::new();
    for broker in brokers.iter().filter(|_| wait) {
        let mut progress = Progress::new();
        loop {
            match admin.holdings(*broker).await {
                Ok(held) if held.is_empty() => break,
                Ok(held) if !held.cordoned => bail!("broker {broker} was uncordoned"),
                Err(error) if !error.is_transient() => return Err(error.into()),
                _ => drop(look(admin, &mut blocked, &mut progress).await?),
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    holdings(admin, format, brokers).await
}

pub(super) async fn holdings(admin: &Admin, format: Format, brokers: &[i32]) -> Result<()> {
    let mut all: Vec<Holdings> = Vec::new();
    for broker in brokers {
        all.push(admin.holdings(*broker).await?);
    }
    for held in all.iter().filter(|held| !held.registered) {
        note(&format!("broker {} is not registered", held.broker));
    }
    show(format, &all, |all| {
        let mut table = Table::new([
            "BROKER",
            "CORDONED",
            "PARTITIONS",
            "SHARDS",
            "QUEUES",
            "VOTER",
            "ONLY HERE",
        ]);
        let word = |holds: bool| if holds { "yes" } else { "no" }.to_owned();
        for held in all {
            let only_here = api::admin::Named {
                count: held.irreplaceable,
                first: held.irreplaceable_names.clone(),
            };
            table.row([
                held.broker.to_string(),
                word(held.cordoned),
                held.partitions.to_string(),
                held.shards.to_string(),
                held.queues.to_string(),
                word(held.voter),
                only_here.to_string(),
            ]);
        }
        table
    })
}

pub(super) async fn status(admin: &Admin, format: Format) -> Result<()> {
    show(format, &admin.rebalance().await?, |status| {
        let state = status.run.as_ref().map(|run| {
            let state = match run.state {
                RebalanceState::Waiting => "waiting",
                RebalanceState::Running => "running",
                RebalanceState::Done => "done",
                RebalanceState::Cancelled => "cancelled",
            };
            let cause = match run.cause {
                RebalanceCause::Request => "on request",
                RebalanceCause::ScaleOut => "after a broker was added",
                RebalanceCause::ZoneReturned => "after a zone returned",
            };
            format!("{state}, {cause}")
        });
        let mut table = Table::new(["REBALANCE", state.as_deref().unwrap_or("none")]);
        table.row(["moving".to_owned(), status.moving.to_string()]);
        table.row(["moves left".to_owned(), status.moves_left.to_string()]);
        table.row(["left to copy".to_owned(), size(status.bytes_left)]);
        if !status.cordoned.is_empty() {
            table.row(["cordoned".to_owned(), list(&status.cordoned)]);
        }
        for reason in &status.blocked {
            table.row(["blocked".to_owned(), reason.clone()]);
        }
        table
    })
}

/// The state of the moves. `None` while the controller does not answer.
async fn look(
    admin: &Admin,
    blocked: &mut Vec<String>,
    progress: &mut Progress,
) -> Result<Option<Rebalance>> {
    match admin.rebalance().await {
        Ok(seen) => {
            if *blocked != seen.blocked {
                // Clears the line on a terminal.
                *progress = Progress::new();
            }
            note_new(blocked, &seen.blocked);
            let moves = counted(seen.moves_left as u64, "move");
            progress.update(&format!("{moves} left, {} to copy", size(seen.bytes_left)));
            Ok(Some(seen))
        }
        Err(error) if error.code() == Some(api::admin::ErrorCode::Unavailable) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

fn note_new(noted: &mut Vec<String>, blocked: &[String]) {
    for reason in blocked.iter().filter(|reason| !noted.contains(reason)) {
        note(reason);
    }
    *noted = blocked.to_vec();
}

fn moves(plan: &RebalancePlan) -> Table<4> {
    let mut table = Table::new(["MOVE", "FROM", "TO", "COPIES"]);
    for planned in &plan.moves {
        let (subject, copies) = match &planned.subject {
            Moved::Partition(name) => (format!("partition {name}"), size(planned.bytes)),
            Moved::Shard(id) => (format!("shard {id}"), "-".to_owned()),
            Moved::Queue(name) => (format!("queue {name}"), "-".to_owned()),
        };
        table.row([subject, list(&planned.from), list(&planned.to), copies]);
    }
    table
}

fn loads(plan: &RebalancePlan) -> Table<4> {
    let mut table = Table::new(["BROKER", "REPLICAS", "LEADERS", "SIZE"]);
    for load in &plan.brokers {
        let change =
            |of: fn(&Load) -> String| format!("{} -> {}", of(&load.before), of(&load.after));
        table.row([
            load.broker.to_string(),
            change(|load| load.replicas.to_string()),
            change(|load| load.leaders.to_string()),
            change(|load| size(load.bytes)),
        ]);
    }
    table
}

pub(crate) fn size(bytes: u64) -> String {
    let units = [(40, "TiB"), (30, "GiB"), (20, "MiB"), (10, "KiB")];
    match units.into_iter().find(|(shift, _)| bytes >> shift > 0) {
        Some((shift, unit)) => format!("{:.1} {unit}", bytes as f64 / (1_u64 << shift) as f64),
        None => format!("{bytes} B"),
    }
}
