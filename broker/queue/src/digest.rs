//! Whether the members of a shard are equal: each takes a digest of its state at the same entry.

use bytes::{Buf, Bytes};
use futures::future::join_all;
use machine::metadata::feature::Level;
use machine::metadata::shard::Shard;
use model::BrokerId;

use super::Queues;
use super::quorum::command::Command;

/// From this level on every member knows how.
pub const LEVEL: Level = Level(5);

/// The members of a shard at one index of its log.
#[derive(Clone, Debug)]
pub struct Digests {
    pub index: u64,
    /// `None` if the member is unreachable, is behind, or restarted meanwhile.
    pub members: Vec<(BrokerId, Option<Bytes>)>,
}

impl Queues {
    /// Waits until the shard has a leader. Each member goes through all that its queues hold, and applies nothing else
    /// meanwhile. `None` below [`LEVEL`].
    pub async fn digests(&self, shard: &Shard) -> Option<Digests> {
        if self.links.image().level < LEVEL {
            return None;
        }
        let mut reply = self
            .links
            .command(shard.id, Command::Digest.encode())
            .await?;
        let index = reply.try_get_u64().ok()?;
        let asking = shard.members.iter().map(|member| async move {
            (*member, self.links.digest(shard.id, *member, index).await)
        });
        let members = join_all(asking).await;
        Some(Digests { index, members })
    }
}
