#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use super::*;

#[test]
fn summary_is_found_once_and_a_file_that_is_cut_short_or_changed_is_not_taken() {
    let directory = tempfile::tempdir().unwrap();
    let partition = TopicPartition::default();
    let summaries = Summaries::load(directory.path());
    summaries.note(partition, b"log", b"producers");
    summaries.store();
    let again = Summaries::load(directory.path());
    let summary = again.take(partition).unwrap();
    assert_eq!(summary.log, b"log");
    assert_eq!(summary.producers, b"producers");
    assert!(again.take(partition).is_none());
    let bytes = fs::read(directory.path().join(FILE)).unwrap();
    for at in 0..bytes.len() {
        assert!(decode(&bytes[..at]).is_none(), "cut at {at}");
        let mut changed = bytes.clone();
        changed[at] ^= 1;
        assert!(decode(&changed).is_none(), "changed at {at}");
    }
}

#[test]
fn stop_without_a_summary_leaves_none_of_the_stop_before() {
    let directory = tempfile::tempdir().unwrap();
    let partition = TopicPartition::default();
    let is_stored = || Summaries::load(directory.path()).take(partition).is_some();
    let summaries = Summaries::load(directory.path());
    summaries.note(partition, b"log", b"");
    summaries.store();
    summaries.store();
    assert!(is_stored());
    Summaries::load(directory.path()).store();
    assert!(!is_stored());
}
