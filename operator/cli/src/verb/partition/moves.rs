//! `millrace partition move`, `status` and `cancel`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use api::admin::{PartitionChange, PartitionMove, PartitionMoves, PartitionState, PartitionStates};
use api::client::Admin;
use serde::Deserialize;

use super::{Selection, report};
use crate::output::{Consent, Format, Loss, Progress, Table, counted, known, list, note, show};
use crate::verb::cluster::{note_unanswered, size};

/// The pause between two looks of `--wait`. It doubles up to the maximum.
const POLL: Duration = Duration::from_millis(50);
const POLL_MAX: Duration = Duration::from_secs(1);

#[derive(clap::Args)]
pub(super) struct Args {
    /// Name of the topic
    #[arg(required_unless_present = "file")]
    topic: Option<String>,
    /// The partitions to move, separated by commas
    #[arg(
        short,
        long = "partition",
        value_name = "NUMBER",
        value_delimiter = ',',
        required_unless_present = "file"
    )]
    partitions: Vec<i32>,
    /// The new replicas, separated by commas; the first is the preferred leader
    #[arg(
        long,
        value_name = "BROKER",
        value_delimiter = ',',
        required_unless_present = "file"
    )]
    to: Vec<i32>,
    /// A plan in the JSON format of kafka-reassign-partitions
    #[arg(long, conflicts_with_all = ["topic", "partitions", "to"])]
    file: Option<PathBuf>,
    /// Allow another number of replicas
    #[arg(long)]
    change_factor: bool,
    /// Return when the moves are complete
    #[arg(long, conflicts_with = "dry_run")]
    wait: bool,
    #[command(flatten)]
    consent: Consent,
}

pub(super) async fn start(admin: &Admin, format: Format, args: Args) -> Result<()> {
    let named = |partition: &i32| PartitionMove {
        topic: args.topic.clone().unwrap_or_default(),
        partition: *partition,
        replicas: Some(args.to.clone()),
    };
    let moves = match &args.file {
        Some(file) => read_plan(file)?,
        None => args.partitions.iter().map(named).collect(),
    };
    let mut request = PartitionMoves {
        moves,
        allow_factor_change: true,
        dry_run: true,
    };
    let plan = admin.move_partitions(&request).await?;
    if !args.change_factor
        && let Some(one) = plan.iter().find(|one| one.from.len() != one.to.len())
    {
        bail!(
            "{}-{} has {}; name as many brokers, or add --change-factor",
            one.topic,
            one.partition,
            counted(one.from.len() as u64, "replica")
        );
    }
    if args.consent.dry_run {
        return report(format, &plan, true);
    }
    let dropped: usize = plan
        .iter()
        .map(|one| one.from.len().saturating_sub(one.to.len()))
        .sum();
    if dropped > 0 {
        let loss = Loss::new(
            "lower the replication factor",
            counted(dropped as u64, "replica"),
        );
        args.consent.required(format, async { Ok(loss) }).await?;
    }
    (request.allow_factor_change, request.dry_run) = (args.change_factor, false);
    let started = admin.move_partitions(&request).await?;
    report(format, &started, false)?;
    if args.wait {
        return await_targets(admin, args.topic.as_deref(), &started).await;
    }
    note("millrace partition status shows the progress");
    Ok(())
}

fn read_plan(file: &Path) -> Result<Vec<PartitionMove>> {
    #[derive(Deserialize)]
    struct Plan {
        partitions: Vec<Entry>,
    }
    #[derive(Deserialize)]
    struct Entry {
        topic: String,
        partition: i32,
        replicas: Vec<i32>,
    }
    let text =
        crate::access::read(file).with_context(|| format!("cannot read {}", file.display()))?;
    let plan: Plan = serde_json::from_str(&text).with_context(|| {
        format!(
            "{} is not a plan of kafka-reassign-partitions",
            file.display()
        )
    })?;
    ensure!(
        !plan.partitions.is_empty(),
        "{} names no partition",
        file.display()
    );
    let moves = plan.partitions.into_iter().map(|entry| PartitionMove {
        topic: entry.topic,
        partition: entry.partition,
        replicas: Some(entry.replicas),
    });
    Ok(moves.collect())
}

