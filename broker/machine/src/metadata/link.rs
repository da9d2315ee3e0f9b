//! Links, and the topics that they mirror.
//!
//! ```text
//! Following -> Promoting -> Promoted, or Following if a check fails
//! Following, Promoting, Resyncing -> Stopped
//! Following, Stopped -> Resyncing -> Following
//! any phase before Promoted -> FailingOver -> Promoted
//! ```
//!
//! A mirror takes no client's write before [`Phase::Promoted`], and no batch of the source from then on.

mod import;
mod mirrors;
mod phases;
mod producers;
mod rules;

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use model::{BrokerId, Epoch, Offset, TopicId, TopicPartition};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::command::Assignment;
use super::feature::Level;

pub use import::Import;
pub(super) use mirrors::{check_writable, protect};
pub(super) use phases::stop_after_cut;
pub(super) use producers::leave_parents_ids;
pub(super) use rules::carry_out;
pub use rules::check_name;

pub const LEVEL: Level = Level(10);

/// The client id of a link at its source. A Millrace gives this client the delayed records too, as they are stored.
pub const CLIENT_ID: &str = "millrace-link";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Links {
    pub by_name: OrdMap<Arc<str>, Arc<Link>>,
    /// A mirror outlasts its link and its promotion. It ends with its topic.
    pub mirrors: OrdMap<TopicId, Arc<Mirror>>,
    /// The first producer id that was handed out after the first Kafka link. It is a random number above 2^48, so no source
    /// has the ids from here to [`super::image::Image::next_producer_id`].
    pub own_producers_from: Option<i64>,
    /// Set while the links hold the schema registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub import: Option<Import>,
    /// By the topic's name. A mark outlasts the deletion of its topic.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub rereads: OrdMap<Arc<str>, Arc<Reread>>,
}

/// Groups that lose their offsets when a resync discards a mirror. The controller gives them the start of the next one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reread {
    pub link: Arc<str>,
    pub discarded: TopicId,
    /// The source's first offset in each partition.
    pub starts: Vec<i64>,
    pub groups: Vec<String>,
}

/// Credentials, encrypted with a key that only the brokers' disks have. A backup has no such key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed {
    pub key: Uuid,
    /// The nonce and the ciphertext, in Base64.
    pub text: Arc<str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    Kafka,
    Rabbit,
}

/// The part of a link that its author gives.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Definition {
    pub kind: Kind,
    /// The admin API's `LinkSpec` as JSON. No rule reads it.
    pub spec: Arc<str>,
    pub credentials: Option<Sealed>,
    pub forwards_writes: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// The revision of the metadata at its creation. It tells a link from an earlier one of the same name.
    pub id: u64,
    pub definition: Definition,
    pub is_paused: bool,
    /// Its last mirror was promoted. It copies nothing more until its spec changes.
    #[serde(default)]
    pub is_finished: bool,
    /// The source's cluster id, from the first contact on.
    pub source_id: Option<Arc<str>>,
    /// Groups that have had a member or a commit here. Their offsets are not copied any more.
    pub released_groups: OrdSet<Arc<str>>,
    /// The ACLs that the link has created. It deletes one of them when the source does.
    pub copied_acls: OrdSet<crate::access::acl::Acl>,
    /// Virtual hosts of a RabbitMQ link that are not in [`Phase::Following`].
    pub vhosts: OrdMap<Arc<str>, Phase>,
    /// The time of the newest wholly copied observation, logged now and then. A new controller measures lag from it.
    pub copied_up_to_ms: Option<i64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mirror {
    pub link: Arc<str>,
    /// The source's cluster id. A later link of the same name continues the mirror only from that cluster.
    pub source_id: Option<Arc<str>>,
    /// `None` for a source before Kafka 2.8.
    pub source_topic: Option<Uuid>,
    pub phase: Phase,
    /// Raised at each change of `phase`. A request that names an older one is refused.
    pub phase_epoch: u32,
    /// By partition: the source's newest leader epochs that the mirror may have, oldest first.
    pub source_epochs: OrdMap<i32, Vec<SourceEpoch>>,
    /// The lag has been above the source's `delete.retention.ms`.
    #[serde(default)]
    pub has_missed_tombstones: bool,
}

