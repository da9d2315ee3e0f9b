//! Quorum queues that are [closed](crate::closure) for their deletion.
//!
//! Closures are replicated, so a new leader obeys them whatever its image shows. The leader reopens a queue whose seal
//! was lifted.

use std::collections::BTreeSet;
use std::time::Duration;

use broker_runtime::clock::timeout;
use bytes::{Bytes, BytesMut};
use machine::metadata::image::Image;
use machine::metadata::seal;
use uuid::Uuid;

use super::Shard;
use super::command::Command;
use super::keeper::{self, Keeper};
use crate::closure::Closure;
use crate::codec::{self, Malformed};
use crate::conditional;
use crate::protocol::{Op, QueueId, Reply, Stats};

/// The keeper's other work waits this long for the metadata quorum.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);

/// One entry for each deletion under way.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Closures(Vec<(QueueId, Closure)>);

impl Closures {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[inline]
    pub(super) fn refuses(&self, queue: QueueId, op: &Op) -> bool {
        self.0
            .iter()
            .any(|(id, closure)| *id == queue && closure.refuses(op))
    }

    pub(super) fn put(&self, out: &mut BytesMut) {
        codec::put_uint(out, self.0.len() as u64);
        for (queue, closure) in &self.0 {
            codec::put_uint(out, *queue);
            closure.put(out);
        }
    }

    pub(super) fn parse(input: &mut Bytes) -> Result<Self, Malformed> {
        let entries =
            (0..codec::count(input)?).map(|_| Ok((codec::uint(input)?, Closure::parse(input)?)));
        entries.collect::<Result<_, _>>().map(Self)
    }
}

impl Shard {
    /// `stats` are those of the queue now.
    pub(super) fn close(&mut self, id: QueueId, closure: Closure, stats: Stats) -> Reply {
        if self.state.level < seal::LEVEL.0 {
            return Reply::Unavailable;
        }
        let closures = &mut self.state.closures;
        if stats.check(closure.conditions).is_ok() && !closures.0.contains(&(id, closure)) {
            closures.0.push((id, closure));
            self.outlook.set_closures(closures);
        }
        Reply::Stats(stats)
    }

    pub(super) fn reopen(&mut self, seal: Uuid) {
        self.state
            .closures
            .0
            .retain(|(_, closure)| closure.seal != seal);
        self.outlook.set_closures(&self.state.closures);
    }

    /// Returns whether the removed queue was refusing publishes.
    pub(super) fn forget_closures(&mut self, queue: QueueId) -> bool {
        let own = self.state.closures.0.extract_if(.., |(id, _)| *id == queue);
        let refusing = own
            .filter(|(_, closure)| closure.conditions.if_empty)
            .count();
        self.outlook.set_closures(&self.state.closures);
        refusing > 0
    }
}

impl Keeper {
    /// Completes the deletions whose seals stand, and reopens the other queues. `completing` has the seals of earlier
    /// calls. False if this must be repeated.
    pub(super) async fn follow_seals(
        &self,
        closures: &Closures,
        image: &Image,
        completing: &mut BTreeSet<Uuid>,
    ) -> bool {
        let before = std::mem::take(completing);
        for (_, Closure { seal, .. }) in &closures.0 {
            if image.seals.standing.contains_key(seal)
                && completing.insert(*seal)
                && !before.contains(seal)
            {
                conditional::complete_later(&self.links, *seal);
            }
        }
        if reopenings(closures, image).is_empty() {
            return true;
        }
        // This broker's image may be older than the seal.
        match timeout(CATCH_UP_TIMEOUT, self.links.current_image()).await {
            Ok(Some(image)) => {
                keeper::propose_all(&self.group, &reopenings(closures, &image)).await
            }
            _ => false,
        }
    }
}

/// A deleted queue stays closed until it is removed.
fn reopenings(closures: &Closures, image: &Image) -> Vec<Command> {
    let lifted = closures.0.iter().filter(|(queue, closure)| {
        !image.seals.standing.contains_key(&closure.seal)
            && image.indexes().queues.get(*queue).is_some()
    });
    lifted
        .map(|(_, closure)| Command::Reopen { seal: closure.seal })
        .collect()
}
