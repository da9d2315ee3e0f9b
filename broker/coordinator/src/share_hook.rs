//! The group coordinator's view of the state of share groups, which another coordinator holds.

use std::sync::Arc;

use broker_coordinator_machine::share::Summary;
use broker_coordinator_machine::{GroupId, ShareGroupStatus};
use futures::future::BoxFuture;

use super::{Coordinators, Unavailable};

/// The start offsets and records in flight of share groups.
pub trait ShareState: Send + Sync {
    /// Deletes all state of the group.
    fn delete(&self, group: GroupId) -> BoxFuture<'static, Result<(), Unavailable>>;

    /// `None` while the state cannot be read.
    fn offsets(&self, group: GroupId) -> BoxFuture<'static, Option<Vec<Summary>>>;
}

impl Coordinators {
    /// Called once, when the broker starts.
    pub fn attach_share_state(&self, state: Arc<dyn ShareState>) {
        self.0.share_state.get_or_init(|| state);
    }

    /// # Errors
    /// [`Unavailable`] unless this broker coordinates the group.
    pub async fn share_group_status(
        &self,
        group: &GroupId,
    ) -> Result<ShareGroupStatus, Unavailable> {
        let id = group.clone();
        self.query(group, move |state| state.share_group(&id)).await
    }

    /// Deletes the state of an empty share group. The group is deleted afterwards, so a failure leaves no orphan.
    pub(crate) async fn before_delete(&self, group: &GroupId) -> Result<(), Unavailable> {
        match (
            self.share_group_status(group).await?,
            self.0.share_state.get(),
        ) {
            (ShareGroupStatus::Empty, Some(state)) => state.delete(group.clone()).await,
            _ => Ok(()),
        }
    }
}
