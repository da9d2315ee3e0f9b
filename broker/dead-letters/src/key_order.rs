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
use crate::settled::Settled;
use crate::state::group_key;
use crate::transfer::STEP_BYTES_MAX;
use crate::{DeadLetters, Error, partitions};

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(50);
pub(crate) const EARLIER_RECORD_FAILED: &str = "a record of an ordered key has failed again, and the later ones are dead letters behind it; remove the cause, and replay them";
pub(crate) const AWAITS_MEMBERS: &str = "waits until the group's members have finished the earlier records of a key, and no retry waits";

/// The state of each key in one partition of the dead-letter topic, during one replay job.
#[derive(Default)]
pub(crate) struct KeyOrder {
    hasher: RandomState,
    /// The next offset to read.
    read_to: Option<(TopicPartition, i64)>,
    /// The keys that have an expired letter, by the hash of the source partition and the key.
    keys: HashMap<u64, Letters>,
    /// The keys of the expired letters that the job has sent.
    pub(crate) sent: HashSet<Bytes>,
}

#[derive(Default)]
struct Letters {
    /// The highest source offset of an expired letter so far.
    last_expired: i64,
    /// The source offset and the own offset of each letter that lies behind a later record's.
    misplaced: Vec<(i64, i64)>,
}

/// The key of a letter that waits for the earlier ones of that key.
pub(crate) fn waiting_key(letter: &Record) -> Option<&Bytes> {
    let key = letter.key.as_ref()?;
    (Facts::of(letter).cause == Some(Cause::Expired)).then_some(key)
}

impl KeyOrder {
    /// The offsets of the letters that must not be sent, because an earlier record of their key is an open letter behind them.
    pub(crate) fn blocked(&self, letters: &[Record], settled: &Settled) -> HashSet<i64> {
        let is_blocked = |letter: &&Record| {
            let Some((key, source)) = waiting_key(letter).and_then(|_| self.place(letter)) else {
                return false;
            };
            let mut misplaced = self.keys.get(&key).into_iter().flat_map(|of| &of.misplaced);
            misplaced.any(|(earlier, at)| {
                *earlier < source && *at > letter.offset.0 && !settled.contains(*at)
            })
        };
        letters
            .iter()
            .filter(is_blocked)
            .map(|letter| letter.offset.0)
            .collect()
    }

    /// Takes the letters in the order of the topic.
    fn add(&mut self, letter: &Record) {
        let Some((key, source)) = self.place(letter) else {
            return;
        };
        if let Some(known) = self
            .keys
            .get_mut(&key)
            .filter(|known| source < known.last_expired)
        {
            known.misplaced.push((source, letter.offset.0));
        } else if waiting_key(letter).is_some() {
            self.keys.entry(key).or_default().last_expired = source;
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
    /// A record is written to the next topic before it leaves the previous one, so checking them in this order cannot miss it.
    pub(crate) async fn is_replaying(
        &self,
        group: &str,
        keys: &HashSet<Bytes>,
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

    /// Reads on to the end of the partition. The first call for a partition begins at `first`.
    pub(crate) async fn read_key_order(
        &self,
        order: &mut KeyOrder,
        partition: TopicPartition,
        first: i64,
    ) -> Result<(), Error> {
        let read_to = order.read_to.filter(|(read, _)| *read == partition);
        if read_to.is_none() {
            order.keys.clear();
        }
        let from = read_to.map_or(first, |(_, next)| next);
        let next = self.visit_from(partition, from, |letter| order.add(letter));
        let next = next.await?;
        order.read_to = Some((partition, next));
        Ok(())
    }

    /// The letters of these keys from `from` on that have failed anew. The others were only moved.
    pub(crate) async fn count_failed(
        &self,
        partition: TopicPartition,
        from: i64,
        keys: &HashSet<Bytes>,
    ) -> Result<u64, Error> {
        let mut count = 0;
        let counting = self.visit_from(partition, from, |letter| {
            let is_sent = letter.key.as_ref().is_some_and(|key| keys.contains(key));
            count += u64::from(is_sent && waiting_key(letter).is_none());
        });
        counting.await?;
        Ok(count)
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

#[cfg(test)]
mod tests {
    use broker_coordinator_machine::letter::Origin;

    use super::*;

    /// Each letter is its key, its source offset and its cause.
    fn blocked(letters: &[(&'static str, i64, Cause)], settled_offsets: &[i64]) -> Vec<i64> {
        let letters = Vec::from_iter((0..).zip(letters).map(|(at, (key, offset, cause))| {
            let facts = Facts {
                origin: Some(Origin {
                    topic: "t".to_owned(),
                    partition: 0,
                    offset: *offset,
                }),
                group: Some("g".to_owned()),
                cause: Some(*cause),
                ..Facts::default()
            };
            facts.stamp(Record {
                offset: Offset(at),
                key: Some(Bytes::from(*key)),
                ..Record::default()
            })
        }));
        let (mut order, mut settled) = (KeyOrder::default(), Settled::default());
        letters.iter().for_each(|letter| order.add(letter));
        settled_offsets.iter().for_each(|at| settled.insert(*at));
        let mut blocked = Vec::from_iter(order.blocked(&letters, &settled));
        blocked.sort_unstable();
        blocked
    }

    #[test]
    fn an_open_letter_of_an_earlier_record_blocks_the_expired_ones_before_it() {
        use Cause::{Expired, Rejected};
        let letters = [
            ("a", 1, Expired),
            ("b", 5, Expired),
            ("a", 2, Expired),
            ("a", 0, Rejected),
            ("a", 3, Expired),
        ];
        assert_eq!(blocked(&letters, &[]), [0, 2]);
        assert_eq!(blocked(&letters, &[3]), [0; 0]);
        assert_eq!(
            blocked(&[("a", 0, Rejected), ("a", 1, Expired)], &[]),
            [0; 0]
        );
    }
}
