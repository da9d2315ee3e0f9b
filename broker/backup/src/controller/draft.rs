//! Makes a point of a cut: decides which positions count, what to upload, and what the point records. No IO.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use archive::{Body, Catalog, Covered, Head, Parcel, Point, Position, Summary};
use machine::metadata::image::{Image, QueueKind, Topic};
use model::archive::{LogKey, ManifestRef, ObjectName, PointRef};
use model::{BrokerId, Epoch, TopicPartition};
use uuid::Uuid;

use super::window;
use crate::clock::{BREAKS_LEVEL, SKEW_MS_MAX};
use crate::protocol::{Noted, Outcome, Uploaded, Want};
use crate::settings::{Schedule, millis};
use crate::source::{Task, partitions};

#[cfg(test)]
mod tests;

/// A checkpoint is due after so many points, or when they hold so many times its heads.
const CHECKPOINT_POINTS: u64 = 360;
const CHECKPOINT_HEADS_FACTOR: usize = 4;

pub(super) struct Cut {
    pub(super) time_ms: i64,
    /// The same instant on the metadata's clock.
    pub(super) metadata_ms: i64,
    /// The metadata at the cut.
    pub(super) image: Arc<Image>,
    pub(super) noted: BTreeMap<BrokerId, Noted>,
}

pub(super) struct Draft<'a> {
    before: Option<&'a Catalog>,
    /// The store has lost a part of these logs. They are uploaded anew, and keep their old heads until then.
    broken: &'a BTreeSet<LogKey>,
    schedule: &'a Schedule,
    point: PointRef,
    upload_ms: i64,
    image: Arc<Image>,
    brokers: Vec<BrokerId>,
    /// Every log of the image.
    logs: BTreeMap<LogKey, Log>,
    /// The last head of each tiered partition. It may be older than the partition's tiering.
    tiered_before: BTreeMap<LogKey, Head>,
    is_uploading: bool,
    is_restorable: bool,
    parcels: Vec<Parcel>,
}

#[derive(Default)]
struct Log {
    is_excluded: bool,
    noted: Option<(BrokerId, Position)>,
    /// Set when the store has the log up to the cut.
    head: Option<Head>,
}

/// The values that a point takes from its writer.
pub(super) struct Author<'a> {
    pub(super) timeline: Uuid,
    pub(super) cluster_id: &'a str,
    pub(super) writer: Uuid,
    pub(super) oldest: Option<PointRef>,
    /// The heads in the points since the last checkpoint.
    pub(super) changed_heads: usize,
    /// False for a point that only keeps the uploads, while a whole one is still expected.
    pub(super) is_restorable: bool,
}

pub(super) struct Finished {
    pub(super) point: Point,
    pub(super) outcomes: BTreeMap<BrokerId, Outcome>,
    /// Manifests of logs that are deleted, or that begin behind them.
    pub(super) withdrawn: Vec<(LogKey, ObjectName)>,
}

impl Cut {
    fn time_after(&self, last: Option<PointRef>) -> i64 {
        let next_ms = last.map_or(i64::MIN, |last| last.time_ms + 1);
        if self.image.level < BREAKS_LEVEL {
            self.metadata_ms.max(next_ms)
        } else if next_ms > self.time_ms + SKEW_MS_MAX {
            self.time_ms
        } else {
            self.time_ms.max(next_ms)
        }
    }
}

impl<'a> Draft<'a> {
    pub(super) fn new(
        before: Option<&'a Catalog>,
        broken: &'a BTreeSet<LogKey>,
        cut: Cut,
        schedule: &'a Schedule,
    ) -> Self {
        let last = before.map(|before| before.summary.point);
        let point = PointRef {
            number: last.map_or(1, |last| last.number + 1),
            time_ms: cut.time_after(last),
        };
        let tiered = cut
            .image
            .archive
            .tiers
            .keys()
            .map(|at| LogKey::Partition(*at));
        let tiered_before =
            tiered.filter_map(|log| Some((log, before?.heads.get(&log)?.clone().tiered())));
        let mut draft = Self {
            tiered_before: tiered_before.collect(),
            before,
            broken,
            schedule,
            point,
            upload_ms: cut.metadata_ms.max(point.time_ms),
            logs: logs(&cut.image, schedule),
            image: cut.image,
            brokers: cut.noted.keys().copied().collect(),
            is_uploading: false,
            is_restorable: false,
            parcels: Vec::new(),
        };
        for (broker, noted) in cut.noted {
            for (position, leader_epoch) in noted {
                draft.note(broker, position, leader_epoch);
            }
        }
        draft
    }

    pub(super) fn point(&self) -> PointRef {
        self.point
    }

