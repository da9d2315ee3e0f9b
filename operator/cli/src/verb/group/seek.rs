//! `millrace group seek`.

use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Result, bail, ensure};
use api::admin::{
    ErrorCode, GroupOffset, GroupReset, ResetPhase, ResetPlan, ResetTarget, RewindFrom, ShareSeek,
};
use api::client::Admin;
use clap::ArgGroup;

use crate::output::{Consent, Format, Loss, Table, counted, known, note, show};

const ONLY_PLANNED: &str = "nothing was changed; add --execute to apply this plan";

#[derive(clap::Args)]
#[command(group(ArgGroup::new("target").required(true)))]
pub(super) struct Args {
    /// ID of the consumer group or share group
    group: String,
    /// earliest, latest, an age such as 2h, or a time such as 2026-07-31T12:00:00Z
    #[arg(long, group = "target", value_parser = target)]
    to: Option<ResetTarget>,
    /// Move each committed offset by this many records; a negative number reads records again
    #[arg(
        long,
        group = "target",
        value_name = "RECORDS",
        allow_negative_numbers = true
    )]
    shift: Option<i64>,
    /// Go back to the offsets before the last reset
    #[arg(long, group = "target", conflicts_with = "topics")]
    undo: bool,
    /// A topic to reset; may be repeated [default: the topics with a commit]
    #[arg(long = "topic", value_name = "TOPIC")]
    topics: Vec<String>,
    /// Apply the reset; without it, only show the plan
    #[arg(long, conflicts_with = "dry_run")]
    execute: bool,
    /// Remove the members of a live group; they join again and read from the new offsets
    #[arg(long)]
    fence: bool,
    /// The group applies each id once [default: a new one]
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
    /// Create the group if it does not exist
    #[arg(long, requires = "topics")]
    create: bool,
    /// With --create: make it a share group
    #[arg(long, requires = "create")]
    share: bool,
    #[command(flatten)]
    consent: Consent,
}

pub(super) async fn run(admin: &Admin, format: Format, args: Args) -> Result<()> {
    let is_share = match admin.group_offsets(&args.group).await {
        Err(error) if error.code() == Some(ErrorCode::NotFound) => {
            ensure!(
                args.create,
                "{error}; see millrace group list, or create the group with --create and --topic"
            );
            args.share
        }
        found => found?.is_share || args.share,
    };
    let to = args
        .to
        .or_else(|| args.shift.map(ResetTarget::Shift))
        .unwrap_or(ResetTarget::Undo);
    if is_share {
        return seek_share_group(admin, format, args, to).await;
    }
    let drawn = || {
        format!(
            "seek-{}",
            SystemTime::now()
                .duration_since(UNIX_EPOCH)
                .unwrap_or_default()
                .as_micros()
        )
    };
    let reset = GroupReset {
        request_id: args.request_id.unwrap_or_else(drawn),
        to,
        topics: args.topics,
        dry_run: !args.execute,
        fence: args.fence,
    };
    if args.execute {
        let trial = GroupReset {
            dry_run: true,
            ..reset.clone()
        };
        let loss = async {
            Ok(loss(
                &args.group,
                &admin.reset_group(&args.group, &trial).await?,
            ))
        };
        args.consent.on_terminal(format, loss).await?;
    }
    let id = &reset.request_id;
    let plan = match admin.reset_group(&args.group, &reset).await {
        Err(error)
            if args.execute
                && error
                    .code()
                    .is_none_or(|code| code == ErrorCode::Unavailable) =>
        {
            bail!("{error}; the reset may have been applied, so repeat it with --request-id {id}")
        }
        plan => plan?,
    };
    show(format, &plan, partitions)?;
    match plan.phase {
        ResetPhase::Planned => note(ONLY_PLANNED),
        ResetPhase::Waiting => bail!(
            "nothing was changed, because the group has {} members; stop them, or add --fence",
            plan.members
        ),
        ResetPhase::Applied => note(&format!(
            "the reset {id} is applied; --undo restores the offsets"
        )),
        ResetPhase::AppliedBefore => note(&format!(
            "nothing was changed, because the reset {id} was applied before"
        )),
    }
    Ok(())
}

async fn seek_share_group(
    admin: &Admin,
    format: Format,
    args: Args,
    to: ResetTarget,
) -> Result<()> {
    ensure!(
        !args.fence && args.request_id.is_none(),
        "a share group takes neither --fence nor --request-id"
    );
    let seek = ShareSeek {
        to,
        topics: args.topics,
    };
    let mut plan = admin.plan_start_offsets(&args.group, &seek).await?;
    if args.execute {
        args.consent
            .on_terminal(format, async { Ok(loss(&args.group, &plan)) })
            .await?;
        let starts = plan.partitions.iter().filter_map(|one| {
            Some(GroupOffset {
                topic: one.topic.clone(),
                partition: one.partition,
                offset: one.to?,
            })
        });
        admin
            .set_start_offsets(&args.group, &starts.collect::<Vec<_>>())
            .await?;
        plan.phase = ResetPhase::Applied;
    }
    show(format, &plan, partitions)?;
    note(if args.execute {
        "the start offsets are set"
    } else {
        ONLY_PLANNED
    });
    Ok(())
}

fn loss(group: &str, plan: &ResetPlan) -> Loss {
    let records = |sign: i64| {
        let changes = plan
            .partitions
            .iter()
            .filter_map(|one| one.change())
            .filter(|change| change.signum() == sign);
        counted(
            changes.map(i64::unsigned_abs).fold(0, u64::saturating_add),
            "record",
        )
    };
    Loss::new(
        format!(
            "move group '{group}' in {}",
            counted(plan.partitions.len() as u64, "partition")
        ),
        format!(
            "its position; it skips {} and repeats {}",
            records(1),
            records(-1)
        ),
    )
}

fn target(text: &str) -> Result<ResetTarget, String> {
    match (text, text.parse::<jiff::Timestamp>(), crate::verb::queue::place(text)) {
        ("earliest" | "first", ..) => Ok(ResetTarget::Earliest),
        ("latest", ..) => Ok(ResetTarget::Latest),
        (_, Ok(time), _) => Ok(ResetTarget::TimeMs(time.as_millisecond())),
        (.., Ok(RewindFrom::TimeMs(time_ms))) => Ok(ResetTarget::TimeMs(time_ms)),
        _ => Err("write earliest, latest, an age such as 2h, or a time with its zone such as 2026-07-31T12:00:00Z".to_owned()),
    }
}

fn partitions(plan: &ResetPlan) -> Table<5> {
    let mut table = Table::new(["TOPIC", "PARTITION", "FROM", "TO", "CHANGE"]);
    for one in &plan.partitions {
        table.row([
            one.topic.clone(),
            one.partition.to_string(),
            known(one.from),
            known(one.to),
            known(one.change().map(|change| format!("{change:+}"))),
        ]);
    }
    table
}
