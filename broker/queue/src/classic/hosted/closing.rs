//! A classic queue that is [closed](crate::fence) for its deletion.
//!
//! Fences are only in memory. A restart of the home lifts their seals, and so does a move.

use super::Hosted;
use crate::classic::Context;
use crate::fence::DeletionFence;
use crate::protocol::{Op, Reply};
use crate::{conditional, host};

impl Hosted {
    pub(super) fn close_for(
        &mut self,
        fence: DeletionFence,
        now_ms: i64,
        context: &Context,
    ) -> Reply {
        // A seal that this broker does not know yet would look like a lifted one.
        if !context
            .links
            .image()
            .seals
            .standing
            .contains_key(&fence.seal)
        {
            return Reply::Unavailable;
        }
        let stats = host::stats(&self.machine, now_ms);
        if stats.check(fence.conditions).is_ok() && !self.fences.contains(&fence) {
            self.fences.push(fence);
            conditional::complete_later(&context.links, fence.seal);
        }
        Reply::Stats(stats)
    }

    #[inline]
    pub(super) fn is_closed_to(&mut self, op: &Op, context: &Context) -> bool {
        if self.fences.is_empty() {
            return false;
        }
        let image = context.links.image();
        // The deletion lifts the seal too, and the driver may not have seen it yet.
        if crate::moving::current(&image, &self.queue).is_some() {
            self.fences
                .retain(|fence| image.seals.standing.contains_key(&fence.seal));
        }
        self.fences.iter().any(|fence| fence.refuses(op))
    }
}
