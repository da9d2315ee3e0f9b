//! What the metadata keep about the object store: the timeline, its window, named backups, and each log's manifest.
//!
//! A manifest is published here and not by a point. So a point's cut names only manifests that were finished before it.

use std::sync::Arc;

use imbl::OrdMap;
use model::archive::{Claim, LogKey, ManifestRef, ObjectName, PointRef, Window};
use model::{BrokerId, Epoch, Offset, TopicPartition};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::command::{Refusal, Reply};
use super::feature::Level;
use super::image::{Image, QueueKind};
use super::{partition, tier};

pub const LEVEL: Level = Level(10);
/// Has [`Request::MarkDamage`], [`Request::Lead`], and entries of a manifest that end inside their slab.
pub const HEALING_LEVEL: Level = Level(11);
/// Each point lists the named backups.
pub const BACKUPS_MAX: usize = 1_000;
pub const NAME_BYTES_MAX: usize = 253;
/// A deposed controller's point may land after several later controllers have begun.
const WRITERS_MAX: usize = 16;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Archive {
    pub timeline: Option<Arc<Timeline>>,
    #[serde(default, with = "super::image::pairs")]
    pub manifests: OrdMap<LogKey, ManifestRef>,
    #[serde(default)]
    pub backups: OrdMap<Arc<str>, Backup>,
    /// The named backups that need a missing or damaged object, with its path. Needs level 11.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub damaged: OrdMap<Arc<str>, String>,
    /// The start of each tiered partition. See [`Self::tier`].
    #[serde(default, with = "super::image::pairs")]
    pub tiers: OrdMap<TopicPartition, Offset>,
    #[serde(
        default,
        with = "super::image::pairs",
        skip_serializing_if = "OrdMap::is_empty"
    )]
    pub tiered_producers: OrdMap<TopicPartition, tier::TieredProducers>,
    /// Brokers hand out no lower producer id, so that a new producer exceeds every bound in `tiered_producers`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_producers_from: Option<i64>,
    /// The latest claim to the timeline. It is logged before it is written to the store.
    #[serde(default)]
    pub claim: Option<Claim>,
}

/// The series of points that this cluster writes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timeline {
    pub id: Uuid,
    /// The store's URL and endpoint. Another store gets another timeline.
    pub store: String,
    pub began_ms: i64,
    /// [`Image::recoveries`] at the beginning. A forced recovery may lose the record of points, so it ends the timeline.
    pub recoveries: u64,
    /// The latest controllers. A point of any other writer is from a copy of this cluster.
    pub writers: Vec<Uuid>,
    /// The last point that was written, whether it can be restored or not.
    pub recorded: Option<PointRef>,
    pub window: Window,
    /// A copy of this cluster writes to the same timeline. This cluster neither uploads nor deletes.
    pub has_collided: bool,
}

