//! The tables of `millrace backup status`.

use anyhow::Result;
use api::admin::{BackupPoint, BackupState, BackupStatus, NamedBackup, NamedBackupState};

use super::{point, time};
use crate::output::{self, Format, Table, counted, duration, known, section};
use crate::verb::cluster::size;

pub(super) fn show(format: Format, status: &BackupStatus) -> Result<()> {
    output::show(format, status, summary)?;
    if format != Format::Table {
        return Ok(());
    }
    let mut gaps = Table::new(["NO POINTS FROM", "TO"]);
    for gap in &status.gaps {
        gaps.row([time(gap.from_ms), time(gap.to_ms)]);
    }
    section(&gaps)?;
    section(&named(&status.backups))
}

fn summary(status: &BackupStatus) -> Table<2> {
    let mut table = Table::new(["BACKUP", status.state.name()]);
    let mut row = |name: &str, value: Option<String>| {
        if let Some(value) = value {
            table.row([name.to_owned(), value]);
        }
    };
    let with_age = |at: BackupPoint| {
        let age = duration(status.now_ms.saturating_sub(at.time_ms) / 1_000);
        format!("{}, {age} ago", point(at))
    };
    let length = |ms: u64| {
        let length = jiff::SignedDuration::from_millis(i64::try_from(ms).ok()?);
        (status.state != BackupState::Off).then(|| format!("{length:#}"))
    };
    let whole = status.newest_whole.filter(|at| Some(*at) != status.newest);
    let (behind, incomplete) = (status.behind_count, status.incomplete_count);
    let names = status.behind.join(", ");
    let behind = (behind > 0).then(|| format!("{}: {names}", counted(behind, "log")));
    let incomplete = (incomplete > 0).then(|| counted(incomplete, "log"));
    row("problem", status.problem.clone());
    for pattern in &status.unmatched_excludes {
        let advice = api::admin::pattern_advice(pattern).unwrap_or_default();
        let warning = format!("No topic matches the excluded pattern '{pattern}'. {advice}");
        row("warning", Some(warning));
    }
    row("store", status.store.clone());
    row("timeline", status.timeline.clone());
    row("interval", length(status.interval_ms));
    row("window", length(status.window_ms));
    row("oldest", status.oldest.map(with_age));
    row("newest", status.newest.map(with_age));
    row("newest with every log", whole.map(with_age));
    row("verified", status.verified_ms.map(time));
    let damage = status.last_damage.as_ref().zip(status.last_damage_ms);
    let damage = damage.map(|(finding, at)| {
        format!(
            "at {}, {finding}; millrace backup verify says which points need it",
            time(at)
        )
    });
    row("last damage", damage);
    row("as of an earlier time", behind);
    row("still uploading", incomplete);
    let tiering = &status.tiering;
    let (partitions, inherited) = (tiering.partitions, tiering.inherited_partitions);
    let stored = size(tiering.bytes);
    let tiered = format!("{}, {stored}", counted(partitions, "partition"));
    let copying = counted(inherited, "partition");
    let copying = format!("{copying} with objects of an earlier timeline");
    row("tiered", (partitions > 0).then_some(tiered));
    row("inherited", (inherited > 0).then_some(copying));
    let problem = tiering.problem.clone();
    row(
        "tiering problem",
        problem.filter(|_| tiering.problem != status.problem),
    );
    table
}

pub(super) fn named(backups: &[NamedBackup]) -> Table<5> {
    let mut table = Table::new(["NAME", "STATE", "POINT", "TIME", "KEPT UNTIL"]);
    for backup in backups {
        let state = match backup.state {
            NamedBackupState::Pending => "pending",
            NamedBackupState::Ready => "ready",
            NamedBackupState::Damaged => "damaged",
            NamedBackupState::Expired => "expired",
            NamedBackupState::EarlierTimeline => "in an earlier timeline",
            NamedBackupState::Unknown => "unknown",
        };
        table.row([
            backup.name.clone(),
            state.to_owned(),
            known(backup.point.map(|point| point.number)),
            known(backup.point.map(|point| time(point.time_ms))),
            known(backup.keep_until_ms.map(time)),
        ]);
    }
    table
}
