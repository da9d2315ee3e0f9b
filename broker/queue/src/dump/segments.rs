//! The intact batches of a log, straight from its segment files. It needs no index, and holds one batch at a time.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use model::Offset;
use model::batch::{Batch, HEADER_BYTES, Header};

use super::Sink;

/// The unit in which a file with unreadable sectors is read.
const PAGE_BYTES: usize = 4 << 10;
/// The search for the next batch behind damage reads so much at once.
const SEARCH_BYTES: usize = 256 << 10;
/// A greater length is believed only if a header or the end of the file follows, since no checksum covers it.
const UNCONFIRMED_BYTES_MAX: usize = 16 << 20;

pub struct Segments {
    dir: PathBuf,
    files: Vec<(Offset, PathBuf)>,
    start: Offset,
    synced: Offset,
    may_have_gaps: bool,
}

/// The place of a batch in its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    segment: usize,
    position: u64,
}

/// A part of a log that gives no batch.
#[derive(Debug)]
pub struct Damage {
    text: String,
    /// The last write before a crash, which was never synced.
    is_torn_write: bool,
    /// The size of the part, if it is exactly one batch.
    pub batch_bytes: Option<usize>,
}

/// A scan of all segments.
struct Scan<'a> {
    log: &'a Segments,
    number: usize,
    open: Option<Segment>,
    position: u64,
    /// Behind the last batch or damage.
    end: Offset,
}

struct Segment {
    file: File,
    size: u64,
}

impl Segments {
    /// A missing directory is an empty log.
    pub fn open(dir: &Path) -> io::Result<Self> {
        let mut files = segments_in(dir)?;
        let stored_start = sealed_offset(&dir.join("log-start"));
        // A lost segment stays in the list of files, so that reading it fails.
        for base in listed_bases(dir) {
            let next = files.range(base..).next().map(|(next, _)| *next);
            let first = files.keys().next().copied().unwrap_or_default();
            let start = match stored_start {
                Some(start) => start,
                None if dir.join("log-start").exists() => first,
                None => Offset(0),
            };
            if next.is_some_and(|next| next != base && next > start) {
                files.insert(base, dir.join(format!("{:020}.log", base.0)));
            }
        }
        // A compaction that was committed, and that the crash has kept from moving its files in.
        let compacted = dir.join("compacted");
        if let Ok(gone) = fs::read_to_string(compacted.join("gone")) {
            for base in gone.lines().filter_map(|line| line.parse().ok()) {
                files.remove(&Offset(base));
            }
            files.extend(segments_in(&compacted)?);
        }
        let first = files.keys().next().copied().unwrap_or_default();
        Ok(Self {
            dir: dir.to_owned(),
            files: files.into_iter().collect(),
            start: stored_start.unwrap_or_default().max(first),
            synced: sealed_offset(&dir.join("recovery-point")).unwrap_or_default(),
            may_have_gaps: true,
        })
    }

    /// Makes offsets that are missing between two segments count as damage, unless the log was ever compacted.
    pub fn expect_no_gaps(&mut self) {
        self.may_have_gaps = self.dir.join("compacted-to").exists();
    }

    /// Records before this offset are deleted, although a batch may still have them.
    pub fn start(&self) -> Offset {
        self.start
    }

    pub fn batches(&self) -> impl Iterator<Item = Result<Batch, Damage>> {
        self.placed().map(|item| item.map(|(_, batch)| batch))
    }

    pub(crate) fn placed(&self) -> impl Iterator<Item = Result<(Place, Batch), Damage>> {
        Scan {
            log: self,
            number: 0,
            open: None,
            position: 0,
            end: self.files.first().map_or(self.start, |(base, _)| *base),
        }
    }

    /// Reads a batch again that [`Self::placed`] has given.
    pub(crate) fn batch_at(&self, place: Place) -> Option<Batch> {
        let segment = Segment::open(&self.files.get(place.segment)?.1).ok()?;
        segment.batch_at(place.position, &(Offset(0)..Offset(i64::MAX)))
    }
}

impl Damage {
    fn new(text: String) -> Self {
        Self {
            text,
            is_torn_write: false,
            batch_bytes: None,
        }
    }

