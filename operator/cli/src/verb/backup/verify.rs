//! `millrace backup verify`.

use std::time::Duration;

use anyhow::{Result, ensure};
use archive::{Overview, Store, Verdict, Verified};
use model::archive::PointRef;
use serde::Serialize;
use uuid::Uuid;

use super::store::Flags;
use super::time;
use crate::output::{Format, Progress, Table, counted, known, section, show};

const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Serialize)]
struct Report {
    timelines: Vec<Checked>,
    bytes_read: u64,
}

#[derive(Serialize)]
struct Checked {
    timeline: Uuid,
    cluster_id: String,
    points: Vec<Points>,
    backups: Vec<Named>,
    damage: Vec<Damage>,
}

/// Consecutive points of the window.
#[derive(Serialize)]
struct Points {
    first: u64,
    last: u64,
    from_ms: Option<i64>,
    to_ms: Option<i64>,
    state: &'static str,
}

#[derive(Serialize)]
struct Named {
    name: String,
    point: PointRef,
    state: &'static str,
}

#[derive(Serialize)]
struct Damage {
    object: String,
    problem: String,
}

pub(super) async fn run(flags: &Flags, format: Format) -> Result<()> {
    let (store, overviews) = flags.open().await?;
    let mut timelines = Vec::new();
    for overview in overviews {
        let verified = with_progress(&store, &overview).await?;
        timelines.push(checked(overview, verified));
    }
    let report = Report {
        timelines,
        bytes_read: store.counts().bytes_read,
    };
    show(format, &report, points)?;
    if format == Format::Table {
        details(&report)?;
    }
    let damaged: usize = report.timelines.iter().map(|one| one.damage.len()).sum();
    ensure!(
        damaged == 0,
        "the backup has {}; put each back from a copy of the store, or run millrace backup new-timeline to upload again all that the brokers still have",
        counted(damaged as u64, "missing or damaged object")
    );
    let mut runs = report.timelines.iter().flat_map(|one| &one.points);
    ensure!(
        runs.any(|run| run.state == state(Verdict::Restorable)),
        "no point can be restored yet; wait until the cluster's first upload has ended"
    );
    Ok(())
}

async fn with_progress(store: &Store, overview: &Overview) -> Result<Verified> {
    let timeline = store.timeline(overview.summary.timeline);
    let (mut work, mut progress) = (Box::pin(timeline.verify(overview)), Progress::new());
    loop {
        if let Ok(verified) = tokio::time::timeout(PROGRESS_INTERVAL, &mut work).await {
            return Ok(verified?);
        }
        progress.update(&format!("{} MiB read", store.counts().bytes_read >> 20));
    }
}

fn state(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Restorable => "restorable",
        Verdict::Incomplete => "incomplete",
        Verdict::Damaged => "damaged",
    }
}

fn checked(overview: Overview, verified: Verified) -> Checked {
    let points = verified.runs.iter().map(|run| Points {
        first: *run.numbers.start(),
        last: *run.numbers.end(),
        from_ms: run.times_ms.map(|(from, _)| from),
        to_ms: run.times_ms.map(|(_, to)| to),
        state: state(run.verdict),
    });
    let backups = verified.named.iter().map(|(named, verdict)| Named {
        name: named.name.clone(),
        point: named.point,
        state: state(*verdict),
    });
    let damage = verified.damage.iter().map(|error| Damage {
        object: error.object().unwrap_or_default().to_owned(),
        problem: error.finding().to_owned(),
    });
    Checked {
        timeline: overview.summary.timeline,
        cluster_id: overview.summary.cluster_id,
        points: points.collect(),
        backups: backups.collect(),
        damage: damage.collect(),
    }
}

fn points(report: &Report) -> Table<5> {
    let mut table = Table::new(["TIMELINE", "POINTS", "FROM", "TO", "STATE"]);
    for one in &report.timelines {
        for run in &one.points {
            table.row([
                one.timeline.to_string(),
                format!("{}-{}", run.first, run.last),
                known(run.from_ms.map(time)),
                known(run.to_ms.map(time)),
                run.state.to_owned(),
            ]);
        }
    }
    table
}

fn details(report: &Report) -> Result<()> {
    let mut backups = Table::new(["TIMELINE", "BACKUP", "TIME", "STATE"]);
    let mut damage = Table::new(["OBJECT", "PROBLEM"]);
    for one in &report.timelines {
        for named in &one.backups {
            let (id, at) = (one.timeline.to_string(), time(named.point.time_ms));
            backups.row([id, named.name.clone(), at, named.state.to_owned()]);
        }
        for found in &one.damage {
            damage.row([found.object.clone(), found.problem.clone()]);
        }
    }
    section(&backups)?;
    section(&damage)
}
