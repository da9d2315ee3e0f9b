//! A classic queue that is [closed](crate::closure) for its deletion.
//!
//! Closures are only in memory. A restart of the home lifts their seals, and so does a move.

use super::Hosted;
use crate::classic::Context;
use crate::closure::Closure;
use crate::protocol::{Op, Reply};
use crate::{conditional, host};

impl Hosted {
    pub(super) fn close_for(&mut self, closure: Closure, now_ms: i64, context: &Context) -> Reply {
        // A seal that this broker does not know yet would look like a lifted one.
        if !context
            .links
            .image()
            .seals
            .standing
            .contains_key(&closure.seal)
        {
            return Reply::Unavailable;
        }
        let stats = host::stats(&self.machine, now_ms);
        if stats.check(closure.conditions).is_ok() && !self.closures.contains(&closure) {
            self.closures.push(closure);
            conditional::complete_later(&context.links, closure.seal);
        }
        Reply::Stats(stats)
    }

    #[inline]
    pub(super) fn is_closed_to(&mut self, op: &Op, context: &Context) -> bool {
        if self.closures.is_empty() {
            return false;
        }
        let image = context.links.image();
        // The deletion lifts the seal too, and the driver may not have seen it yet.
        if crate::moving::current(&image, &self.queue).is_some() {
            self.closures
                .retain(|closure| image.seals.standing.contains_key(&closure.seal));
        }
        self.closures.iter().any(|closure| closure.refuses(op))
    }
}
