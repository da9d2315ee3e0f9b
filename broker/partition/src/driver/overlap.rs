//! Does work that waits for syncs on several replicas at once.
//!
//! A truncation or a move of a log's start makes its syncs in the calling thread, in an order that a crash relies on. One replica after
//! the other, a driver on a slow disk would need minutes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::{Duration, Instant};

use model::{Epoch, TopicPartition};
use parking_lot::Mutex;
use replica::Answer;
use tokio::sync::oneshot;

use super::{Driver, Hosted, Mailbox};

const THREADS_MAX: usize = 32;
/// One replica that takes this long shows that the disk is slow.
const SLOW: Duration = Duration::from_millis(100);

/// After cleaning that has blocked the driver this long, it serves writes for twice that time, up to a limit.
const BLOCKED_MS_MIN: i64 = 1_000;
const REST_MS_MAX: i64 = 30_000;

/// The leaders' answers that wait for the end of the driver's turn, in order for each partition.
pub(super) type Deferred = BTreeMap<TopicPartition, Vec<(Epoch, Answer, oneshot::Sender<bool>)>>;

impl Driver {
    pub(super) fn fetched(
        &mut self,
        partition: TopicPartition,
        (epoch, answer, done): (Epoch, Answer, oneshot::Sender<bool>),
        now_ms: i64,
    ) {
        let hosted = self.hosted.get(&partition);
        if hosted.is_some_and(|hosted| hosted.local.syncs_for(&answer))
            || self.deferred.contains_key(&partition)
        {
            let answers = self.deferred.entry(partition).or_default();
            return answers.push((epoch, answer, done));
        }
        self.with(partition, |hosted| {
            hosted.fetched(epoch, answer, now_ms, done)
        });
    }

    /// Cleaning that began at `began_ms` has ended. On a slow disk it would otherwise leave no time for writes.
    pub(super) fn rest_after(&mut self, began_ms: i64) {
        let now_ms = self.context.clock.now_ms();
        if !self.context.space.is_tight() {
            self.rests_until_ms = rest_until(self.rests_until_ms, began_ms..now_ms);
        }
    }

    pub(super) fn compacted(
        &mut self,
        partition: TopicPartition,
        install: impl FnOnce(&mut Hosted),
    ) {
        let began_ms = self.context.clock.now_ms();
        self.with(partition, install);
        self.rest_after(began_ms);
    }

    /// Runs `work` on those of the `partitions` that this driver has.
    pub(super) fn with_each(
        &mut self,
        partitions: BTreeSet<TopicPartition>,
        work: impl Fn(&mut Hosted) + Sync,
    ) {
        let taken = partitions.iter().filter_map(|at| self.hosted.remove(at));
        let (mut replicas, cut) = (Vec::from_iter(taken), self.cut);
        at_once_if_slow(&self.mailbox, replicas.iter_mut(), |hosted| {
            hosted.note_cut(cut);
            work(hosted);
        });
        for hosted in replicas {
            self.touched.insert(hosted.partition);
            self.hosted.insert(hosted.partition, hosted);
        }
    }

    pub(super) fn apply_deferred(&mut self, now_ms: i64) {
        if self.deferred.is_empty() {
            return;
        }
        let deferred = std::mem::take(&mut self.deferred).into_iter();
        let mut replicas: Vec<_> = deferred
            .filter_map(|(partition, answers)| Some((self.hosted.remove(&partition)?, answers)))
            .collect();
        let cut = self.cut;
        at_once(&self.mailbox, replicas.iter_mut(), |(hosted, answers)| {
            hosted.note_cut(cut);
            for (epoch, answer, done) in answers.drain(..) {
                hosted.fetched(epoch, answer, now_ms, done);
            }
        });
        for (hosted, _) in replicas {
            self.touched.insert(hosted.partition);
            self.hosted.insert(hosted.partition, hosted);
        }
        self.write(now_ms);
    }
}

fn rest_until(before_ms: i64, blocked_ms: Range<i64>) -> i64 {
    let took_ms = blocked_ms.end - blocked_ms.start;
    if took_ms < BLOCKED_MS_MIN {
        return before_ms;
    }
    let left_ms = before_ms.saturating_sub(blocked_ms.start).max(0);
    blocked_ms.end + (left_ms + 2 * took_ms).min(REST_MS_MAX)
}

/// As [`at_once`], but starts threads only after an item was slow. Most items of a sweep make no sync.
pub(super) fn at_once_if_slow<T: Send>(
    mailbox: &Mailbox,
    mut items: impl ExactSizeIterator<Item = T> + Send,
    work: impl Fn(T) + Sync,
) {
    while let Some(item) = items.next() {
        mailbox.count_step();
        let began = Instant::now();
        work(item);
        if began.elapsed() >= SLOW {
            return at_once(mailbox, items, work);
        }
    }
}

/// Returns when all items are done. The calling thread takes part, so a failure to start a thread only slows the work.
fn at_once<T: Send>(
    mailbox: &Mailbox,
    items: impl ExactSizeIterator<Item = T> + Send,
    work: impl Fn(T) + Sync,
) {
    let threads = items.len().min(THREADS_MAX);
    let items = Mutex::new(items);
    let next = || items.lock().next();
    let take_part = || {
        while let Some(item) = next() {
            mailbox.count_step();
            work(item);
        }
    };
    std::thread::scope(|scope| {
        for _ in 1..threads {
            let thread = std::thread::Builder::new().name("partition-syncs".to_owned());
            let _not_started = thread.spawn_scoped(scope, || {
                mailbox.count_syncs();
                take_part();
            });
        }
        take_part();
    });
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[test]
    fn only_slow_cleaning_is_followed_by_a_rest() {
        assert_eq!(rest_until(0, 5_000..5_100), 0);
        assert_eq!(rest_until(0, 5_000..9_000), 17_000);
        assert_eq!(rest_until(17_000, 9_000..11_000), 23_000);
        assert_eq!(rest_until(0, 0..600_000), 600_000 + REST_MS_MAX);
    }

    #[test]
    fn items_behind_a_slow_one_wait_for_the_disk_together() {
        let (all_wait, done) = (Barrier::new(THREADS_MAX), AtomicUsize::new(0));
        at_once_if_slow(&Mailbox::default(), 0..THREADS_MAX + 1, |item| {
            match item {
                0 => std::thread::sleep(SLOW),
                _ => drop(all_wait.wait()),
            }
            done.fetch_add(1, Ordering::Relaxed);
        });
        assert_eq!(done.into_inner(), THREADS_MAX + 1);
    }
}
