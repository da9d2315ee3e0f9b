//! Registers or checks a file together with the files that it refers to.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, bail, ensure};
use model::schema::{Compatibility, Format, Policy};
use schema::{Import, Rules, Schema, Source};
use serde::Deserialize;
use serde_json::json;

use super::folder::{DEPTH_MAX, FILES_MAX, File};
use super::registry::{Reference, Registry, Version};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Config {
    compatibility_level: Option<Compatibility>,
    compatibility_policy: Option<Policy>,
}

/// A text, with the name of each reference and the place of its text in the same list.
type Node<'a> = (&'a str, &'a [(String, usize)]);

/// An unchanged file keeps its version.
pub(super) async fn register(
    registry: &Registry,
    files: &[File],
    format: Format,
) -> Result<Vec<Version>> {
    let mut versions: Vec<Version> = Vec::new();
    for file in files {
        let references = file.references.iter().filter_map(|(name, place)| {
            let Version {
                subject, version, ..
            } = versions.get(*place)?;
            Some(Reference {
                name: name.clone(),
                subject: subject.clone(),
                version: *version,
            })
        });
        let references: Vec<Reference> = references.collect();
        let body = json!({"schema": file.text, "schemaType": format, "references": references});
        let version = registry.register(&file.subject, &body).await;
        versions.push(version.with_context(|| {
            format!(
                "{} is not registered as '{}'",
                file.path.display(),
                file.subject
            )
        })?);
    }
    Ok(versions)
}

/// Compares here, because the registry takes no reference to a file that is not registered yet.
pub(super) async fn check(registry: &Registry, files: &[File], format: Format) -> Result<()> {
    let nodes: Vec<Node<'_>> = files
        .iter()
        .map(|file| (file.text.as_str(), file.references.as_slice()))
        .collect();
    let mut stored = Stored::default();
    for (file, node) in files.iter().zip(&nodes) {
        let (shown, subject) = (file.path.display(), file.subject.as_str());
        let new = parse(&nodes, *node, format, Rules::New)
            .with_context(|| format!("{shown} is no valid schema"))?;
        let Some(numbers) = registry
            .find::<Vec<i32>>(&["subjects", subject, "versions"], "")
            .await?
        else {
            crate::output::note(&format!(
                "the subject '{subject}' has no versions, so nothing was compared"
            ));
            continue;
        };
        let config: Config = registry
            .get(&["config", subject], "defaultToGlobal=true")
            .await?;
        let level = config.compatibility_level.unwrap_or_default();
        for number in numbers.into_iter().rev().take(level.versions_compared()) {
            let earlier = stored.parsed(registry, subject, number).await?;
            if let Err(found) = new.may_follow(
                &earlier,
                level,
                config.compatibility_policy.unwrap_or_default(),
            ) {
                bail!(
                    "{shown} is not compatible with subject '{subject}': {}",
                    found.describe(&format!("version {number}"))
                );
            }
        }
    }
    Ok(())
}

/// The versions that have been read from the registry.
#[derive(Default)]
struct Stored {
    places: BTreeMap<(String, i32), usize>,
    versions: Vec<(Version, Vec<(String, usize)>)>,
}

impl Stored {
    async fn parsed(&mut self, registry: &Registry, subject: &str, number: i32) -> Result<Schema> {
        let place = self.read(registry, subject, number, 0).await?;
        let nodes = self
            .versions
            .iter()
            .map(|(version, references)| (version.schema.as_str(), references.as_slice()));
        let nodes: Vec<Node<'_>> = nodes.collect();
        let (version, references) = self
            .versions
            .get(place)
            .context("the version was not read")?;
        let format = version
            .schema_type
            .as_ref()
            .map(|name| serde_json::from_value(json!(name)));
        let format = format.transpose()?.unwrap_or_default();
        let parsed = parse(
            &nodes,
            (&version.schema, references),
            format,
            Rules::Accepted,
        );
        parsed
            .with_context(|| format!("version {number} of the subject '{subject}' cannot be read"))
    }

    async fn read(
        &mut self,
        registry: &Registry,
        subject: &str,
        number: i32,
        depth: usize,
    ) -> Result<usize> {
        let key = (subject.to_owned(), number);
        if let Some(place) = self.places.get(&key) {
            return Ok(*place);
        }
        ensure!(
            depth <= DEPTH_MAX,
            "the subject '{subject}' is behind more than {DEPTH_MAX} references in a row"
        );
        let path = ["subjects", subject, "versions", &number.to_string()];
        let version: Version = registry.get(&path, "deleted=true").await?;
        let mut references = Vec::new();
        for one in &version.references {
            let place = Box::pin(self.read(registry, &one.subject, one.version, depth + 1)).await?;
            references.push((one.name.clone(), place));
        }
        self.places.insert(key, self.versions.len());
        self.versions.push((version, references));
        Ok(self.versions.len() - 1)
    }
}

fn parse<'a>(
    nodes: &[Node<'a>],
    (text, references): Node<'a>,
    format: Format,
    rules: Rules,
) -> Result<Schema> {
    let mut imports = Imports::default();
    for reference in references {
        let place = imports.add(nodes, reference)?;
        imports
            .all
            .get_mut(place)
            .into_iter()
            .for_each(|import| import.is_direct = true);
    }
    let imports = &imports.all;
    Ok(Schema::parse(Source {
        format,
        text,
        imports,
        rules,
    })?)
}

#[derive(Default)]
struct Imports<'a> {
    all: Vec<Import<'a>>,
    places: BTreeMap<&'a (String, usize), usize>,
}

impl<'a> Imports<'a> {
    /// A node refers only to earlier ones, so this ends.
    fn add(&mut self, nodes: &[Node<'a>], reference: &'a (String, usize)) -> Result<usize> {
        if let Some(place) = self.places.get(reference) {
            return Ok(*place);
        }
        ensure!(
            self.all.len() < FILES_MAX,
            "it has more than {FILES_MAX} references"
        );
        let (text, own) = *nodes.get(reference.1).context("a reference was not read")?;
        let references = own
            .iter()
            .map(|one| self.add(nodes, one))
            .collect::<Result<_>>()?;
        self.places.insert(reference, self.all.len());
        self.all.push(Import {
            name: &reference.0,
            text,
            references,
            is_direct: false,
        });
        Ok(self.all.len() - 1)
    }
}
