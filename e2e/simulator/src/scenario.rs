//! The plan that a seed draws before its run: the cluster, its settings, the workloads and the faults.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use fastrand::Rng;
use serde::{Deserialize, Serialize};

use crate::fault::{self, Fault};
use crate::workload;

/// Lines of a broker's properties file.
pub(crate) type Settings = BTreeMap<String, String>;

/// A key, and the values that a seed draws from. Each key keeps its default in a third of the seeds.
pub(crate) type Bounds = &'static [(&'static str, &'static [&'static str])];

/// The manual's promises need three replicas, of which two are in sync.
const FIXED: &[(&str, &str)] = &[
    ("default.replication.factor", "3"),
    ("min.insync.replicas", "2"),
    ("auto.create.topics.enable", "false"),
    // A simulated sync reads the whole file.
    ("millrace.wal.file.bytes", "1048576"),
    ("log.index.size.max.bytes", "16384"),
    ("offsets.topic.num.partitions", "2"),
    ("transaction.state.log.num.partitions", "2"),
    ("share.coordinator.state.topic.num.partitions", "2"),
    ("millrace.mqtt.state.topic.partitions", "2"),
];

const BOUNDS: Bounds = &[
    ("leader.imbalance.check.interval.seconds", &["1", "10"]),
    ("log.cleaner.backoff.ms", &["200", "2000"]),
    ("log.cleaner.delete.retention.ms", &["2000", "20000"]),
    ("log.cleaner.min.cleanable.ratio", &["0.01"]),
    ("log.index.interval.bytes", &["64", "512"]),
    ("log.retention.check.interval.ms", &["300", "3000"]),
    ("log.roll.ms", &["1000", "5000"]),
    ("log.segment.delete.delay.ms", &["0", "1000"]),
    ("millrace.log.open.files", &["4", "16"]),
    ("millrace.log.scrub.interval.ms", &["5000", "30000"]),
    ("millrace.log.sync.ms", &["5", "2000"]),
    ("millrace.log.sync.timeout.ms", &["1000"]),
    ("millrace.log.tail.bytes", &["0", "4096"]),
    ("millrace.partition.drivers", &["2"]),
    ("millrace.partition.readers", &["1", "2"]),
    ("millrace.partition.syncers", &["1"]),
    ("millrace.peer.call.timeout.ms", &["2000", "10000"]),
    ("millrace.peer.suspect.ms", &["300", "2000"]),
    ("millrace.raft.entry.commands", &["1", "4"]),
    ("millrace.raft.snapshot.log.bytes", &["2048", "32768"]),
    ("millrace.wal.files", &["2", "3"]),
    ("replica.fetch.max.bytes", &["256", "4096"]),
    ("replica.fetch.wait.max.ms", &["100"]),
    ("replica.lag.time.max.ms", &["1000", "5000"]),
];

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Scenario {
    /// Decides all chance during the run.
    pub(crate) seed: u64,
    /// Another value gives the same workloads another order of events.
    #[serde(default)]
    pub(crate) schedule: u64,
    pub(crate) brokers: usize,
    pub(crate) settings: Settings,
    /// Each topic has `flush.messages=1`, so several brokers may lose power at once.
    pub(crate) syncs_each_batch: bool,
    /// A thread loses the processor at one in so many system calls.
    pub(crate) preempts_one_in: u64,
    /// Otherwise each broker has two.
    #[serde(default)]
    pub(crate) has_one_processor: bool,
    pub(crate) workloads: Vec<String>,
    /// No fault begins later.
    pub(crate) load_ms: u64,
    pub(crate) faults: Vec<Fault>,
}

#[derive(clap::Args)]
pub(crate) struct Choice {
    /// A seed, or the JSON file of a scenario
    scenario: String,
    #[command(flatten)]
    only: Only,
}

#[derive(Clone, Default, clap::Args)]
pub(crate) struct Only {
    /// Run these workloads in place of the drawn ones
    #[arg(long, value_delimiter = ',', value_parser = workload::names())]
    pub(crate) workloads: Vec<String>,
    /// Draw the faults from these kinds
    #[arg(long, value_delimiter = ',')]
    pub(crate) faults: Vec<fault::Kind>,
}

impl Choice {
    pub(crate) fn scenario(&self) -> anyhow::Result<Scenario> {
        let Choice { scenario, only } = self;
        if let Ok(seed) = scenario.parse() {
            workload::check_names(&only.workloads)?;
            return Ok(Scenario::draw(seed, only));
        }
        ensure!(
            only.workloads.is_empty() && only.faults.is_empty(),
            "--workloads and --faults apply only to a seed; edit {scenario} instead"
        );
        Scenario::read(Path::new(scenario))
    }
}

