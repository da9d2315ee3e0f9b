//! The metadata of restores: that of the whole cluster, and the jobs that restore one topic or one queue.
//!
//! Restored objects enter the image only when their logs are on the disks. Every request needs level 10 at least.

pub mod cluster;
pub mod handover;
pub mod job;
pub mod original;
pub mod places;
pub mod plan;
pub mod standby;
pub mod tiers;
mod transplant;

use std::sync::Arc;

use imbl::{OrdMap, OrdSet, Vector};
use model::TopicId;
use model::archive::PointRef;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::command::{Refusal, Reply};
use super::feature::Level;
use super::image::Image;

pub use transplant::{keep_places, transplant};

pub const LEVEL: Level = Level(10);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Restore {
    /// It stays for the life of the cluster, so the same keys never restore twice.
    pub cluster: Option<Arc<cluster::Attempt>>,
    /// The keys asked for the newest point of the cluster's own store, and that had none.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_started_empty: bool,
    /// Set until a standby opens. `cluster` is then its attempt to start.
    pub standby: Option<Arc<standby::Standby>>,
    pub taken_over: Option<standby::TakeOver>,
    pub handover: Option<handover::Handover>,
    /// The restored image as JSON, until the cluster opens.
    staged: Vector<Arc<str>>,
    /// The parent's [`Image::revision`] at the point.
    revision_base: u64,
    pub jobs: OrdMap<Arc<str>, Arc<job::Job>>,
    /// The ids of the queues that jobs are filling.
    filling: OrdSet<u64>,
}

/// The point that a restore reads.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Source {
    pub timeline: Uuid,
    pub point: PointRef,
    /// Of the cluster that wrote the point.
    pub cluster_id: String,
    /// The number of restored logs that are older than the point.
    pub behind: usize,
    /// The names of the first ones.
    pub first_behind: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Request {
    Cluster(cluster::Request),
    Job { id: Arc<str>, step: job::Step },
    Standby(standby::Request),
    Handover(handover::Request),
}

impl Request {
    pub(super) fn level(&self) -> Level {
        match self {
            Self::Cluster(cluster::Request::StartEmpty) => cluster::START_EMPTY_LEVEL,
            Self::Job { step, .. } => match step {
                job::Step::Start(job) if job.original.is_some() => original::LEVEL,
                job::Step::Reinstate { .. } | job::Step::Release => original::LEVEL,
                _ => LEVEL,
            },
            _ => LEVEL,
        }
    }
}

impl Restore {
    pub fn is_unused(&self) -> bool {
        self.cluster.is_none()
            && !self.has_started_empty
            && self.standby.is_none()
            && self.handover.is_none()
            && self.revision_base == 0
            && self.jobs.is_empty()
    }

    /// Whether the queue still lacks some of its restored messages. No client may read it.
    pub fn is_filling(&self, queue_id: u64) -> bool {
        self.filling.contains(&queue_id)
    }

    fn phase(&self) -> Option<cluster::Phase> {
        self.cluster.as_ref().map(|attempt| attempt.phase)
    }
}

impl Image {
    /// The topics that jobs are about to create, and in which groups may have offsets already. Their names are free.
    pub fn awaited_topics(&self) -> impl Iterator<Item = (&str, TopicId)> {
        let jobs = self.restore.jobs.values();
        let topics = jobs.filter_map(|job| job.original.as_ref().and_then(|_| job.new_topic()));
        let topics = topics.map(|topic| (topic.name.as_str(), topic.id));
        topics.filter(|(name, _)| !self.topic_names.contains_key(*name))
    }

    /// Whether retention, TTLs and every other expiry wait for `millrace restore finish`.
    pub fn is_restore_held(&self) -> bool {
        self.restore.phase() == Some(cluster::Phase::Held)
    }

    /// Whether a restore of the cluster has begun and not opened yet. No broker is let in.
    pub fn is_restoring(&self) -> bool {
        self.restore.phase() == Some(cluster::Phase::Copying) || self.restore.standby.is_some()
    }

    /// Whether a transaction's partitions and its coordinator may have been restored from different instants.
    pub fn is_restored_with_logs_behind(&self) -> bool {
        let mut attempt = self.restore.cluster.iter();
        attempt.any(|attempt| attempt.source.behind > 0)
    }

    /// As [`Image::index`], but it also grows across a restore. Shards and subjects keep revisions of the parent.
    pub fn revision(&self) -> u64 {
        self.restore.revision_base + self.index
    }
}

pub(super) fn carry_out(
    image: &mut Image,
    request: Request,
    now_ms: i64,
) -> Result<Reply, Refusal> {
    match request {
        Request::Cluster(request) => cluster::carry_out(image, request, now_ms)?,
        Request::Job { id, step } => job::carry_out(image, id, step, now_ms)?,
        Request::Standby(request) => standby::carry_out(image, request, now_ms)?,
        Request::Handover(request) => handover::carry_out(image, request)?,
    }
    Ok(Reply::Done)
}
