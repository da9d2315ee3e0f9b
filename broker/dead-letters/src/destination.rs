//! Finds the way of a dead letter back to the group that failed.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use api::admin::LetterAction;
use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::letter::{Facts, Origin, mark_replayed};
use broker_runtime::clock::wall_ms;
use machine::metadata::contract::is_inbox;
use machine::metadata::failure::{Role, group_of_dead_letters, named, partition_for};
use machine::metadata::image::{Image, Topic};
use model::batch::Record;
use model::{Offset, TopicPartition};

use crate::topics::check_writable;
use crate::{DeadLetters, Error, ShareGroupStatus, topic};
use broker_coordinator::Unavailable;

const SOURCE_READ_BYTES: usize = 32 << 10;
const USE_TO: &str = "replay it with --to TOPIC";

pub(crate) enum Destination {
    /// The letter is dropped.
    Nowhere,
    Topic(Arc<str>, TopicPartition, Record),
    /// The group gets the record again from its source partition.
    InPlace(GroupId, TopicPartition, i64),
    /// The letter stays.
    Refused(String),
}

/// Caches lookups, so it must not outlive one page or one step.
pub(crate) struct Router<'a> {
    letters: &'a DeadLetters,
    image: Arc<Image>,
    action: &'a LetterAction,
    /// The group whose policy names the dead-letter topic.
    owner: Option<GroupId>,
    /// The partitions in which each group has share state.
    shared: BTreeMap<GroupId, Vec<TopicPartition>>,
    /// The last read of a source.
    read: Option<(TopicPartition, BTreeMap<i64, Record>)>,
}

impl<'a> Router<'a> {
    pub(crate) fn new(
        letters: &'a DeadLetters,
        store: &str,
        action: &'a LetterAction,
    ) -> Result<Self, Error> {
        let image = letters.image();
        if let LetterAction::ReplayTo(name) = action {
            if name == store {
                return Err(Error::Invalid(
                    "dead letters cannot be replayed to their own topic".to_owned(),
                ));
            }
            check_writable(&image, topic(&image, name)?).map_err(Error::Invalid)?;
        }
        Ok(Self {
            letters,
            owner: group_of_dead_letters(&image, store).cloned(),
            image,
            action,
            shared: BTreeMap::new(),
            read: None,
        })
    }

    /// `partition` is the letter's own.
    pub(crate) async fn destination(
        &mut self,
        partition: i32,
        letter: &Record,
    ) -> Result<Destination, Error> {
        let Facts { origin, group, .. } = Facts::of(letter);
        let partition = origin.as_ref().map_or(partition, |origin| origin.partition);
        let again = |to: &Topic, facts: Facts| {
            Destination::Topic(
                to.name.clone(),
                partition_for(to, partition),
                facts.stamp(Record {
                    timestamp: wall_ms(),
                    ..letter.clone()
                }),
            )
        };
        let image = self.image.clone();
        let group = match (self.action, group, &self.owner) {
            (LetterAction::Drop, ..) => return Ok(Destination::Nowhere),
            (LetterAction::ReplayTo(name), ..) => {
                return Ok(again(topic(&image, name)?, Facts::default()));
            }
            (_, Some(group), Some(owner)) if *group != **owner => {
                return Ok(Destination::Refused(format!(
                    "the letter names the group '{group}', and the topic belongs to '{owner}'; {USE_TO}"
                )));
            }
            (_, _, Some(owner)) => owner.clone(),
            (_, Some(group), None) => group.into(),
            (_, None, None) => {
                return Ok(Destination::Refused(format!(
                    "the letter names no group; {USE_TO}"
                )));
            }
        };
        let policy = image.failure_policies.get(&group);
        let source = origin.as_ref().and_then(|origin| {
            Some(TopicPartition {
                topic: named(&image, &origin.topic)?.id,
                partition: origin.partition,
            })
        });
        let is_served_in_place = |origin: &&Origin| {
            policy.is_none_or(|policy| {
                policy.is_share || policy.feeds_inbox() && policy.sources.contains(&origin.topic)
            })
        };
        let mut is_deleted = source.is_none();
        if let Some((origin, source)) = origin.as_ref().filter(is_served_in_place).zip(source)
            && self.has_state(&group, source).await?
        {
            if self.is_in_source(source, origin.offset, letter).await? {
                return Ok(Destination::InPlace(group, source, origin.offset));
            }
            is_deleted = true;
        }
        Ok(match policy.filter(|policy| !policy.is_share) {
            Some(policy) => {
                let facts = Facts {
                    origin: origin.clone(),
                    group: Some(group.to_string()),
                    attempts: Some(0),
                    ..Facts::default()
                };
                let mut copy = again(topic(&image, &policy.name(Role::Inbox))?, facts);
                let is_of_ledger = source.is_some_and(|source| is_inbox(source.topic));
                if let (Destination::Topic(.., record), Some(origin)) = (&mut copy, &origin)
                    && is_of_ledger
                {
                    mark_replayed(record, origin);
                }
                copy
            }
            None if is_deleted => Destination::Refused(format!(
                "the source topic no longer has the record; {USE_TO}"
            )),
            None => Destination::Refused(format!(
                "the group '{group}' has no inbox; give its ConsumerGroup a deadLetter, or {USE_TO}"
            )),
        })
    }

    async fn has_state(&mut self, group: &GroupId, source: TopicPartition) -> Result<bool, Error> {
        if !self.shared.contains_key(group) {
            let shares = self.letters.shares();
            // A consumer group can have state left from a policy that ordered it. Nothing reads that state.
            let is_read = self.image.failure_policies.contains_key(group)
                || shares
                    .ask_status(group)
                    .await
                    .ok_or(Unavailable::NotAvailable)?
                    != ShareGroupStatus::OtherType;
            let summaries = if is_read {
                shares.offsets(group).await?
            } else {
                Vec::new()
            };
            self.shared.insert(
                group.clone(),
                summaries.iter().map(|summary| summary.partition).collect(),
            );
        }
        Ok(self.shared[group].contains(&source))
    }

    /// A topic that was created again has other records at the same offsets. A letter of KIP-1191 may have no copy.
    async fn is_in_source(
        &mut self,
        source: TopicPartition,
        offset: i64,
        letter: &Record,
    ) -> Result<bool, Error> {
        if !self.read.as_ref().is_some_and(|(partition, records)| {
            *partition == source && records.contains_key(&offset)
        }) {
            let Ok(run) = self
                .letters
                .leaders()
                .read(source, Offset(offset), SOURCE_READ_BYTES)
                .await
            else {
                return Ok(false);
            };
            self.read = Some((
                source,
                run.map(|record| (record.offset.0, record)).collect(),
            ));
        }
        let original = self
            .read
            .as_ref()
            .and_then(|(_, records)| records.get(&offset));
        let has_copy = letter.key.is_some() || letter.value.is_some();
        Ok(original.is_some_and(|original| {
            !has_copy || (&original.key, &original.value) == (&letter.key, &letter.value)
        }))
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nowhere => f.write_str("dropped"),
            Self::Topic(name, ..) => write!(f, "topic {name}"),
            Self::InPlace(group, ..) => write!(f, "group {group}"),
            Self::Refused(why) => f.write_str(why),
        }
    }
}
