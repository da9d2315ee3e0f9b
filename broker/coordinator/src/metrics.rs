//! Lag of groups and growth of dead-letter topics, computed when `/metrics` is read: a series ends with
//! the group, the topic or the leadership it is about.

#[cfg(test)]
pub(crate) mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use api::admin::{Group, GroupRisk};
use api::metric;
use broker_partition::Role;
use broker_runtime::telemetry::Telemetry;
use machine::metadata::image::{ConfigResource, Image};
use model::TopicPartition;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::{ConstCounter, Counter};
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Coordinators, Inner, Report};

/// Topic config that makes a topic a dead-letter topic whatever its name.
const DEAD_LETTER_CONFIG: &str = "millrace.dead.letter";
/// Endings by which people name theirs.
const DEAD_LETTER_SUFFIXES: [&str; 8] = [
    ".dlq",
    "-dlq",
    "_dlq",
    ".DLQ",
    "-DLQ",
    ".dead-letter",
    "-dlt",
    ".DLT",
];

pub(super) fn register(telemetry: &Telemetry, coordinators: &Coordinators) {
    let groups = Groups(Arc::downgrade(&coordinators.0));
    let dead_letters = DeadLetters(Arc::downgrade(&coordinators.0));
    telemetry.register("group", |registry| {
        registry.register_collector(Box::new(groups))
    });
    telemetry.register("dead_letter", |registry| {
        registry.register_collector(Box::new(dead_letters));
    });
}

pub(super) fn evicted_producers(telemetry: &Telemetry) -> Counter {
    let counter = Counter::default();
    let help = "Transactional producers that group coordinators forgot early";
    telemetry.register("coordinator", |registry| {
        registry.register("producers_evicted", help, counter.clone());
    });
    counter
}

#[derive(Debug)]
struct Groups(Weak<Inner>);

#[derive(Debug)]
struct DeadLetters(Weak<Inner>);

impl std::fmt::Debug for Inner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Coordinators").finish_non_exhaustive()
    }
}

impl Collector for Groups {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        match self.0.upgrade() {
            Some(inner) => encode_groups(&inner.report.borrow().clone(), encoder),
            None => Ok(()),
        }
    }
}

impl Collector for DeadLetters {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
        match self.0.upgrade() {
            Some(inner) => encode_dead_letters(&inner.dead_letters(), encoder),
            None => Ok(()),
        }
    }
}

