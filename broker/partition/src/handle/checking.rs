//! The checks of a batch before its driver sees it. They run while the append holds the partition's turn.

use std::time::Duration;

use broker_runtime::memory::{LARGE_BYTES, PROCESS};
use model::Epoch;
use model::batch::{Batch, Header};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use super::{Handle, Role};
use crate::append::{Append, AppendError, Checked, Unchecked, stale};
use crate::driver::Job;
use crate::inspect::Inspector;
use crate::key_versions::{Offered, VersionCheck};
use crate::read::ReadError;

/// No replica leads in this epoch, so the driver refuses the batch and remembers its producer.
const UNJUDGED: Epoch = Epoch(i32::MIN);
/// One batch holds the partition's turn this long for records in the object store. Its retry goes on from there.
const STORE_TURN: Duration = Duration::from_secs(1);

pub(super) struct Passed {
    pub(super) batch: Batch,
    pub(super) log_append_time: Option<i64>,
    /// The verdict holds only in this leader epoch.
    pub(super) judged_in: Option<Epoch>,
}

/// The driver writes offsets into the batch, so it needs a copy of the request's bytes. A large one is made here, within the budget.
fn stamp_large(
    unchecked: Unchecked,
    checked: Checked,
) -> Result<(Batch, Option<i64>), AppendError> {
    let bytes = unchecked.size_bytes();
    let reservation = PROCESS
        .reserve_or_refuse(bytes)
        .map_err(AppendError::Memory)?;
    let (mut batch, log_append_time) = unchecked.stamp(checked)?;
    if !batch.bytes.is_unique() {
        batch.bytes = bytes::Bytes::copy_from_slice(&batch.bytes);
    }
    reservation.keep(bytes);
    Ok((batch, log_append_time))
}

impl Handle {
    pub(super) async fn check(
        &self,
        append: &Append,
        inspector: Inspector,
    ) -> Result<Passed, AppendError> {
        let unchecked = Unchecked::of(append, &self.0.settings.load(), inspector.clone())?;
        let mut checked = match unchecked.walk_here() {
            Some(walked) => walked?,
            None => {
                let unchecked = unchecked.clone();
                let walked = self.0.inflaters.run(move || unchecked.walk());
                walked.await.unwrap_or(Err(AppendError::Stopping))?
            }
        };
        let (is_unjudged, versions) = (checked.is_unjudged, checked.versions.take());
        let is_large = append.batches.len() >= LARGE_BYTES && append.origin.is_client();
        let (batch, log_append_time) = if is_large {
            let stamped = self.0.inflaters.run(|| stamp_large(unchecked, checked));
            Box::pin(stamped)
                .await
                .unwrap_or(Err(AppendError::Stopping))?
        } else {
            unchecked.stamp(checked)?
        };
        let judged_in = match versions {
            _ if is_unjudged => Some(UNJUDGED),
            Some(versions) => {
                Some(Box::pin(self.judge_versions(&batch.header, versions, &inspector)).await?)
            }
            None => None,
        };
        Ok(Passed {
            batch,
            log_append_time,
            judged_in,
        })
    }

    async fn judge_versions(
        &self,
        header: &Header,
        offered: Offered,
        inspector: &Inspector,
    ) -> Result<Epoch, AppendError> {
        let (answer, answered) = oneshot::channel();
        self.0.mailbox.send(Job::WriteAdmitted {
            partition: self.0.partition,
            answer,
        });
        answered.await.map_err(|_| AppendError::Stopping)?;
        let (_, epoch, role) = self.leadership();
        let verdict = if role == Role::Leader {
            self.verdict(epoch, header, &offered).await
        } else {
            None
        };
        match verdict {
            None => Ok(UNJUDGED),
            Some(VersionCheck::Passes) => Ok(epoch),
            Some(_) if !self.would_write(header).await => Ok(epoch),
            Some(VersionCheck::Fails(faults)) => Err(stale(inspector, faults)),
            // The marker needs the turn too, so the batch cannot wait for it here.
            Some(VersionCheck::AwaitsMarker | VersionCheck::AwaitsOlder) => Ok(UNJUDGED),
        }
    }

    /// `None` if the log cannot be read. Each step is short, and a request that gives up leaves the progress to the next.
    async fn verdict(
        &self,
        epoch: Epoch,
        header: &Header,
        offered: &Offered,
    ) -> Option<VersionCheck> {
        let Some(name) = self.0.settings.load().topic().key_version_header.clone() else {
            return Some(VersionCheck::Passes);
        };
        let writer = header.is_transactional().then(|| header.producer());
        let (mut progress, mut deadline) = (self.progress(), None);
        let mut turn_end = || *deadline.get_or_insert_with(|| Instant::now() + STORE_TURN);
        let mut needs_older = false;
        loop {
            let (replica, name) = (self.clone(), name.clone());
            let step = move || {
                let mut versions = replica.0.key_versions.lock();
                let is_current = versions.catch_up(&replica, epoch, &name)?;
                if is_current && needs_older {
                    versions.read_older(&replica, &name)?;
                }
                Ok(is_current)
            };
            progress.mark_unchanged();
            let goes_on = match self.0.inflaters.run(step).await? {
                Ok(false) => true,
                Ok(true) => match self.0.key_versions.lock().judge(offered, writer) {
                    VersionCheck::AwaitsOlder => {
                        needs_older = true;
                        Instant::now() < turn_end()
                    }
                    verdict => return Some(verdict),
                },
                // A slow store must not hold the turn of the other producers again and again.
                Err(ReadError::Loading) if self.0.key_versions.lock().has_warned => false,
                Err(ReadError::Loading) => {
                    let woken = timeout_at(turn_end(), progress.changed()).await;
                    woken.is_ok() && Instant::now() < turn_end()
                }
                // The reader of the store has logged the cause.
                Err(ReadError::Store(_)) => false,
                // The records were deleted during the step.
                Err(ReadError::OffsetOutOfRange { .. }) => return None,
                Err(error) => {
                    tracing::warn!(partition = %self.0.partition, %error, "the versions of keys cannot be read; the producer tries again");
                    return None;
                }
            };
            if !goes_on {
                self.warn_of_store();
                return Some(VersionCheck::AwaitsOlder);
            }
        }
    }

    /// Reads the batch that was just appended. By the next check, only the object store may have it.
    pub(super) async fn note_versions(&self, epoch: Epoch) {
        let Some(name) = self.0.settings.load().topic().key_version_header.clone() else {
            return;
        };
        let replica = self.clone();
        let step = move || {
            let mut versions = replica.0.key_versions.lock();
            let is_built = versions.is_built_for(epoch, &name);
            // The next check repeats a read that fails.
            is_built.then(|| versions.catch_up(&replica, epoch, &name).is_ok())
        };
        self.0.inflaters.run(step).await;
    }

    fn warn_of_store(&self) {
        if !std::mem::replace(&mut self.0.key_versions.lock().has_warned, true) {
            tracing::warn!(partition = %self.0.partition, "the versions of some keys are only in the object store; their producers retry until the leader has read it");
        }
    }

    /// False for a repeated batch, which is answered with its first place whatever its keys have come to since.
    async fn would_write(&self, header: &Header) -> bool {
        let producers = if header.is_idempotent() {
            self.producers().await
        } else {
            None
        };
        let own = producers
            .into_iter()
            .flatten()
            .find(|own| (own.id, own.epoch) == (header.producer_id, header.producer_epoch));
        own.and_then(|own| own.last_sequence)
            .is_none_or(|last| header.base_sequence == last.checked_add(1).unwrap_or(0))
    }
}
