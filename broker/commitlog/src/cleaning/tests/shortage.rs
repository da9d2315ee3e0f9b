//! Cleaning on a disk that is full or nearly full.

use std::{fs::File, io, sync::Mutex};

use super::*;
use crate::{Disk, Resources, System};

const SEGMENT_BYTES: u64 = 8 << 20;

/// Reports the free space of a volume that holds only one directory tree. It refuses no write.
#[derive(Debug, Default)]
struct Volume {
    bytes: Mutex<u64>,
    least_free_bytes: Mutex<Option<u64>>,
}

fn tree_bytes(dir: &Path) -> u64 {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap());
    let bytes = entries.map(|entry| match entry.metadata().unwrap() {
        found if found.is_dir() => tree_bytes(&entry.path()),
        found => found.len(),
    });
    bytes.sum()
}

impl Disk for Volume {
    fn reserve(&self, _: &Path, _: u64) -> io::Result<()> {
        Ok(())
    }

    fn free_bytes(&self, directory: &Path) -> u64 {
        let used_bytes = tree_bytes(directory.parent().unwrap());
        let free_bytes = self.bytes.lock().unwrap().saturating_sub(used_bytes);
        let mut least = self.least_free_bytes.lock().unwrap();
        *least = Some(least.map_or(free_bytes, |least| least.min(free_bytes)));
        free_bytes
    }

    fn sync_file(&self, path: &Path, file: &File) -> io::Result<()> {
        System.sync_file(path, file)
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        System.sync_directory(path)
    }
}

/// Segments of 8 records. Each segment also has a tombstone.
fn with_tombstones(dir: &Path, disk: Arc<dyn Disk>, segment_bytes: u64, records: i64) -> Log {
    let config = Config {
        segment_bytes,
        tail_bytes_max: 0,
        resources: Resources {
            disk,
            ..Resources::default()
        },
        ..Config::default()
    };
    let mut log = Log::open(&dir.join("log"), config).unwrap().0;
    let value = vec![7; usize::try_from(segment_bytes).unwrap() / 17 * 2];
    for offset in 0..records {
        let mut batch = Builder::new(Offset(offset));
        batch.push(0, Some(b"key"), (offset % 9 != 7).then_some(&value[..]));
        log.append(&[batch.build().unwrap()]).unwrap();
    }
    log.sync().unwrap();
    log
}

fn filled_reserve(dir: &Path) -> Reserve {
    let reserve = Reserve::at(dir.join("reserve"));
    reserve.fill();
    assert_eq!(reserve.bytes(), Reserve::BYTES);
    reserve
}

/// Calls `after_step` after each installed step.
fn pass_with(
    log: &mut Log,
    mut left: Range<Offset>,
    needed: &BTreeSet<i64>,
    reserve: &Reserve,
    mut after_step: impl FnMut(&Log),
) -> Result<(), Error> {
    while let Some(step) = log.begin_cleaning(&left)? {
        let cleaned = step.with_reserve(reserve.clone()).run(needed, &GO_ON)?;
        left.start = log.finish_cleaning(cleaned.unwrap())?.unwrap();
        after_step(log);
    }
    Ok(())
}

#[test]
fn the_reserve_frees_a_full_disk_and_no_tombstone_goes_before_an_earlier_record() {
    // In the second case the first segment's needed records do not fit into the reserve.
    for needed in [BTreeSet::from([0]), BTreeSet::from_iter(0..5)] {
        let (dir, volume) = (tempfile::tempdir().unwrap(), Arc::new(Volume::default()));
        let mut log = with_tombstones(dir.path(), volume.clone(), SEGMENT_BYTES, 27);
        let (reserve, left) = (filled_reserve(dir.path()), log.begin_pass().unwrap());
        *volume.bytes.lock().unwrap() = tree_bytes(dir.path());
        let none = Reserve::at(dir.path().join("none"));
        let stuck = pass_with(&mut log, left.clone(), &needed, &none, |_| ());
        assert!(stuck.unwrap_err().is_out_of_space());
        pass_with(&mut log, left, &needed, &reserve, |log| {
            let stored = stored(log);
            if stored.contains(&5) {
                assert!([7, 16, 25].iter().all(|at| stored.contains(at)));
            }
        })
        .unwrap();
        assert_eq!(stored(&log), Vec::from_iter(needed));
    }
}

#[test]
fn a_step_leaves_free_space_to_others() {
    let (dir, volume) = (tempfile::tempdir().unwrap(), Arc::new(Volume::default()));
    let mut log = with_tombstones(dir.path(), volume.clone(), SEGMENT_BYTES, 9);
    let left = log.begin_pass().unwrap();
    // The copy of five records would take all of it.
    *volume.bytes.lock().unwrap() = tree_bytes(dir.path()) + 5_000_000;
    let none = Reserve::at(dir.path().join("none"));
    let refused = pass_with(&mut log, left, &(0..5).collect(), &none, |_| ());
    assert!(refused.unwrap_err().is_out_of_space());
    assert!(*volume.least_free_bytes.lock().unwrap() >= Some(SEGMENT_BYTES / 4));
    assert!(!dir.path().join("log/compaction").exists());
}

#[test]
#[ignore = "fills the file system of TMPDIR: run e2e/faults/full-disk"]
fn segments_with_tombstones_go_on_a_disk_without_a_free_block() {
    let dir = tempfile::tempdir().unwrap();
    let mut log = with_tombstones(dir.path(), Arc::new(System), 1 << 20, 45);
    let reserve = filled_reserve(dir.path());
    assert!(fs::write(dir.path().join("other"), vec![1; 24 << 20]).is_err());
    let left = log.begin_pass().unwrap();
    pass_with(&mut log, left, &BTreeSet::from([0]), &reserve, |_| ()).unwrap();
    assert!(log.size_bytes() < 2 << 20, "{}", log.size_bytes());
}
