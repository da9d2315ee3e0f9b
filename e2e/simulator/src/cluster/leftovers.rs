//! Checks that the brokers give back the disk space of deleted topics, moved replicas and applied entries.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use simulated_os::time;

use super::{Broker, Cluster};
use crate::check;
use crate::client::admin;
use crate::scenario::Scenario;

const PATIENCE: Duration = Duration::from_secs(120);
/// A broker may exceed `millrace.wal.files` by the files that it writes while it takes snapshots.
const SPARE_WAL_FILES: usize = 3;

pub(crate) async fn await_none(cluster: &Cluster, scenario: &Scenario) {
    let deadline = time::now() + PATIENCE;
    while let Some(leftover) = find(cluster, scenario).await {
        if time::now() > deadline {
            return check::fail("disk use returns to its bound", leftover);
        }
        time::sleep(Duration::from_secs(3)).await;
    }
}

async fn find(cluster: &Cluster, scenario: &Scenario) -> Option<String> {
    let assigned = assigned_folders(cluster).await;
    // A wait for the default delay would take most of a run's time.
    let awaits_removal = scenario
        .settings
        .contains_key("log.segment.delete.delay.ms");
    let wal_files = scenario.settings.get("millrace.wal.files");
    let wal_files_max = wal_files.and_then(|count| count.parse::<usize>().ok());
    cluster.brokers.iter().find_map(|broker| {
        let is_left = |folder: &&String| match folder.split_once('.') {
            None => folder.contains('-') && !assigned.contains(&(broker.id, (*folder).clone())),
            Some((_, ending)) => awaits_removal && ending.starts_with("removed"),
        };
        let name = &broker.host.name;
        if let Some(folder) = entries(broker, "partitions").iter().find(is_left) {
            return Some(format!("{name} keeps partitions/{folder}"));
        }
        let count = entries(broker, "wal").len();
        (count > wal_files_max? + SPARE_WAL_FILES)
            .then(|| format!("{name} has {count} files in wal"))
    })
}

/// Each broker's id with the name of each of its replicas' folders.
async fn assigned_folders(cluster: &Cluster) -> BTreeSet<(i32, String)> {
    let mut assigned = BTreeSet::new();
    let states = admin::get(cluster, "/v1/partitions").await;
    let states = states["partitions"].as_array().into_iter().flatten();
    let mut topic = serde_json::Value::Null;
    for state in states {
        if topic["name"] != state["topic"] {
            let path = format!("/v1/topics/{}", state["topic"].as_str().unwrap_or_default());
            let described = admin::ask(cluster, "GET", &path, &serde_json::Value::Null).await;
            topic = described.unwrap_or_default();
        }
        let id = topic["id"].as_str().unwrap_or_default();
        let replicas = state["replicas"].as_array().into_iter().flatten();
        for broker in replicas.filter_map(|broker| broker.as_i64()) {
            assigned.insert((broker as i32, format!("{id}-{}", state["partition"])));
        }
    }
    assigned
}

/// The names in a folder of the data directory that are files or hold files.
fn entries(broker: &Broker, folder: &str) -> BTreeSet<String> {
    let disk = &broker.host.disk;
    let folder = disk.root().join(folder);
    let first_name = |path: &Path| {
        let name = path.strip_prefix(&folder).ok()?.iter().next()?;
        Some(name.to_string_lossy().into_owned())
    };
    let files = disk.files().expect("the disk can be read");
    files
        .iter()
        .filter_map(|(path, _)| first_name(path))
        .collect()
}
