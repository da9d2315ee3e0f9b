use std::path::Path;

use super::*;
use crate::types::log_id;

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
    let parts = Parts {
        group: GroupId(1),
        this: BrokerId(1),
        log: Arc::default(),
        shelf: Arc::new(Shelf::open(dir).expect("opens")),
        halt: Halt::default(),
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
