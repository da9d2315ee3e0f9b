//! `import_definitions` and `export_definitions`.

use std::fs::File;

use anyhow::{Context as _, Result, bail, ensure};
use broker::management::definition::{Document, InvalidDocument};
use serde_json::Value;

use super::management::Management;
use crate::output;

/// Writes the definitions of the cluster to `file`, or for `-` to standard output.
pub(super) async fn export(management: &Management, file: &str) -> Result<()> {
    let text = format!("{:#}\n", management.get(&["definitions"]).await?);
    match file {
        "-" => output::print(&text),
        file => std::fs::write(file, text).with_context(|| format!("cannot write {file}")),
    }
}

/// Imports `file`, or for `-` standard input. Objects that name no virtual host go to `vhost`; the others keep
/// theirs. Prints what was left out, and returns whether anything was.
///
/// # Errors
/// Also when everything was left out.
pub(super) async fn import(
    management: &Management,
    file: &str,
    vhost: Option<&str>,
) -> Result<bool> {
    let imported = try_import(management, file, vhost).await;
    imported.with_context(|| match file {
        "-" => "cannot import standard input".to_owned(),
        file => format!("cannot import {file}"),
    })
}

async fn try_import(management: &Management, file: &str, vhost: Option<&str>) -> Result<bool> {
    let mut document = read(file)?;
    ensure!(
        document.has_lists(),
        "it has no list of queues, users or other definitions; give a file that export_definitions wrote"
    );
    if let Some(vhost) = vhost {
        for object in document.without_vhost() {
            object.insert("vhost".to_owned(), vhost.into());
        }
    }
    let lacks_vhost = document.without_vhost().next().is_some();
    let request = document.into_request()?;
    let outcome = management.post(&["definitions"], request).await?;
    if outcome == Value::Null {
        return Ok(false);
    }
    output::print(&format!("{outcome:#}\n"))?;
    match outcome["imported"].as_u64() {
        Some(0) if lacks_vhost => bail!("it names no virtual host; give one with -p VHOST"),
        Some(0) => bail!("every definition was left out, for the reasons that are listed"),
        _ => Ok(true),
    }
}

pub(in crate::verb) fn read(file: &str) -> Result<Document, InvalidDocument> {
    match file {
        "-" => Document::read(std::io::stdin().lock()),
        file => Document::read(File::open(file)?),
    }
}
