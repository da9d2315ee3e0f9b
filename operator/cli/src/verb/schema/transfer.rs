//! `millrace schema export` and `import`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context as _, Result, bail};
use reqwest::Method;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::registry::{Registry, Version};
use crate::output::{Format, Progress, done, print_verbatim};

#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Export {
    versions: Vec<Version>,
    /// By subject or `:.context:`. The empty name has the default.
    configs: BTreeMap<String, Map<String, Value>>,
}

pub(super) async fn export(registry: &Registry) -> Result<()> {
    let mut export = Export::default();
    let mut scopes = BTreeSet::from([String::new()]);
    for subject in registry
        .get::<Vec<String>>(&["subjects"], "deleted=true")
        .await?
    {
        let path = ["subjects", &subject, "versions"];
        let live: Vec<i32> = registry.find(&path, "").await?.unwrap_or_default();
        for number in registry.get::<Vec<i32>>(&path, "deleted=true").await? {
            let mut version: Version = registry
                .get(
                    &[&path[..], &[&number.to_string()]].concat(),
                    "deleted=true",
                )
                .await?;
            version.deleted = !live.contains(&number);
            export.versions.push(version);
        }
        scopes.extend([context_of(&subject).to_owned(), subject]);
    }
    for scope in scopes {
        if let Some(config) = registry.find(&config_path(&scope), "").await? {
            export.configs.insert(scope, config);
        }
    }
    // JSON escapes the control characters of ASCII, but not those above it.
    let text = serde_json::to_string_pretty(&export)? + "\n";
    let escape = |c: char| {
        if c.is_control() && c != '\n' {
            format!("\\u{:04x}", u32::from(c))
        } else {
            c.to_string()
        }
    };
    print_verbatim(&text.chars().map(escape).collect::<String>())
}

pub(super) async fn import(
    registry: &Registry,
    format: Format,
    file: &Path,
    is_forced: bool,
) -> Result<()> {
    const MIB_MAX: u64 = 256;
    let text = super::file::read(file, MIB_MAX)
        .and_then(|bytes| String::from_utf8(bytes).map_err(std::io::Error::other))
        .with_context(|| format!("cannot read {}", file.display()))?;
    let export: Export =
        serde_json::from_str(text.trim_start_matches('\u{feff}')).with_context(|| {
            format!(
                "{} is not the output of millrace schema export",
                file.display()
            )
        })?;
    let ordered = referred_first(&export.versions)?;
    let mode: Value = registry.get(&["mode"], "").await?;
    if mode["mode"] == "READONLY" {
        bail!("the registry is in read-only mode; run millrace schema mode --set READWRITE first");
    }
    set_mode(registry, "IMPORT", is_forced)
        .await
        .map_err(|error| match error.to_string().contains("force=true") {
            true => {
                anyhow::anyhow!("the registry has subjects; give --force to import beside them")
            }
            false => error,
        })?;
    let loaded = load(registry, &export, &ordered).await;
    // A new schema could take an id that the rest of the export needs.
    loaded.context("the import has stopped, and the registry stays in import mode; correct this and import again")?;
    set_mode(registry, "READWRITE", false).await?;
    done(
        format,
        &json!({"imported": ordered.len()}),
        &format!("{} versions are imported", ordered.len()),
    )
}

/// Can be repeated: a version that is there already is left as it is.
async fn load(registry: &Registry, export: &Export, ordered: &[&Version]) -> Result<()> {
    let mut to_delete = Vec::new();
    let mut progress = Progress::new();
    for (count, version) in ordered.iter().enumerate() {
        progress.update(&format!("{count} of {} versions imported", ordered.len()));
        let (subject, number) = (version.subject.as_str(), version.version.to_string());
        let known: Option<Version> = registry
            .find(&["subjects", subject, "versions", &number], "deleted=true")
            .await?;
        if version.deleted && known.is_some_and(|known| known.deleted && known.id == version.id) {
            continue;
        }
        let body = serde_json::to_value(version)?;
        let registered = registry
            .send::<Value>(
                Method::POST,
                &["subjects", subject, "versions"],
                "",
                Some(&body),
            )
            .await;
        registered.with_context(|| format!("version {number} of subject '{subject}'"))?;
        to_delete.extend(version.deleted.then_some((subject, number)));
    }
    for (subject, number) in to_delete.iter().rev() {
        registry
            .send::<Value>(
                Method::DELETE,
                &["subjects", subject, "versions", number],
                "",
                None,
            )
            .await?;
    }
    for (scope, config) in &export.configs {
        let mut body = config.clone();
        if let Some(level) = body.remove("compatibilityLevel") {
            body.insert("compatibility".to_owned(), level);
        }
        let configured = registry
            .send::<Value>(Method::PUT, &config_path(scope), "", Some(&body.into()))
            .await;
        configured.with_context(|| format!("the config of '{scope}'"))?;
    }
    Ok(())
}

async fn set_mode(registry: &Registry, mode: &str, is_forced: bool) -> Result<Value> {
    registry
        .send(
            Method::PUT,
            &["mode"],
            &format!("force={is_forced}"),
            Some(&json!({"mode": mode})),
        )
        .await
}

/// Each version after those of the file that it refers to.
fn referred_first(versions: &[Version]) -> Result<Vec<&Version>> {
    let mut waiting: BTreeMap<(String, i32), &Version> = BTreeMap::new();
    for version in versions {
        if waiting
            .insert((version.subject.clone(), version.version), version)
            .is_some()
        {
            bail!(
                "the file has version {} of subject '{}' twice",
                version.version,
                version.subject
            );
        }
    }
    let mut ordered = Vec::new();
    while let Some(((subject, _), _)) = waiting.first_key_value() {
        let is_ready = |version: &&Version| {
            version.references.iter().all(|reference| {
                let referred = match reference.subject.starts_with(":.") {
                    true => reference.subject.trim_start_matches(":.:").to_owned(),
                    false => format!("{}{}", context_of(&version.subject), reference.subject),
                };
                !waiting.contains_key(&(referred, reference.version))
            })
        };
        let ready: Vec<&Version> = waiting.values().copied().filter(is_ready).collect();
        if ready.is_empty() {
            bail!("the references of subject '{subject}' form a cycle");
        }
        for version in ready {
            waiting.remove(&(version.subject.clone(), version.version));
            ordered.push(version);
        }
    }
    Ok(ordered)
}

/// `:.context:`, or nothing in the default context.
fn context_of(subject: &str) -> &str {
    let name = subject
        .strip_prefix(":.")
        .and_then(|rest| rest.split_once(':'));
    name.map_or("", |(name, _)| &subject[..name.len() + 3])
}

fn config_path(scope: &str) -> Vec<&str> {
    ["config", scope]
        .into_iter()
        .filter(|segment| !segment.is_empty())
        .collect()
}
