//! `millrace group parked`, `release`, `skip` and `discard`.

use anyhow::{Result, bail};
use api::admin::{GroupResolve, Payload, Resolution};
use api::client::Admin;
use clap::ArgGroup;

use crate::output::{Format, Table, age, brief, known, note, payload, show};

#[derive(clap::Args)]
#[command(group(ArgGroup::new("keys").required(true)))]
pub(super) struct Keys {
    /// ID of the consumer group
    group: String,
    /// One parked key
    #[arg(long, group = "keys")]
    key: Option<String>,
    /// One parked key that is not text, in base64
    #[arg(long, group = "keys", value_name = "KEY")]
    key_base64: Option<String>,
    /// Every parked key
    #[arg(long, group = "keys")]
    all: bool,
}

pub(super) async fn list(admin: &Admin, format: Format, group: &str) -> Result<()> {
    let parked = admin.parked_of_group(group).await?;
    show(format, &parked, |parked| {
        let mut table = Table::new(["KEY", "RECORDS", "AGE", "FAILED AT", "REASON", "ERROR"]);
        for one in &parked.oldest {
            let at = format!("{}:{}:{}", one.topic, one.partition, one.offset);
            table.row([
                payload(&one.key),
                one.records.to_string(),
                age(one.since_ms),
                at,
                one.reason.clone(),
                known(one.error.as_deref().map(brief)),
            ]);
        }
        table
    })?;
    if parked.keys > parked.oldest.len() as u64 {
        note(&format!(
            "these are the oldest of {} keys with {} records",
            parked.keys, parked.records
        ));
    }
    Ok(())
}

pub(super) async fn resolve(
    admin: &Admin,
    format: Format,
    keys: Keys,
    resolution: Resolution,
) -> Result<()> {
    let key = keys
        .key
        .map(Payload::Text)
        .or_else(|| keys.key_base64.map(Payload::Base64));
    let resolved = admin
        .resolve_of_group(&keys.group, &GroupResolve { key, resolution })
        .await?;
    if resolved.keys == 0 && !keys.all {
        bail!(
            "that key is not parked; see millrace group parked {}",
            keys.group
        );
    }
    show(format, &resolved, |resolved| {
        let mut table = Table::new(["KEYS", "RECORDS"]);
        table.row([resolved.keys.to_string(), resolved.messages.to_string()]);
        table
    })
}
