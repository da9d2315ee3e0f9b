use std::path::Path;

use super::*;
use crate::types::{self, log_id};
use crate::wal::Kind;

/// Its process ends while it takes over a snapshot; `None` if it does not.
struct Dies(Option<&'static str>);

impl StateMachine for Dies {
    fn apply(&mut self, _entry: &Entry) -> Result<Vec<bytes::Bytes>, Stuck> {
        Ok(Vec::new())
    }

    fn leadership(&mut self, _leading: bool, _term: u64) {}

    fn snapshot(&self) -> crate::Snapshot {
        Box::new(|_: &mut dyn io::Write| Ok(()))
    }

    fn restore(&mut self, _from: &mut dyn Read) -> io::Result<()> {
        self.0.map_or(Ok(()), |how| Err(io::Error::other(how)))
    }
}

fn opened(dir: &Path, machine: Dies) -> Applier {
    opened_with(dir, Log::default(), machine)
}

fn opened_with(dir: &Path, log: Log, machine: impl StateMachine) -> Applier {
    let parts = Parts {
        group: GroupId(1),
        this: BrokerId(1),
        log: Arc::new(Mutex::new(log)),
        shelf: Arc::new(Shelf::open(dir).expect("opens")),
        halt: Halt::default(),
        barrier: Barrier::default(),
    };
    Applier::open(parts, Box::new(machine)).expect("opens")
}

/// A machine may give up files that its former snapshot stands on when it is told to take over another one.
#[tokio::test]
async fn a_crash_while_a_snapshot_is_installed_leaves_that_one() {
    let dir = tempfile::tempdir().expect("directory");
    let mut applier = opened(dir.path(), Dies(Some("killed")));
    let meta = SnapshotMeta {
        last_log_id: Some(log_id(2, 7)),
        ..SnapshotMeta::default()
    };
    let preamble = Preamble {
        meta: meta.clone(),
        clock_ms: 0,
    };
    let shelf = &applier.0.parts.shelf;
    let mut received = shelf.temporary(GroupId(1)).expect("a file");
    received.write(&preamble, |_| Ok(())).expect("written");
    let installed = applier.install_snapshot(&meta, received).await;
    assert!(installed.is_err());
    let mut again = opened(dir.path(), Dies(None));
    let (applied, _) = again.applied_state().await.expect("known");
    assert_eq!(applied, meta.last_log_id);
}

/// Replies with one byte: whether the entry is recovered.
struct ReportsRecovery;

impl StateMachine for ReportsRecovery {
    fn apply(&mut self, entry: &Entry) -> Result<Vec<bytes::Bytes>, Stuck> {
        Ok(vec![vec![u8::from(entry.is_recovered)].into()])
    }

    fn leadership(&mut self, _leading: bool, _term: u64) {}

    fn snapshot(&self) -> crate::Snapshot {
        Box::new(|_: &mut dyn io::Write| Ok(()))
    }

    fn restore(&mut self, _from: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn entries_past_the_log_end_at_startup_are_not_recovered() {
    let payload = codec::encode_commands(0, &[bytes::Bytes::new()]);
    // The leader appends to the log in the first case. A new leader replaces the last entry in the second.
    for (applied, expected) in [
        ([(1, 1), (1, 2), (1, 3)], [true, true, false]),
        ([(1, 1), (2, 2), (2, 3)], [true, false, false]),
    ] {
        let mut log = Log::default();
        for index in [1, 2] {
            log.push(log_id(1, index), Kind::Normal, payload.0.clone())
                .expect("appended");
        }
        let dir = tempfile::tempdir().expect("directory");
        let applier = opened_with(dir.path(), log, ReportsRecovery);
        let recovered = applied.map(|(term, index)| {
            let entry = types::Entry {
                log_id: log_id(term, index),
                payload: EntryPayload::Normal(payload.clone()),
            };
            applier.apply_one(entry).expect("applied").0 == [[1].as_slice()]
        });
        assert_eq!(recovered, expected);
    }
}

/// Only its first state is too large for the disk.
#[derive(Default)]
struct Shrinks {
    captures: AtomicU64,
    ended: Vec<bool>,
}

impl StateMachine for Shrinks {
    fn apply(&mut self, _entry: &Entry) -> Result<Vec<bytes::Bytes>, Stuck> {
        Ok(Vec::new())
    }

    fn leadership(&mut self, _leading: bool, _term: u64) {}

    fn snapshot(&self) -> crate::Snapshot {
        let fits = self.captures.fetch_add(1, Ordering::Relaxed) > 0;
        let full = || io::ErrorKind::StorageFull.into();
        Box::new(move |_: &mut dyn io::Write| fits.then_some(()).ok_or_else(full))
    }

    fn snapshot_ended(&mut self, is_durable: bool) {
        self.ended.push(is_durable);
    }

    fn restore(&mut self, _from: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

#[tokio::test]
async fn a_snapshot_that_finds_no_room_is_taken_again_of_the_newest_state() {
    let dir = tempfile::tempdir().expect("directory");
    let mut applier = opened_with(dir.path(), Log::default(), Shrinks::default());
    let mut builder = applier.get_snapshot_builder().await;
    builder.build_snapshot().await.expect("written");
    let mut ended = None;
    applier
        .inspect(&mut |machine| ended = machine.downcast_ref().map(|m: &Shrinks| m.ended.clone()));
    assert_eq!(ended, Some(vec![false, true]));
}
