//! Reads the store for a new leader that [refills](replica::Local::refill) its log, one block at a time.

use std::sync::Arc;

use archive::{Block, Error, Slab};
use model::archive::{ManifestRef, ObjectName};
use model::batch::Batch;
use model::batch::txn::Aborted;
use model::{Offset, TopicPartition, batch};
use replica::Refill;

use crate::Handle;
use crate::driver::Job;
use crate::tier::Remote;

pub(super) async fn send(
    remote: &Arc<Remote>,
    replica: Handle,
    manifest: ManifestRef,
    from: Offset,
) -> Result<(), Error> {
    let partition = replica.partition();
    let (answer, outcome) = match load(remote, partition, &manifest, from).await {
        Ok(answer) => (Some(answer), Ok(())),
        Err(error) if error.is_damage() => {
            tracing::error!(%partition, %error, "the new leader needs this object for its waiting delayed records; put the object back, or set remote.log.copy.disable=true for a moment to give them up");
            (None, Err(error))
        }
        Err(error) => return Err(error),
    };
    replica.0.mailbox.send(Job::Refill {
        partition,
        from,
        answer,
    });
    outcome
}

async fn load(
    remote: &Arc<Remote>,
    partition: TopicPartition,
    of: &ManifestRef,
    from: Offset,
) -> Result<Refill, Error> {
    let note =
        |error: &Error| remote.note_unreadable(partition, Offset(of.start)..Offset(of.end), error);
    let manifest = remote.manifest(of).await.inspect_err(note)?;
    let slab = manifest.slabs.iter().rfind(|slab| slab.from <= from.0);
    let slab = slab.ok_or_else(|| lacks(&of.object, from))?;
    if from.0 == of.end {
        let aborted = aborted(remote, partition, &manifest.slabs, slab).await?;
        return Ok(Refill::End(aborted));
    }
    let note = |error: &Error| remote.note_damage(partition, slab, error);
    let batches = match remote.contents(slab).await.inspect_err(note) {
        Ok(contents) => match contents.blocks_from(from).first() {
            Some(block) => read(remote, slab, block).await.inspect_err(note)?,
            None => return Err(lacks(&of.object, from)),
        },
        Err(error) if error.is_damage() => remote.salvage_from(slab, from).await?,
        Err(error) => return Err(error),
    };
    let wanted = batches
        .into_iter()
        .filter(|of| of.header.next_offset() > from);
    let wanted = Vec::from_iter(wanted.map(|batch| batch.bytes));
    match wanted.is_empty() {
        true => Err(lacks(&slab.object, from)),
        false => Ok(Refill::Batches(wanted)),
    }
}

async fn read(remote: &Arc<Remote>, slab: &Slab, block: &Block) -> Result<Vec<Batch>, Error> {
    let stores = remote.stores_of(&slab.object);
    let read = stores.block(slab, block);
    let chunk = remote.request(&slab.object, read).await?;
    batch::split(chunk.bytes).map_err(|why| Error::damaged(&slab.object, &why.to_string()))
}

/// Only the footer of the `last` slab has the outcome of a transaction that is open at its end.
async fn aborted(
    remote: &Arc<Remote>,
    partition: TopicPartition,
    slabs: &[Slab],
    last: &Slab,
) -> Result<Vec<Aborted>, Error> {
    match remote.extra(last).await {
        Err(error) if error.is_damage() => {
            let summary = remote.summary(partition, slabs, None).await?;
            let has_open = !summary.producers.transactions().open().is_empty();
            match has_open || summary.lost_below >= Some(Offset(last.to)) {
                true => Err(error),
                false => Ok(Vec::new()),
            }
        }
        read => Ok(read?.aborted),
    }
}

fn lacks(object: &ObjectName, offset: Offset) -> Error {
    Error::damaged(object, &format!("it lacks the offset {offset}"))
}
