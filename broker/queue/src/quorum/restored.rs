//! A shard that is rebuilt from the object store: for a restored cluster, or aside for the messages of one queue.
//!
//! It never leads and has links without hosts, so it publishes no dead letter, writes no journal and counts no metric.
//! The result depends only on the chunks. The members are therefore equal, whichever image each of them has seen, and
//! the leader later declares and removes queues as after any election.

use std::io;
use std::path::Path;
use std::sync::Arc;

use broker_raft::{End, GroupId, Groups, Rebuild};
use bytes::Bytes;
use model::{BrokerId, ShardId};
use roaring::RoaringTreemap;

use super::Shard;
use super::hold::HOLD_LEVEL;
use crate::links::Links;
use crate::message::Message;
use crate::metrics::Metrics;
use crate::protocol::QueueId;
use crate::{Config, store};

/// Makes [`RestoredShard`]s that share one bound on memory.
pub struct ShardRestorer(Arc<Links>);

/// Every method blocks.
pub struct RestoredShard {
    shard: Shard,
    rebuild: Rebuild,
}

impl ShardRestorer {
    pub fn new(config: &Config) -> Self {
        Self(Arc::new(Links::new(BrokerId(-1), config.clone(), None)))
    }

    /// Removes the shard's files from the data directory `directory`, and begins them again.
    pub fn begin(&self, directory: &Path, id: ShardId, end: End) -> io::Result<RestoredShard> {
        let shards = directory.join("shards");
        let own = shards.join(id.to_string());
        durable::create_directory(&shards)?;
        store::remove(&own).map_err(io::Error::other)?;
        Ok(RestoredShard {
            shard: Shard::new(id, self.0.clone(), Metrics::default(), Arc::default(), own),
            rebuild: Rebuild::new(end, Some(&shards)),
        })
    }
}

impl RestoredShard {
    /// See [`Rebuild::take`].
    pub fn take(&mut self, chunk: Bytes, is_of_base: bool) -> io::Result<()> {
        self.rebuild.take(&mut self.shard, chunk, is_of_base)
    }

    /// See [`Rebuild::aim`].
    pub fn aim(&mut self, end: End) {
        self.rebuild.aim(end);
    }

    /// See [`Rebuild::finish`]. Further chunks may follow.
    pub fn arrive(&mut self) -> io::Result<()> {
        self.rebuild.finish(&mut self.shard)
    }

    /// Makes the shard this broker's copy in a new cluster, in which it has these members. It starts held.
    pub fn seed(mut self, groups: &Groups, members: &[BrokerId]) -> io::Result<()> {
        self.rebuild.finish(&mut self.shard)?;
        self.shard.leave_cluster(self.rebuild.clock_ms())?;
        let id = GroupId::shard(self.shard.id);
        groups.seed(id, members, &self.rebuild, &self.shard)
    }

    /// Gives `each` the queue's unsettled messages and its waiting dead letters, in the order of their arrival.
    pub fn read(
        mut self,
        id: QueueId,
        each: &mut dyn FnMut(Message) -> io::Result<()>,
    ) -> io::Result<()> {
        self.rebuild.finish(&mut self.shard)?;
        let state = &self.shard.state;
        let hosted = state.queues.get(&id);
        let hosted = hosted.filter(|hosted| hosted.stage.is_none_or(|stage| stage.is_complete));
        let queued = hosted.into_iter().flat_map(|of| of.machine.positions());
        let letters = state.letters.iter().filter(|(_, of)| of.queue == id);
        let positions: RoaringTreemap = queued.chain(letters.map(|(at, _)| *at)).collect();
        for position in positions {
            let message = self.shard.body(position);
            self.shard.lost.take().map_or(Ok(()), Err)?;
            message.map_or(Ok(()), |message| each(message.unpack()))?;
        }
        Ok(())
    }
}

impl Shard {
    /// Forgets the brokers of the old cluster. Their consumers' deliveries come back without counting as failed.
    pub(super) fn leave_cluster(&mut self, now_ms: i64) -> io::Result<()> {
        self.state.is_held = true;
        self.adopt(HOLD_LEVEL, now_ms);
        self.state.origins.clear();
        for id in Vec::from_iter(self.state.queues.keys().copied()) {
            self.end_arrival(id, now_ms);
            let hosted = self.state.queues.get_mut(&id);
            if let Some(hosted) = hosted.filter(|hosted| hosted.stage.is_none()) {
                let (consumers, mut effects) = (hosted.machine.consumers(), Vec::new());
                hosted.machine.abandon(now_ms, &consumers, &mut effects);
                self.carry_effects(id, effects, now_ms);
            }
        }
        self.lost.take().map_or(Ok(()), Err)
    }
}
