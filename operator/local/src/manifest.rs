//! Manifests from files: what `-f` names, read as kubectl reads it and judged as the API server would.
//!
//! ```text
//! source -> tree -> document -> resource -> grouping -> set
//! text      YAML    objects     admitted    by cluster  names used once, references
//! ```
//!
//! Every complaint carries file and line. Never looks at a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use crds::backup::Backup;
use crds::broker_cluster::BrokerCluster;
use crds::consumer_group::ConsumerGroup;
use crds::event_contract::EventContract;
use crds::exchange::Exchange;
use crds::link::Link;
use crds::queue::Queue;
use crds::restore::Restore;
use crds::schema::Schema;
use crds::topic::Topic;
use crds::user::User;

mod access;
mod brokers;
mod document;
mod foreign;
mod grouping;
mod links;
mod metadata;
mod patterns;
mod problem;
pub mod raw;
mod resource;
mod scalar;
mod schemas;
mod secrets;
mod set;
mod source;
mod stores;
#[cfg(test)]
mod tests;
mod tree;

pub use document::Document;
pub use problem::{Place, Problem};
use resource::Resource;
use secrets::Secrets;
pub use source::Sources;

/// Memory of all resources as JSON: about 70,000 small ones.
const RESOURCES_BYTES_MAX: usize = 256 << 20;

/// The resources of one cluster, each judged on its own and the set as a whole.
#[derive(Debug, Default)]
pub struct Manifests {
    /// At most one; absent = a cluster of defaults.
    pub cluster: Option<Located<BrokerCluster>>,
    pub topics: Vec<Located<Topic>>,
    pub queues: Vec<Located<Queue>>,
    pub exchanges: Vec<Located<Exchange>>,
    pub groups: Vec<Located<ConsumerGroup>>,
    pub users: Vec<Located<User>>,
    pub schemas: Vec<Located<Schema>>,
    pub contracts: Vec<Located<EventContract>>,
    pub backups: Vec<Located<Backup>>,
    pub restores: Vec<Located<Restore>>,
    pub links: Vec<Located<Link>>,
    /// Those of all files, whichever cluster they are for.
    secrets: Arc<Secrets>,
    config_maps: Arc<Vec<Document>>,
    /// What is taken and may be a mistake: config keys that no broker reads, bindings to what is not here.
    pub doubtful: Vec<Problem>,
    /// Objects that are not this program's to apply.
    pub skipped: Vec<Problem>,
}

/// A resource and the document it was read from, so that what a cluster says about it later can
/// still be said with a line number.
#[derive(Debug)]
pub struct Located<K> {
    pub resource: K,
    pub document: Document,
}

/// Why manifests cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(
        "cannot read {path}: {source}; give -f a readable file, a directory, or - for standard input"
    )]
    Unreadable {
        path: PathBuf,
        source: std::io::Error,
    },
    #[error("{path} is a URL; download it and give it to -f - on standard input")]
    Url { path: PathBuf },
    #[error("{path} has more than {mib_max} MiB; split it into several files")]
    TooLarge { path: PathBuf, mib_max: u64 },
    /// One line for each problem.
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))]
    Invalid(Vec<Problem>),
}

/// Reads the manifests of one cluster.
///
/// # Errors
/// All problems of all files at once.
pub fn read(sources: &Sources) -> Result<Manifests, Error> {
    let mut clusters = read_grouped(sources, |resources| vec![resources])?;
    Ok(clusters.pop().unwrap_or_default())
}

/// Reads the manifests of any number of clusters and namespaces. The first set also has the remarks about the files,
/// and is there even if it is empty.
///
/// # Errors
/// All problems of all files at once.
pub fn read_clusters(sources: &Sources) -> Result<Vec<Manifests>, Error> {
    read_grouped(sources, grouping::by_cluster)
}

/// Judges `text` as [`read`] judges a file that has only resources of this project.
pub fn read_text(text: &str) -> Result<Manifests, Vec<Problem>> {
    let documents = raw::parse("".as_ref(), text).map_err(|problem| vec![problem])?;
    let (mut judge, mut problems) = (resource::Judge::default(), Vec::new());
    let resources = documents.into_iter().map(|document| judge.judge(document));
    let manifests = set::judge(resources.collect::<Result<_, _>>()?, &mut problems);
    problems.is_empty().then_some(manifests).ok_or(problems)
}