    pub fn is_torn_write(&self) -> bool {
        self.is_torn_write
    }

    pub fn report(self, sink: &mut dyn Sink) {
        if self.is_torn_write {
            sink.note(self.text);
        } else {
            sink.damage(self.text);
        }
    }
}

impl Iterator for Scan<'_> {
    type Item = Result<(Place, Batch), Damage>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let Some((base, path)) = self.log.files.get(self.number) else {
                return self.missing(self.log.synced).map(Err);
            };
            let Some(segment) = self.open.take() else {
                if !self.log.may_have_gaps
                    && let Some(damage) = self.missing(*base)
                {
                    return Some(Err(damage));
                }
                (self.position, self.end) = (0, self.end.max(*base));
                match Segment::open(path) {
                    Ok(segment) => self.open = Some(segment),
                    Err(error) => {
                        self.end = self.segment_end();
                        self.number += 1;
                        let text = format!("cannot read {}: {error}", path.display());
                        return Some(Err(Damage::new(text)));
                    }
                }
                continue;
            };
            if self.position >= segment.size {
                self.number += 1;
                continue;
            }
            let item = self.step(&segment, path);
            self.open = Some(segment);
            return Some(item);
        }
    }
}

impl Scan<'_> {
    fn next_base(&self) -> Option<Offset> {
        self.log.files.get(self.number + 1).map(|(base, _)| *base)
    }

    /// The offset that the present segment is known to have reached.
    fn segment_end(&self) -> Offset {
        self.next_base().unwrap_or(self.log.synced).max(self.end)
    }

    /// The damage if the log should have gone on up to `expected`.
    fn missing(&mut self, expected: Offset) -> Option<Damage> {
        let from = self.end.max(self.log.start);
        self.end = self.end.max(expected);
        (from < expected).then(|| {
            let (dir, last) = (self.log.dir.display(), expected.0 - 1);
            Damage::new(format!("{dir} lacks offsets {from} to {last}"))
        })
    }

    fn step(&mut self, segment: &Segment, path: &Path) -> Result<(Place, Batch), Damage> {
        let (at, offsets) = (
            self.position,
            self.end..self.next_base().unwrap_or(Offset(i64::MAX)),
        );
        if let Some(batch) = segment.batch_at(at, &offsets) {
            self.position += batch.bytes.len() as u64;
            self.end = batch.header.next_offset();
            let place = Place {
                segment: self.number,
                position: at,
            };
            return Ok((place, batch));
        }
        // The stated length comes first: a record of the damaged batch may itself contain a batch.
        let stated = segment.header_at(at).map(|header| header.size_bytes());
        let stated_end = stated.map(|bytes| at + bytes as u64);
        let batch_bytes = stated.filter(|bytes| {
            let next = at + *bytes as u64;
            next == segment.size || segment.batch_at(next, &offsets).is_some()
        });
        self.position = match batch_bytes {
            Some(bytes) => at + bytes as u64,
            None => segment.search(at + 1, &offsets),
        };
        let next = segment.header_at(self.position);
        let is_torn_write = next.is_none()
            && self.next_base().is_none()
            && self.end >= self.log.synced
            && stated_end.is_none_or(|end| end > segment.size);
        let (path, bytes, from) = (path.display(), self.position - at, self.end);
        self.end = next.map_or_else(|| self.segment_end(), |header| header.base_offset);
        let text = if is_torn_write {
            format!("{path} ends with {bytes} bytes of an unfinished write")
        } else if self.end > from {
            let last = self.end.0 - 1;
            format!(
                "{path} has {bytes} damaged bytes at byte {at}, within offsets {from} to {last}"
            )
        } else {
            format!("{path} has {bytes} damaged bytes at byte {at}, from offset {from} on")
        };
        Err(Damage {
            text,
            is_torn_write,
            batch_bytes,
        })
    }
}

impl Segment {
    fn open(path: &Path) -> io::Result<Self> {
        let file = File::open(path)?;
        let size = file.metadata()?.len();
        Ok(Self { file, size })
    }

