//! The interface between the backup and each kind of log.

use std::io;
use std::sync::Arc;

use archive::{Chunk, Covered, Head, Manifest, Parcels, Position, Slab, Slabs};
use futures::future::BoxFuture;
use machine::metadata::image::Image;
use model::archive::{LogKey, ManifestRef};
use serde::{Deserialize, Serialize};

pub(crate) mod classic;
pub(crate) mod groups;
mod messages;
pub(crate) mod partitions;

pub(crate) use messages::queue_messages;

/// The size that a [`Chunk`] aims at. One batch, entry or message may make it larger.
pub(crate) const CHUNK_BYTES: usize = 1 << 20;
/// A log without a head goes into a parcel up to this size. A larger one is left to slabs.
pub(crate) const FIRST_PIECES_BYTES: u64 = 8 << 20;
/// A slab ends at about this size.
pub(crate) const SLAB_BYTES: u64 = 128 << 20;

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error(transparent)]
    Store(#[from] archive::Error),
    /// The log has another leader or home now, was deleted, or has lost the records of the cut. A later cut will do.
    #[error("the log has changed since the cut")]
    Changed,
    #[error("cannot read the log: {0}")]
    Disk(String),
    /// A tiered partition's local log does not continue its slabs.
    #[error("{0}")]
    Disjoint(String),
}

/// The upload of one log for one point.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Task {
    pub(crate) position: Position,
    /// The log at the point before.
    pub(crate) head: Option<Head>,
    /// The manifest in the metadata at the cut.
    pub(crate) manifest: Option<ManifestRef>,
    /// The log is a tiered partition at the cut, so its manifest is a part of it.
    pub(crate) is_tiered: bool,
}

/// The result of [`Source::consolidate`].
pub(crate) struct Consolidated {
    /// All slabs of the next manifest.
    pub(crate) slabs: Vec<Slab>,
    /// The leader epoch in which a partition was read. The metadata refuse the manifest in any other.
    pub(crate) leader_epoch: Option<model::Epoch>,
}

/// The logs of one kind on this broker.
pub(crate) trait Source: Send + Sync + 'static {
    fn has(&self, log: LogKey) -> bool;

    /// The positions at this cut of the logs that this broker leads or is the home of. It is called after the barrier
    /// has opened. `image` is at least as new as the cut. A log without a certain position is left out.
    ///
    /// A partition comes with its leader epoch, which the controller compares with the metadata at the cut.
    fn note(
        &self,
        cut: u64,
        image: Arc<Image>,
    ) -> BoxFuture<'_, Vec<(Position, Option<model::Epoch>)>>;

    /// Writes the log up to the task's position: from the end of the head or of the manifest, whichever is later and
    /// still matches the log.
    fn upload<'a>(
        &'a self,
        cut: u64,
        task: &'a Task,
        to: &'a mut Parcels,
    ) -> BoxFuture<'a, Result<Covered, Error>>;

    /// The uploads of this cut have ended, with or without a point.
    fn release(&self, cut: u64);

    /// The store has each of these logs up to that position, so retention, compaction and purges may go as far.
    /// Raft groups are also named on their followers.
    fn stored(&self, ends: &[(LogKey, i64)]);

    /// Writes slabs towards `end`: a whole base, or one further slab. `None` if nothing can be done now.
    ///
    /// `before` is the published manifest. Slabs below the log's start, and slabs that no longer match the log, are dropped.
    /// It is not called for a tiered partition.
    fn consolidate<'a>(
        &'a self,
        log: LogKey,
        end: i64,
        before: Option<&'a Manifest>,
        to: &'a Slabs,
    ) -> BoxFuture<'a, Result<Option<Consolidated>, Error>>;
}

/// Writes logs of one kind into the data directory of a broker that does not serve them yet. Every method blocks.
pub(crate) trait Layout: Send + 'static {
    /// The chunks of one log come in order: those of its slabs, then its pieces. Logs take turns. A piece may begin below
    /// the end of the slabs or below the head's start, and the layout skips that part.
    fn take(&mut self, log: LogKey, chunk: Chunk, is_from_slab: bool) -> io::Result<()>;

    /// Completes and syncs every log, also those that had no chunk.
    fn finish(self: Box<Self>) -> io::Result<()>;
}

/// The sources of all kinds. Their logs wait for the store while this exists.
pub(crate) struct Sources(pub(crate) [Box<dyn Source>; 3]);

impl Sources {
    pub(crate) fn new(
        groups: &broker_raft::Groups,
        roster: &broker_partition::Roster,
        queues: &broker_queue::Queues,
        stores: &broker_partition::tier::Stores,
    ) -> Self {
        Self([
            Box::new(groups::source(groups.clone(), queues.clone())),
            Box::new(classic::source(queues.clone())),
            Box::new(partitions::source(roster.clone(), stores.clone())),
        ])
    }

    pub(crate) fn of(&self, log: LogKey) -> Result<&dyn Source, Error> {
        let source = self.0.iter().find(|source| source.has(log));
        source.map(AsRef::as_ref).ok_or(Error::Changed)
    }
}
