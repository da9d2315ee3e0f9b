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
/// A remark names so many logs.
const NAMES_MAX: usize = 10;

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
    /// The timelines in other stores that the `dependent` points need.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    depends_on: Vec<Uuid>,
}

/// Consecutive points of the window.
#[derive(Serialize)]
struct Points {
    first: u64,
    last: u64,
    from_ms: Option<i64>,
    to_ms: Option<i64>,
    state: &'static str,
    /// The logs that some of these points have as of an earlier time.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    behind: Vec<String>,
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
        "the backup has {}; put each back from a copy of the store, or use a point that is restorable; a running cluster replaces the objects of its newest point, as millrace backup status shows",
        counted(damaged as u64, "missing or damaged object")
    );
    for one in &report.timelines {
        let newest = one
            .points
            .iter()
            .rfind(|run| run.state != state(Verdict::Incomplete));
        ensure!(
            newest.is_none_or(|run| run.state != state(Verdict::Dependent)),
            "the newest point of timeline {} needs objects in another store; keep that store until millrace backup status shows no inherited partition",
            one.timeline
        );
    }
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
        Verdict::Dependent => "dependent",
    }
}

fn checked(overview: Overview, verified: Verified) -> Checked {
    let points = verified.runs.iter().map(|run| Points {
        first: *run.numbers.start(),
        last: *run.numbers.end(),
        from_ms: run.times_ms.map(|(from, _)| from),
        to_ms: run.times_ms.map(|(_, to)| to),
        state: state(run.verdict),
        behind: run.behind.iter().cloned().collect(),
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
        depends_on: verified.elsewhere.iter().copied().collect(),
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
    let mut remarks = Table::new(["TIMELINE", "POINTS", "REMARK"]);
    let mut damage = Table::new(["OBJECT", "PROBLEM"]);
    for one in &report.timelines {
        for named in &one.backups {
            let (id, at) = (one.timeline.to_string(), time(named.point.time_ms));
            backups.row([id, named.name.clone(), at, named.state.to_owned()]);
        }
        for run in &one.points {
            if let Some(remark) = remark(run, &one.depends_on) {
                let numbers = format!("{}-{}", run.first, run.last);
                remarks.row([one.timeline.to_string(), numbers, remark]);
            }
        }
        for row in damage_rows(&one.damage) {
            damage.row(row);
        }
    }
    section(&remarks)?;
    section(&backups)?;
    section(&damage)
}

fn remark(run: &Points, depends_on: &[Uuid]) -> Option<String> {
    if run.state == state(Verdict::Dependent) {
        let timelines = Vec::from_iter(depends_on.iter().map(Uuid::to_string)).join(", ");
        return Some(format!(
            "they need the tiered records of timeline {timelines}, which is in another store"
        ));
    }
    let names = run.behind.chunks(NAMES_MAX).next()?.join(", ");
    let logs = counted(run.behind.len() as u64, "log");
    Some(format!("{logs} as of an earlier time: {names}"))
}

/// Consecutive points with the same problem share a row.
fn damage_rows(damage: &[Damage]) -> Vec<[String; 2]> {
    let number = |found: &Damage| found.object.split_once("/points/")?.1.parse::<u64>().ok();
    let follows = |before: &Damage, next: &Damage| {
        let numbers = number(before).zip(number(next));
        before.problem == next.problem && numbers.is_some_and(|(before, next)| before + 1 == next)
    };
    let row = |run: &[Damage]| {
        let (first, rest) = run.split_first()?;
        let object = match rest.last().and_then(number) {
            Some(last) => format!("{} to {last:020}", first.object),
            None => first.object.clone(),
        };
        Some([object, first.problem.clone()])
    };
    damage.chunk_by(follows).filter_map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_missing_points_share_a_row() {
        let found = |(number, problem): (u64, &str)| Damage {
            object: format!("t/points/{number:020}"),
            problem: problem.to_owned(),
        };
        let damage = [
            (1, "missing"),
            (2, "missing"),
            (3, "missing"),
            (4, "damaged"),
            (6, "damaged"),
        ];
        let rows = damage_rows(&damage.map(found));
        let objects = rows.iter().map(|[object, _]| object.replace('0', ""));
        assert_eq!(
            Vec::from_iter(objects),
            ["t/points/1 to 3", "t/points/4", "t/points/6"]
        );
    }
}
