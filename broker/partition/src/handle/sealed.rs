//! Counts the records of a partition that takes no more. See [`machine::metadata::seal`].

use model::Offset;
use tokio::sync::oneshot;
use uuid::Uuid;

use super::{Handle, Role};
use crate::driver::Job;

impl Handle {
    /// The offsets of the log, also the uncommitted ones. `None` unless this replica obeys `seal` and leads.
    pub(crate) async fn sealed_offsets(&self, seal: Uuid) -> Option<std::ops::Range<Offset>> {
        if !self.0.settings.load().seals.contains(&seal) {
            return None;
        }
        // The driver has then also taken over the membership that came with the seal.
        let (answer, answered) = oneshot::channel();
        self.0.mailbox.send(Job::WriteAdmitted {
            partition: self.0.partition,
            answer,
        });
        answered.await.ok()?;
        let status = self.status();
        (status.role == Role::Leader).then_some(status.log_start..status.log_end)
    }
}
