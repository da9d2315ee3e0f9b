//! The fetch of a group with a failure policy. It sends single records, in batches that the broker builds.

use std::ops::Range;

use broker_coordinator_machine::MemberId;
use broker_coordinator_machine::share::{Acquired, Extent, Key};
use model::batch::{Batch, Builder, Record};

use super::{Budget, Cursor, Fetched, Found, Wait, extents, readable};
use crate::{Error, Member, Settings};

/// The bounds of one read of further records.
const ADMIT_BYTES: usize = 256 << 10;
const KEYS_MAX: usize = 2_000;

impl Cursor {
    pub(super) async fn acquire_held(
        &mut self,
        member: &Member,
        settings: &Settings,
        budget: Budget,
    ) -> Result<Fetched, Error> {
        if settings
            .policy
            .as_ref()
            .is_some_and(|policy| policy.feeds_inbox())
        {
            return Err(Error::FeedsInbox);
        }
        let id = &member.key.member;
        let records_max = usize::try_from(budget.records).unwrap_or(0);
        let taken = self
            .take(
                id,
                settings,
                (records_max, budget.bytes),
                Some(settings.rules.lock_ms),
            )
            .await?;
        let bytes: usize = taken
            .iter()
            .map(|(record, _)| crate::size_bytes(record))
            .sum();
        // A session that has closed meanwhile may have released its records before these were locked.
        if member.ended.is_cancelled() || (bytes > budget.bytes && !budget.is_first) {
            self.put_back(id, taken.iter().map(|(record, _)| record.offset.0));
            return Ok(Fetched::default());
        }
        let mut fetched = Fetched::default();
        for run in taken.chunk_by(|(a, count), (b, next_count)| {
            a.offset.0 + 1 == b.offset.0 && count == next_count
        }) {
            let (first, deliveries) = (run[0].0.offset, run[0].1);
            let mut builder = Builder::new(first).leader_epoch(self.hosted.leader_epoch);
            for (record, _) in run {
                builder.push_record(record);
            }
            fetched.batches.extend(builder.build());
            fetched.acquired.push(Acquired {
                offsets: first.0..first.0 + run.len() as i64,
                deliveries,
            });
        }
        Ok(fetched)
    }

    /// Locks ready records up to a number and about a size, and reads them. Each comes with its delivery count.
    /// Without `lock_ms` the locks do not run out.
    pub(crate) async fn take(
        &mut self,
        member: &MemberId,
        settings: &Settings,
        (records_max, bytes_max): (usize, usize),
        lock_ms: Option<i32>,
    ) -> Result<Vec<(Record, i16)>, Error> {
        let has_admitted = self.admit(settings, records_max).await?;
        if self.hosted.status.borrow().is_stalled {
            return Ok(Vec::new());
        }
        let (rules, now_ms) = (&settings.rules, self.shares.0.clock.now_ms());
        let until_ms = lock_ms.map_or(i64::MAX, |lock_ms| now_ms + i64::from(lock_ms));
        let taken = self
            .hosted
            .change(|partition| partition.take(member, records_max, rules, until_ms));
        let taken = taken.unwrap_or_default();
        if taken.is_empty() {
            if has_admitted {
                self.changes.mark_changed();
            }
            return Ok(Vec::new());
        }
        let offsets: Vec<i64> = taken.iter().map(|(offset, _)| *offset).collect();
        let read = self
            .shares
            .originals(&self.replica, offsets.clone(), bytes_max)
            .await;
        let covered = read.as_ref().map_or(0, |(covered, _)| *covered);
        self.put_back(member, offsets[covered..].iter().copied());
        let (_, mut originals) = read?;
        let mut records = Vec::with_capacity(covered);
        let mut gone = Vec::new();
        for &(offset, deliveries) in &taken[..covered] {
            match originals.remove(&offset) {
                Some(record) => records.push((record, deliveries)),
                // Compaction or retention has removed it.
                None => gone.push(offset),
            }
        }
        if !gone.is_empty() {
            self.hosted.change(|partition| {
                gone.iter()
                    .for_each(|offset| partition.lose(member, *offset));
            });
        }
        Ok(records)
    }

