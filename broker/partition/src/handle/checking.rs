//! The checks of a batch before its driver sees it. They run while the append holds the partition's turn.

use model::Epoch;
use model::batch::{Batch, Header};
use tokio::sync::oneshot;

use super::{Handle, Role};
use crate::append::{Append, AppendError, Unchecked, stale};
use crate::driver::Job;
use crate::inspect::{Inspector, RecordFault};
use crate::key_versions::Offered;

/// No replica leads in this epoch, so the driver refuses the batch and remembers its producer.
const UNJUDGED: Epoch = Epoch(i32::MIN);

pub(super) struct Passed {
    pub(super) batch: Batch,
    pub(super) log_append_time: Option<i64>,
    /// The verdict holds only in this leader epoch.
    pub(super) judged_in: Option<Epoch>,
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
        let (batch, log_append_time) = unchecked.stamp(checked)?;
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
        let faults = if role == Role::Leader {
            self.stale_records(epoch, offered).await
        } else {
            None
        };
        match faults {
            None => Ok(UNJUDGED),
            Some(faults) if faults.is_empty() || !self.would_write(header).await => Ok(epoch),
            Some(faults) => Err(stale(inspector, faults)),
        }
    }

    /// `None` if the log cannot be read. Each step is short, and a request that gives up leaves the progress to the next.
    async fn stale_records(&self, epoch: Epoch, offered: Offered) -> Option<Vec<RecordFault>> {
        let Some(name) = self.0.settings.load().topic().key_version_header.clone() else {
            return Some(Vec::new());
        };
        loop {
            let (shared, name) = (self.0.clone(), name.clone());
            let step = move || {
                shared
                    .key_versions
                    .lock()
                    .catch_up(&shared.reader, epoch, &name)
            };
            match self.0.inflaters.run(step).await? {
                Ok(true) => return Some(self.0.key_versions.lock().check(&offered)),
                Ok(false) => {}
                Err(error) => {
                    tracing::warn!(partition = %self.0.partition, error, "the versions of keys cannot be read; the producer tries again");
                    return None;
                }
            }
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
