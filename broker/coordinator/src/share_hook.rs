//! The group coordinator's view of the state of share groups, which another coordinator holds.

use std::sync::{Arc, OnceLock};

use broker_coordinator_machine::share::Summary;
use broker_coordinator_machine::{GroupId, ShareGroupStatus};
use futures::future::BoxFuture;

use super::groups::Input;
use super::{Coordinators, Unavailable};

pub(crate) type AttachedState = Arc<OnceLock<Arc<dyn ShareState>>>;

/// Its share group takes no members, and is not deleted, until this is dropped.
#[must_use]
pub struct ClosedGroup {
    _holder: Arc<()>,
}

/// The start offsets and records in flight of share groups.
pub trait ShareState: Send + Sync {
    /// Deletes all state of the group. A future that is dropped makes no further attempt.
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

    /// Closes a share group without members, so that its start offsets can change.
    ///
    /// # Errors
    /// [`Unavailable`], also for a group that has got a member or was deleted since the caller's check. The client's next
    /// request then gets the refusal.
    pub async fn close_share_group(&self, group: &GroupId) -> Result<ClosedGroup, Unavailable> {
        let holder = Arc::new(());
        let close = Input::Close(Arc::downgrade(&holder));
        self.0.groups.submit(group, close).await?;
        Ok(ClosedGroup { _holder: holder })
    }
}