/// A request to keep one point beyond the window.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backup {
    /// The index of the entry that asked for it.
    pub asked: u64,
    /// From the point's time on. `None` keeps it until it is deleted.
    pub keep_ms: Option<i64>,
    /// The first whole point after the request, and its timeline.
    pub taken: Option<(Uuid, PointRef)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// A controller begins to write. `fresh` is the id of the timeline if a new one is needed.
    Begin {
        writer: Uuid,
        store: String,
        fresh: Uuid,
    },
    /// The store has this point.
    Record {
        timeline: Uuid,
        point: PointRef,
        window: Window,
    },
    /// Skipped unless it is the timeline's next claim.
    Claim {
        claim: Claim,
    },
    Collide {
        timeline: Uuid,
    },
    /// Leaves the timeline and its objects as they are. The next point begins a new one.
    Abandon {
        timeline: Uuid,
    },
    /// A publication that is no longer valid is skipped.
    Publish {
        publications: Vec<Publication>,
    },
    Tier {
        changes: Vec<tier::Change>,
    },
    /// Forgets these manifests, if they are still the published ones and have no tiered record.
    Withdraw {
        manifests: Vec<(LogKey, ObjectName)>,
    },
    /// Asks for a named backup, or changes for how long it is kept.
    Name {
        name: String,
        keep_ms: Option<i64>,
    },
    Forget {
        name: String,
    },
    /// `None` says that the named backup has all its objects again. Skipped if the name was asked for anew.
    /// Only a backup that the window keeps gets a mark, because a sweep deletes the objects of an expired one.
    MarkDamage {
        name: String,
        asked: u64,
        object: Option<String>,
    },
    /// A follower has tiered records that the store and the leader have lost, and only a leader uploads.
    Lead {
        partition: TopicPartition,
        by: BrokerId,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Publication {
    pub log: LogKey,
    pub by: BrokerId,
    /// Of a partition.
    pub leader_epoch: Option<Epoch>,
    /// The manifest that this one replaces.
    pub before: Option<ObjectName>,
    pub manifest: ManifestRef,
    /// The earliest deadline of the new objects.
    pub deadline_ms: i64,
}

impl Request {
    pub(super) fn level(&self) -> Level {
        match self {
            Self::Tier { changes } => changes
                .iter()
                .map(tier::Change::level)
                .fold(LEVEL, Ord::max),
            Self::MarkDamage { .. } | Self::Lead { .. } => HEALING_LEVEL,
            _ => LEVEL,
        }
    }
}

impl Archive {
    pub fn is_unused(&self) -> bool {
        self.timeline.is_none()
            && self.manifests.is_empty()
            && self.backups.is_empty()
            && self.tiers.is_empty()
    }

    pub fn claim_to(&self, timeline: Uuid) -> Option<Claim> {
        self.claim.filter(|claim| claim.timeline == timeline)
    }

    /// Whether the window of the present timeline has the named backup.
    pub fn keeps(&self, name: &str, asked: u64) -> bool {
        let mut named = self.timeline.iter().flat_map(|of| &of.window.named);
        named.any(|of| of.asked == asked && of.name == name)
    }

    fn timeline_mut(&mut self, id: Uuid) -> Option<&mut Timeline> {
        let timeline = self.timeline.as_mut().filter(|timeline| timeline.id == id);
        timeline.map(Arc::make_mut)
    }

    fn manifest_object(&self, log: LogKey) -> Option<ObjectName> {
        self.manifests.get(&log).map(|manifest| manifest.object)
    }
}

impl Backup {
    pub fn keep_until_ms(&self, point: PointRef) -> Option<i64> {
        self.keep_ms.map(|keep| point.time_ms.saturating_add(keep))
    }
}

pub(super) fn carry_out(
    image: &mut Image,
    request: Request,
    now_ms: i64,
) -> Result<Reply, Refusal> {
    match request {
        Request::Begin {
            writer,
            store,
            fresh,
        } => begin(image, writer, (store, fresh), now_ms),
        Request::Record {
            timeline,
            point,
            window,
        } => record(&mut image.archive, timeline, point, window),
        Request::Claim { claim } => {
            let before = image.archive.claim_to(claim.timeline);
            let is_next = claim.number == before.map_or(1, |of| of.number + 1);
            if is_next && image.archive.timeline_mut(claim.timeline).is_some() {
                image.archive.claim = Some(claim);
            }
        }
        Request::Collide { timeline } => {
            if let Some(timeline) = image.archive.timeline_mut(timeline) {
                timeline.has_collided = true;
            }
        }
        Request::Abandon { timeline } => {
            if image.archive.timeline_mut(timeline).is_some() {
                abandon(&mut image.archive);
            }
        }
        Request::Publish { publications } => {
            for publication in publications {
                if is_valid(image, &publication, now_ms) {
                    let Publication { log, manifest, .. } = publication;
                    image.archive.manifests.insert(log, manifest);
                }
            }
        }
        Request::Tier { changes } => {
            for change in changes {
                tier::carry_out(image, change);
            }
        }
        Request::Withdraw { manifests } => {
            for (log, object) in manifests {
                if image.archive.manifest_object(log) == Some(object)
                    && !image.archive.is_only_copy(log)
                {
                    image.archive.manifests.remove(&log);
                }
            }
        }
        Request::Name { name, keep_ms } => name_backup(image, &name, keep_ms)?,
        Request::Forget { name } => {
            image.archive.backups.remove(name.as_str());
            image.archive.damaged.remove(name.as_str());
        }
        Request::MarkDamage {
            name,
            asked,
            object,
        } => mark_damage(&mut image.archive, (&name, asked), object),
        Request::Lead { partition: at, by } => partition::elect(image, at.topic, at.partition, by),
    }
    Ok(Reply::Done)
}

fn begin(image: &mut Image, writer: Uuid, (store, fresh): (String, Uuid), now_ms: i64) {
    let (archive, recoveries) = (&mut image.archive, image.recoveries);
    let is_other = |of: &Arc<Timeline>| of.store != store || of.recoveries != recoveries;
    if archive.timeline.as_ref().is_some_and(is_other) {
        abandon(archive);
    }
    let timeline = archive.timeline.get_or_insert_with(|| {
        Arc::new(Timeline {
            id: fresh,
            store,
            began_ms: now_ms,
            recoveries,
            writers: Vec::new(),
            recorded: None,
            window: Window::default(),
            has_collided: false,
        })
    });
    let writers = &mut Arc::make_mut(timeline).writers;
    if !writers.contains(&writer) {
        writers.push(writer);
    }
    if writers.len() > WRITERS_MAX {
        writers.remove(0);
    }
}

/// The manifests of tiered partitions stay. Their leaders copy the slabs to the next timeline.
fn abandon(archive: &mut Archive) {
    (archive.timeline, archive.claim) = (None, None);
    let manifests = archive.manifests.clone().into_iter();
    archive.manifests = manifests.filter(|of| archive.is_only_copy(of.0)).collect();
}

fn record(archive: &mut Archive, id: Uuid, point: PointRef, window: Window) {
    let is_newer = |timeline: &&mut Timeline| timeline.recorded < Some(point);
    let Some(timeline) = archive.timeline_mut(id).filter(is_newer) else {
        return;
    };
    timeline.recorded = Some(point);
    timeline.window = window.clone();
    for named in window.named {
        let backup = archive.backups.get(named.name.as_str()).copied();
        if let Some(backup) = backup.filter(|of| of.asked == named.asked && of.taken.is_none()) {
            let taken = Some((id, named.point));
            let name = named.name.into();
            archive.backups.insert(name, Backup { taken, ..backup });
        }
    }
    for name in archive.damaged.clone().keys() {
        let has_expired = archive.backups.get(name).is_some_and(|backup| {
            backup.taken.is_some_and(|(of, _)| of == id) && !archive.keeps(name, backup.asked)
        });
        if has_expired {
            archive.damaged.remove(name);
        }
    }
}

fn mark_damage(archive: &mut Archive, (name, asked): (&str, u64), object: Option<String>) {
    if archive.backups.get(name).is_none_or(|of| of.asked != asked) {
        return;
    }
    match object {
        Some(object) if archive.keeps(name, asked) => {
            archive.damaged.insert(name.into(), object);
        }
        Some(_) => {}
        None => drop(archive.damaged.remove(name)),
    }
}

fn is_valid(image: &Image, publication: &Publication, now_ms: i64) -> bool {
    let Publication { log, by, .. } = *publication;
    let is_owner = match log {
        LogKey::Metadata => true,
        LogKey::Shard(shard) => image.shards.contains_key(&shard),
        LogKey::Classic(id) => image
            .indexes()
            .queues
            .get(id)
            .is_some_and(|queue| queue.kind == QueueKind::Classic { home: by }),
        LogKey::Partition(at) => partition::find(image, at.topic, at.partition).is_ok_and(|of| {
            of.leader == Some(by) && Some(of.leader_epoch) == publication.leader_epoch
        }),
    };
    let timeline = image.archive.timeline.as_ref();
    let tier = image.archive.tier_of(log);
    is_owner
        && tier.is_none_or(|tier| tier.admits(&publication.manifest))
        && now_ms < publication.deadline_ms
        && image.archive.manifest_object(log) == publication.before
        && timeline.is_some_and(|of| of.id == publication.manifest.object.timeline)
        && timeline.is_some_and(|of| !of.has_collided)
}

fn name_backup(image: &mut Image, name: &str, keep_ms: Option<i64>) -> Result<(), Refusal> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-/".contains(c);
    if name.is_empty() || name.len() > NAME_BYTES_MAX || !name.chars().all(is_allowed) {
        return Err(Refusal::InvalidArgument(format!(
            "a backup's name has 1 to {NAME_BYTES_MAX} letters, digits, '.', '_', '-' and '/'"
        )));
    }
    let backups = &mut image.archive.backups;
    let before = backups.get(name).copied();
    if before.is_none() && backups.len() >= BACKUPS_MAX {
        return Err(Refusal::InvalidArgument(format!(
            "the cluster has {BACKUPS_MAX} named backups, which is the limit; delete expired ones"
        )));
    }
    let backup = Backup {
        asked: before.map_or(image.index, |before| before.asked),
        keep_ms,
        taken: before.and_then(|before| before.taken),
    };
    backups.insert(name.into(), backup);
    Ok(())
}
