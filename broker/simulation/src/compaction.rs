//! Each broker compacts its logs at its own pace. Other jobs and faults come between the three steps of a compaction.

use std::io;
use std::sync::atomic::AtomicBool;

use bytes::Bytes;
use commitlog::{Codec, Compacted, Error, Means, Policy, PurgeLimit};
use model::batch::Batch;
use model::{Offset, TopicPartition};
use replica::CompactionTask;

use crate::Mutation;
use crate::event::{Event, Job, NodeId};
use crate::node::Node;
use crate::quorum::place;
use crate::world::World;

/// Markers go soon, so that replicas copy logs that have lost some.
pub(crate) const POLICY: Policy = Policy {
    dirty_ratio_min: 0.2,
    lag_min_ms: 0,
    lag_max_ms: i64::MAX,
    tombstones_ms: 500,
};

pub(crate) enum Compacting {
    Begun(Box<CompactionTask>),
    Written(Compacted),
}

struct Uncompressed;

impl Codec for Uncompressed {
    fn inflate(&self, batch: &Batch) -> io::Result<Bytes> {
        Ok(batch.payload())
    }

    fn deflate(&self, _codec: u8, _payload: &[u8]) -> io::Result<Bytes> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

impl World {
    pub(crate) fn schedule_compaction(&mut self) {
        let after = self.plan.dice.between(5_000, 100_000);
        self.later(after, Event::Compact);
        self.stall_cleaner();
        for _ in 0..self.nodes.len() - 1 {
            let n = self.plan.dice.index(self.nodes.len());
            if self.now_us >= self.nodes[n].cleans_from_us {
                for partition in Vec::from_iter(self.nodes[n].hosted.keys().copied()) {
                    self.job(n, Job::Compact { partition });
                }
            }
        }
    }

    /// A leader's cleaner falls far behind those of its followers. One cleaner stalls at a time.
    fn stall_cleaner(&mut self) {
        let is_stalled = |node: &Node| self.now_us < node.cleans_from_us;
        if !self.is_rough() || self.nodes.iter().any(is_stalled) || !self.plan.dice.chance(500) {
            return;
        }
        if let Some(leader) = self.state_of(self.partitions()[0]).leader {
            let stall_us = self.plan.dice.between(1_000_000, 10_000_000);
            self.nodes[place(leader)].cleans_from_us = self.now_us + stall_us;
        }
    }

    pub(crate) fn compact(&mut self, n: NodeId, partition: TopicPartition, now_ms: i64) {
        // A real broker tries again after a full disk, and after a log was cut under its cleaner.
        if let Err(error) = self.advance_compaction(n, partition, now_ms) {
            let is_damage = error.is_damage();
            self.note(|| format!("{n} does not compact {partition}; damage: {is_damage}"));
            self.count("compaction failed");
        }
    }

    fn advance_compaction(
        &mut self,
        n: NodeId,
        partition: TopicPartition,
        now_ms: i64,
    ) -> Result<(), Error> {
        let Some(hosted) = self.nodes[n].hosted.get_mut(&partition) else {
            return Ok(());
        };
        match hosted.compacting.take() {
            None => {
                let needs = hosted.local.needs(self.plan.cleaner_room);
                let task = hosted.local.begin_compaction_for(needs, now_ms, now_ms)?;
                hosted.compacting = task.map(|task| Compacting::Begun(Box::new(task)));
                if hosted.compacting.is_some() {
                    self.check_outcomes(n, partition);
                }
            }
            Some(Compacting::Begun(task)) => {
                hosted.compacting = run(*task, self.mutation)?.map(Compacting::Written);
            }
            Some(Compacting::Written(done)) => {
                hosted
                    .local
                    .aborted()
                    .remove(done.removed_aborts())
                    .unwrap();
                hosted.local.log_mut().finish_compaction(done)?;
                let upto = hosted.local.log().compacted_to();
                self.note(|| format!("{n} has compacted {partition} to {upto}"));
                self.count("compaction");
            }
        }
        Ok(())
    }
}

fn run(mut task: CompactionTask, mutation: Option<Mutation>) -> Result<Option<Compacted>, Error> {
    if mutation.is_some_and(Mutation::ignores_purges) {
        task.compaction.limit_purge(PurgeLimit {
            below: Offset(i64::MAX),
            delay_ms: 0,
        });
    }
    task.compaction.run(&Means {
        codec: &Uncompressed,
        keys_bytes_max: 1 << 16,
        producers: task.producers.into_iter().collect(),
        aborted: &|range| match mutation {
            Some(Mutation::CompactWithAborted) => Ok(Vec::new()),
            _ => task.aborted.overlapping(range),
        },
        stop: &AtomicBool::new(false),
        pace: &|_| (),
    })
}
