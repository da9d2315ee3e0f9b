//! Syncs files and directories. The logs sync through this crate, so that a simulation can lose all that they did not sync.
#![deny(unsafe_code)]

#[cfg(any(test, feature = "testing"))]
pub mod simulated;

use std::fs::{self, File};
use std::io;
use std::io::ErrorKind::{InvalidInput, PermissionDenied, ReadOnlyFilesystem};
use std::path::Path;

/// Makes the content and the attributes of a file durable, but not its name.
pub fn sync_all(file: &File) -> io::Result<()> {
    #[cfg(any(test, feature = "testing"))]
    if simulated::sync(file)? {
        return Ok(());
    }
    file.sync_all()
}

/// As [`sync_all`], without the file's times.
pub fn sync_data(file: &File) -> io::Result<()> {
    #[cfg(any(test, feature = "testing"))]
    if simulated::sync(file)? {
        return Ok(());
    }
    file.sync_data()
}

/// Makes the names in a directory durable.
pub fn sync_directory(directory: &Path) -> io::Result<()> {
    sync_all(&File::open(directory)?)
}

/// Makes the name of a directory durable, and that of its parent, which may be as new.
pub fn sync_parents(directory: &Path) -> io::Result<()> {
    let parents = directory.ancestors().skip(1).take(2);
    for parent in parents.filter(|parent| !parent.as_os_str().is_empty()) {
        match sync_directory(parent) {
            // This process made nothing in a directory that it cannot read, or on a file system without syncs, such as squashfs.
            Err(error)
                if matches!(
                    error.kind(),
                    PermissionDenied | ReadOnlyFilesystem | InvalidInput
                ) => {}
            synced => synced?,
        }
    }
    Ok(())
}

/// Creates a directory, and perhaps its parent. It also syncs one that exists, because a process may have died before its sync.
pub fn create_directory(directory: &Path) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    sync_parents(directory)
}