    /// The time from which the deadlines of new objects count. The metadata judge them by their own clock.
    pub(super) fn upload_ms(&self) -> i64 {
        self.upload_ms
    }

    /// Whether the time has gone back since the last point, or so far ahead that the window must not count all of it.
    pub(super) fn is_break(&self) -> bool {
        let Some(before) = self.before.filter(|_| self.image.level >= BREAKS_LEVEL) else {
            return false;
        };
        let counted_ms = archive::break_ms_max(millis(self.schedule.window));
        let usual = 1..=counted_ms.max(self.schedule.overdue_ms());
        !usual.contains(&(self.point.time_ms - before.summary.point.time_ms))
    }

    fn note(&mut self, broker: BrokerId, position: Position, leader_epoch: Option<Epoch>) {
        let key = position.log;
        let (before, manifest) = (self.head_to_continue(key), self.manifest(key));
        let tier = self.image.archive.tier_of(key);
        let Some(position) = partitions::at_cut(position, tier) else {
            return;
        };
        let log = self.logs.get_mut(&key);
        let Some(log) = log.filter(|_| is_owner(&self.image, key, broker, leader_epoch)) else {
            return;
        };
        log.head = if log.is_excluded || position.start >= position.end {
            let nothing = Covered {
                from: position.end,
                continues: false,
                trusts_manifest: false,
            };
            let mut emptied = position.clone().emptied();
            if tier.is_some() {
                emptied.state.clear();
            }
            Some(Head::after(None, &emptied, None, (nothing, 0), self.point))
        } else {
            let same = before.filter(|head| !head.differs(&position, manifest));
            same.map(|head| with_tier(head.unchanged(&position, self.point), &self.image, key))
        };
        log.noted = Some((broker, position));
    }