impl Inner {
    /// Log ends of the dead-letter partitions led here.
    fn dead_letters(&self) -> Vec<DeadLettered> {
        let image = self.metadata.image();
        let mut found = Vec::new();
        for topic in image
            .topics
            .values()
            .filter(|t| is_dead_letter(&image, &t.name))
        {
            for (partition, _) in (0..).zip(&topic.partitions) {
                let place = TopicPartition {
                    topic: topic.id,
                    partition,
                };
                let status = self.roster.get(place).map(|handle| handle.status());
                if let Some(status) = status.filter(|s| s.role == Role::Leader) {
                    found.push(DeadLettered {
                        topic: Arc::clone(&topic.name),
                        partition,
                        records: u64::try_from(status.log_end.0).unwrap_or(0),
                    });
                }
            }
        }
        found
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct DeadLettered {
    topic: Arc<str>,
    partition: i32,
    /// Records ever appended: the offset of the next one.
    records: u64,
}

/// By the topic's config `millrace.dead.letter`, or else by its name.
pub fn is_dead_letter(image: &Image, topic: &Arc<str>) -> bool {
    let declared = image
        .configs
        .get(&ConfigResource::Topic(Arc::clone(topic)))
        .and_then(|configs| configs.get(DEAD_LETTER_CONFIG));
    match declared {
        Some(value) => &**value == "true",
        None => DEAD_LETTER_SUFFIXES
            .iter()
            .any(|suffix| topic.ends_with(suffix)),
    }
}

fn encode_groups(report: &Report, mut encoder: DescriptorEncoder<'_>) -> std::fmt::Result {
    let every = || {
        report
            .groups
            .iter()
            .flat_map(|g| g.partitions.iter().map(move |p| (&*g.summary.id, p)))
    };
    let records = every().filter_map(|(group, p)| {
        let labels = [
            ("group", group.to_owned()),
            ("topic", p.topic.clone()),
            ("partition", p.partition.to_string()),
        ];
        Some((labels, p.lag_records?))
    });
    let help = "Records that the group has not committed yet";
    gauges(&mut encoder, metric::GROUP_LAG_RECORDS, help, records)?;
    let seconds = every().filter_map(|(group, p)| {
        let labels = [
            ("group", group.to_owned()),
            ("topic", p.topic.clone()),
            ("partition", p.partition.to_string()),
        ];
        Some((labels, p.lag_seconds?))
    });
    let help = "Age of the first record that the group has not committed";
    gauges(&mut encoder, metric::GROUP_LAG_SECONDS, help, seconds)?;
    let worst = worst_by_topic(report)
        .into_iter()
        .map(|((group, topic), seconds)| {
            (
                [("group", group.to_owned()), ("topic", topic.to_owned())],
                seconds,
            )
        });
    let help = "Age of the first record that the group has not committed, on its worst partition";
    gauges(&mut encoder, metric::GROUP_LAG_SECONDS_MAX, help, worst)?;
    encode_losses(report, &mut encoder)?;
    encode_risks(report, &mut encoder)?;
    let open =
        (report.groups.iter()).flat_map(|g| g.held_back_by.iter().map(|by| (&g.summary.id, by)));
    let held_back = open.map(|(group, by)| {
        let labels = [
            ("group", group.clone()),
            ("topic", by.topic.clone()),
            ("partition", by.partition.to_string()),
            ("producer_id", by.producer_id.to_string()),
            (
                "transactional_id",
                by.transactional_id.clone().unwrap_or_default(),
            ),
        ];
        (labels, by.seconds)
    });
    let help =
        "Time for which one open transaction has held back the partition's last stable offset";
    gauges(
        &mut encoder,
        metric::GROUP_HELD_BACK_SECONDS,
        help,
        held_back,
    )?;
    encode_states(report, &mut encoder)?;
    let uncommitted = report.groups.iter().map(|g| {
        let count = i64::try_from(count_uncommitted(g)).unwrap_or(i64::MAX);
        ([("group", g.summary.id.clone())], count)
    });
    let help = "Partitions read by members of the group on which it has committed nothing";
    let name = metric::GROUP_PARTITIONS_UNCOMMITTED;
    gauges(&mut encoder, name, help, uncommitted)?;
    let members = report.groups.iter().map(|g| {
        let members = i64::try_from(g.summary.members).unwrap_or(i64::MAX);
        ([("group", g.summary.id.clone())], members)
    });
    gauges(
        &mut encoder,
        metric::GROUP_MEMBERS,
        "Members of the group",
        members,
    )
}

/// The assigned partitions without a commit. A declared group lists some of them, with a negative offset.
fn count_uncommitted(group: &Group) -> usize {
    let assigned = group.membership.iter().flat_map(|member| &member.assigned);
    let mut found: BTreeSet<(&str, i32)> = assigned
        .flat_map(|of| of.partitions.iter().map(|p| (of.topic.as_str(), *p)))
        .collect();
    for known in group.partitions.iter().filter(|p| p.committed >= 0) {
        found.remove(&(known.topic.as_str(), known.partition));
    }
    found.len()
}

/// Both series are there at 0 too, so that a rule sees the first increase.
fn encode_losses(report: &Report, encoder: &mut DescriptorEncoder<'_>) -> std::fmt::Result {
    let mut by_topic: BTreeMap<(&str, &str), (i64, u64)> = BTreeMap::new();
    for group in &report.groups {
        for partition in &group.partitions {
            let key = (&*group.summary.id, &*partition.topic);
            let (overtaken, lost) = by_topic.entry(key).or_default();
            *overtaken += partition.overtaken_records();
            *lost += u64::try_from(partition.lost_records).unwrap_or(0);
        }
    }
    if by_topic.is_empty() {
        return Ok(());
    }
    let series = || {
        by_topic.iter().map(|(&(group, topic), counts)| {
            let labels = [("group", group.to_owned()), ("topic", topic.to_owned())];
            (labels, *counts)
        })
    };
    let help = "Deleted records between the group's committed offsets and the starts of the logs";
    let overtaken = series().map(|(labels, (overtaken, _))| (labels, overtaken));
    gauges(encoder, metric::GROUP_OVERTAKEN_RECORDS, help, overtaken)?;
    let name = within(metric::GROUP_LOST_RECORDS, "millrace_group_");
    let help = "Records that were deleted before the group committed them";
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
    for (labels, (_, lost)) in series() {
        ConstCounter::new(lost).encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}

fn encode_risks(report: &Report, encoder: &mut DescriptorEncoder<'_>) -> std::fmt::Result {
    type Figure = fn(&GroupRisk) -> Option<f64>;
    let mut by_topic: BTreeMap<(&str, &str), GroupRisk> = BTreeMap::new();
    for group in &report.groups {
        for partition in group
            .partitions
            .iter()
            .filter(|partition| partition.end.is_some())
        {
            let worst = by_topic
                .entry((&group.summary.id, &partition.topic))
                .or_default();
            *worst = worst.worst(partition.risk);
        }
    }
    let families: [(&str, &str, Figure); 3] = [
        (
            metric::GROUP_RETENTION_USED,
            "Share of the retention that the oldest unread record has used",
            |risk| risk.retention_used,
        ),
        (
            metric::GROUP_TIME_TO_LOSS,
            "Time until retention may delete an unread record",
            |risk| risk.seconds_to_loss,
        ),
        (
            metric::GROUP_STALLED,
            "Time for which a partition has had lag and no new commit",
            |risk| Some(risk.stalled_seconds),
        ),
    ];
    for (name, help, figure) in families {
        let series = by_topic.iter().filter_map(|(&(group, topic), risk)| {
            Some((
                [("group", group.to_owned()), ("topic", topic.to_owned())],
                figure(risk)?,
            ))
        });
        gauges(encoder, name, help, series)?;
    }
    Ok(())
}

fn worst_by_topic(report: &Report) -> BTreeMap<(&str, &str), f64> {
    let mut worst = BTreeMap::new();
    for group in &report.groups {
        for partition in &group.partitions {
            let Some(seconds) = partition.lag_seconds else {
                continue;
            };
            let key = (&*group.summary.id, &*partition.topic);
            let most = worst.entry(key).or_insert(seconds);
            *most = seconds.max(*most);
        }
    }
    worst
}

fn encode_dead_letters(
    found: &[DeadLettered],
    mut encoder: DescriptorEncoder<'_>,
) -> std::fmt::Result {
    if found.is_empty() {
        return Ok(());
    }
    let name = within(metric::DEAD_LETTER_TOPIC_RECORDS, "millrace_dead_letter_");
    let help = "Records appended to a dead-letter topic";
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
    for dead in found {
        let labels = [
            ("topic", dead.topic.to_string()),
            ("partition", dead.partition.to_string()),
        ];
        ConstCounter::new(dead.records).encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}

fn gauges<N, const LABELS: usize>(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    series: impl Iterator<Item = ([(&'static str, String); LABELS], N)>,
) -> std::fmt::Result
where
    ConstGauge<N>: EncodeMetric,
{
    let mut series = series.peekable();
    if series.peek().is_none() {
        return Ok(());
    }
    let name = within(name, "millrace_group_");
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for (labels, value) in series {
        ConstGauge::new(value).encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}

/// The registry puts the prefix in front again.
fn within<'a>(name: &'a str, prefix: &str) -> &'a str {
    name.strip_prefix(prefix).unwrap_or(name)
}

fn encode_states(report: &Report, encoder: &mut DescriptorEncoder<'_>) -> std::fmt::Result {
    let summaries = || report.groups.iter().map(|group| &group.summary);
    let epochs = summaries().map(|g| ([("group", g.id.clone())], i64::from(g.epoch)));
    let help = "Epoch of the group, or generation of a classic group";
    gauges(encoder, metric::GROUP_EPOCH, help, epochs)?;
    let states = summaries().map(|g| {
        let labels = [("group", &g.id), ("type", &g.kind), ("state", &g.state)];
        (labels.map(|(name, value)| (name, value.clone())), 1_i64)
    });
    gauges(
        encoder,
        metric::GROUP_STATE,
        "Type and state of the group",
        states,
    )
}