/// The source's batches from `start` on have this leader epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceEpoch {
    pub epoch: i32,
    pub start: Offset,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    Following,
    /// Writes get a retriable error, and copying goes on. The controller resumes the mirror after `until_ms`.
    Promoting {
        until_ms: i64,
    },
    Stopped(Stop),
    /// Each partition discards its records from the given offset on. Copying has stopped.
    Resyncing {
        from: OrdMap<i32, Offset>,
    },
    /// Copying has stopped, and the leaders abort the open transactions.
    FailingOver,
    /// At `ends`, by partition, the replicas forget the source's producers.
    Promoted {
        ends: Arc<[Offset]>,
        at_ms: i64,
        has_failed_over: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stop {
    pub cause: Cause,
    /// Names the partition, the range and the way out.
    pub message: Arc<str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    /// The source has truncated its log.
    Diverged,
    /// The source's topic was created again.
    Recreated,
    Deleted,
    OtherCluster,
    /// The source has deleted records that were not copied yet.
    Overtaken,
    /// A batch of the source is damaged, or has attributes that a mirror cannot store.
    InvalidBatch,
}

/// Needs [`LEVEL`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Request {
    /// Creates or changes a link. The first Kafka link moves the producer ids to a block that `random` chooses.
    Put {
        name: Arc<str>,
        definition: Definition,
        random: u64,
    },
    /// Its mirrors stay, and take no writes until they fail over.
    Delete {
        name: Arc<str>,
    },
    SetPaused {
        name: Arc<str>,
        is_paused: bool,
    },
    /// Refused if the link has another one.
    PinSource {
        link: u64,
        source_id: Arc<str>,
    },
    /// Pins a RabbitMQ link to another cluster. Refused for a Kafka link, whose mirrors have pins of their own.
    RepinSource {
        link: u64,
        source_id: Arc<str>,
    },
    /// Creates a topic as a mirror. Refused if a topic has the name.
    CreateMirror(Box<NewMirror>),
    /// Adds partitions to a mirror that follows, up to this total. No other command may.
    GrowMirror {
        topic: TopicId,
        partitions: i32,
    },
    /// Moves all named mirrors, or none.
    Move(Vec<Move>),
    MoveVhosts {
        link: u64,
        vhosts: Vec<(Arc<str>, Phase)>,
    },
    /// A leader logs a new epoch of the source before it appends that epoch's first batch. A former leader's note is skipped.
    NoteEpochs(Vec<EpochNote>),
    /// Sets [`Mirror::has_missed_tombstones`].
    NoteMissedTombstones {
        topic: TopicId,
    },
    ReleaseGroups {
        link: u64,
        groups: Vec<Arc<str>>,
    },
    /// Changes [`Link::copied_acls`].
    NoteAcls {
        link: u64,
        added: Vec<crate::access::acl::Acl>,
        removed: Vec<crate::access::acl::Acl>,
    },
    NoteProgress {
        link: u64,
        copied_up_to_ms: i64,
    },
    /// Puts the schema registry into the mode `IMPORT`, and sets [`Links::import`].
    BeginImport,
    /// Gives the registry its former mode. It changes nothing without [`Links::import`].
    EndImport,
    /// Sets an entry of [`Links::rereads`]. One without groups is removed.
    NoteReread {
        topic: Arc<str>,
        reread: Arc<Reread>,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NewMirror {
    pub link: u64,
    pub name: String,
    pub id: TopicId,
    pub source_topic: Option<Uuid>,
    pub assignment: Assignment,
    pub configs: Vec<(String, String)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    pub topic: TopicId,
    /// The mirror's present [`Mirror::phase_epoch`].
    pub phase_epoch: u32,
    pub to: Phase,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EpochNote {
    pub partition: TopicPartition,
    pub by: BrokerId,
    pub leader_epoch: Epoch,
    pub source: SourceEpoch,
}

impl Links {
    pub fn is_unused(&self) -> bool {
        self.by_name.is_empty() && self.mirrors.is_empty() && self.own_producers_from.is_none()
    }

    /// The topic's mirror, unless the topic is promoted or never was one.
    pub fn mirror(&self, topic: TopicId) -> Option<&Arc<Mirror>> {
        let mirror = self.mirrors.get(&topic)?;
        (!mirror.phase.is_promoted()).then_some(mirror)
    }

    /// The mirrors of a link that are not promoted. The link may be deleted. It visits every mirror.
    pub fn mirrors_of<'a>(
        &'a self,
        link: &'a str,
    ) -> impl Iterator<Item = (&'a TopicId, &'a Arc<Mirror>)> {
        let mirrors = self.mirrors.iter();
        mirrors.filter(move |(_, mirror)| *mirror.link == *link && !mirror.phase.is_promoted())
    }

    /// The link with this [`Link::id`], and its name.
    pub fn by_id(&self, id: u64) -> Option<(&Arc<str>, &Arc<Link>)> {
        self.by_name.iter().find(|(_, link)| link.id == id)
    }
}

impl Phase {
    pub fn is_promoted(&self) -> bool {
        matches!(self, Self::Promoted { .. })
    }

    /// Whether the mirror takes the source's batches.
    pub fn is_copying(&self) -> bool {
        matches!(self, Self::Following | Self::Promoting { .. })
    }
}
