//! The restore of a whole cluster.
//!
//! ```text
//! blank -> Begin, Stage... -> Copying -> Open -> Held -> Finish -> Finished
//! ```
//!
//! Until `Open` the restored image is only text, and the cluster has no topic and no active broker. So another attempt can
//! replace an unfinished one, and a broker that restarts meanwhile loses no place in an ISR.

use std::sync::Arc;

use model::BrokerId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::super::command::{Command, Refusal};
use super::super::feature::Level;
use super::super::image::Image;
use super::super::rebalance::{self, Rebalance};
use super::super::security::Security;
use super::Source;

/// The level of [`Request::StartEmpty`].
pub const START_EMPTY_LEVEL: Level = Level(11);

/// The text that one command carries.
pub const PART_BYTES: usize = 64 << 10;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    pub id: Uuid,
    /// The keys that ask for the restore, as text. Other keys begin another attempt.
    pub keys: String,
    /// The store's URL and endpoint.
    pub store: String,
    pub source: Source,
    /// The brokers that get the data.
    pub brokers: Vec<BrokerId>,
    /// The number of parts of the staged image.
    pub parts: usize,
    /// The size of all replicas.
    pub bytes: u64,
    pub phase: Phase,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    Copying,
    Held,
    Finished,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Request {
    /// Replaces a standby, or an attempt that has not opened. Refused unless the cluster is blank and has no active broker.
    Begin(Box<Attempt>),
    Stage {
        attempt: Uuid,
        number: usize,
        text: Arc<str>,
    },
    /// Installs the staged image, and lets the attempt's brokers in. These lives of theirs have laid out their replicas.
    Open {
        attempt: Uuid,
        lives: Vec<(BrokerId, i64)>,
    },
    /// Ends the hold.
    Finish,
    /// Lets a blank cluster serve although it has the keys of a restore.
    StartEmpty,
}

impl From<Request> for Command {
    fn from(request: Request) -> Self {
        Self::Restore(super::Request::Cluster(request))
    }
}

/// `image` as the texts of [`Request::Stage`].
pub fn parts(image: &Image) -> Vec<Arc<str>> {
    // Maps with string keys and plain values only: this cannot fail.
    let json = serde_json::to_string(image).unwrap_or_default();
    let (mut rest, mut parts) = (json.as_str(), Vec::new());
    while !rest.is_empty() {
        let (part, after) = rest.split_at(rest.floor_char_boundary(PART_BYTES));
        parts.push(part.into());
        rest = after;
    }
    parts
}

impl Image {
    /// Whether no client has left a trace in the metadata. Only such a cluster can be restored. It may have taken points.
    pub fn is_blank(&self) -> bool {
        let has_no_content = || {
            let mut genesis = Self::genesis();
            // The brokers report their users files without a client.
            genesis.security.file_users = self.security.file_users.clone();
            self.with_content_of(genesis) == *self
        };
        self.topics.is_empty()
            && self.archive.backups.is_empty()
            && (self.restore.is_unused() || self.is_restoring())
            && has_no_content()
    }

    /// The attempt that has not opened yet, once all of its image is staged.
    pub fn staged_attempt(&self) -> Option<&Arc<Attempt>> {
        let attempt = self.restore.cluster.as_ref();
        attempt.filter(|of| self.is_restoring() && of.parts == self.restore.staged.len())
    }

    /// The image as it will be when the cluster opens. It parses the whole staged text.
    ///
    /// # Errors
    /// While no image is staged.
    pub fn opened(&self) -> Result<Self, Refusal> {
        let attempt = self.staged_attempt().ok_or_else(outdated)?;
        let json: String = self.restore.staged.iter().map(|part| &**part).collect();
        let content: Self = serde_json::from_str(&json).map_err(|error| {
            Refusal::InvalidArgument(format!("the restored metadata cannot be read: {error}"))
        })?;
        let revision_base = content.restore.revision_base;
        let archive = content.archive.clone();
        let jobs = content.restore.jobs.clone();
        let was_held = content.is_restore_held();
        let mut image = self.with_content_of(content);
        image.restore.jobs = jobs;
        image.archive = archive;
        image.rebalance = Rebalance::default();
        image.restore.revision_base = revision_base;
        image.restore.staged.clear();
        let taken_over = image.restore.standby.take().and_then(|of| of.take_over());
        image.restore.taken_over = taken_over;
        // A standby goes on as its primary would have, so it is held only if that was.
        match taken_over.is_some() && !was_held {
            true => set_phase(&mut image, Phase::Finished),
            false => set_phase(&mut image, Phase::Held),
        }
        for id in &attempt.brokers {
            if let Some(broker) = image.brokers.get_mut(id) {
                Arc::make_mut(broker).fenced = false;
            }
        }
        image.update_indexes();
        Ok(image)
    }