    /// Fewer bytes at the end of the file, and zeros for the pages that the disk cannot read.
    fn read(&self, at: u64, bytes: usize) -> Vec<u8> {
        let left = usize::try_from(self.size.saturating_sub(at)).unwrap_or(usize::MAX);
        let mut read = vec![0; bytes.min(left)];
        if self.file.read_exact_at(&mut read, at).is_err() {
            let to_boundary = PAGE_BYTES - (at % PAGE_BYTES as u64) as usize;
            let (first, rest) = read.split_at_mut(to_boundary.min(bytes).min(left));
            let mut at = at;
            for page in std::iter::once(first).chain(rest.chunks_mut(PAGE_BYTES)) {
                if self.file.read_exact_at(page, at).is_err() {
                    page.fill(0);
                }
                at += page.len() as u64;
            }
        }
        read
    }

    fn header_at(&self, at: u64) -> Option<Header> {
        Header::parse(&self.read(at, HEADER_BYTES)).ok()
    }

    /// The batch at that byte, if it is intact and lies within `offsets`.
    fn batch_at(&self, at: u64, offsets: &Range<Offset>) -> Option<Batch> {
        let header = self.header_at(at).filter(|header| fits(header, offsets))?;
        let bytes = header.size_bytes();
        let end = at + bytes as u64;
        let is_unconfirmed = || end != self.size && self.header_at(end).is_none();
        if end > self.size || (bytes > UNCONFIRMED_BYTES_MAX && is_unconfirmed()) {
            return None;
        }
        // The checksum does not cover the base offset. Of two batches that overlap, the one that left a gap is wrong.
        let overlaps =
            |next: Header| (offsets.start..header.next_offset()).contains(&next.base_offset);
        if header.base_offset > offsets.start && self.header_at(end).is_some_and(overlaps) {
            return None;
        }
        let batch = Batch::parse(&Bytes::from(self.read(at, bytes))).ok()?;
        batch.verify_crc().is_ok().then_some(batch)
    }

    /// The byte at which the next intact batch begins, or the size of the file.
    fn search(&self, from: u64, offsets: &Range<Offset>) -> u64 {
        for start in (from..self.size).step_by(SEARCH_BYTES) {
            let window = self.read(start, SEARCH_BYTES + HEADER_BYTES - 1);
            for (at, bytes) in (start..).zip(window.windows(HEADER_BYTES)) {
                if Header::parse(bytes).is_ok_and(|header| fits(&header, offsets))
                    && self.batch_at(at, offsets).is_some()
                {
                    return at;
                }
            }
        }
        self.size
    }
}

fn fits(header: &Header, offsets: &Range<Offset>) -> bool {
    header.last_offset_delta >= 0
        && offsets.contains(&header.base_offset)
        && offsets.contains(&header.last_offset())
}

fn segments_in(dir: &Path) -> io::Result<BTreeMap<Offset, PathBuf>> {
    let mut files = BTreeMap::new();
    let entries = match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(files),
        entries => entries?,
    };
    for entry in entries {
        let path = entry?.path();
        let name = path.file_name().and_then(|name| name.to_str());
        if let Some(base) = name.and_then(|name| name.strip_suffix(".log")?.parse().ok()) {
            files.insert(Offset(base), path);
        }
    }
    Ok(files)
}

/// The segments that the log must have, if its owner lists them.
fn listed_bases(dir: &Path) -> Vec<Offset> {
    let bytes = sealed(&dir.join("segments")).unwrap_or_default();
    let (bases, _) = bytes.as_chunks::<8>();
    bases
        .iter()
        .map(|base| Offset(i64::from_be_bytes(*base)))
        .collect()
}

fn sealed_offset(path: &Path) -> Option<Offset> {
    Some(Offset(i64::from_be_bytes(sealed(path)?.try_into().ok()?)))
}

/// The content of a small file without its seal. `None` if the file is missing or damaged.
fn sealed(path: &Path) -> Option<Vec<u8>> {
    let bytes = fs::read(path).ok()?;
    let (content, seal) = bytes.split_last_chunk::<4>()?;
    (*seal == commitlog::seal_of(content)).then(|| content.to_vec())
}