    fn head_before(&self, log: LogKey) -> Option<&'a Head> {
        self.before?.heads.get(&log)
    }

    fn head_to_continue(&self, log: LogKey) -> Option<&'a Head> {
        self.head_before(log)
            .filter(|_| !self.broken.contains(&log))
    }

    fn manifest(&self, log: LogKey) -> Option<ManifestRef> {
        self.image.archive.manifests.get(&log).copied()
    }

    /// The uploads of each broker. From here on a log is behind until [`Self::add`] has its result.
    pub(super) fn tasks(&mut self) -> BTreeMap<BrokerId, Vec<Task>> {
        let mut tasks: BTreeMap<_, _> = self.brokers.iter().map(|id| (*id, Vec::new())).collect();
        for (key, log) in self.logs.iter().filter(|(_, log)| log.head.is_none()) {
            if let Some((broker, position)) = &log.noted {
                tasks.entry(*broker).or_default().push(Task {
                    position: position.clone(),
                    head: self.head_to_continue(*key).cloned(),
                    manifest: self.manifest(*key),
                    is_tiered: self.image.archive.tier_of(*key).is_some(),
                });
            }
        }
        self.is_uploading = true;
        tasks
    }

    pub(super) fn add(&mut self, uploaded: Uploaded) {
        let mut sizes = BTreeMap::<LogKey, u64>::new();
        for piece in uploaded.parcels.iter().flat_map(|parcel| &parcel.pieces) {
            *sizes.entry(piece.log).or_default() += u64::from(piece.extent.len);
        }
        for (key, covered) in uploaded.covered {
            let (before, manifest) = (self.head_to_continue(key), self.manifest(key));
            let upload = (covered, sizes.get(&key).copied().unwrap_or(0));
            if let Some(log) = self.logs.get_mut(&key)
                && let Some((_, position)) = &log.noted
            {
                let head = Head::after(before, position, manifest, upload, self.point);
                log.head = Some(with_tier(head, &self.image, key));
            }
        }
        let used = uploaded.parcels.into_iter();
        self.parcels.extend(used.filter(|of| !of.pieces.is_empty()));
    }

    fn behind(&self) -> impl Iterator<Item = LogKey> {
        let is_behind = |log: &Log| {
            !log.is_excluded && log.head.is_none() && (self.is_uploading || log.noted.is_none())
        };
        let behind = self.logs.iter().filter(move |(_, log)| is_behind(log));
        behind.map(|(key, _)| *key)
    }

    /// Whether a log is behind that the last point has not accepted as such.
    pub(super) fn has_fallen_behind(&self) -> bool {
        let last = self.before.filter(|before| before.summary.is_restorable());
        let accepted = last.into_iter().flat_map(|last| &last.behind);
        let accepted: BTreeSet<LogKey> = accepted.map(|(log, _)| *log).collect();
        self.behind().any(|log| !accepted.contains(&log))
    }

    /// Whether a restorable point would make a log empty, because it is behind and has no complete head.
    pub(super) fn would_empty(&self) -> bool {
        let mut heads = self.behind().map(|log| self.head_before(log));
        heads.any(|head| !head.is_some_and(Head::is_complete))
    }

    /// The broken logs that this point has not uploaded.
    pub(super) fn still_broken(&self) -> BTreeSet<LogKey> {
        let behind = self.behind();
        behind.filter(|log| self.broken.contains(log)).collect()
    }

    /// The other logs mean nothing without the metadata of the same instant.
    pub(super) fn has_metadata(&self) -> bool {
        let metadata = self.logs.get(&LogKey::Metadata);
        metadata.is_some_and(|log| log.head.is_some())
    }

    /// The head that a log keeps while it is behind. An incomplete one is dropped from a restorable point, so that one
    /// lost broker does not stop the backup of all others.
    fn carried(&self, log: LogKey) -> Option<&Head> {
        let before = self
            .tiered_before
            .get(&log)
            .or_else(|| self.head_before(log));
        before.filter(|head| head.is_complete() || !self.is_restorable)
    }

    fn head(&self, key: LogKey) -> Option<&Head> {
        let log = self.logs.get(&key)?;
        log.head.as_ref().or_else(|| self.carried(key))
    }

    fn heads(&self) -> impl Iterator<Item = (LogKey, &Head)> {
        self.logs.iter().filter_map(|(key, log)| {
            let head = log.head.as_ref().or_else(|| self.carried(*key))?;
            Some((*key, head))
        })
    }

    pub(super) fn finish(mut self, author: &Author<'_>) -> Finished {
        self.is_restorable = author.is_restorable;
        let name = |log| match self.carried(log) {
            Some(_) => (log, name(&self.image, log)),
            None => (
                log,
                format!(
                    "{} (not uploaded yet, so it is empty)",
                    name(&self.image, log)
                ),
            ),
        };
        let behind: Vec<_> = self.behind().map(name).collect();
        let summary = self.summary(author, behind.len() as u64);
        let last = self.before.map(|before| &before.window);
        let backups = &self.image.archive.backups;
        let window = window::next(last, &summary, backups, author.oldest, self.schedule);
        let body = Body {
            window,
            behind,
            heads: self.changed_heads(summary.checkpoint == self.point.number),
            reserved: self.reserved(),
            parcels: std::mem::take(&mut self.parcels),
        };
        Finished {
            point: Point { summary, body },
            outcomes: self.outcomes(author.timeline),
            withdrawn: self.withdrawn(),
        }
    }

    fn summary(&self, author: &Author<'_>, behind: u64) -> Summary {
        let number = self.point.number;
        let last = self.before.map(|before| before.summary.checkpoint);
        let has_room = author.changed_heads < CHECKPOINT_HEADS_FACTOR * self.logs.len();
        let recent = last.filter(|last| has_room && number - last < CHECKPOINT_POINTS);
        let checkpoint = recent.unwrap_or(number);
        let needed = self.heads().filter_map(|(_, head)| head.since);
        let incomplete = self.heads().filter(|(_, head)| !head.is_complete()).count() as u64;
        Summary {
            timeline: author.timeline,
            cluster_id: author.cluster_id.to_owned(),
            point: self.point,
            writer: author.writer,
            level: self.image.level.0,
            checkpoint,
            first_needed: needed.map(|since| since.number).fold(checkpoint, u64::min),
            incomplete: incomplete + if author.is_restorable { 0 } else { behind },
            behind,
        }
    }

    fn changed_heads(&self, is_checkpoint: bool) -> Vec<(LogKey, Option<Head>)> {
        let heads = self.heads();
        let changed =
            heads.filter(|(log, head)| is_checkpoint || self.head_before(*log) != Some(head));
        let known = self.before.filter(|_| !is_checkpoint).into_iter();
        let deleted = known.flat_map(|before| before.heads.keys());
        let deleted = deleted.filter(|log| self.head(**log).is_none());
        let changed = changed.map(|(log, head)| (log, Some(head.clone())));
        changed.chain(deleted.map(|log| (*log, None))).collect()
    }

    fn reserved(&self) -> Vec<ManifestRef> {
        let is_unnamed = |(key, manifest): &(&LogKey, &ManifestRef)| {
            self.logs.get(key).is_some_and(|log| {
                let head = log.head.as_ref().or_else(|| self.carried(**key));
                head.is_none_or(|head| head.manifest != Some(**manifest))
            })
        };
        let unnamed = self.image.archive.manifests.iter().filter(is_unnamed);
        unnamed.map(|(_, manifest)| *manifest).collect()
    }

    fn withdrawn(&self) -> Vec<(LogKey, ObjectName)> {
        let is_useless = |(key, manifest): &(&LogKey, &ManifestRef)| {
            self.logs.get(key).is_none_or(|log| {
                let start = log.noted.as_ref().map(|(_, position)| position.start);
                start.is_some_and(|start| start >= manifest.end)
            })
        };
        let useless = self.image.archive.manifests.iter().filter(is_useless);
        useless.map(|(log, of)| (*log, of.object)).collect()
    }

    fn outcomes(&self, timeline: Uuid) -> BTreeMap<BrokerId, Outcome> {
        let is_group = |log: LogKey| matches!(log, LogKey::Metadata | LogKey::Shard(_));
        let groups = self.heads().take_while(|(log, _)| is_group(*log));
        let common = Outcome {
            timeline,
            now_ms: self.upload_ms,
            stored: groups.map(|(log, head)| (log, head.end)).collect(),
            wanted: Vec::new(),
        };
        let outcomes = self.brokers.iter().map(|id| (*id, common.clone()));
        let mut outcomes: BTreeMap<_, _> = outcomes.collect();
        for (key, log) in &self.logs {
            let (Some((broker, _)), Some(head)) = (&log.noted, &log.head) else {
                continue;
            };
            let Some(outcome) = outcomes.get_mut(broker) else {
                continue;
            };
            if !is_group(*key) {
                outcome.stored.push((*key, head.end));
            }
            outcome.wanted.extend(head.wanted.map(|wanted| Want {
                log: *key,
                end: wanted.end,
                seen: self.manifest(*key).map(|manifest| manifest.object),
            }));
        }
        outcomes
    }
}

