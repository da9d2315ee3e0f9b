//! The files that every client has, and so imports without a reference.

use protox::file::{File, FileResolver as _, GoogleFileResolver};

const TABLE: &str = include_str!("builtin.tsv");

/// Whether a Protobuf schema can import this path without a reference.
pub fn is_builtin(path: &str) -> bool {
    file(path).is_some()
}

pub(super) fn file(path: &str) -> Option<File> {
    if let Ok(file) = GoogleFileResolver::new().open_file(path) {
        return Some(file);
    }
    let row = TABLE
        .lines()
        .find_map(|row| row.strip_prefix(path)?.strip_prefix('\t'))?;
    let (package, body) = row.split_once('\t')?;
    File::from_source(
        path,
        &format!("syntax = \"proto3\"; package {package}; {body}"),
    )
    .ok()
}
