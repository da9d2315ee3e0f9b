//! Reads the store for a replica that [lacks](replica::Local::lacks_producers) the producers of its tiered records.

use std::sync::Arc;

use archive::Error;
use machine::replica::producers::Producers;
use model::archive::ManifestRef;
use model::{Offset, TopicPartition};

use crate::Handle;
use crate::driver::Job;
use crate::tier::Remote;

pub(super) async fn send(
    remote: &Arc<Remote>,
    replica: Handle,
    manifest: ManifestRef,
    below: Offset,
) -> Result<(), Error> {
    let partition = replica.partition();
    let loaded = load(remote, partition, &manifest, below).await;
    let older = loaded.inspect_err(|error| {
        if error.is_damage() {
            tracing::error!(%partition, %error, "the replica needs this object to recognise retries, and as a leader refuses older producers; put the object back, trim the tiered records, or from feature level 11 on restart those producers");
        }
    })?;
    replica.0.mailbox.send(Job::Inherit {
        partition,
        older: Box::new(older),
        below,
    });
    Ok(())
}

async fn load(
    remote: &Arc<Remote>,
    partition: TopicPartition,
    manifest: &ManifestRef,
    below: Offset,
) -> Result<Producers, Error> {
    let offsets = Offset(manifest.start)..Offset(manifest.end);
    let note = |error: &Error| remote.note_unreadable(partition, offsets.clone(), error);
    let manifest = remote.manifest(manifest).await.inspect_err(note)?;
    let begun = manifest.slabs.partition_point(|slab| slab.from < below.0);
    let slabs = manifest.slabs.get(..begun).unwrap_or_default();
    // A missing slab may come back, whereas the summary would count its producers as lost.
    if let Some(last) = slabs.last() {
        match remote.extra(last).await {
            Ok(extra) => return Ok(extra.producers),
            Err(error) if error.is_missing() || !error.is_damage() => {
                remote.note_damage(partition, last, &error);
                return Err(error);
            }
            Err(_) => {}
        }
    }
    Ok(remote.summary(partition, slabs, None).await?.producers)
}
