//! Committed offsets: who may commit, how long they are kept.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use model::TopicId;
use model::batch::txn::Producer;

use super::draft::Draft;
use super::membership::Phase;
use super::{Commit, CommitPartition, Error, GroupKind, OffsetKey, Record};

/// How far a group has read one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// The next offset to read.
    pub offset: i64,
    /// Of the record before it; -1 when the client did not say. Clients get [`Committed::shown_leader_epoch`].
    pub leader_epoch: i32,
    /// Whatever the client wants to find again.
    pub metadata: Arc<str>,
    /// When the coordinator took the commit.
    pub commit_ms: i64,
    /// Set only when an old client asked for a retention of its own.
    pub expire_ms: Option<i64>,
    /// Nil when not known. An offset of a topic that has since been recreated is not one of the new
    /// topic (KIP-848's topic ids in offset records).
    pub topic_id: TopicId,
}

/// Bytes of records that one commit may ask for: each names the group and the topic anew, so that few bytes of
/// a request can make many. Kafka takes what fits into one batch, 1 MiB unless it is told otherwise.
const COMMIT_BYTES_MAX: usize = 8 << 20;
/// What such a record takes beside its texts, more or less.
const RECORD_BYTES: usize = 64;

/// Offsets of one group by topic and partition. Cheap to clone.
pub(super) type Offsets = OrdMap<Arc<str>, OrdMap<i32, Committed>>;

