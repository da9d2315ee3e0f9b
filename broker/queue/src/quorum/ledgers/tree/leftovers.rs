//! Removes the tables that a failed write has left. `lsm-tree` removes them only when it opens a tree, so they would keep
//! a full disk full until a restart.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The names that `lsm-tree` gives to its folder of tables, and to the file that names the tree's version.
const TABLES: &str = "tables";
const CURRENT: &str = "current";

/// Runs the one `write` of the tree in `dir` that is under way.
pub(super) fn removed_after_failure(
    dir: &Path,
    write: impl FnOnce() -> io::Result<()>,
) -> io::Result<()> {
    let (version, before) = (fs::read(dir.join(CURRENT))?, tables(dir)?);
    let written = write();
    // A write can fail after it has stored a version that needs the new tables.
    if written.is_err() && fs::read(dir.join(CURRENT))? == version {
        for table in tables(dir)?.difference(&before) {
            fs::remove_file(table)?;
        }
    }
    written
}

fn tables(dir: &Path) -> io::Result<BTreeSet<PathBuf>> {
    let entries = fs::read_dir(dir.join(TABLES))?;
    entries.map(|entry| Ok(entry?.path())).collect()
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use machine::ledger::{Entry, Key, State};
    use sha2::{Digest, Sha256};

    use super::super::{Resources, Tree};
    use super::*;

    const ENTRY: Entry = Entry {
        identity: 1,
        version: 1,
        state: State::Uncertain,
    };

    fn keys(generation: u64) -> BTreeSet<Key> {
        let hash = |number: u64| Sha256::digest((generation << 32 | number).to_be_bytes());
        let key = |number| *hash(number).first_chunk().unwrap();
        (0..10_000).map(key).collect()
    }

    fn ingest(tree: &Tree, generation: u64) -> io::Result<()> {
        let sorted = keys(generation).into_iter();
        tree.ingest(generation, sorted.map(|key| Ok((key, Some(ENTRY)))))
    }

    #[test]
    #[ignore = "fills the file system of TMPDIR: run e2e/faults/full-disk"]
    fn a_write_that_meets_a_full_disk_keeps_no_space() {
        let root = tempfile::tempdir().unwrap();
        let (dir, ballast) = (root.path().join("tree"), root.path().join("ballast"));
        let tree = Tree::open(&dir, &Resources::new(1 << 20)).unwrap();
        for generation in 1..=5 {
            ingest(&tree, generation).unwrap();
        }
        assert!(fs::write(&ballast, vec![1; 64 << 20]).is_err());
        let file = fs::File::options().write(true).open(&ballast).unwrap();
        file.set_len(file.metadata().unwrap().len() - 100_000)
            .unwrap();

        let before = tables(&dir).unwrap();
        for failed in [tree.compact(0), ingest(&tree, 6)] {
            assert_eq!(failed.unwrap_err().kind(), io::ErrorKind::StorageFull);
        }
        assert_eq!(tables(&dir).unwrap(), before);

        file.set_len(0).unwrap();
        ingest(&tree, 6).unwrap();
        tree.compact(0).unwrap();
        for key in (1..=6).flat_map(keys).step_by(100) {
            assert_eq!(tree.get(&key).unwrap(), Some(ENTRY));
        }
    }
}
