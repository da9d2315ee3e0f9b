//! `millrace topic show`. It is used while brokers are down, so a part that does not arrive is left out.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use api::admin::{BrokerConfig, Figures, GroupSummary, PartitionOffsets, Topic, TopicFigures};
use api::client::Admin;
use api::config::{Layers, Scope, Source, catalogue};
use serde::Serialize;
use tokio::time::timeout;

use crate::output::{Format, Table, known, list, note, section, show};
use crate::verb::cluster;

const PART_TIMEOUT: Duration = Duration::from_secs(5);
/// These configs are shown even with their defaults.
const MAIN_CONFIGS: [&str; 5] = [
    "cleanup.policy",
    "max.message.bytes",
    "min.insync.replicas",
    "retention.bytes",
    "retention.ms",
];

#[derive(Serialize)]
struct Description {
    #[serde(flatten)]
    topic: Topic,
    offsets: Vec<PartitionOffsets>,
    figures: Option<TopicFigures>,
    groups: Vec<GroupSummary>,
    settings: Vec<Setting>,
}

#[derive(Serialize)]
struct Setting {
    key: &'static str,
    value: Option<String>,
    source: &'static str,
}

pub(super) async fn run(admin: &Admin, format: Format, name: &str) -> Result<()> {
    let topic = admin.topic(name).await?;
    let (offsets, figures, configs) = tokio::join!(
        part("the offsets", admin.topic_offsets(name)),
        timeout(PART_TIMEOUT, cluster::figures(admin)),
        part("the brokers' defaults", admin.broker_configs(None))
    );
    let Figures {
        mut topics, groups, ..
    } = figures.ok().flatten().unwrap_or_default();
    let readers = groups
        .into_values()
        .filter(|group| group.topics.contains_key(name));
    let description = Description {
        offsets: offsets.unwrap_or_default(),
        figures: topics.remove(name),
        groups: readers.map(|group| group.summary).collect(),
        settings: settings(&topic, configs.as_deref()),
        topic,
    };
    show(format, &description, partitions)?;
    if format == Format::Table {
        section(&totals(&description))?;
        section(&tiered(&description))?;
        section(&self::groups(&description))?;
        section(&self::configs(&description))?;
    }
    Ok(())
}

/// An older broker lacks the route, which is no fault.
async fn part<T>(
    what: &str,
    request: impl Future<Output = Result<T, api::client::Error>>,
) -> Option<T> {
    match timeout(PART_TIMEOUT, request).await {
        Ok(Ok(answer)) => return Some(answer),
        Ok(Err(error)) if error.is_not_found() => {}
        Ok(Err(error)) => note(&format!("{what} are missing: {error}")),
        Err(_) => note(&format!(
            "{what} are missing: the brokers gave no answer in time"
        )),
    }
    None
}

/// The topic's own configs, and the main ones by the defaults of the `brokers`.
pub(crate) fn effective_configs(
    topic: &Topic,
    brokers: &[BrokerConfig],
) -> BTreeMap<&'static str, String> {
    let settings = settings(topic, Some(brokers)).into_iter();
    settings
        .filter_map(|of| Some((of.key, of.value?)))
        .collect()
}

/// Without the brokers' configs, only those of the topic itself are known.
fn settings(topic: &Topic, brokers: Option<&[BrokerConfig]>) -> Vec<Setting> {
    let set_in = |source: &str, key: &str| {
        brokers?
            .iter()
            .find(|one| one.key == key && one.source == source)?
            .value
            .clone()
    };
    let layers = Layers {
        resource: &|key| topic.configs.get(key).cloned(),
        cluster: &|key| set_in("cluster", key),
        file: &|key| set_in("file", key),
        ..Layers::NONE
    };
    let keys = catalogue(Scope::Topic);
    let shown = keys.iter().filter_map(|key| {
        let effective = keys.effective(key, layers);
        let source = match effective.source {
            Source::Topic => "topic",
            _ if brokers.is_none() || !MAIN_CONFIGS.contains(&key.name) => return None,
            Source::Default => "default",
            Source::Cluster => "cluster",
            _ => "file",
        };
        Some(Setting {
            key: key.name,
            value: effective.value,
            source,
        })
    });
    shown.collect()
}

fn partitions(Description { topic, offsets, .. }: &Description) -> Table<7> {
    let mut table = Table::new([
        "PARTITION",
        "LEADER",
        "EPOCH",
        "REPLICAS",
        "ISR",
        "START",
        "END",
    ]);
    for (index, partition) in topic.partitions.iter().enumerate() {
        let offsets = offsets.get(index).copied().unwrap_or_default();
        table.row([
            partition.partition.to_string(),
            known(partition.leader),
            partition.leader_epoch.to_string(),
            list(&partition.replicas),
            list(&partition.isr),
            known(offsets.start),
            known(offsets.end),
        ]);
    }
    table
}

fn totals(description: &Description) -> Table<4> {
    let mut table = Table::new(["RECORDS", "SIZE", "PER SECOND", "DEAD LETTERS"]);
    if let Some(figures) = &description.figures {
        table.row([
            figures.records.to_string(),
            cluster::size(figures.bytes),
            known(figures.rate_in.map(|rate| format!("{rate:.1}"))),
            known(figures.dead_letters.map(|letters| letters.records)),
        ]);
    }
    table
}

fn tiered(description: &Description) -> Table<1> {
    let mut table = Table::new(["TIERED"]);
    if let Some(bytes) = description.topic.tiered_bytes {
        table.row([cluster::size(bytes)]);
    }
    table
}

fn groups(description: &Description) -> Table<4> {
    let mut table = Table::new(["GROUP", "STATE", "MEMBERS", "LAG OF THE GROUP"]);
    for group in &description.groups {
        table.row([
            group.id.clone(),
            group.state.clone(),
            group.members.to_string(),
            group.lag_records.to_string(),
        ]);
    }
    table
}

fn configs(description: &Description) -> Table<3> {
    let mut table = Table::new(["CONFIG", "SOURCE", "VALUE"]);
    for setting in &description.settings {
        table.row([
            setting.key.to_owned(),
            setting.source.to_owned(),
            known(setting.value.as_ref()),
        ]);
    }
    table
}