impl Draft<'_> {
    pub(super) fn commit(&mut self, commit: Commit) -> Result<Vec<Result<(), Error>>, Error> {
        self.validate_commit(&commit)?;
        if let Some(transactional) = commit.producer {
            self.in_transactions.check_commit(transactional)?;
        }
        let producer = commit.producer.map(|transactional| transactional.producer);
        if self.bytes_of(&commit) > COMMIT_BYTES_MAX {
            return Err(Error::CommitTooLarge);
        }
        if producer.is_none()
            && matches!(
                self.group.phase,
                Phase::Stable { .. } | Phase::PreparingRebalance { .. }
            )
        {
            self.hear_from(&commit.member_id);
        }
        let expire_ms = commit.retention_ms.map(|ms| self.now_ms.saturating_add(ms));
        let results = commit
            .partitions
            .into_iter()
            .map(|p| self.commit_one(p, expire_ms, producer))
            .collect();
        Ok(results)
    }

    /// About what the records of a commit would take.
    fn bytes_of(&self, commit: &Commit) -> usize {
        let metadata_bytes_max = self.config.offset_metadata_max_bytes;
        let texts = |p: &CommitPartition| p.topic.len() + p.metadata.len().min(metadata_bytes_max);
        let partitions = commit.partitions.iter();
        partitions
            .map(|p| RECORD_BYTES + self.id.len() + texts(p))
            .sum()
    }

    fn validate_commit(&self, commit: &Commit) -> Result<(), Error> {
        if let Some(modern) = self.modern {
            return modern.validate_commit(commit);
        }
        if !self.exists {
            // -1: a consumer without group management, or a tool. Its first commit makes the group.
            return if commit.generation < 0 {
                Ok(())
            } else {
                Err(Error::GroupNotFound)
            };
        }
        if commit.producer.is_some() {
            return self.validate_transactional_commit(commit);
        }
        let empty = self.group.phase == Phase::Empty;
        if commit.generation < 0 && empty {
            return Ok(());
        }
        let anonymous =
            commit.generation < 0 && commit.member_id.is_empty() && commit.instance_id.is_none();
        if anonymous {
            return Err(Error::UnknownMember);
        }
        self.group
            .validate(&commit.member_id, commit.instance_id.as_ref())?;
        if commit.generation != self.group.generation {
            return Err(Error::IllegalGeneration);
        }
        if matches!(self.group.phase, Phase::CompletingRebalance { .. }) {
            return Err(Error::RebalanceInProgress);
        }
        Ok(())
    }

    /// A producer may leave out the member and the generation, as all did before KIP-447. A rebalance does not refuse it.
    fn validate_transactional_commit(&self, commit: &Commit) -> Result<(), Error> {
        if commit.generation < 0 && self.group.phase == Phase::Empty {
            return Ok(());
        }
        if commit.generation >= 0 || !commit.member_id.is_empty() || commit.instance_id.is_some() {
            self.group
                .validate(&commit.member_id, commit.instance_id.as_ref())?;
            if commit.generation != self.group.generation {
                return Err(Error::IllegalGeneration);
            }
        }
        Ok(())
    }

    fn commit_one(
        &mut self,
        partition: CommitPartition,
        expire_ms: Option<i64>,
        producer: Option<Producer>,
    ) -> Result<(), Error> {
        if partition.metadata.len() > self.config.offset_metadata_max_bytes {
            return Err(Error::OffsetMetadataTooLarge);
        }
        let key = OffsetKey {
            group: self.id.clone(),
            topic: partition.topic,
            partition: partition.partition,
        };
        let value = Committed {
            offset: partition.offset,
            leader_epoch: super::copy::client_epoch(partition.leader_epoch),
            metadata: partition.metadata,
            commit_ms: self.now_ms,
            expire_ms,
            topic_id: partition.topic_id,
        };
        self.records.push(match producer {
            Some(producer) => Record::PendingOffset {
                producer,
                key,
                value,
            },
            None => Record::Offset {
                key,
                value: Some(value),
            },
        });
        Ok(())
    }

    pub(super) fn delete(&mut self) -> Result<(), Error> {
        if !self.exists {
            return Err(Error::GroupNotFound);
        }
        if self.has_members() {
            return Err(Error::NonEmptyGroup);
        }
        let mut all = self.offset_keys(|_, _| true);
        all.extend(self.in_transactions.keys(self.id).cloned());
        self.remove_offsets(all);
        self.remove_group();
        Ok(())
    }

    pub(super) fn delete_offsets(
        &mut self,
        partitions: Vec<(Arc<str>, i32)>,
    ) -> Result<Vec<Result<(), Error>>, Error> {
        self.check_group_id()?;
        if !self.exists || self.is_share_group() {
            return Err(Error::GroupNotFound);
        }
        if self.group.phase != Phase::Empty && !self.group.is_consumer() {
            // Nobody can tell what members of other kinds still need.
            return Err(Error::NonEmptyGroup);
        }
        let mut pending: BTreeSet<&OffsetKey> = self.in_transactions.keys(self.id).collect();
        let results = partitions
            .into_iter()
            .map(|(topic, partition)| {
                if self.subscribes_to(&topic) {
                    return Err(Error::SubscribedToTopic);
                }
                // Gone from here too, lest one that is named again is written again.
                let known = self.offsets.get_mut(&topic);
                let was_committed = known.is_some_and(|of| of.remove(&partition).is_some());
                let key = OffsetKey {
                    group: self.id.clone(),
                    topic,
                    partition,
                };
                if pending.remove(&key) || was_committed {
                    self.remove_offsets(vec![key]);
                }
                Ok(())
            })
            .collect();
        Ok(results)
    }

    pub(super) fn forget_topics(&mut self, gone: &[(Arc<str>, TopicId)]) {
        let unknown = TopicId::default();
        let is_gone = |topic: &Arc<str>, committed: &Committed| {
            gone.iter().any(|(name, id)| {
                name == topic && (committed.topic_id == *id || committed.topic_id == unknown)
            })
        };
        let mut keys = self.offset_keys(|topic, (_, committed)| is_gone(topic, committed));
        let pending = self.in_transactions.values(self.id);
        let pending = pending.filter(|(key, value)| is_gone(&key.topic, value));
        keys.extend(pending.map(|(key, _)| key.clone()));
        self.remove_offsets(keys);
    }

    /// KIP-211: the clock of a group's offsets starts when the group becomes empty; that of a group
    /// without members ever, of a consumer group (KIP-848), and of topics that nobody reads any more, at the commit.
    pub(super) fn expire_offsets(&mut self) {
        // A share group has no offsets here, and only a request deletes it.
        if self.is_share_group() {
            return;
        }
        let group = &self.group;
        let empty = !self.has_members();
        let stable = matches!(group.phase, Phase::Stable { .. });
        let retention_ms = self.config.offsets_retention_ms;
        let now_ms = self.now_ms;
        let since = |topic: &Arc<str>, committed: &Committed| match &group.protocol_type {
            None => (!self.subscribes_to(topic)).then_some(committed.commit_ms),
            Some(_) if empty => Some(group.since_ms.unwrap_or(committed.commit_ms)),
            Some(_) if stable && group.is_consumer() && !group.subscribes_to(topic) => {
                Some(committed.commit_ms)
            }
            Some(_) => None,
        };
        let mut expired = self.offset_keys(|topic, (_, committed)| {
            since(topic, committed).is_some_and(|since_ms| match committed.expire_ms {
                Some(expire_ms) => expire_ms <= now_ms,
                None => now_ms.saturating_sub(since_ms) >= retention_ms,
            })
        });
        expired.retain(|key| !self.in_transactions.contains(key));
        let has_pending = self.in_transactions.keys(self.id).next().is_some();
        let kept: usize = self.offsets.values().map(OrdMap::len).sum();
        let all_gone = expired.len() == kept && !has_pending;
        self.remove_offsets(expired);
        if self.exists && empty && all_gone && self.group.pending.is_empty() {
            self.remove_group();
        }
    }

    fn offset_keys(&self, chosen: impl Fn(&Arc<str>, (i32, &Committed)) -> bool) -> Vec<OffsetKey> {
        let mut keys = Vec::new();
        for (topic, partitions) in &self.offsets {
            for (partition, committed) in partitions {
                if chosen(topic, (*partition, committed)) {
                    keys.push(OffsetKey {
                        group: self.id.clone(),
                        topic: topic.clone(),
                        partition: *partition,
                    });
                }
            }
        }
        keys
    }

    fn remove_offsets(&mut self, keys: Vec<OffsetKey>) {
        let removed = keys
            .into_iter()
            .map(|key| Record::Offset { key, value: None });
        self.records.extend(removed);
    }

    fn has_members(&self) -> bool {
        self.group.phase != Phase::Empty || self.modern.is_some_and(|modern| !modern.is_empty())
    }

    fn is_share_group(&self) -> bool {
        self.modern
            .is_some_and(|modern| modern.kind == GroupKind::Share)
    }

    fn subscribes_to(&self, topic: &str) -> bool {
        match self.modern {
            Some(modern) => modern.subscribes_to(topic),
            None => self.group.subscribes_to(topic),
        }
    }

    fn remove_group(&mut self) {
        self.records.extend(self.has_resets.then(|| Record::Resets {
            group: self.id.clone(),
            value: None,
        }));
        if let Some(modern) = self.modern {
            self.records.extend(modern.tombstones(self.id));
            return;
        }
        self.records.push(Record::Group {
            group: self.id.clone(),
            value: None,
        });
    }
}
