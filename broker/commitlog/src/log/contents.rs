//! What a log's directory holds, found without opening a file in it.

use std::{
    fs::{self, Metadata},
    io,
    path::Path,
    sync::Arc,
};

use model::Offset;

use super::files;
use crate::{Config, Inherited, Purged, checkpoint, segment::Segment};

#[derive(Debug, Default)]
pub(crate) struct Contents {
    /// In the order of their base offsets.
    pub segments: Vec<(Offset, Metadata)>,
    /// The names of all other entries, in order.
    pub others: Vec<String>,
    /// A compaction has left its directory.
    pub has_directory: bool,
}

impl Contents {
    /// `None` if `dir` does not exist.
    pub(crate) fn of(dir: &Path) -> io::Result<Option<Self>> {
        let entries = match fs::read_dir(dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            entries => entries?,
        };
        let mut contents = Self::default();
        for entry in entries {
            let entry = entry?;
            let Ok(name) = entry.file_name().into_string() else {
                continue;
            };
            match files::segment_base(&name) {
                Some(base) => contents.segments.push((base, entry.metadata()?)),
                None => {
                    contents.has_directory |= entry.file_type().is_ok_and(|kind| kind.is_dir());
                    contents.others.push(name);
                }
            }
        }
        contents.segments.sort_by_key(|(base, _)| *base);
        contents.others.sort();
        Ok(Some(contents))
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.others.iter().any(|other| other == name)
    }

    /// The files that wait for their removal.
    pub(crate) fn deleted(&self) -> impl Iterator<Item = &String> {
        let others = self.others.iter();
        others.filter(|name| name.ends_with(files::DELETED))
    }

    /// The offset in the file `name`. `None` if the file is missing or damaged.
    pub(crate) fn offset(&self, dir: &Path, name: &str) -> Option<Offset> {
        if !self.has(name) {
            return None;
        }
        checkpoint::read_offset(&dir.join(name))
    }

    /// `None` if the file is missing or damaged.
    pub(crate) fn purged(&self, dir: &Path) -> Option<Purged> {
        self.has(files::PURGED).then(|| Purged::load(dir))?
    }

    /// `None` if the file is missing or damaged.
    pub(crate) fn inherited(&self, dir: &Path) -> Option<Inherited> {
        self.has(files::INHERITED).then(|| Inherited::load(dir))?
    }

    pub(crate) fn found_segments(&self, dir: &Arc<Path>, config: &Config) -> Vec<Arc<Segment>> {
        let descriptors = &config.resources.descriptors;
        let found = |(base, file): &(Offset, Metadata)| {
            Segment::found(dir.clone(), *base, file.len(), descriptors.clone())
        };
        self.segments.iter().map(found).collect()
    }
}
