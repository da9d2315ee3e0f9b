//! `millrace backup list`.

use anyhow::Result;
use archive::{Overview, Summary, Timeline};
use futures::StreamExt as _;
use model::archive::{Gap, NamedPoint, PointRef};
use serde::Serialize;
use uuid::Uuid;

use super::store::Flags;
use super::time;
use crate::output::{Format, Table, known, note, section, show};

#[derive(Serialize)]
struct Listed {
    timeline: Uuid,
    cluster_id: String,
    oldest: Option<PointRef>,
    newest: Option<PointRef>,
    newest_whole: Option<PointRef>,
    gaps: Vec<Gap>,
    backups: Vec<Named>,
    #[serde(skip_serializing_if = "Option::is_none")]
    points: Option<Vec<Point>>,
}

#[derive(Serialize)]
struct Named {
    name: String,
    point: PointRef,
    keep_until_ms: Option<i64>,
}

#[derive(Serialize)]
struct Point {
    number: u64,
    time_ms: Option<i64>,
    /// `whole`; `partial` if a log is as of an earlier time; `incomplete` or `damaged` if it cannot be restored.
    state: &'static str,
}

pub(super) async fn run(flags: &Flags, with_points: bool, format: Format) -> Result<()> {
    let (store, overviews) = flags.open().await?;
    let mut all = Vec::new();
    for overview in overviews {
        for damage in &overview.damage {
            note(&damage.to_string());
        }
        let timeline = store.timeline(overview.summary.timeline);
        let points = if with_points {
            Some(points(&timeline, &overview).await?)
        } else {
            None
        };
        all.push(listed(overview, points));
    }
    show(format, &all, |all| timelines(all))?;
    if format == Format::Table {
        details(&all)?;
    }
    Ok(())
}

fn listed(
    Overview {
        summary, window, ..
    }: Overview,
    points: Option<Vec<Point>>,
) -> Listed {
    let named = |named: NamedPoint| Named {
        name: named.name,
        point: named.point,
        keep_until_ms: named.keep_until_ms,
    };
    Listed {
        timeline: summary.timeline,
        cluster_id: summary.cluster_id,
        oldest: window.oldest,
        newest: window.newest,
        newest_whole: window.newest_whole,
        gaps: window.gaps,
        backups: window.named.into_iter().map(named).collect(),
        points,
    }
}

async fn points(timeline: &Timeline, overview: &Overview) -> Result<Vec<Point>> {
    let state = |summary: &Summary| match (summary.is_whole(), summary.is_restorable()) {
        (true, _) => "whole",
        (_, true) => "partial",
        _ => "incomplete",
    };
    let (mut summaries, mut points) = (timeline.summaries(overview.numbers()), Vec::new());
    for number in overview.numbers() {
        let summary = match summaries.next().await {
            Some(Err(error)) if !error.is_damage() => return Err(error.into()),
            read => read.and_then(Result::ok),
        };
        points.push(Point {
            number,
            time_ms: summary.as_ref().map(|summary| summary.point.time_ms),
            state: summary.as_ref().map_or("damaged", state),
        });
    }
    Ok(points)
}

fn timelines(all: &[Listed]) -> Table<4> {
    let mut table = Table::new(["TIMELINE", "CLUSTER", "OLDEST", "NEWEST"]);
    for one in all {
        let at = |point: Option<PointRef>| known(point.map(|point| time(point.time_ms)));
        let (id, cluster) = (one.timeline.to_string(), one.cluster_id.clone());
        table.row([id, cluster, at(one.oldest), at(one.newest)]);
    }
    table
}

fn details(all: &[Listed]) -> Result<()> {
    let mut gaps = Table::new(["TIMELINE", "NO POINTS FROM", "TO"]);
    let mut backups = Table::new(["TIMELINE", "BACKUP", "TIME", "KEPT UNTIL"]);
    let mut points = Table::new(["TIMELINE", "POINT", "TIME", "STATE"]);
    for one in all {
        let id = || one.timeline.to_string();
        for gap in &one.gaps {
            gaps.row([id(), time(gap.from_ms), time(gap.to_ms)]);
        }
        for named in &one.backups {
            let until = known(named.keep_until_ms.map(time));
            backups.row([id(), named.name.clone(), time(named.point.time_ms), until]);
        }
        for point in one.points.iter().flatten() {
            let (number, at) = (point.number.to_string(), known(point.time_ms.map(time)));
            points.row([id(), number, at, point.state.to_owned()]);
        }
    }
    section(&gaps)?;
    section(&backups)?;
    section(&points)
}
