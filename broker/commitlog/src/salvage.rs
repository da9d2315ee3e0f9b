//! Makes a damaged log readable again by leaving out the batches that are not intact. For logs without another replica.
//!
//! Offsets do not change: lost batches leave a gap, as compaction does. The original of each rewritten segment stays in
//! the directory as `BASE.damaged-N`. After a crash in the middle, a second run finishes the work.

#[cfg(test)]
mod tests;

use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use model::Offset;
use model::batch::{Batch, Header};

use crate::log::files;
use crate::segment_list::SegmentList;
use crate::{Disk, Error, System, checkpoint};

/// The unit in which a file with unreadable sectors is read.
const PAGE_BYTES: usize = 4 << 10;

/// Bytes of a segment that hold no usable batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    /// From the end of the intact batch before to the start of the one after. The log may have had gaps there.
    pub offsets: Range<Offset>,
    /// Greatest timestamp of the intact batches before, and least after, among those that have one.
    pub after_ms: Option<i64>,
    pub before_ms: Option<i64>,
    /// 0 where the file has lost its end.
    pub bytes: u64,
    /// The segment file as it was found.
    pub original: PathBuf,
}

/// Rewrites each segment of the log in `dir` that is damaged. No [`crate::Log`] may be open on it.
///
/// A batch is kept if its checksum and its offsets are in order and `is_usable` agrees. `refill` may return batches for
/// the offsets of a damaged range, from a copy that the caller has.
///
/// # Errors
/// [`Error::Io`], for example if the disk has no room for a copy of a segment.
pub fn salvage(
    dir: &Path,
    is_usable: impl Fn(&Batch) -> bool,
    mut refill: impl FnMut(Range<Offset>) -> Vec<Bytes>,
) -> Result<Vec<Damage>, Error> {
    let mut bases = segment_bases(dir).map_err(Error::io("list", dir))?;
    let mut listed = SegmentList::load(dir)?;
    for base in listed.missing(dir, &bases) {
        // An empty file is treated as a segment that has lost all its batches.
        let path = dir.join(files::segment(base, "log"));
        File::create(&path).map_err(Error::io("create", path))?;
        bases.push(base);
    }
    bases.sort_unstable();
    listed.clear(&System, dir)?;
    let Some(&last_base) = bases.last() else {
        return Ok(Vec::new());
    };
    let point = dir.join(files::RECOVERY_POINT);
    let synced = checkpoint::read_offset(&point).unwrap_or(Offset(0));
    // Recovery takes a gap above this point for the end of the log, and would drop the segments behind it.
    for base in &bases {
        let path = dir.join(files::segment(*base, "log"));
        let synced = File::open(&path).and_then(|file| System.sync_file(&path, &file));
        synced.map_err(Error::io("sync", path))?;
    }
    let synced = synced.max(last_base);
    checkpoint::sync_offset(&System, &point, synced).map_err(Error::io("write", &point))?;
    // Without this file the next open checks every segment and builds its indexes anew.
    remove(&dir.join(files::EPOCHS))?;
    remove(&dir.join(files::INDEX_POINT))?;
    System.sync_directory(dir).map_err(Error::io("sync", dir))?;

    let (mut damages, mut end) = (Vec::<Damage>::new(), last_base);
    let mut latest_ms = None;
    for (at, &base) in bases.iter().enumerate() {
        let next_base = bases.get(at + 1).copied();
        let path = dir.join(files::segment(base, "log"));
        let bytes = read(&path)?;
        let size = bytes.len();
        let greatest = Offset(base.0.saturating_add(u32::MAX.into()));
        let limit = next_base.unwrap_or(greatest);
        let intact = intact_batches(&bytes, &(base..limit), &is_usable);
        let (known, original) = (damages.len(), unused_name(dir, base));
        let (mut kept, mut position) = (Vec::new(), 0);
        end = base;
        for next in intact.iter().map(Some).chain([None]) {
            let (until, to) = match next {
                Some((until, batch)) => (*until, batch.header.base_offset),
                None => (size, next_base.unwrap_or_else(|| synced.max(end))),
            };
            let is_cut = next.is_none() && end < to && (next_base.is_none() || size == 0);
            if until > position || is_cut {
                for batch in refill(end..to) {
                    kept.extend_from_slice(&batch);
                }
                damages.push(Damage {
                    offsets: end..to,
                    after_ms: latest_ms,
                    before_ms: None,
                    bytes: (until - position) as u64,
                    original: original.clone(),
                });
            }
            let Some((_, batch)) = next else { break };
            kept.extend_from_slice(&batch.bytes);
            (position, end) = (until + batch.bytes.len(), batch.header.next_offset());
            if batch.header.max_timestamp > 0 {
                latest_ms = Some(batch.header.max_timestamp);
                let open = damages.iter_mut().rev();
                for damage in open.take_while(|damage| damage.before_ms.is_none()) {
                    damage.before_ms = Some(batch.header.base_timestamp);
                }
            }
        }
        if damages.len() > known {
            fs::hard_link(&path, &original).map_err(Error::io("keep a copy of", &path))?;
            for extension in files::INDEX_EXTENSIONS {
                remove(&dir.join(files::segment(base, extension)))?;
            }
            if kept.is_empty() && next_base.is_some() {
                remove(&path)?;
            } else {
                checkpoint::replace(&System, &path, &kept).map_err(Error::io("rewrite", &path))?;
            }
        }
    }
    let synced = synced.min(end);
    checkpoint::sync_offset(&System, &point, synced).map_err(Error::io("write", &point))?;
    System.sync_directory(dir).map_err(Error::io("sync", dir))?;
    Ok(damages)
}

