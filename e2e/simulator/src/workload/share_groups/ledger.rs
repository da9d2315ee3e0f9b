//! The deliveries of each record of one partition, and the rules about deliveries.

use std::fmt::Debug;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use simulated_os::{random, time};

use super::cleaning::Cleaning;
use super::shape::Shape;
use crate::check::{self, Excuse};
use crate::client::kafka::Partition;
use crate::client::kafka::share::{Delivery, Verdict};

pub(super) const EARLY_RETRY: Excuse = Excuse {
    name: "a retry is early by no more than a step of a clock that a broker has followed",
    page: "durability.md",
    words: "delays and consumer timeouts end early too",
};

/// The brokers count in whole milliseconds, and follow a clock with a small lag.
const CLOCK_TOLERANCE: Duration = Duration::from_millis(50);

/// The broken rule, and the detail.
type Breach = (&'static str, String);

pub(super) struct Ledger {
    pub(super) partition: Partition,
    /// By offset.
    pub(super) entries: Vec<Entry>,
    shape: Shape,
    cleaning: Rc<Cleaning>,
}

#[derive(Debug, Default)]
pub(super) struct Entry {
    pub(super) key: Bytes,
    pub(super) value: Bytes,
    /// The time of its timestamp.
    pub(super) made: Duration,
    pub(super) stored: Option<Duration>,
    pub(super) first_delivered: Option<Duration>,
    /// A member has sent this verdict, which may have taken effect.
    pub(super) was_accepted: bool,
    pub(super) was_rejected: bool,
    /// The first confirmation of a release or a rejection.
    pub(super) failed: Option<Duration>,
    /// The first delivery of a later record of its key, if no member had accepted this one by then.
    pub(super) overtaken: Option<Duration>,
    /// The first confirmation of a verdict that ends the record.
    finished: Option<Duration>,
    release: Option<Release>,
}

/// The last confirmed release.
#[derive(Clone, Copy, Debug)]
struct Release {
    count: i16,
    sent: Duration,
    confirmed: Duration,
}

impl Ledger {
    pub(super) fn new(partition: &Partition, shape: Shape, cleaning: &Rc<Cleaning>) -> Self {
        Self {
            partition: partition.clone(),
            entries: Vec::new(),
            shape,
            cleaning: Rc::clone(cleaning),
        }
    }

    pub(super) fn end(&self) -> i64 {
        self.entries.len() as i64
    }

    /// The key and the value of the next record.
    pub(super) fn add(&mut self) -> (Bytes, Bytes) {
        let key = Bytes::from(format!("key-{}", random::below(self.shape.keys)));
        let value = Bytes::from(format!("{}:{}", self.partition, self.end()));
        self.entries.push(Entry {
            key: key.clone(),
            value: value.clone(),
            made: time::now(),
            ..Entry::default()
        });
        (key, value)
    }

    pub(super) fn note_stored(&mut self, first: i64) {
        for entry in &mut self.entries[first as usize..] {
            entry.stored = Some(time::now());
        }
    }

    /// The fetch was sent at `asked`.
    pub(super) fn check(&self, delivery: &Delivery, asked: Duration) -> Result<(), Breach> {
        let (Some(record), offset) = (&delivery.record, delivery.offset) else {
            return Ok(());
        };
        let entry = self.entries.get(offset as usize);
        let Some(entry) = entry.filter(|entry| record.value.as_ref() == Some(&entry.value)) else {
            return self.breach("an offset keeps its record", delivery, record);
        };
        if entry.finished.is_some_and(|finished| finished <= asked) {
            return self.breach(
                "an acknowledged share record never returns",
                delivery,
                entry,
            );
        }
        // With a policy, a record whose lock has run out gets one more delivery, alone.
        if !self.shape.has_policy && delivery.count > self.shape.attempts {
            return self.breach("a record keeps the delivery limit", delivery, entry);
        }
        // The release of a parked key gives its record all attempts again.
        if let Some(release) = entry.release.filter(|release| release.confirmed <= asked)
            && !self.shape.parks
        {
            self.check_retry(delivery, release)?;
        }
        let mut later = self.entries[offset as usize + 1..].iter();
        match later.find(|other| {
            other.key == entry.key && other.first_delivered.is_some_and(|at| at <= asked)
        }) {
            Some(later) if self.shape.is_ordered => {
                self.breach("a key keeps its order", delivery, later)
            }
            _ => Ok(()),
        }
    }

    pub(super) fn deliver(&mut self, delivery: &Delivery) {
        let Some((earlier, [entry, ..])) =
            self.entries.split_at_mut_checked(delivery.offset as usize)
        else {
            return;
        };
        if delivery.record.is_none() {
            return;
        }
        entry.first_delivered.get_or_insert_with(time::now);
        for other in earlier {
            if self.shape.is_ordered && other.key == entry.key && !other.was_accepted {
                other.overtaken.get_or_insert_with(time::now);
            }
        }
    }

    /// Before the request is sent.
    pub(super) fn decide(&mut self, offset: i64, verdict: Verdict) {
        let entry = &mut self.entries[offset as usize];
        entry.was_accepted |= verdict == Verdict::Accept;
        entry.was_rejected |= verdict == Verdict::Reject;
    }

    pub(super) fn confirm(&mut self, delivery: &Delivery, verdict: Verdict, sent: Duration) {
        check::count(format!("share-groups: confirmed {verdict:?}"));
        let (entry, count) = (&mut self.entries[delivery.offset as usize], delivery.count);
        let is_last = match verdict {
            Verdict::Gap => return,
            Verdict::Accept => true,
            Verdict::Reject => !self.shape.parks,
            Verdict::Release => !self.shape.parks && count >= self.shape.attempts,
        };
        if verdict != Verdict::Accept {
            entry.failed.get_or_insert_with(time::now);
        }
        if is_last {
            entry.finished.get_or_insert_with(time::now);
        } else if verdict == Verdict::Release {
            entry.release = Some(Release {
                count,
                sent,
                confirmed: time::now(),
            });
        }
    }

    fn check_retry(&self, delivery: &Delivery, release: Release) -> Result<(), Breach> {
        if delivery.count <= release.count {
            return self.breach("a release counts as an attempt", delivery, release);
        }
        let delay = Duration::from_millis(self.shape.delay_ms(release.count));
        let early = (release.sent + delay).saturating_sub(time::now() + CLOCK_TOLERANCE);
        if early > self.cleaning.clock_spread() {
            return self.breach("a retry waits for its tier", delivery, (release, delay));
        } else if !early.is_zero() {
            check::excuse(&EARLY_RETRY);
        } else if !delay.is_zero() {
            check::count("share-groups: retry after a delay");
        }
        Ok(())
    }

    fn breach(
        &self,
        rule: &'static str,
        delivery: &Delivery,
        known: impl Debug,
    ) -> Result<(), Breach> {
        let (partition, offset, count) = (&self.partition, delivery.offset, delivery.count);
        Err((
            rule,
            format!("{partition} delivers {offset} with the count {count}: {known:?}"),
        ))
    }
}
