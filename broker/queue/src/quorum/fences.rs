//! Quorum queues that are [closed](crate::fence) for their deletion.
//!
//! Fences are replicated, so a new leader obeys them whatever its image shows. The leader reopens a queue whose seal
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
use crate::codec::{self, Malformed};
use crate::conditional;
use crate::fence::DeletionFence;
use crate::protocol::{Op, QueueId, Reply, Stats};

/// The keeper's other work waits this long for the metadata quorum.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);

/// One entry for each deletion under way.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct DeletionFences(Vec<(QueueId, DeletionFence)>);

impl DeletionFences {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[inline]
    pub(super) fn refuses(&self, queue: QueueId, op: &Op) -> bool {
        self.0
            .iter()
            .any(|(id, fence)| *id == queue && fence.refuses(op))
    }

    pub(super) fn put(&self, out: &mut BytesMut) {
        codec::put_uint(out, self.0.len() as u64);
        for (queue, fence) in &self.0 {
            codec::put_uint(out, *queue);
            fence.put(out);
        }
    }

    pub(super) fn parse(input: &mut Bytes) -> Result<Self, Malformed> {
        let entries = (0..codec::count(input)?)
            .map(|_| Ok((codec::uint(input)?, DeletionFence::parse(input)?)));
        entries.collect::<Result<_, _>>().map(Self)
    }
}

impl Shard {
    /// `stats` are those of the queue now.
    pub(super) fn close(&mut self, id: QueueId, fence: DeletionFence, stats: Stats) -> Reply {
        if self.state.level < seal::LEVEL.0 {
            return Reply::Unavailable;
        }
        let fences = &mut self.state.fences;
        if stats.check(fence.conditions).is_ok() && !fences.0.contains(&(id, fence)) {
            fences.0.push((id, fence));
            self.outlook.set_fences(fences);
        }
        Reply::Stats(stats)
    }

    pub(super) fn reopen(&mut self, seal: Uuid) {
        self.state.fences.0.retain(|(_, fence)| fence.seal != seal);
        self.outlook.set_fences(&self.state.fences);
    }

    /// Returns whether the removed queue was refusing publishes.
    pub(super) fn forget_fences(&mut self, queue: QueueId) -> bool {
        let own = self.state.fences.0.extract_if(.., |(id, _)| *id == queue);
        let refusing = own.filter(|(_, fence)| fence.conditions.if_empty).count();
        self.outlook.set_fences(&self.state.fences);
        refusing > 0
    }
}

impl Keeper {
    /// Completes the deletions whose seals stand, and reopens the other queues. `completing` has the seals of earlier
    /// calls. False if this must be repeated.
    pub(super) async fn follow_seals(
        &self,
        fences: &DeletionFences,
        image: &Image,
        completing: &mut BTreeSet<Uuid>,
    ) -> bool {
        let before = std::mem::take(completing);
        for (_, DeletionFence { seal, .. }) in &fences.0 {
            if image.seals.standing.contains_key(seal)
                && completing.insert(*seal)
                && !before.contains(seal)
            {
                conditional::complete_later(&self.links, *seal);
            }
        }
        if reopenings(fences, image).is_empty() {
            return true;
        }
        // This broker's image may be older than the seal.
        match timeout(CATCH_UP_TIMEOUT, self.links.current_image()).await {
            Ok(Some(image)) => keeper::propose_all(&self.group, &reopenings(fences, &image)).await,
            _ => false,
        }
    }
}

/// A deleted queue stays closed until it is removed.
fn reopenings(fences: &DeletionFences, image: &Image) -> Vec<Command> {
    let lifted = fences.0.iter().filter(|(queue, fence)| {
        !image.seals.standing.contains_key(&fence.seal)
            && image.indexes().queues.get(*queue).is_some()
    });
    lifted
        .map(|(_, fence)| Command::Reopen { seal: fence.seal })
        .collect()
}