    fn put_back(&self, member: &str, offsets: impl Iterator<Item = i64>) {
        self.hosted
            .change(|partition| offsets.for_each(|offset| partition.put_back(member, offset)));
    }

    /// Reads on in the log if fewer records are ready than `wanted`. Returns whether it has read any.
    async fn admit(&mut self, settings: &Settings, wanted: usize) -> Result<bool, Error> {
        let log_start = self.refresh()?.log_start.0;
        let (hosted, rules) = (self.hosted.clone(), &settings.rules);
        let is_needed = || {
            let needed = hosted.change(|partition| {
                partition.follow_log_start(log_start, rules);
                partition.ready_records() < wanted && partition.enforce_limits(rules) > 0
            });
            needed == Some(true)
        };
        if !is_needed() {
            return Ok(false);
        }
        let _turn = hosted.admitting.lock().await;
        if !is_needed() {
            return Ok(false);
        }
        let Some((read, keys)) = self.read_keys(settings, Wait::ForDisk).await? else {
            return Ok(false);
        };
        let has_read = !read.is_empty();
        self.hosted
            .change(|partition| partition.admit(read, &keys, rules));
        Ok(has_read)
    }

    /// Reads on below `end`, whatever the limits, for retention. Returns false if the caller must wait for a change.
    pub(crate) async fn expire_unread(
        &mut self,
        settings: &Settings,
        end: i64,
    ) -> Result<bool, Error> {
        let (hosted, rules) = (self.hosted.clone(), &settings.rules);
        let _turn = hosted.admitting.lock().await;
        let progress = self.refresh()?;
        let is_unreadable = match self.read_keys(settings, Wait::ForStore).await? {
            Some((read, _)) if read.is_empty() => true,
            Some((read, keys)) => {
                let read = read.start..read.end.min(end);
                hosted.change(|partition| partition.expire_unread(read, &keys, rules));
                return Ok(true);
            }
            None => {
                let next = hosted
                    .look(|partition| partition.next_offset(rules))
                    .flatten();
                let (_, readable_end) = readable(settings, &progress);
                end <= progress.high_watermark.0 && next.is_some_and(|next| readable_end.0 <= next)
            }
        };
        // The group cannot read past an open transaction or a delayed record, and retention must not wait for those here.
        if is_unreadable {
            hosted.change(|partition| partition.follow_log_start(end, rules));
        }
        Ok(is_unreadable)
    }

    /// The next offsets of the log, and the keys of their deliverable records.
    async fn read_keys(
        &mut self,
        settings: &Settings,
        wait: Wait,
    ) -> Result<Option<(Range<i64>, Vec<(i64, Key)>)>, Error> {
        let Some(Found {
            from,
            batches,
            data,
        }) = self.read(settings, ADMIT_BYTES, wait).await?
        else {
            return Ok(None);
        };
        let extents = extents(&batches, data, settings.reads_committed);
        let settings = settings.clone();
        let decoding = self
            .shares
            .0
            .roster
            .readers()
            .run(move || keys(from, &batches, &extents, &settings));
        let (end, keys) = decoding.await.ok_or(Error::NotLeader)??;
        Ok(Some((from..end, keys)))
    }
}

/// The offset up to which the batches were decoded, and the deliverable records from `from` on.
fn keys(
    from: i64,
    batches: &[Batch],
    extents: &[Extent],
    settings: &Settings,
) -> Result<(i64, Vec<(i64, Key)>), Error> {
    let storage = |error: &dyn std::error::Error| Error::Storage(error.to_string());
    let (mut end, mut keys) = (from, Vec::new());
    for (batch, extent) in batches.iter().zip(extents) {
        if extent.is_deliverable {
            for record in broker_partition::records(batch).map_err(|error| storage(&error))? {
                let record = record.map_err(|error| storage(&error))?;
                if keys.len() == KEYS_MAX {
                    return Ok((record.offset.0, keys));
                }
                if record.offset.0 >= from {
                    keys.push((record.offset.0, settings.key(record.key.as_deref())));
                }
            }
        }
        end = end.max(extent.offsets.end);
    }
    Ok((end, keys))
}
