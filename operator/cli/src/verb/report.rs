//! `millrace report`: an archive of a cluster's state and logs.

use std::fs::{self, File};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;

use anyhow::{Context as _, Result};
use operator_plugin::{Contents, Selection};
use serde_json::json;

use crate::output::{self, Format, Progress};
use crate::plugin;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The archive to create [default: CLUSTER-report-TIME.tar.gz]
    #[arg(short, long)]
    file: Option<PathBuf>,
    /// Leave out the brokers' logs
    #[arg(long)]
    no_logs: bool,
    /// How to print the answer
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
    #[command(flatten)]
    selection: Selection,
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let cluster = plugin::find(args.selection).await?;
    let time = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
    let path = args
        .file
        .unwrap_or_else(|| format!("{}-report-{time}.tar.gz", cluster.name).into());
    let name = path.display().to_string();
    let created = File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&path);
    let mut file =
        created.with_context(|| format!("cannot create {name}; name a new file with --file"))?;
    let written = {
        let mut progress = Progress::new();
        let mut step = |part: &str| progress.update(&format!("collecting {part}"));
        Box::pin(cluster.report(&mut file, !args.no_logs, &mut step)).await
    };
    if written.is_err() {
        // The failed write is the error to report.
        fs::remove_file(&path).ok();
    }
    let Contents { files, missing } = written.with_context(|| format!("cannot write {name}"))?;
    for part in &missing {
        output::note(&format!("left out: {part}"));
    }
    let value = json!({ "file": name, "files": files, "missing": missing });
    output::done(
        args.output,
        &value,
        &format!("wrote {name} with {} files", files.len()),
    )
}
