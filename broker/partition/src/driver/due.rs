//! What a driver does because it is time: deadlines of partitions, retention and scrubs, compaction, and high
//! watermarks written down.

use std::time::{Duration, Instant};

use super::{Driver, news::Round, overlap};
use crate::threads;

/// Milliseconds after which high watermarks that moved are written down.
pub(super) const WATERMARKS_AFTER_MS: i64 = 5000;

impl Driver {
    /// When the next of it is due.
    pub(super) fn next_look(&self) -> Instant {
        let checked_at_ms = if self.checked.is_empty() { i64::MAX } else { 0 };
        let cleaning_at_ms = (self.sweep_at_ms.min(self.maintain_at_ms))
            .min(self.compact_at_ms)
            .min(checked_at_ms);
        let due = self
            .deadlines
            .first()
            .map_or(i64::MAX, |(at, _)| *at)
            .min(self.watermarks_at_ms)
            .min(cleaning_at_ms.max(self.rests_until_ms));
        let due = self.next_offline_look().map_or(due, |at| at.min(due));
        let wait = due.saturating_sub(self.context.clock.now_ms()).max(0);
        Instant::now() + Duration::from_millis(wait.cast_unsigned())
    }

    pub(super) fn look_at_clock(&mut self, now_ms: i64) {
        while let Some((at, partition)) = self.deadlines.first().copied()
            && at <= now_ms
        {
            self.deadlines.pop_first();
            if let Some(hosted) = self.hosted.get_mut(&partition) {
                hosted.deadline_ms = None;
                hosted.note_cut(self.cut);
                hosted.tick(now_ms);
                self.touched.insert(partition);
            }
        }
        self.look_at_offline(now_ms);
        if now_ms >= self.watermarks_at_ms {
            self.watermarks_at_ms = i64::MAX;
            let watermarks = self.context.watermarks.clone();
            // Not here: appends would wait for the disk.
            if let Err(error) = threads::spawn("watermarks".into(), move || watermarks.store()) {
                tracing::warn!(%error, "high watermarks are written down later");
            }
        }
        if now_ms >= self.rests_until_ms {
            let began_ms = self.context.clock.now_ms();
            self.clean(now_ms);
            self.rest_after(began_ms);
        }
        self.write(now_ms);
    }

    fn clean(&mut self, now_ms: i64) {
        self.delete_checked(now_ms);
        // What was kept for the backup must not fill the disk until the next sweep.
        if now_ms >= self.sweep_at_ms || (self.has_kept && !self.context.keeps_for_backup()) {
            self.has_kept = self.context.keeps_for_backup();
            self.sweep_at_ms = now_ms.saturating_add(self.context.config.sweep_ms);
            let mut round = Round::default();
            overlap::at_once_if_slow(&self.mailbox, self.hosted.values_mut(), |hosted| {
                hosted.note_cut(self.cut);
                hosted.sweep(now_ms, None);
            });
            for hosted in self.hosted.values_mut() {
                self.mailbox.count_step();
                hosted.scrub(now_ms);
                round.gather(hosted);
            }
            round.tell(&self.context);
        }
        if now_ms >= self.maintain_at_ms {
            self.maintain_tiers(now_ms);
        }
        if now_ms >= self.compact_at_ms {
            self.compact_at_ms = now_ms.saturating_add(self.context.tuning.compact_every_ms());
            for hosted in self.hosted.values_mut() {
                if hosted.settings().topic().compact {
                    hosted.compact(now_ms);
                }
            }
        }
    }
}
