//! `millrace restore cluster --dry-run`. It asks only the store.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, anyhow, ensure};
use broker_backup::restore::{Contents, Settings};
use serde::Serialize;

use super::super::backup::store;
use super::super::cluster::size;
use super::{Point, time};
use crate::output::{Format, Progress, Table, data, done, known, note, print, section};

const PREFIX: &str = "millrace.restore.";

#[derive(clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    store: store::Flags,
    #[command(flatten)]
    point: Point,
    /// Required. The brokers of a new cluster do the restore itself
    #[arg(long)]
    dry_run: bool,
}

#[derive(Serialize)]
struct Report {
    #[serde(flatten)]
    contents: Contents,
    /// They name exactly this point.
    keys: BTreeMap<String, String>,
}

impl Args {
    pub(super) async fn run(self, format: Format) -> Result<()> {
        ensure!(
            self.dry_run,
            "only a new cluster can be restored; --dry-run prints the settings to start it with"
        );
        let asked_ms = self.point.time;
        let mut keys = self.keys()?;
        let settings = Settings::read(&keys)?.context("give the URL of a store")?;
        let contents = Progress::during("reading the point", settings.contents()).await;
        let contents = contents.map_err(|sentence| anyhow!(sentence))?;
        super::note_distance(asked_ms, contents.point.time_ms);
        keys.insert(format!("{PREFIX}timeline"), contents.point.timeline.clone());
        if !keys.contains_key(&format!("{PREFIX}backup")) {
            keys.insert(format!("{PREFIX}time"), time(contents.point.time_ms));
        }
        match format {
            Format::Table => describe(&contents, &keys),
            _ => data(format, &Report { contents, keys }),
        }
    }

    fn keys(self) -> Result<BTreeMap<String, String>> {
        let mut keys = self.store.settings()?;
        keys.retain(|key, value| key != "workload.identity" || value != "false");
        let point = [
            ("time", self.point.time.map(time)),
            ("backup", self.point.backup),
            ("timeline", self.store.timeline.map(|id| id.to_string())),
        ];
        for (key, value) in point {
            keys.extend(value.map(|value| (key.to_owned(), value)));
        }
        let prefixed = |(key, value)| (format!("{PREFIX}{key}"), value);
        Ok(keys.into_iter().map(prefixed).collect())
    }
}

fn describe(contents: &Contents, keys: &BTreeMap<String, String>) -> Result<()> {
    let point = &contents.point;
    let sentence = format!(
        "point {} of cluster {}, taken at {}: {} for each replica",
        point.number,
        point.cluster_id,
        time(point.time_ms),
        size(contents.bytes)
    );
    done(Format::Table, &(), &sentence)?;
    if contents.tiered_bytes > 0 {
        note(&format!(
            "{} of tiered records stay in the store; a cluster without an object store copies them to each replica too",
            size(contents.tiered_bytes)
        ));
    }
    if point.behind.count > 0 {
        note(&format!(
            "these are as of their last upload: {}",
            point.behind
        ));
    }
    let mut table = Table::new(["KIND", "COUNT", "SIZE"]);
    for item in &contents.items {
        let bytes = known(item.bytes.map(size));
        table.row([item.kind.to_owned(), item.count.to_string(), bytes]);
    }
    section(&table)?;
    let lines = keys.iter().map(|(key, value)| format!("  {key}={value}\n"));
    print(&format!(
        "\nStart a new cluster with these keys:\n{}\nOr add this to the spec of a new BrokerCluster, with the store's secretName, and its caSecretName if it has one:\n{}",
        String::from_iter(lines),
        manifest(keys)
    ))
}

fn manifest(keys: &BTreeMap<String, String>) -> String {
    let lines = |indent: &str, names: [&str; 3]| {
        let line = |name| {
            let value = serde_json::Value::from(keys.get(&format!("{PREFIX}{name}"))?.as_str());
            Some(format!("{indent}{name}: {value}\n"))
        };
        String::from_iter(names.into_iter().filter_map(line))
    };
    format!(
        "  restore:\n    from:\n{}{}",
        lines("      ", ["url", "endpoint", "region"]),
        lines("    ", ["time", "backup", "timeline"])
    )
}
