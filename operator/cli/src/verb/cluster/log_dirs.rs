//! `millrace cluster logdirs`.

use anyhow::Result;
use api::admin::LogDirs;
use api::client::Admin;

use super::{note_unanswered, size};
use crate::output::{Format, Table, known, show};

#[derive(clap::Args)]
pub(super) struct Args {
    /// List the replicas of this topic
    #[arg(long)]
    topic: Option<String>,
    /// List the replicas of all topics
    #[arg(long)]
    replicas: bool,
}

pub(super) async fn run(admin: &Admin, format: Format, args: Args) -> Result<()> {
    let found = admin.log_dirs(args.topic.as_deref()).await?;
    note_unanswered(&found.unanswered);
    if args.replicas || args.topic.is_some() {
        show(format, &found, replicas)
    } else {
        show(format, &found, directories)
    }
}

fn directories(found: &LogDirs) -> Table<6> {
    let mut table = Table::new([
        "BROKER",
        "REPLICAS",
        "SIZE",
        "DISK FREE",
        "DISK TOTAL",
        "DIRECTORY",
    ]);
    for dir in &found.dirs {
        table.row([
            dir.broker.to_string(),
            dir.replicas.len().to_string(),
            size(dir.replicas.iter().map(|replica| replica.bytes).sum()),
            known(dir.free_bytes.map(size)),
            known(dir.total_bytes.map(size)),
            dir.path.clone(),
        ]);
    }
    table
}

fn replicas(found: &LogDirs) -> Table<4> {
    let mut table = Table::new(["BROKER", "TOPIC", "PARTITION", "SIZE"]);
    for dir in &found.dirs {
        for replica in &dir.replicas {
            table.row([
                dir.broker.to_string(),
                replica.topic.clone(),
                replica.partition.to_string(),
                size(replica.bytes),
            ]);
        }
    }
    table
}
