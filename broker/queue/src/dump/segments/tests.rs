#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use commitlog::Log;
use model::batch::Builder;
use tempfile::TempDir;

use super::*;

const BATCHES: i64 = 9;

fn batch(offset: i64) -> Bytes {
    let mut builder = Builder::new(Offset(offset));
    builder.push(1, None, Some(&[b'x'; 40]));
    builder.build().unwrap()
}

/// A closed log with three segments of three batches each, as `commitlog` writes it.
fn log(change: impl FnOnce(&mut Log)) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let config = commitlog::Config {
        segment_bytes: 3 * batch(0).len() as u64,
        ..commitlog::Config::default()
    };
    let (mut log, _) = Log::open(dir.path(), config).unwrap();
    for offset in 0..BATCHES {
        log.append(&[batch(offset)]).unwrap();
    }
    change(&mut log);
    log.close().unwrap();
    dir
}

fn file(dir: &Path, base: i64) -> PathBuf {
    dir.join(format!("{base:020}.log"))
}

/// The offsets of the batches, with `!` for damage and `~` for a torn write.
fn read(dir: &TempDir) -> String {
    let mut log = Segments::open(dir.path()).unwrap();
    log.expect_no_gaps();
    let shown = log.batches().map(|item| match item {
        Ok(batch) => batch.header.base_offset.to_string(),
        Err(damage) if damage.is_torn_write() => "~".to_owned(),
        Err(_) => "!".to_owned(),
    });
    shown.collect()
}

#[test]
fn any_flipped_bit_costs_at_most_its_batch() {
    let dir = log(|_| ());
    assert_eq!(read(&dir), "012345678");
    let (path, bytes) = (file(dir.path(), 3), batch(0).len());
    let intact = fs::read(&path).unwrap();
    for bit in 0..bytes * 8 {
        let mut flipped = intact.clone();
        flipped[bytes + bit / 8] ^= 1 << (bit % 8);
        fs::write(&path, flipped).unwrap();
        let is_leader_epoch = (12..16).contains(&(bit / 8));
        let expected = if is_leader_epoch {
            "012345678"
        } else {
            "0123!5678"
        };
        assert_eq!(read(&dir), expected, "bit {bit}");
    }
}

#[test]
fn a_missing_segment_and_a_lost_end_are_damage() {
    let dir = log(|_| ());
    fs::remove_file(file(dir.path(), 3)).unwrap();
    fs::write(file(dir.path(), 6), batch(6)).unwrap();
    assert_eq!(read(&dir), "012!6!");
}

#[test]
fn half_a_batch_is_damage_only_if_it_was_synced() {
    let dir = log(|_| ());
    let path = file(dir.path(), 6);
    let intact = fs::read(&path).unwrap();
    fs::write(&path, [&intact[..], &batch(9)[..70]].concat()).unwrap();
    assert_eq!(read(&dir), "012345678~");
    fs::write(&path, &intact[..intact.len() - 10]).unwrap();
    assert_eq!(read(&dir), "01234567!");
}

#[test]
fn the_start_of_a_trimmed_log_is_found() {
    let dir = log(|log| {
        log.delete_before(Offset(4)).unwrap();
    });
    assert_eq!(Segments::open(dir.path()).unwrap().start(), Offset(4));
    assert_eq!(read(&dir), "345678");
}

#[test]
fn a_committed_compaction_replaces_its_segments() {
    let dir = log(|_| ());
    let compacted = dir.path().join("compacted");
    fs::create_dir(&compacted).unwrap();
    fs::write(file(&compacted, 0), [batch(1), batch(5)].concat()).unwrap();
    fs::write(compacted.join("gone"), "3\nend 00000000\n").unwrap();
    assert_eq!(read(&dir), "15678");
}

#[test]
fn a_listed_segment_is_missed_in_a_log_with_gaps() {
    let dir = log(|log| {
        log.sync().unwrap();
        log.list_segments();
    });
    fs::remove_file(file(dir.path(), 0)).unwrap();
    assert_eq!(read(&dir), "!345678");
}
