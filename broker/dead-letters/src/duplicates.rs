//! Settles a dead letter whose record already has an open one.
//!
//! A consumer that restarts before its commit reports a record twice. A new leader of a share partition can repeat a letter.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};

use broker_coordinator_machine::letter::Facts;
use machine::metadata::failure;
use model::{Offset, TopicPartition};

use crate::state::{Change, Session};
use crate::{DeadLetters, Error, partitions};

/// A duplicate is found among at least this many letters before it.
const WINDOW: i64 = 50_000;
const READ_BYTES: usize = 1 << 20;

#[derive(Default)]
pub(crate) struct Duplicates {
    hasher: RandomState,
    /// The next offset to read, and the letters before it by the hash of their record.
    seen: HashMap<TopicPartition, (i64, HashMap<u64, i64>)>,
}

impl DeadLetters {
    /// Must not run while a job is under way: a letter that the job has sent and not settled yet would hide its next failure.
    pub(crate) async fn settle_duplicates(
        &self,
        session: &Session,
        name: &str,
        duplicates: &mut Duplicates,
    ) -> Result<(), Error> {
        let image = self.image();
        let (Some(_), Some(topic)) = (
            failure::group_of_dead_letters(&image, name),
            failure::named(&image, name),
        ) else {
            return Ok(());
        };
        duplicates
            .seen
            .retain(|partition, _| partition.topic == topic.id);
        for partition in partitions(topic) {
            let (ends, settled) = (
                self.leaders().ends(partition).await?,
                session.settled(partition).await?,
            );
            let (next, seen) = duplicates.seen.entry(partition).or_default();
            let mut from = settled.first_open((*next).max(ends.start.0).max(ends.end.0 - WINDOW));
            while from < ends.end.0 {
                let run = self
                    .leaders()
                    .read(partition, Offset(from), READ_BYTES)
                    .await?;
                from = if run.is_at_end() {
                    ends.end.0
                } else {
                    run.next_offset().0
                };
                let mut repeated = Vec::new();
                for record in run.filter(|record| !settled.contains(record.offset.0)) {
                    let Facts {
                        origin: Some(origin),
                        group,
                        ..
                    } = Facts::of(&record)
                    else {
                        continue;
                    };
                    let first = seen
                        .entry(duplicates.hasher.hash_one((
                            origin,
                            group,
                            &record.key,
                            &record.value,
                        )))
                        .or_insert(record.offset.0);
                    if *first < ends.start.0 || settled.contains(*first) {
                        *first = record.offset.0;
                    } else if *first != record.offset.0 {
                        repeated.push(record.offset.0);
                    }
                }
                if !repeated.is_empty() {
                    session
                        .change(vec![Change::Settle(partition, repeated)])
                        .await?;
                }
            }
            *next = from;
            seen.retain(|_, offset| *offset >= ends.end.0 - WINDOW && !settled.contains(*offset));
        }
        Ok(())
    }
}
