//! Keeps the order of a key while its expired dead letters are replayed to an ordered group.
//!
//! Their source is deleted, so they go through the group's inbox, where no leader holds their key. The job therefore sends such
//! a letter only after the earlier ones of its key have ended. If one has failed again, the letter follows it into the
//! dead-letter topic. The logs hold all of this state, so another broker can resume the job.

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use broker_coordinator_machine::letter::{Cause, Facts};
use bytes::Bytes;
use machine::metadata::failure::{Role, group_of_dead_letters};
use model::batch::Record;
use model::{Offset, TopicPartition};

use crate::remote::Call;
use crate::state::group_key;
use crate::transfer::STEP_BYTES_MAX;
use crate::{DeadLetters, Error, partitions};

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(50);
pub(crate) const FOLLOWED: &str = "an earlier record of the key has failed again, so the later ones are dead letters again too; remove the cause, and replay them";

/// The letters that one partition of the dead-letter topic has got since the job began.
#[derive(Default)]
pub(crate) struct NewLetters {
    hasher: RandomState,
    read_to: Option<(TopicPartition, i64)>,
    /// The lowest source offset, by the hash of the source partition and the key.
    first: HashMap<u64, i64>,
}

/// The key of a letter that waits for the earlier ones of that key.
pub(crate) fn waiting_key(letter: &Record) -> Option<&Bytes> {
    let key = letter.key.as_ref()?;
    (Facts::of(letter).cause == Some(Cause::Expired)).then_some(key)
}

impl NewLetters {
    pub(crate) fn has_earlier(&self, letter: &Record) -> bool {
        self.place(letter)
            .is_some_and(|(key, offset)| self.first.get(&key).is_some_and(|first| *first < offset))
    }

    fn add(&mut self, letter: &Record) {
        if let Some((key, offset)) = self.place(letter) {
            let first = self.first.entry(key).or_insert(offset);
            *first = offset.min(*first);
        }
    }

    fn place(&self, letter: &Record) -> Option<(u64, i64)> {
        let (origin, key) = (Facts::of(letter).origin?, letter.key.as_ref()?);
        let hash = self.hasher.hash_one((origin.topic, origin.partition, key));
        Some((hash, origin.offset))
    }
}

impl DeadLetters {
    /// The ordered consumer group that has this dead-letter topic.
    pub(crate) fn ordered_group(&self, store: &str) -> Option<String> {
        let image = self.image();
        let group = group_of_dead_letters(&image, store)?;
        let policy = image.failure_policies.get(group)?;
        policy.feeds_inbox().then(|| group.to_string())
    }

    /// Whether a replayed record of one of these keys may still be in the inbox, the failure topic or a tier.
    ///
    /// A record moves through them in that order, and is in the next before it leaves one. So these looks cannot all miss it.
    pub(crate) async fn is_replaying(
        &self,
        group: &str,
        keys: &HashSet<&Bytes>,
    ) -> Result<bool, Error> {
        let unanswered = |error: api::admin::ErrorBody| Error::NotAnswered(error.message);
        let (commits, key) = (self.inbox_commits(group).await, group_key(group));
        let reports = Call::AwaitReports(group.to_owned());
        self.ask::<()>(&key, &reports).await.map_err(unanswered)?;
        // Ordered records wait in their source, so the tiers have only records without order.
        let backlog = Call::Backlog(group.to_owned());
        let (_, retries): (i64, i64) = self.ask(&key, &backlog).await.map_err(unanswered)?;
        let image = self.image();
        let policy = image.failure_policies.get(group);
        let inbox = policy.and_then(|policy| policy.topic(&image, Role::Inbox));
        let mut is_found = retries > 0;
        for partition in Vec::from_iter(inbox.into_iter().flat_map(|inbox| partitions(inbox))) {
            let from = commits.get(&partition).copied().unwrap_or(0);
            self.visit_from(partition, from, |record| {
                is_found |= record.key.as_ref().is_some_and(|key| keys.contains(key))
                    && Facts::of(record).ordered_in.is_none();
            })
            .await?;
        }
        Ok(is_found)
    }

    /// `end` is where the partition ended when the job began.
    pub(crate) async fn read_new_letters(
        &self,
        new: &mut NewLetters,
        partition: TopicPartition,
        end: i64,
    ) -> Result<(), Error> {
        let read_to = new.read_to.filter(|(read, _)| *read == partition);
        if read_to.is_none() {
            new.first.clear();
        }
        let from = read_to.map_or(end, |(_, next)| next);
        let next = self.visit_from(partition, from, |letter| new.add(letter));
        let next = next.await?;
        new.read_to = Some((partition, next));
        Ok(())
    }

    /// Returns the offset after the last record.
    async fn visit_from(
        &self,
        partition: TopicPartition,
        mut from: i64,
        mut visit: impl FnMut(&Record) + Send,
    ) -> Result<i64, Error> {
        let end = self.leaders().ends(partition).await?.end.0;
        while from < end {
            let reading = self.leaders().read(partition, Offset(from), STEP_BYTES_MAX);
            let run = reading.await?;
            if run.is_at_end() {
                break;
            }
            from = run.next_offset().0;
            run.for_each(|record| visit(&record));
        }
        Ok(from)
    }
}