impl Scenario {
    pub(crate) fn read(path: &Path) -> anyhow::Result<Self> {
        let text = fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
        Self::parse(&text).with_context(|| format!("{} is not a scenario", path.display()))
    }

    fn parse(json: &[u8]) -> anyhow::Result<Self> {
        let scenario: Self = serde_json::from_slice(json)?;
        ensure!(
            (3..=5).contains(&scenario.brokers),
            "brokers must be 3, 4 or 5"
        );
        ensure!(
            scenario.preempts_one_in > 0,
            "preempts_one_in must be 1 or more"
        );
        workload::check_names(&scenario.workloads)?;
        Ok(scenario)
    }

    pub(crate) fn draw(seed: u64, only: &Only) -> Self {
        let rng = &mut Rng::with_seed(seed);
        let brokers = [3, 3, 3, 4, 5][rng.usize(..5)];
        let syncs_each_batch = rng.u8(..3) == 0;
        let preempts_one_in = [u64::MAX, 5_000, 500][rng.usize(..3)];
        let load_ms = rng.u64(15_000..=60_000);
        let fault_rng = &mut rng.fork();
        let mut settings: Settings = FIXED
            .iter()
            .map(|&(key, value)| (key.into(), value.into()))
            .collect();
        draw_bounds(rng, BOUNDS, &mut settings);
        let workloads = match only.workloads.is_empty() {
            true => workload::draw(rng),
            false => only.workloads.clone(),
        };
        for workload in workloads.iter().filter_map(|name| workload::named(name)) {
            settings.extend(
                workload
                    .settings
                    .iter()
                    .map(|&(key, value)| (key.into(), value.into())),
            );
            draw_bounds(rng, workload.bounds, &mut settings);
        }
        let faults = fault::draw(fault_rng, load_ms, has_store(&settings), &only.faults);
        Self {
            seed,
            schedule: 0,
            brokers,
            settings,
            syncs_each_batch,
            preempts_one_in,
            has_one_processor: rng.bool(),
            workloads,
            load_ms,
            faults,
        }
    }

    pub(crate) fn has_store(&self) -> bool {
        has_store(&self.settings)
    }

    /// The value of a key in milliseconds.
    pub(crate) fn duration(&self, key: &str, default_ms: u64) -> Duration {
        let set = self.settings.get(key).and_then(|ms| ms.parse().ok());
        Duration::from_millis(set.unwrap_or(default_ms))
    }

    /// The settings that a smaller scenario may leave out.
    pub(crate) fn optional_settings(&self) -> Vec<String> {
        let workloads = self
            .workloads
            .iter()
            .filter_map(|name| workload::named(name));
        let needed: Vec<_> = FIXED
            .iter()
            .chain(workloads.flat_map(|workload| workload.settings))
            .collect();
        let is_optional = |key: &&String| needed.iter().all(|(needed, _)| needed != key);
        self.settings.keys().filter(is_optional).cloned().collect()
    }
}

fn has_store(settings: &Settings) -> bool {
    settings.contains_key(crate::store::SETTINGS[0].0)
}

fn draw_bounds(rng: &mut Rng, bounds: Bounds, settings: &mut Settings) {
    for (key, values) in bounds {
        let value = values[rng.usize(..values.len())];
        if rng.u8(..3) > 0 {
            settings.insert((*key).to_owned(), value.to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_wrong_field_is_refused_by_its_name() {
        let drawn = serde_json::to_value(Scenario::draw(1, &Only::default())).unwrap();
        for (field, value, words) in [
            ("brokers", json!(0), "brokers must be"),
            ("shedule", json!(4), "unknown field `shedule`"),
            ("workloads", json!(["group"]), "there is no workload group"),
            ("workloads", json!(["recovery", "records"]), "runs alone"),
        ] {
            let mut edited = drawn.clone();
            edited[field] = value;
            let error = Scenario::parse(edited.to_string().as_bytes()).unwrap_err();
            assert!(error.to_string().contains(words), "{error}");
        }
    }

    #[test]
    fn each_kept_scenario_can_be_read() {
        for entry in ["kept", "kept-long"]
            .into_iter()
            .flat_map(|folder| fs::read_dir(folder).unwrap())
        {
            Scenario::read(&entry.unwrap().path()).unwrap();
        }
    }
}