    /// The brokers and the history of this cluster, with everything that clients have made in `content`.
    pub(super) fn with_content_of(&self, content: Self) -> Self {
        let own = self.clone();
        Self {
            index: own.index,
            brokers: own.brokers,
            next_broker_epoch: own.next_broker_epoch,
            restart_permit: own.restart_permit,
            unclean_default: own.unclean_default,
            in_sync_default: own.in_sync_default,
            answered: own.answered,
            departed: own.departed,
            level: own.level,
            origin: own.origin,
            cordoned: own.cordoned,
            rebalance: own.rebalance,
            recoveries: own.recoveries,
            skipped_queues: own.skipped_queues,
            archive: own.archive,
            restore: own.restore,
            security: Security {
                listeners: own.security.listeners,
                ..content.security
            },
            ..content
        }
    }
}

/// Refuses to let a broker in while the cluster is being restored.
pub(in crate::metadata) fn check_open(image: &Image) -> Result<(), Refusal> {
    match image.is_restoring() {
        true => Err(Refusal::InUse("the cluster is being restored".to_owned())),
        false => Ok(()),
    }
}

pub(super) fn carry_out(image: &mut Image, request: Request, now_ms: i64) -> Result<(), Refusal> {
    match request {
        Request::Begin(attempt) => {
            begin(image, attempt)?;
            image.restore.standby = None;
        }
        Request::Stage {
            attempt,
            number,
            text,
        } => {
            if number >= current(image, attempt)?.parts || number != image.restore.staged.len() {
                return Err(outdated());
            }
            image.restore.staged.push_back(text);
        }
        Request::Open { attempt, lives } => open(image, attempt, &lives, now_ms)?,
        Request::Finish => {
            check_open(image)?;
            set_phase(image, Phase::Finished);
        }
        Request::StartEmpty => start_empty(image)?,
    }
    Ok(())
}

fn start_empty(image: &mut Image) -> Result<(), Refusal> {
    if image.is_restoring() {
        return Err(Refusal::InUse(
            "the store has no data, and the brokers hold a part of another restore; correct the URL, or empty all data directories".to_owned(),
        ));
    }
    if !image.is_blank() {
        return Err(outdated());
    }
    image.restore.has_started_empty = true;
    Ok(())
}

pub(super) fn begin(image: &mut Image, attempt: Box<Attempt>) -> Result<(), Refusal> {
    check_blank(image)?;
    image.restore.cluster = Some(attempt.into());
    image.restore.staged.clear();
    set_phase(image, Phase::Copying);
    Ok(())
}

fn open(
    image: &mut Image,
    attempt: Uuid,
    lives: &[(BrokerId, i64)],
    now_ms: i64,
) -> Result<(), Refusal> {
    let brokers = &current(image, attempt)?.brokers;
    if !brokers.iter().all(|id| is_among(image, *id, lives)) {
        return Err(Refusal::StaleBrokerEpoch);
    }
    check_blank(image)?;
    let has_latecomers = image.brokers.len() > brokers.len();
    *image = image.opened()?;
    if has_latecomers {
        rebalance::broker_added(image, now_ms);
    }
    Ok(())
}

/// Whether the broker's present life is one of `lives`.
pub(super) fn is_among(image: &Image, id: BrokerId, lives: &[(BrokerId, i64)]) -> bool {
    let broker = image.brokers.get(&id);
    broker.is_some_and(|broker| lives.contains(&(id, broker.epoch)))
}

pub(super) fn check_blank(image: &Image) -> Result<(), Refusal> {
    if let Some(broker) = image.brokers.values().find(|broker| !broker.fenced) {
        return Err(Refusal::InUse(format!(
            "broker {} serves clients, and a restore needs a new cluster",
            broker.id
        )));
    }
    // A forced recovery of a standby moves the counters of ids. The staged image replaces them.
    match image.is_blank() || image.restore.standby.is_some() {
        true => Ok(()),
        false => Err(Refusal::InUse(
            "the cluster has data, and a restore overwrites nothing".to_owned(),
        )),
    }
}

fn current(image: &Image, id: Uuid) -> Result<&Attempt, Refusal> {
    let attempt = image.restore.cluster.as_deref();
    let attempt = attempt.filter(|of| of.id == id && of.phase == Phase::Copying);
    attempt.ok_or_else(outdated)
}

fn set_phase(image: &mut Image, phase: Phase) {
    if let Some(attempt) = &mut image.restore.cluster {
        Arc::make_mut(attempt).phase = phase;
    }
}

pub(super) fn outdated() -> Refusal {
    Refusal::InUse("the restore is at another step".to_owned())
}
