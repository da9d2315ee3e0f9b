//! `millrace schema mode`.

use anyhow::{Result, bail};
use reqwest::Method;
use serde_json::{Value, json};

use super::registry::Registry;
use crate::output::{Format, Table, known, show};

#[derive(clap::Args)]
pub(super) struct Args {
    /// Without it, the default of all subjects
    subject: Option<String>,
    /// The new mode
    #[arg(long, value_name = "MODE", ignore_case = true, value_parser = ["READWRITE", "READONLY", "IMPORT"])]
    set: Option<String>,
    /// Let the subject follow the default again
    #[arg(long, requires = "subject", conflicts_with = "set")]
    unset: bool,
    /// Set IMPORT although there are versions
    #[arg(long, requires = "set")]
    force: bool,
}

pub(super) async fn run(registry: &Registry, format: Format, args: Args) -> Result<()> {
    let path: Vec<&str> = ["mode"]
        .into_iter()
        .chain(args.subject.as_deref())
        .collect();
    if let Some(mode) = &args.set {
        let (query, body) = (
            format!("force={}", args.force),
            json!({"mode": mode.to_uppercase()}),
        );
        match registry
            .send::<Value>(Method::PUT, &path, &query, Some(&body))
            .await
        {
            Err(error) if error.to_string().contains("force=true") => {
                bail!("there are versions already; add --force")
            }
            answer => answer?,
        };
    } else if args.unset && registry.find::<Value>(&path, "").await?.is_some() {
        registry
            .send::<Value>(Method::DELETE, &path, "", None)
            .await?;
    }
    let found: Value = registry.get(&path, "defaultToGlobal=true").await?;
    show(format, &found, |found| {
        let mut table = Table::new(["SUBJECT", "MODE"]);
        table.row([known(args.subject.as_ref()), known(found["mode"].as_str())]);
        table
    })
}
