//! `millrace group parked`, `release`, `skip` and `discard`.

use anyhow::{Result, bail};
use api::admin::{GroupResolve, Payload, Resolution};
use api::client::Admin;
use clap::ArgGroup;

use crate::output::{
    Consent, Format, Loss, Table, age, brief, counted, known, note, payload, show,
};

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
    #[command(flatten)]
    consent: Consent,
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
    let mut consent = keys.consent;
    consent.yes |= matches!(resolution, Resolution::Release);
    let loss = loss(admin, &keys.group, key.as_ref(), resolution);
    if !consent.on_terminal(format, loss).await? {
        return Ok(());
    }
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

async fn loss(
    admin: &Admin,
    group: &str,
    key: Option<&Payload>,
    resolution: Resolution,
) -> Result<Loss> {
    let parked = admin.parked_of_group(group).await?;
    let listed = parked.oldest.iter().filter(|one| Some(&one.key) == key);
    let (keys, records) = match key {
        None => (parked.keys, Some(parked.records)),
        Some(_) => (1, listed.map(|one| one.records).reduce(u64::saturating_add)),
    };
    // The list has only the oldest keys, and shows a key as text where it can.
    if records.is_none()
        && parked.keys == parked.oldest.len() as u64
        && matches!(key, Some(Payload::Text(_)))
    {
        bail!("that key is not parked; see millrace group parked {group}");
    }
    let dead = |records: Option<u64>| {
        format!("{} (moved to the dead letters)", counted(records, "record"))
    };
    let (verb, lost) = match resolution {
        Resolution::Release => ("release", "nothing".to_owned()),
        Resolution::Skip => ("skip the failed record of", dead(Some(keys))),
        Resolution::Discard => ("discard", dead(records)),
    };
    Ok(Loss::new(
        format!("{verb} {} of group '{group}'", counted(keys, "parked key")),
        lost,
    ))
}
