//! `millrace lag --watch`: one line for each group and measurement, with a plot of the lag so far.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use anyhow::Result;
use api::client::Admin;
use api::escape;

use super::{seconds, time_to_loss};
use crate::output::{Format, item, note, print, reader_is_gone};

/// The default of `millrace.lag.interval.ms`.
const INTERVAL: Duration = Duration::from_secs(2);
const SAMPLES: usize = 30;
const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// Runs until it is interrupted. With JSON, each line is one group.
pub(super) async fn run(admin: &Admin, format: Format, only: Option<&str>) -> Result<()> {
    let mut histories: BTreeMap<String, VecDeque<i64>> = BTreeMap::new();
    let mut groups = admin.groups().await?;
    loop {
        let mut before = std::mem::take(&mut histories);
        for group in groups
            .iter()
            .filter(|group| only.is_none_or(|only| only == group.id))
        {
            let mut history = before.remove(&group.id).unwrap_or_default();
            history.push_back(group.lag_records);
            history.drain(..history.len().saturating_sub(SAMPLES));
            if format == Format::Table {
                let line = format!(
                    "{:<SAMPLES$}  {}: {} records, {} s behind; loss in {}; {} lost",
                    plot(&history),
                    escape::line(&group.id),
                    group.lag_records,
                    seconds(group.lag_seconds),
                    time_to_loss(group.risk),
                    group.lost_records
                );
                print(&(line + "\n"))?;
            } else {
                item(format, group)?;
            }
            histories.insert(group.id.clone(), history);
        }
        if reader_is_gone() {
            return Ok(());
        }
        if histories.is_empty() {
            note("no group is measured");
        }
        tokio::time::sleep(INTERVAL).await;
        groups = admin.groups().await?;
    }
}

/// The highest sample is a full bar.
fn plot(history: &VecDeque<i64>) -> String {
    let top = i128::from(history.iter().copied().max().unwrap_or(0).max(1));
    let bar = |lag: &i64| BARS.get(usize::try_from(i128::from(*lag) * 7 / top).ok()?);
    history.iter().filter_map(bar).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_plot_is_scaled_to_its_highest_sample() {
        assert_eq!(super::plot(&[0, 100, 400, 700].into()), "▁▂▅█");
        assert_eq!(super::plot(&[0, 0].into()), "▁▁");
    }
}
