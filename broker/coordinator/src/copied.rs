//! Lets a link copy a group's newest offsets just before the group reads them here.

use std::sync::{Arc, Weak};

use broker_coordinator_machine::{Command, GroupId, GroupKind, State};
use futures::future::BoxFuture;
use machine::metadata::image::Image;

use super::{Coordinators, Unavailable};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrival {
    /// A member joins. No copy follows this one.
    Join,
    /// A client without membership asks for offsets. It may be a tool.
    Fetch,
}

pub trait OffsetSource: Send + Sync {
    /// Whether a link still copies the group's offsets. It does no IO.
    fn follows(&self, image: &Image, group: &str) -> bool;

    /// Copies the offsets of a group that this broker coordinates. After an error the member must ask again.
    fn refresh(
        self: Arc<Self>,
        group: GroupId,
        arrival: Arrival,
    ) -> BoxFuture<'static, Result<(), Unavailable>>;
}

pub(super) fn is_join(command: &Command) -> bool {
    match command {
        Command::Join(_) => true,
        Command::MemberHeartbeat(request) => {
            request.kind == GroupKind::Consumer && request.epoch == 0
        }
        _ => false,
    }
}

impl Coordinators {
    pub fn copy_offsets_from(&self, source: Weak<dyn OffsetSource>) {
        self.0.offset_source.get_or_init(|| source);
    }

    /// Call it before the group's offsets are read. After a failure the last copied offsets stay.
    pub async fn refresh_copied_offsets(&self, image: &Image, group: &str) {
        if let Some(source) = self.offset_source(image, group)
            && let Err(why) = self.refresh(source, &group.into(), Arrival::Fetch).await
        {
            tracing::debug!(group, %why, "copied offsets were not refreshed");
        }
    }

    pub(super) async fn before_join(&self, group: &GroupId) -> Result<(), Unavailable> {
        match self.offset_source(&self.0.metadata.image(), group) {
            Some(source) => self.refresh(source, group, Arrival::Join).await,
            None => Ok(()),
        }
    }

    fn offset_source(&self, image: &Image, group: &str) -> Option<Arc<dyn OffsetSource>> {
        if image.links.by_name.is_empty() {
            return None;
        }
        let source = self.0.offset_source.get()?.upgrade()?;
        source.follows(image, group).then_some(source)
    }

    async fn refresh(
        &self,
        source: Arc<dyn OffsetSource>,
        group: &GroupId,
        arrival: Arrival,
    ) -> Result<(), Unavailable> {
        let id = group.clone();
        let is_in_use = move |state: &State| state.is_in_use(&id);
        if self.query(group, is_in_use).await? {
            return Ok(());
        }
        source.refresh(group.clone(), arrival).await
    }
}
