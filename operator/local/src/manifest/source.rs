//! The files that `-f` names, found and decoded as kubectl does it.

use std::collections::BTreeSet;
use std::fmt;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use super::{Error, Problem};

/// Bytes of one file or pipe; more is taken for a mistake.
const FILE_BYTES_MAX: u64 = 4 << 20;
const STDIN: &str = "-";

/// Where manifests come from.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// Files, directories, or `-` for standard input.
    pub paths: Vec<PathBuf>,
    /// Whether subdirectories are read too.
    pub recursive: bool,
}

impl Sources {
    /// Each file once: in the order of `paths`, and by name within a directory.
    pub(super) fn files(
        &self,
        also: &[&str],
        warnings: &mut Vec<Problem>,
    ) -> Result<Vec<PathBuf>, Error> {
        let mut files = Vec::new();
        for path in self.paths.iter().flat_map(|path| split_at_commas(path)) {
            if path.starts_with("http:") || path.starts_with("https:") {
                return Err(Error::Url { path });
            }
            if path != Path::new(STDIN) && path.is_dir() {
                self.walk(&path, also, &mut files, warnings)?;
            } else {
                files.push(path);
            }
        }
        let mut seen = BTreeSet::new();
        files.retain(|file| seen.insert(file.canonicalize().unwrap_or_else(|_| file.clone())));
        Ok(files)
    }

    /// Follows no link to a directory, so the walk ends.
    fn walk(
        &self,
        directory: &Path,
        also: &[&str],
        files: &mut Vec<PathBuf>,
        warnings: &mut Vec<Problem>,
    ) -> Result<(), Error> {
        let entries = fs::read_dir(directory).and_then(Iterator::collect);
        let mut entries: Vec<fs::DirEntry> = entries.map_err(unreadable(directory))?;
        entries.sort_by_key(fs::DirEntry::file_name);
        for entry in entries {
            let path = entry.path();
            let extension = path.extension().and_then(|e| e.to_str());
            if !entry.file_type().map_err(unreadable(&path))?.is_dir() {
                let is_named = also.iter().any(|name| path.ends_with(name));
                if (is_named || matches!(extension, Some("yaml" | "yml" | "json")))
                    && path.is_file()
                {
                    files.push(path);
                }
            } else if self.recursive {
                self.walk(&path, also, files, warnings)?;
            } else if !entry.file_name().as_encoded_bytes().starts_with(b".") {
                let reason = "this subdirectory is not read; add -R to read it";
                warnings.push(Problem::at(&path, 0, reason));
            }
        }
        Ok(())
    }
}

impl fmt::Display for Sources {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = self.paths.iter().map(|p| name(p).display().to_string());
        f.write_str(&names.collect::<Vec<_>>().join(", "))
    }
}

/// `-f a.yaml,b.yaml`, unless a file has that name.
fn split_at_commas(path: &Path) -> Vec<PathBuf> {
    match path.to_str() {
        Some(text) if !path.exists() => text.split(',').map(PathBuf::from).collect(),
        _ => vec![path.to_owned()],
    }
}

/// The name of a file in messages.
pub(super) fn name(file: &Path) -> &Path {
    if file == Path::new(STDIN) {
        return Path::new("<stdin>");
    }
    file
}

/// UTF-8, or UTF-16 after a byte order mark. Invalid bytes become U+FFFD, with a warning.
pub(super) fn text(file: &Path, warnings: &mut Vec<Problem>) -> Result<String, Error> {
    text_up_to(file, FILE_BYTES_MAX, warnings)
}

pub(super) fn text_up_to(
    file: &Path,
    bytes_max: u64,
    warnings: &mut Vec<Problem>,
) -> Result<String, Error> {
    let reader: Box<dyn Read> = if file == Path::new(STDIN) {
        Box::new(io::stdin())
    } else {
        Box::new(File::open(file).map_err(unreadable(file))?)
    };
    let file = name(file);
    let mut bytes = Vec::new();
    let read = reader.take(bytes_max + 1).read_to_end(&mut bytes);
    if read.map_err(unreadable(file))? as u64 > bytes_max {
        return Err(Error::TooLarge {
            path: file.to_owned(),
            mib_max: bytes_max >> 20,
        });
    }
    let (text, encoding, damaged) = encoding_rs::UTF_8.decode(&bytes);
    if damaged && let Some((before, _)) = text.split_once(char::REPLACEMENT_CHARACTER) {
        let reason = format!(
            "bytes that are not {} are read as U+FFFD; save the file as UTF-8",
            encoding.name()
        );
        warnings.push(Problem::at(file, before.split('\n').count(), reason));
    }
    // Concatenated files keep their byte order marks.
    Ok(text.replace("\n\u{feff}", "\n"))
}

fn unreadable(path: &Path) -> impl FnOnce(io::Error) -> Error {
    move |source| Error::Unreadable {
        path: path.to_owned(),
        source,
    }
}
