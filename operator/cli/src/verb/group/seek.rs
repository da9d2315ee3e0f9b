//! `millrace group seek`.

use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Result, bail};
use api::admin::{GroupReset, ResetPhase, ResetPlan, ResetTarget, RewindFrom};
use api::client::Admin;
use clap::ArgGroup;

use crate::output::{Format, Table, known, note, show};

#[derive(clap::Args)]
#[command(group(ArgGroup::new("target").required(true)))]
pub(super) struct Args {
    /// ID of the consumer group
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
    #[arg(long)]
    execute: bool,
    /// Remove the members of a live group; they join again and read from the new offsets
    #[arg(long)]
    fence: bool,
    /// The group applies each id once [default: a new one]
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
}

pub(super) async fn run(admin: &Admin, format: Format, args: Args) -> Result<()> {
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
        to: args
            .to
            .or_else(|| args.shift.map(ResetTarget::Shift))
            .unwrap_or(ResetTarget::Undo),
        topics: args.topics,
        dry_run: !args.execute,
        fence: args.fence,
    };
    let id = &reset.request_id;
    let plan = match admin.reset_group(&args.group, &reset).await {
        Err(error)
            if args.execute
                && error
                    .code()
                    .is_none_or(|code| code == api::admin::ErrorCode::Unavailable) =>
        {
            bail!("{error}; the reset may have been applied, so repeat it with --request-id {id}")
        }
        plan => plan?,
    };
    show(format, &plan, partitions)?;
    match plan.phase {
        ResetPhase::Planned => note("nothing was changed; add --execute to apply this plan"),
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

fn target(text: &str) -> Result<ResetTarget, String> {
    match (text, text.parse::<jiff::Timestamp>(), crate::verb::queue::place(text)) {
        ("earliest", ..) => Ok(ResetTarget::Earliest),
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
