//! Writes what is new in one partition into the parcels of a point.

use archive::{Covered, Parcels};
use broker_partition::backup::Excerpt;
use model::Offset;

use super::chunks::{Chunks, Preceded, Stop};
use super::resume::{History, Resumed};
use crate::source::{CHUNK_BYTES, Error, FIRST_PIECES_BYTES, Task};

pub(super) async fn upload(
    mut log: Excerpt,
    task: &Task,
    to: &mut Parcels,
) -> Result<Covered, Error> {
    let (start, end) = (Offset(task.position.start), Offset(task.position.end));
    // Each turn but the last finds a compacted range, and so rules out the head or the manifest.
    loop {
        let covered = plan(&log, task).await?;
        let from = Offset(covered.from);
        log.keep_from(from);
        let preceded = match from == start {
            _ if task.is_tiered => Preceded::Tiered,
            true => Preceded::ByNothing,
            false => Preceded::ByOlderReads,
        };
        let known = log.compacted_below();
        let mut chunks = Chunks::new(&log, from..end, preceded, CHUNK_BYTES);
        match copy(&mut chunks, task, to).await {
            Ok(()) => return Ok(covered),
            // A piece cannot be taken back. After one, the next cut begins the log again.
            Err(Stop::Compacted) if chunks.position() == from && known <= from => {}
            Err(stop) => return Err(stop.into()),
        }
    }
}

async fn plan(log: &Excerpt, task: &Task) -> Result<Covered, Error> {
    let (epochs, start) = log.epochs()?;
    let history = History { epochs, start };
    let Resumed { covered, is_new } = match task.is_tiered {
        true => history.resume_tiered(task, log.noted().start),
        false => history.resume(task, log.compacted_below())?,
    };
    let (from, end) = (Offset(covered.from), Offset(task.position.end));
    if is_new || log.size_bytes(from..end).await? <= FIRST_PIECES_BYTES {
        return Ok(covered);
    }
    // Slabs stop at an open transaction, which may stay open for long. A base does not.
    let left_to_slabs = match task.position.has_base {
        true => end,
        false => log.commitment()?.stable_end.min(end),
    };
    Ok(Covered {
        from: left_to_slabs.max(from).0,
        continues: false,
        ..covered
    })
}

async fn copy(chunks: &mut Chunks<'_>, task: &Task, to: &mut Parcels) -> Result<(), Stop> {
    while !chunks.is_done() {
        let (chunk, _) = chunks.next().await?;
        to.put(task.position.log, chunk).await?;
    }
    Ok(())
}
