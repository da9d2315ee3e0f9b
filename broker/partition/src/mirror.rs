//! The calls with which a link writes to a mirror.

mod old_formats;
mod screen;

use std::time::Duration;

use machine::replica::mirror::{Copies, Mirroring};
use machine::replica::transactions::Open;
use model::{Epoch, Offset};
use tokio::sync::oneshot;

use crate::driver::{Deletion, Job, MirrorJob};
use crate::{AppendError, Appended, DeleteError, Handle};

pub use old_formats::convert;
pub use screen::Screen;

/// The leader of a mirror, after it has written all that was sent to it before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MirrorState {
    pub mirroring: Mirroring,
    /// See [`machine::replica::Replica::is_end_final`].
    pub is_end_final: bool,
    pub leader_epoch: Epoch,
    pub log_start: Offset,
    pub log_end: Offset,
    pub high_watermark: Offset,
    pub last_stable_offset: Offset,
    /// The oldest open transactions.
    pub open: Vec<Open>,
    /// Producers whose transactions the fail-over has aborted.
    pub aborted: Vec<i64>,
}

/// Copies that the driver has received.
#[derive(Debug)]
pub struct Copying(oneshot::Receiver<Result<Appended, AppendError>>);

impl Copying {
    /// Waits until the in-sync replicas have the copies.
    ///
    /// # Errors
    /// See [`AppendError`]. The log's end tells what was written.
    pub async fn committed(self) -> Result<(), AppendError> {
        let answer = self.0.await.unwrap_or(Err(AppendError::Stopping));
        answer.map(drop)
    }
}

impl Handle {
    /// Sends batches with checked CRCs to the driver. Waits only for room in its queue. Copies are written in the order of the calls.
    pub async fn copy(&self, copies: Copies, timeout: Duration) -> Copying {
        let bytes: usize = copies.batches.iter().map(|batch| batch.bytes.len()).sum();
        let weight = u32::try_from(bytes).unwrap_or(u32::MAX);
        let room = self.0.room.clone();
        let (answer, answered) = oneshot::channel();
        if let Ok(permit) = room.acquire_many_owned(weight.min(self.0.room_max)).await {
            self.tell_mirror(MirrorJob::Copy {
                copies,
                timeout,
                answer,
                permit,
            });
        }
        Copying(answered)
    }

    /// `None` unless this replica leads a mirror. With `seal`, see [`machine::replica::Replica::seal`].
    pub async fn mirror_state(&self, seal: bool) -> Option<MirrorState> {
        let (answer, answered) = oneshot::channel();
        self.tell_mirror(MirrorJob::Describe { seal, answer });
        answered.await.ok().flatten()
    }

    /// Moves the log's start towards the source's, as far as retention could go now. The caller repeats it.
    ///
    /// # Errors
    /// See [`DeleteError`].
    pub async fn follow_start(&self, start: Offset) -> Result<Offset, DeleteError> {
        let (answer, answered) = oneshot::channel();
        self.tell_mirror(MirrorJob::FollowStart { start, answer });
        match answered.await.unwrap_or(Err(DeleteError::Stopping))? {
            Deletion::Done(start) => Ok(start),
            Deletion::Tiered(trim) => self.0.keeper.trim(self, trim).await,
        }
    }

    /// Whether the topic's `cleanup.policy` has `compact`.
    pub fn is_compacted(&self) -> bool {
        self.0.settings.load().topic().compact
    }

    fn tell_mirror(&self, job: MirrorJob) {
        let partition = self.0.partition;
        self.0.mailbox.send(Job::Mirror { partition, job });
    }
}