/// A move also ends when it is cancelled or its topic is deleted. That is a failure here.
async fn await_targets(
    admin: &Admin,
    topic: Option<&str>,
    started: &[PartitionChange],
) -> Result<()> {
    let own: BTreeSet<_> = started
        .iter()
        .map(|one| (one.topic.clone(), one.partition))
        .collect();
    await_rest(admin, topic, |one| {
        own.contains(&(one.topic.clone(), one.partition))
    })
    .await?;
    let now = admin.partitions(topic, false).await?.partitions;
    let replicas: BTreeMap<_, _> = now
        .iter()
        .map(|one| ((&one.topic, one.partition), &one.replicas))
        .collect();
    for one in started {
        ensure!(
            replicas.get(&(&one.topic, one.partition)) == Some(&&one.to),
            "the move of {}-{} was cancelled or replaced",
            one.topic,
            one.partition
        );
    }
    Ok(())
}

async fn await_rest(
    admin: &Admin,
    topic: Option<&str>,
    is_awaited: impl Fn(&PartitionState) -> bool,
) -> Result<()> {
    let (mut progress, mut pause) = (Progress::new(), POLL);
    loop {
        let mut found = admin.partitions(topic, true).await?;
        found.partitions.retain(&is_awaited);
        if found.partitions.is_empty() {
            return Ok(());
        }
        let mut text = counted(found.partitions.len() as u64, "partition") + " moving";
        if let Some(bytes) = found
            .partitions
            .iter()
            .map(|one| one.bytes_left)
            .sum::<Option<u64>>()
        {
            text += &format!(", {} left to copy", size(bytes));
        }
        for broker in found.unanswered {
            text += &format!("; broker {broker} does not answer");
        }
        progress.update(&text);
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(POLL_MAX);
    }
}

pub(super) async fn status(
    admin: &Admin,
    format: Format,
    topic: Option<&str>,
    wait: bool,
) -> Result<()> {
    if wait {
        await_rest(admin, topic, |_| true).await?;
    }
    let found = admin.partitions(topic, true).await?;
    note_unanswered(&found.unanswered);
    show(format, &found, table)
}

pub(super) async fn cancel(
    admin: &Admin,
    format: Format,
    selection: Selection,
    consent: Consent,
) -> Result<()> {
    let back = |topic, partition| PartitionMove {
        topic,
        partition,
        replicas: None,
    };
    let moves: Vec<_> = match selection.topic {
        Some(topic) if !selection.partitions.is_empty() => selection
            .partitions
            .iter()
            .map(|number| back(topic.clone(), *number))
            .collect(),
        topic => {
            let moving = admin.partitions(topic.as_deref(), true).await?.partitions;
            moving
                .into_iter()
                .map(|one| back(one.topic, one.partition))
                .collect()
        }
    };
    if moves.is_empty() {
        note("no partition is moving");
    } else if !consent.dry_run {
        let loss = Loss::new(
            format!("cancel {}", counted(moves.len() as u64, "move")),
            "the copies on the new replicas",
        );
        consent.required(format, async { Ok(loss) }).await?;
    }
    let request = PartitionMoves {
        moves,
        allow_factor_change: false,
        dry_run: consent.dry_run,
    };
    report(
        format,
        &admin.move_partitions(&request).await?,
        consent.dry_run,
    )
}

fn table(found: &PartitionStates) -> Table<7> {
    let mut table = Table::new([
        "TOPIC",
        "PARTITION",
        "ADDING",
        "REMOVING",
        "ISR",
        "SIZE",
        "LEFT TO COPY",
    ]);
    for one in &found.partitions {
        table.row([
            one.topic.clone(),
            one.partition.to_string(),
            list(&one.adding),
            list(&one.removing),
            list(&one.isr),
            known(one.bytes.map(size)),
            known(one.bytes_left.map(size)),
        ]);
    }
    table
}
