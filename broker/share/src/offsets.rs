//! Describes, alters and deletes a group's start offsets. The group's coordinator calls these after its own checks.

use std::sync::Weak;
use std::time::Duration;

use broker_coordinator::runtime::Runtime;
use broker_coordinator::{ClosedGroup, ShareState, Unavailable};
use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::{Command, HeldCount, Reply, Summary};
use futures::future::BoxFuture;
use model::{TopicId, TopicPartition};
use tokio::time::{Instant, sleep, timeout};

use crate::state::State;
use crate::{Inner, Shares};

/// The pause between attempts while the state store is created, loaded or moved.
const RETRY: Duration = Duration::from_millis(50);

/// The group coordinator's way to the state.
pub(crate) struct StateHandle(pub(crate) Weak<Inner>);

impl Shares {
    /// The group's share partitions, in order.
    ///
    /// # Errors
    /// [`Unavailable::NotAvailable`].
    pub async fn offsets(&self, group: &GroupId) -> Result<Vec<Summary>, Unavailable> {
        self.administer(group, Command::Describe).await
    }

    /// Records that the group has not finished. `None` before it has a start offset, and without a leader.
    pub async fn lag(&self, summary: &Summary) -> Option<i64> {
        if summary.start < 0 {
            return None;
        }
        let ends = timeout(self.0.write_timeout, self.0.leaders.ends(summary.partition)).await;
        Some((ends.ok()?.ok()?.end.0 - summary.start - summary.complete).max(0))
    }

    /// # Errors
    /// [`Unavailable::NotAvailable`]. The offsets may have been set.
    pub async fn alter_offsets(
        &self,
        group: &GroupId,
        starts: Vec<(TopicPartition, i64)>,
    ) -> Result<(), Unavailable> {
        self.0.stores.ensure_topic().await?;
        let closed = self.0.groups.close_share_group(group).await?;
        let altered = self.change(group, Command::Alter(starts), Some(closed));
        altered.await.map(drop)
    }

    /// Returns the share partitions that were deleted.
    ///
    /// # Errors
    /// [`Unavailable::NotAvailable`]. The offsets may have been deleted.
    pub async fn delete_offsets(
        &self,
        group: &GroupId,
        topics: Vec<TopicId>,
    ) -> Result<Vec<Summary>, Unavailable> {
        let closed = self.0.groups.close_share_group(group).await?;
        self.change(group, Command::DeleteTopics(topics), Some(closed))
            .await
    }

    /// # Errors
    /// [`Unavailable::NotAvailable`]. The state may have been deleted.
    pub async fn delete_state(&self, group: &GroupId) -> Result<(), Unavailable> {
        self.change(group, Command::DeleteGroup, None)
            .await
            .map(drop)
    }

    /// The partitions in which the group has held records.
    ///
    /// # Errors
    /// [`Unavailable::NotAvailable`].
    pub async fn held(&self, group: &GroupId) -> Result<Vec<HeldCount>, Unavailable> {
        match self.reply(group, Command::CountHeld).await? {
            Reply::Held(counts) => Ok(counts),
            _ => Ok(Vec::new()),
        }
    }

    async fn change(
        &self,
        group: &GroupId,
        command: Command,
        closed: Option<ClosedGroup>,
    ) -> Result<Vec<Summary>, Unavailable> {
        let (shares, group) = (self.clone(), group.clone());
        // The unload must follow even if the client disconnects.
        let changed = tokio::spawn(async move {
            let changed = shares.administer_and_unload(&group, command).await;
            drop(closed);
            changed
        });
        changed.await.unwrap_or(Err(Unavailable::NotAvailable))
    }

    async fn administer_and_unload(
        &self,
        group: &GroupId,
        command: Command,
    ) -> Result<Vec<Summary>, Unavailable> {
        let changed = self.administer(group, command).await;
        self.unload_everywhere(group).await;
        changed
    }

    async fn administer(
        &self,
        group: &GroupId,
        command: Command,
    ) -> Result<Vec<Summary>, Unavailable> {
        match self.reply(group, command).await? {
            Reply::Partitions(summaries) => Ok(summaries),
            _ => Ok(Vec::new()),
        }
    }

    async fn reply(&self, group: &GroupId, command: Command) -> Result<Reply, Unavailable> {
        let is_alter = matches!(command, Command::Alter(_));
        if !is_alter && Runtime::<State>::topic(&self.0.metadata.image()).is_none() {
            return Ok(Reply::Absent);
        }
        let deadline = Instant::now() + self.0.write_timeout;
        loop {
            match self.ask_store(group, command.clone()).await {
                Ok(reply) => return Ok(reply),
                // The client's coordinator is the group's, so it must not be sent to look for another.
                Err(_) if Instant::now() >= deadline => return Err(Unavailable::NotAvailable),
                Err(_) => sleep(RETRY).await,
            }
        }
    }
}

impl ShareState for StateHandle {
    fn delete(&self, group: GroupId) -> BoxFuture<'static, Result<(), Unavailable>> {
        let shares = self.0.upgrade().map(Shares);
        Box::pin(async move {
            let shares = shares.ok_or(Unavailable::NotAvailable)?;
            let deleted = shares.administer_and_unload(&group, Command::DeleteGroup);
            deleted.await.map(drop)
        })
    }

    fn offsets(&self, group: GroupId) -> BoxFuture<'static, Option<Vec<Summary>>> {
        let shares = self.0.upgrade().map(Shares);
        Box::pin(async move {
            let shares = shares?;
            // A measurement must not create the topic.
            shares.0.stores.coordinator(&group).ok()?;
            match shares.ask_store(&group, Command::Describe).await.ok()? {
                Reply::Partitions(summaries) => Some(summaries),
                _ => None,
            }
        })
    }
}