/// The intact batches of a segment with their positions. Their offsets ascend within `offsets`.
fn intact_batches(
    bytes: &Bytes,
    offsets: &Range<Offset>,
    is_usable: &impl Fn(&Batch) -> bool,
) -> Vec<(usize, Batch)> {
    let header_at = |at: usize| Header::parse(bytes.get(at..)?).ok();
    let batch_at = |at: usize| {
        let header = header_at(at)?;
        let fits = header.last_offset_delta >= 0
            && offsets.contains(&header.base_offset)
            && offsets.contains(&header.last_offset());
        let batch = Batch::parse(&bytes.slice(at..)).ok().filter(|_| fits)?;
        (batch.verify_crc().is_ok() && is_usable(&batch)).then_some(batch)
    };
    let mut intact: Vec<(usize, Batch)> = Vec::new();
    let mut at = 0;
    while at < bytes.len() {
        let Some(batch) = batch_at(at) else {
            // The stated length comes first: a record of the damaged batch may itself contain a batch.
            let stated = header_at(at).map(|header| at.saturating_add(header.size_bytes()));
            let stated = stated.filter(|next| *next == bytes.len() || batch_at(*next).is_some());
            let found = || (at + 1..bytes.len()).find(|next| batch_at(*next).is_some());
            at = stated.or_else(found).unwrap_or(bytes.len());
            continue;
        };
        let end_of = |batches: &[(usize, Batch)]| {
            let last = batches.last();
            last.map_or(offsets.start, |(_, last)| last.header.next_offset())
        };
        // The checksum does not cover the base offset. Of two batches that overlap, the one that left a gap is wrong.
        let (base, size) = (batch.header.base_offset, batch.bytes.len());
        if base < end_of(&intact)
            && let Some(((_, last), earlier)) = intact.split_last()
            && last.header.base_offset > end_of(earlier)
            && base >= end_of(earlier)
        {
            intact.pop();
        }
        if base >= end_of(&intact) {
            intact.push((at, batch));
        }
        at += size;
    }
    intact
}

fn segment_bases(dir: &Path) -> io::Result<Vec<Offset>> {
    let mut bases = Vec::new();
    for entry in fs::read_dir(dir)? {
        bases.extend(entry?.file_name().to_str().and_then(files::segment_base));
    }
    bases.sort_unstable();
    Ok(bases)
}

/// The whole file, with zeros for the pages that the disk cannot read.
fn read(path: &Path) -> Result<Bytes, Error> {
    let failed = |error| Error::io("read", path)(error);
    let file = File::open(path).map_err(failed)?;
    let size = usize::try_from(file.metadata().map_err(failed)?.len());
    let mut bytes = vec![0; size.map_err(io::Error::other).map_err(failed)?];
    if file.read_exact_at(&mut bytes, 0).is_err() {
        for (at, page) in (0..).step_by(PAGE_BYTES).zip(bytes.chunks_mut(PAGE_BYTES)) {
            match file.read_exact_at(page, at).map_err(failed) {
                Err(error) if error.is_damage() => page.fill(0),
                read => read?,
            }
        }
    }
    Ok(bytes.into())
}

fn unused_name(dir: &Path, base: Offset) -> PathBuf {
    let mut number = 1;
    loop {
        let path = dir.join(files::segment(base, &format!("damaged-{number}")));
        if !path.exists() {
            return path;
        }
        number += 1;
    }
}

fn remove(path: &Path) -> Result<(), Error> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(Error::io("remove", path)(error))
        }
        _ => Ok(()),
    }
}
