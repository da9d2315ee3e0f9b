//! The commit rates and lag trends of the groups that this broker coordinates.

use std::collections::BTreeMap;

use api::admin::Group;

use crate::key::Key;
use crate::report::GroupRow;
use crate::window::{Meter, Window};

/// Of each snapshot: groups, or pairs of group and topic.
const VALUES_MAX: usize = 16 << 10;
/// Clients commit every 5 s by default. The rate over a shorter time would jump between 0 and a multiple.
const COMMITS_SPAN_MS: i64 = 9_000;
const TREND_SPAN_MS: i64 = 54_000;

pub(crate) struct Trends {
    commits: Window,
    lags: Window,
}

impl Trends {
    pub(crate) fn new() -> Self {
        Self {
            commits: Window::new(COMMITS_SPAN_MS, COMMITS_SPAN_MS),
            lags: Window::new(TREND_SPAN_MS, TREND_SPAN_MS / 3),
        }
    }

    /// Takes in the measurement of `measured_ms`. It may be the same as at the last call.
    pub(crate) fn observe(
        &mut self,
        groups: &[Group],
        measured_ms: i64,
        mut each: impl FnMut(GroupRow),
    ) {
        let (mut commits, mut lags) = (
            self.commits.meter(measured_ms),
            self.lags.meter(measured_ms),
        );
        for group in groups {
            each(row(group, &mut commits, &mut lags));
        }
        self.commits.push(commits.into_snapshot(VALUES_MAX));
        self.lags.push(lags.into_snapshot(VALUES_MAX));
    }
}

/// `None` without a measured partition, and while the leader of a partition does not answer.
pub(crate) fn lag_records(group: &Group) -> Option<u64> {
    let is_known =
        !group.partitions.is_empty() && group.partitions.iter().all(|of| of.lag_records.is_some());
    is_known.then_some(group.summary.lag_records.unsigned_abs())
}

fn row(group: &Group, commits: &mut Meter, lags: &mut Meter) -> GroupRow {
    // The first commit on a partition is no progress, so the number of partitions is part of each key.
    let key = Key::of(&group.summary.id);
    let assigned = group.membership.iter().flat_map(|member| &member.assigned);
    let mut topics: BTreeMap<&str, (u64, u64)> = assigned.map(|of| (&*of.topic, (0, 0))).collect();
    for partition in &group.partitions {
        let (partitions, sum) = topics.entry(&partition.topic).or_default();
        if let Ok(committed) = u64::try_from(partition.committed) {
            *partitions += 1;
            *sum = sum.saturating_add(committed);
        }
    }
    let topics = topics.into_iter().map(|(topic, (partitions, sum))| {
        let rate = (partitions > 0)
            .then(|| commits.offset_rate(Key::of((key, topic, partitions)), sum, false));
        (topic.to_owned(), rate.flatten())
    });
    let lag = lag_records(group);
    GroupRow {
        summary: group.summary.clone(),
        is_lag_known: lag.is_some(),
        topics: topics.collect(),
        lag_trend: lag.and_then(|lag| lags.slope(key.nth(group.partitions.len() as u64), lag)),
    }
}
