//! `millrace history`: rates, depths and lag over the last hour or day.

use anyhow::{Result, ensure};
use api::admin::{History, HistoryOf, HistorySpan};
use clap::Subcommand;

use super::Target;
use crate::output::{Table, duration, known, note, show};

const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
const GAP: char = '·';
const CHART_WIDTH_MAX: usize = 40;

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,
    /// Show a day with a point each 5 min, not an hour with a point each 10 s
    #[arg(long, global = true)]
    day: bool,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// Records produced, messages queued and messages delivered, per second
    Cluster,
    /// Records per second into a topic, and its bytes
    Topic { name: String },
    /// Ready and unacknowledged messages of a queue, and messages per second in and out
    Queue(InVhost),
    /// Publishes per second to an exchange; '' is the default exchange
    Exchange(InVhost),
    /// Lag of a group in seconds and in records, and of its 8 worst partitions
    Group { name: String },
}

#[derive(clap::Args)]
struct InVhost {
    name: String,
    /// The virtual host
    #[arg(long, default_value = "/")]
    vhost: String,
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let of = match args.verb {
        Verb::Cluster => HistoryOf::Cluster,
        Verb::Topic { name } => HistoryOf::Topic(name),
        Verb::Queue(InVhost { name, vhost }) => HistoryOf::Queue { vhost, name },
        Verb::Exchange(InVhost { name, vhost }) => HistoryOf::Exchange { vhost, name },
        Verb::Group { name } => HistoryOf::Group(name),
    };
    let span = if args.day {
        HistorySpan::Day
    } else {
        HistorySpan::Hour
    };
    let history = args.target.admin()?.history(&of, span).await?;
    ensure!(
        !history.series.is_empty(),
        "the broker keeps no history because millrace.console is off; set it to read-only or on"
    );
    show(args.target.output, &history, table)?;
    for broker in &history.unanswered {
        note(&format!(
            "warning: broker {broker} did not answer; its part is missing"
        ));
    }
    Ok(())
}

fn table(history: &History) -> Table<7> {
    let firsts = history
        .series
        .values()
        .filter_map(|points| points.iter().position(Option::is_some));
    let first = firsts.min();
    let mut table = Table::new(["SERIES", "NOW", "MIN", "MEAN", "MAX", "SPAN", "CHART"]);
    for (name, points) in &history.series {
        let points = first
            .and_then(|first| points.get(first..))
            .unwrap_or_default();
        let values = || points.iter().flatten().copied();
        let mean = values()
            .reduce(|sum, value| sum + value)
            .map(|sum| sum / values().count() as f64);
        let max = values().reduce(f64::max);
        table.row([
            name.clone(),
            number(points.last().copied().flatten()),
            number(values().reduce(f64::min)),
            number(mean),
            number(max),
            known(max.map(|_| duration(points.len() as i64 * history.step_ms / 1_000))),
            known(max.map(|max| chart(points, max))),
        ]);
    }
    table
}

fn number(value: Option<f64>) -> String {
    known(value.map(|value| (value * 10.0).round() / 10.0))
}

/// Each bar is the highest of its points. Only 0 has the lowest bar.
fn chart(points: &[Option<f64>], max: f64) -> String {
    let columns = points.chunks(points.len().div_ceil(CHART_WIDTH_MAX).max(1));
    let peaks = columns.map(|points| points.iter().flatten().copied().reduce(f64::max));
    let top = BARS.len() - 1;
    let bar = |peak: f64| BARS[top.min((peak / max * top as f64).ceil() as usize)];
    peaks.map(|peak| peak.map_or(GAP, bar)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chart_shows_gaps_and_keeps_short_peaks() {
        assert_eq!(
            chart(&[Some(0.0), None, Some(0.1), Some(70.0)], 70.0),
            "▁·▂█"
        );
        assert_eq!(chart(&[Some(0.0)], 0.0), "▁");
        let mut hour = [Some(0.0); 360];
        hour[355] = Some(5.0);
        assert_eq!(chart(&hour, 5.0), "▁".repeat(39) + "█");
    }
}
