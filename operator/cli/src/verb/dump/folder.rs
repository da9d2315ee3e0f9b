//! The folder of `--out`, and the names of its files.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use broker::dump::{Kind, Object};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
/// Leaves room for a number and the ending within a file system's 255 bytes.
const NAME_BYTES_MAX: usize = 230;

pub(super) struct Folder(PathBuf);

impl Folder {
    pub(super) fn create(path: &Path, data_dir: &Path) -> Result<Self> {
        let shown = path.display();
        ensure!(
            !is_inside(path, data_dir)?,
            "{shown} is inside the data directory; give --out a folder elsewhere"
        );
        let mut entries = make_folder(path)
            .and_then(|()| fs::read_dir(path))
            .with_context(|| format!("cannot create {shown}"))?;
        ensure!(
            entries.next().is_none(),
            "{shown} is not empty; give --out a new folder"
        );
        Ok(Self(path.to_owned()))
    }

    /// A new file for the object, and its path within the folder.
    pub(super) fn file_for(&self, object: &Object) -> io::Result<(File, String)> {
        let folder = match (&object.vhost, object.kind) {
            _ if !object.is_named => "unnamed".to_owned(),
            (Some(vhost), _) => format!("queues/{}", file_name(vhost)),
            (None, Kind::Internal) => "internal".to_owned(),
            (None, _) => "topics".to_owned(),
        };
        make_folder(&self.0.join(&folder))?;
        let stem = format!("{folder}/{}", file_name(&object.name));
        let (mut name, mut number) = (format!("{stem}.jsonl"), 1);
        loop {
            match File::create_new(self.0.join(&name)) {
                // Names that were cut, or that differ only in case on a file system that ignores it.
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
                file => return Ok((file?, name)),
            }
            name = format!("{stem}~{number}.jsonl");
        }
    }
}

/// Whether creating `path` or writing into it would change `dir`.
pub(super) fn is_inside(path: &Path, dir: &Path) -> io::Result<bool> {
    let (dir, mut resolved) = (dir.canonicalize()?, PathBuf::new());
    for part in std::path::absolute(path)?.components() {
        if part == Component::ParentDir {
            resolved.pop();
            continue;
        }
        resolved.push(part);
        match resolved.canonicalize() {
            Ok(real) => resolved = real,
            Err(_) if resolved.starts_with(&dir) => return Ok(true),
            Err(_) => {}
        }
    }
    Ok(resolved.starts_with(dir))
}

/// Only the user may read the messages.
fn make_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Clients choose the names, so none may leave the folder or hide its file.
fn file_name(name: &str) -> String {
    let mut encoded = utf8_percent_encode(name, ESCAPED).to_string();
    if encoded.starts_with('.') {
        encoded.replace_range(..1, "%2E");
    }
    encoded.truncate(NAME_BYTES_MAX);
    encoded
}

#[cfg(test)]
mod tests {
    use super::file_name;

    #[test]
    fn a_name_is_one_short_visible_part_of_a_path() {
        assert_eq!(file_name("orders.eu-1"), "orders.eu-1");
        assert_eq!(file_name("/"), "%2F");
        assert_eq!(file_name(".."), "%2E.");
        assert_eq!(file_name(&"ä".repeat(127)).len(), 230);
    }
}
