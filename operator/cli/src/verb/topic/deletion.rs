//! `millrace topic trim` and `millrace topic delete`. Compaction and transaction markers leave offsets without a record, so
//! a count of offsets is an upper bound.

use anyhow::{Result, ensure};
use api::admin::{MessagesFrom, RecordPosition, Trim, TrimBefore, Trimmed};
use api::client::Admin;
use serde_json::json;

use super::consume;
use crate::output::{Consent, Format, Loss, Progress, Table, counted, done, list, note, show};

#[derive(clap::Args)]
pub(super) struct TrimArgs {
    name: String,
    /// The first record to keep: an offset, an age such as 7D, or a time such as 2026-01-31T12:00:00Z. `end` keeps none
    #[arg(long, value_name = "PLACE", value_parser = before)]
    before: TrimBefore,
    /// Only this partition
    #[arg(short, long)]
    partition: Option<i32>,
    #[command(flatten)]
    consent: Consent,
}

pub(super) async fn trim(admin: &Admin, format: Format, args: TrimArgs) -> Result<()> {
    let TrimArgs {
        name,
        before,
        partition,
        consent,
    } = args;
    let plan = admin
        .trim_topic(
            &name,
            &Trim {
                before,
                partition,
                dry_run: true,
            },
        )
        .await?;
    if consent.dry_run {
        note("dry run: nothing was deleted");
        return show(format, &plan, |plan| table(plan));
    }
    let lost = records(plan.iter().map(|part| part.new_start - part.old_start));
    let loss = Loss::new(format!("trim topic '{name}'"), lost);
    if !consent.required(format, async { Ok(loss) }).await? {
        return Ok(());
    }
    // Records that have arrived since the question stay.
    let confirmed = plan.iter().map(|part| RecordPosition {
        partition: part.partition,
        offset: part.new_start,
    });
    let trim = Trim {
        before: TrimBefore::Offsets(confirmed.collect()),
        partition,
        dry_run: false,
    };
    let trimmed =
        Progress::during("waiting for the replicas", admin.trim_topic(&name, &trim)).await?;
    show(format, &trimmed, |trimmed| table(trimmed))
}

pub(super) async fn delete(
    admin: &Admin,
    format: Format,
    name: &str,
    consent: Consent,
) -> Result<()> {
    if !consent.on_terminal(format, loss(admin, name)).await? {
        return Ok(());
    }
    admin.delete_topic(name).await?;
    done(
        format,
        &json!({ "deleted": name }),
        &format!("topic '{name}' is deleted"),
    )
}

async fn loss(admin: &Admin, name: &str) -> Result<Loss> {
    let topic = admin.topic(name).await?;
    ensure!(!topic.internal, "'{name}' belongs to the cluster");
    let action = format!("delete topic '{name}'");
    let offsets = match admin.topic_offsets(name).await {
        // An older broker lacks the route.
        Err(error) if error.is_not_found() => return Ok(Loss::new(action, "all its records")),
        offsets => offsets?,
    };
    let silent: Vec<_> = offsets
        .iter()
        .filter(|of| of.end.is_none())
        .map(|of| of.partition)
        .collect();
    let mut lost = match silent.is_empty() {
        true => format!(
            "{} that consumers can read",
            records(offsets.iter().filter_map(|of| Some(of.end? - of.start?)))
        ),
        false => format!(
            "all its records, uncounted because no leader answers for partition {}",
            list(&silent)
        ),
    };
    if let Some(stream) = topic.stream {
        lost += &format!(", and so the messages of the stream '{}'", stream.name);
    }
    Ok(Loss::new(action, lost))
}

fn records(offsets: impl Iterator<Item = i64>) -> String {
    match offsets.map(i64::unsigned_abs).sum::<u64>() {
        0 => "no records".to_owned(),
        count => format!("up to {}", counted(count, "record")),
    }
}

fn table(trimmed: &[Trimmed]) -> Table<4> {
    let mut table = Table::new(["PARTITION", "OLD START", "NEW START", "END"]);
    for part in trimmed {
        table.row(
            [
                part.partition.into(),
                part.old_start,
                part.new_start,
                part.end,
            ]
            .map(|number: i64| number.to_string()),
        );
    }
    table
}

fn before(text: &str) -> Result<TrimBefore, String> {
    match consume::start(text) {
        Ok(MessagesFrom::Offset(offset)) => Ok(TrimBefore::Offset(offset)),
        Ok(MessagesFrom::TimeMs(time_ms)) => Ok(TrimBefore::TimeMs(time_ms)),
        _ if text == "end" => Ok(TrimBefore::End),
        _ => Err(format!("expected end, an offset, {}", api::time::FORMS)),
    }
}