/// Applies [`Head::tiered`] if `log` is tiered.
fn with_tier(head: Head, image: &Image, log: LogKey) -> Head {
    match image.archive.tier_of(log) {
        Some(_) => head.tiered(),
        None => head,
    }
}

fn logs(image: &Image, schedule: &Schedule) -> BTreeMap<LogKey, Log> {
    let shards = image.shards.keys().map(|shard| LogKey::Shard(*shard));
    let queues = image
        .vhosts
        .values()
        .flat_map(|vhost| vhost.queues.values());
    let classic = queues.filter(|queue| {
        matches!(queue.kind, QueueKind::Classic { .. })
            && queue.durable
            && queue.exclusive.is_none()
    });
    let classic = classic.map(|queue| LogKey::Classic(queue.id));
    let others = shards.chain(classic).chain([LogKey::Metadata]);
    let mut logs: BTreeMap<_, _> = others.map(|key| (key, Log::default())).collect();
    for topic in image.topics.values() {
        let is_excluded = is_excluded(topic, schedule);
        for (partition, _) in (0..).zip(&topic.partitions) {
            let topic = topic.id;
            let log = Log {
                is_excluded,
                ..Log::default()
            };
            logs.insert(LogKey::Partition(TopicPartition { topic, partition }), log);
        }
    }
    logs
}

/// Offsets and transactions are always backed up.
pub(crate) fn is_excluded(topic: &Topic, schedule: &Schedule) -> bool {
    !topic.internal && schedule.excludes(&topic.name)
}

/// A broker may note a log that it has already lost, or that it got after the cut. A Raft leader confirms its term itself.
fn is_owner(image: &Image, log: LogKey, broker: BrokerId, leader_epoch: Option<Epoch>) -> bool {
    match log {
        LogKey::Metadata | LogKey::Shard(_) => true,
        LogKey::Classic(id) => {
            let home = QueueKind::Classic { home: broker };
            image
                .indexes()
                .queues
                .get(id)
                .is_some_and(|queue| queue.kind == home)
        }
        LogKey::Partition(at) => {
            let number = usize::try_from(at.partition).ok();
            let topic = image.topics.get(&at.topic).zip(number);
            let partition = topic.and_then(|(topic, number)| topic.partitions.get(number));
            partition.is_some_and(|of| {
                (of.leader, Some(of.leader_epoch)) == (Some(broker), leader_epoch)
            })
        }
    }
}

pub(crate) fn name(image: &Image, log: LogKey) -> String {
    let named = match log {
        LogKey::Metadata => None,
        LogKey::Shard(shard) => Some(format!("the quorum queues of shard {shard}")),
        LogKey::Classic(id) => {
            let indexes = image.indexes();
            let queue = indexes.queues.get(id);
            queue.map(|queue| format!("queue {} in {}", queue.name, queue.vhost))
        }
        LogKey::Partition(at) => {
            let topic = image.topics.get(&at.topic);
            topic.map(|topic| format!("partition {}-{}", topic.name, at.partition))
        }
    };
    named.unwrap_or_else(|| log.to_string())
}