fn read_grouped(
    sources: &Sources,
    group: fn(Vec<Resource>) -> Vec<Vec<Resource>>,
) -> Result<Vec<Manifests>, Error> {
    let mut found = Found::default();
    found.read(sources)?;
    let mut problems = found.problems;
    problems.extend(grouping::duplicates(&found.resources));
    let sets = group(found.resources).into_iter();
    let mut clusters: Vec<Manifests> = sets.map(|set| set::judge(set, &mut problems)).collect();
    refuse(problems)?;
    if clusters.is_empty() {
        clusters.push(Manifests::default());
    }
    let (secrets, mut in_use) = (Arc::new(found.secrets), BTreeSet::new());
    let config_maps = Arc::new(found.config_maps);
    for manifests in &mut clusters {
        manifests.config_maps = Arc::clone(&config_maps);
        in_use.extend(manifests.config_maps_in_use());
        manifests.secrets = Arc::clone(&secrets);
        in_use.extend(manifests.secrets_in_use());
        in_use.extend(manifests.store_secrets_in_use());
        in_use.extend(manifests.link_secrets_in_use());
    }
    if let Some(first) = clusters.first_mut() {
        first.skipped = found.skipped;
        first
            .skipped
            .retain(|object| !in_use.contains(&object.place));
        first.doubtful.splice(0..0, found.warnings);
    }
    Ok(clusters)
}

/// What the files hold, each document judged by itself.
#[derive(Default)]
struct Found {
    resources: Vec<Resource>,
    secrets: Secrets,
    config_maps: Vec<Document>,
    problems: Vec<Problem>,
    warnings: Vec<Problem>,
    skipped: Vec<Problem>,
}

impl Found {
    /// Stops early once there are more problems than are shown.
    fn read(&mut self, sources: &Sources) -> Result<(), Error> {
        let mut judge = resource::Judge::default();
        let mut bytes = 0;
        for file in sources.files(&[], &mut self.warnings)? {
            let text = source::text(&file, &mut self.warnings)?;
            let parsed = document::parse(source::name(&file), &text, &mut self.warnings);
            let documents = parsed.unwrap_or_else(|problem| {
                self.problems.push(problem);
                Vec::new()
            });
            for document in documents {
                let is_secret = Secrets::is_secret(&document);
                let is_config_map = schemas::is_config_map(&document);
                if resource::is_foreign(&document) {
                    self.skipped.push(foreign::describe(&document));
                    if !is_secret && !is_config_map {
                        continue;
                    }
                }
                bytes += document.root.bytes;
                if bytes > RESOURCES_BYTES_MAX {
                    let reason = format!(
                        "the resources up to here take more than {} MiB of memory; give fewer at once",
                        RESOURCES_BYTES_MAX >> 20
                    );
                    return refuse(vec![document.problem("", reason)]);
                }
                if is_secret {
                    self.secrets.add(document);
                    continue;
                }
                if is_config_map {
                    self.config_maps.push(document);
                    continue;
                }
                match judge.judge(document) {
                    Ok(resource) => self.resources.push(resource),
                    Err(problems) => self.problems.extend(problems),
                }
                if self.problems.len() > problem::PROBLEMS_MAX {
                    return refuse(std::mem::take(&mut self.problems));
                }
            }
            problem::limit(&mut self.warnings);
            problem::limit(&mut self.skipped);
        }
        Ok(())
    }
}

impl Manifests {
    /// Number of resources to apply.
    #[must_use]
    pub fn len(&self) -> usize {
        let cluster = usize::from(self.cluster.is_some());
        let objects = self.topics.len() + self.queues.len() + self.exchanges.len();
        cluster
            + objects
            + self.groups.len()
            + self.users.len()
            + self.schemas.len()
            + self.contracts.len()
            + self.backups.len()
            + self.restores.len()
            + self.links.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// # Errors
/// The problems by file and line, if there are any.
pub fn refuse(mut problems: Vec<Problem>) -> Result<(), Error> {
    if problems.is_empty() {
        return Ok(());
    }
    problems.sort_by(|a, b| (&a.place, &a.field).cmp(&(&b.place, &b.field)));
    problem::limit(&mut problems);
    Err(Error::Invalid(problems))
}

/// Names used so far and where, to say where the first one is.
type Seen = BTreeMap<String, Place>;
