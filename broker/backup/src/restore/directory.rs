//! The files of restores in the data directory, beside the logs. Every function blocks.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use model::ShardId;
use uuid::Uuid;

/// It exists while all logs here are of a restore that has not opened. It names the attempt whose replicas are complete.
const MARKER: &str = "restoring";
/// Jobs rebuild shards here.
const SCRATCH: &str = "restore-scratch";
/// The files of a standby, beside its partitions and shards.
const STANDBY: &str = "standby";
const SHARDS: &str = "shards";
const QUEUES: &str = "queues";
const PARTITIONS: &str = "partitions";

pub(super) fn is_complete(directory: &Path, attempt: Uuid) -> bool {
    fs::read_to_string(directory.join(MARKER)).is_ok_and(|text| text == attempt.to_string())
}

/// Whether the directory has logs of another attempt than the one that has opened, or an unfinished part of them.
pub(super) fn is_left_behind(directory: &Path, opened: Uuid) -> io::Result<bool> {
    match fs::read(directory.join(MARKER)) {
        Ok(text) => Ok(text != opened.to_string().as_bytes()),
        Err(error) => unless_missing(Err(error)).map(|()| false),
    }
}

/// Whether the directory has logs that no unfinished restore has written. The metadata may have been lost without them.
pub(super) fn has_other_logs(directory: &Path) -> io::Result<bool> {
    let mut has_logs = false;
    for kind in [PARTITIONS, QUEUES, SHARDS] {
        has_logs |= !folders(&directory.join(kind))?.is_empty();
    }
    Ok(has_logs && !directory.join(MARKER).try_exists()?)
}

/// Removes the partitions and classic queues of an earlier attempt, and returns its shards with their folders.
pub(super) fn begin(directory: &Path) -> io::Result<Vec<(ShardId, PathBuf)>> {
    mark(directory, "")?;
    remove_standby(directory)?;
    remove_logs(directory, &[PARTITIONS, QUEUES])
}

/// As [`begin`], but a standby keeps its partitions and its own files.
pub(super) fn unseal(directory: &Path) -> io::Result<Vec<(ShardId, PathBuf)>> {
    mark(directory, "")?;
    remove_logs(directory, &[QUEUES])
}

pub(super) fn standby(directory: &Path) -> PathBuf {
    directory.join(STANDBY)
}

pub(super) fn shard(directory: &Path, id: ShardId) -> PathBuf {
    directory.join(SHARDS).join(id.to_string())
}

pub(super) fn remove_shard(directory: &Path, id: ShardId) -> io::Result<()> {
    unless_missing(fs::remove_dir_all(shard(directory, id)))
}

fn remove_standby(directory: &Path) -> io::Result<()> {
    let removed = fs::remove_dir_all(standby(directory));
    unless_missing(removed.and_then(|()| durable::sync_directory(directory)))
}

fn remove_logs(directory: &Path, kinds: &[&str]) -> io::Result<Vec<(ShardId, PathBuf)>> {
    for kind in kinds {
        for log in folders(&directory.join(kind))? {
            fs::remove_dir_all(log)?;
        }
        unless_missing(durable::sync_directory(&directory.join(kind)))?;
    }
    let shard = |path: PathBuf| Some((ShardId(path.file_name()?.to_str()?.parse().ok()?), path));
    let shards = folders(&directory.join(SHARDS))?;
    Ok(shards.into_iter().filter_map(shard).collect())
}

pub(super) fn complete(directory: &Path, attempt: Uuid) -> io::Result<()> {
    mark(directory, &attempt.to_string())
}

/// The cluster has opened, so the logs are its own. A marker that came back after a power cut could have them removed.
pub(super) fn end(directory: &Path) -> io::Result<()> {
    remove_standby(directory)?;
    let removed = fs::remove_file(directory.join(MARKER));
    unless_missing(removed.and_then(|()| durable::sync_directory(directory)))
}

pub(super) fn scratch(directory: &Path) -> PathBuf {
    directory.join(SCRATCH)
}

pub(super) fn clear_scratch(directory: &Path) -> io::Result<()> {
    unless_missing(fs::remove_dir_all(scratch(directory)))
}

fn mark(directory: &Path, text: &str) -> io::Result<()> {
    let mut file = File::create(directory.join(MARKER))?;
    file.write_all(text.as_bytes())?;
    durable::sync_all(&file)?;
    durable::sync_directory(directory)
}

fn folders(parent: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(parent) {
        Ok(entries) => entries,
        Err(error) => return unless_missing(Err(error)).map(|()| Vec::new()),
    };
    let mut paths = entries
        .map(|entry| Ok(entry?.path()))
        .collect::<io::Result<Vec<_>>>()?;
    paths.retain(|path| path.is_dir());
    Ok(paths)
}

pub(super) fn unless_missing(done: io::Result<()>) -> io::Result<()> {
    match done {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        done => done,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_logs_of_a_restore_that_has_not_opened_may_be_replaced() {
        let (directory, attempt) = (tempfile::tempdir().unwrap(), Uuid::from_u128(1));
        let directory = directory.path();
        assert!(!has_other_logs(directory).unwrap());
        begin(directory).unwrap();
        fs::create_dir_all(directory.join("shards/3")).unwrap();
        complete(directory, attempt).unwrap();
        assert!(is_complete(directory, attempt) && !has_other_logs(directory).unwrap());

        let left = [(ShardId(3), directory.join("shards/3"))];
        assert_eq!(begin(directory).unwrap(), left);
        assert!(!is_complete(directory, attempt));
        assert!(is_left_behind(directory, attempt).unwrap());
        end(directory).unwrap();
        assert!(!is_left_behind(directory, attempt).unwrap());
        assert!(has_other_logs(directory).unwrap());
    }
}
