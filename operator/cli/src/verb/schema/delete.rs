//! `millrace schema delete`.

use anyhow::{Result, ensure};
use reqwest::Method;
use serde_json::{Value, json};

use super::registry::Registry;
use crate::output::{Consent, Format, Loss, counted, done};

#[derive(clap::Args)]
pub(super) struct Args {
    /// Name of the subject
    subject: String,
    /// Without it, the whole subject
    version: Option<u32>,
    /// Remove what is deleted already; records with its ids become unreadable
    #[arg(long)]
    permanent: bool,
    #[command(flatten)]
    consent: Consent,
}

pub(super) async fn run(registry: &Registry, format: Format, args: Args) -> Result<()> {
    let Args {
        subject,
        version,
        permanent,
        consent,
    } = args;
    let number = version.map(|number| number.to_string());
    let which = version
        .map(|number| format!("version {number} of "))
        .unwrap_or_default();
    let (how, effect) = match permanent {
        true => (" permanently", "records with those ids become unreadable"),
        false => ("", "the ids still answer"),
    };
    let loss = async {
        let mut versions: Vec<u32> = registry
            .get(
                &["subjects", &subject, "versions"],
                &format!("deleted={permanent}"),
            )
            .await?;
        versions.retain(|known| version.is_none_or(|version| version == *known));
        ensure!(
            !versions.is_empty(),
            "there is no {which}subject '{subject}'"
        );
        Ok(Loss::new(
            format!("delete {which}subject '{subject}'{how}"),
            format!("{} ({effect})", counted(versions.len() as u64, "version")),
        ))
    };
    if !consent.on_terminal(format, loss).await? {
        return Ok(());
    }
    let mut path = vec!["subjects", &subject];
    path.extend(number.iter().flat_map(|number| ["versions", number]));
    let deleted: Value = registry
        .send(
            Method::DELETE,
            &path,
            &format!("permanent={permanent}"),
            None,
        )
        .await?;
    let versions = version.map_or(deleted, |version| json!([version]));
    done(
        format,
        &json!({"subject": subject, "versions": versions, "permanent": permanent}),
        &format!("{which}subject '{subject}' is deleted{how}"),
    )
}
