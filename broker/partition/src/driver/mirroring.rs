//! The driver's part of a mirror: it admits the link's copies, and follows the source's start in place of retention.

use std::sync::atomic::Ordering;
use std::time::Duration;

use machine::replica::mirror::{Copies, FAIL_OVER_EPOCH, Stage};
use machine::replica::needs::Cleaning;
use model::Offset;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::Deletion;
use super::hosted::{Hosted, Waiter};
use crate::mirror::MirrorState;
use crate::{AppendError, Appended, DeleteError};

/// The transactions that one [`MirrorState`] names.
const NAMED_MAX: usize = 100;

/// See the calls of the same names in [`crate::mirror`].
#[derive(Debug)]
pub(crate) enum MirrorJob {
    Copy {
        copies: Copies,
        timeout: Duration,
        answer: oneshot::Sender<Result<Appended, AppendError>>,
        permit: OwnedSemaphorePermit,
    },
    Describe {
        seal: bool,
        answer: oneshot::Sender<Option<MirrorState>>,
    },
    FollowStart {
        start: Offset,
        answer: oneshot::Sender<Result<Deletion, DeleteError>>,
    },
}

impl Hosted {
    pub(super) fn mirror(&mut self, job: MirrorJob, now_ms: i64) {
        match job {
            MirrorJob::Copy {
                copies,
                timeout,
                answer,
                permit,
            } => {
                let token = self.next_token;
                match self.admit_copies(copies, now_ms.saturating_add(super::millis(timeout))) {
                    Ok(appended) => drop(self.waiting.insert(token, Waiter { answer, appended })),
                    Err(error) => drop(answer.send(Err(error))),
                }
                drop(permit);
            }
            MirrorJob::Describe { seal, answer } => {
                if seal {
                    self.local.seal();
                }
                self.write(now_ms);
                let _unheard = answer.send(self.mirror_state());
            }
            MirrorJob::FollowStart { start, answer } => {
                let _unheard = answer.send(self.follow_start(start));
            }
        }
    }

    fn admit_copies(&mut self, copies: Copies, deadline_ms: i64) -> Result<Appended, AppendError> {
        let space = &self.context.space;
        if space.is_short() {
            return Err(AppendError::Storage(space.shortage()));
        }
        space.count(copies.batches.iter().map(|batch| batch.bytes.len()).sum());
        let last = copies.batches.last();
        let appended = Appended {
            base_offset: copies.from,
            last_offset: last.map_or(copies.from, |batch| batch.header.last_offset()),
            log_start: self.local.log_start(),
            log_append_time: None,
        };
        let token = self.next_token;
        self.next_token += 1;
        match self.local.admit_copies(copies, deadline_ms, token) {
            Ok(()) => Ok(appended),
            Err(refusal) => Err(self.refused(refusal)),
        }
    }

    fn mirror_state(&self) -> Option<MirrorState> {
        let machine = self.local.machine();
        let mirroring = machine.mirroring().filter(|_| machine.is_leading())?;
        let producers = machine.producers();
        let mut open: Vec<_> = producers.transactions().open().values().copied().collect();
        open.sort_unstable_by_key(|open| open.first_offset);
        open.truncate(NAMED_MAX);
        let aborted = match mirroring.stage {
            Stage::FailingOver => producers
                .active()
                .filter(|producer| producer.coordinator_epoch == Some(FAIL_OVER_EPOCH))
                .map(|producer| producer.id)
                .take(NAMED_MAX)
                .collect(),
            _ => Vec::new(),
        };
        Some(MirrorState {
            mirroring,
            is_end_final: machine.is_end_final(),
            leader_epoch: machine.membership().leader_epoch,
            log_start: self.local.log_start(),
            log_end: self.local.log().end_offset(),
            high_watermark: machine.high_watermark(),
            last_stable_offset: machine.last_stable_offset(),
            open,
            aborted,
        })
    }

    /// Like retention, it keeps the records that the backup lacks and those that a group may have parked.
    fn follow_start(&mut self, source_start: Offset) -> Result<Deletion, DeleteError> {
        let start = self.local.log_start();
        if !self.local.machine().takes_copies() {
            return Ok(Deletion::Done(start));
        }
        let mut before = source_start.min(self.needs().limit(Cleaning::Retention));
        if self.waits_for_groups(Cleaning::Retention) {
            self.shared.retention_due.store(before.0, Ordering::Relaxed);
            before = before.min(self.retention_released);
        }
        match before > start {
            true => self.delete_before(before),
            false => Ok(Deletion::Done(start)),
        }
    }
}
