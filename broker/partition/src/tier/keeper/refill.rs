//! Reads the store for a new leader that [refills](replica::Local::refill) its log, one block at a time.

use std::sync::Arc;

use archive::Error;
use model::archive::ManifestRef;
use model::{Offset, batch};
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
    let (answer, outcome) = match load(remote, &manifest, from).await {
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

async fn load(remote: &Arc<Remote>, of: &ManifestRef, from: Offset) -> Result<Refill, Error> {
    let manifest = remote.manifest(of).await?;
    let lacks = |object| Error::damaged(object, &format!("it lacks the offset {from}"));
    let slab = manifest.slabs.iter().rfind(|slab| slab.from <= from.0);
    let slab = slab.ok_or_else(|| lacks(&of.object))?;
    if from.0 == of.end {
        return Ok(Refill::End(remote.extra(slab).await?.aborted));
    }
    let contents = remote.contents(slab).await?;
    let block = contents.blocks_from(from).first();
    let block = block.ok_or_else(|| lacks(&of.object))?;
    let stores = remote.stores_of(&slab.object);
    let read = stores.block(slab, block);
    let chunk = remote.request(&slab.object, read).await?;
    let batches =
        batch::split(chunk.bytes).map_err(|why| Error::damaged(&slab.object, &why.to_string()))?;
    let wanted = batches
        .into_iter()
        .filter(|of| of.header.next_offset() > from);
    let wanted = Vec::from_iter(wanted.map(|batch| batch.bytes));
    match wanted.is_empty() {
        true => Err(lacks(&slab.object)),
        false => Ok(Refill::Batches(wanted)),
    }
}
