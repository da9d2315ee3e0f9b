#![allow(clippy::unwrap_used)]

use std::io;
use std::sync::Arc;

use super::*;
use crate::Completion;
use crate::snapshot::{Preamble, Shelf};
use crate::types::SnapshotMeta;

#[tokio::test]
async fn no_snapshot_is_made_whole_for_a_member_that_does_not_answer() {
    let (dir, group) = (tempfile::tempdir().unwrap(), GroupId(1));
    let mut stored = Shelf::open(dir.path()).unwrap().temporary(group).unwrap();
    let preamble = Preamble {
        meta: SnapshotMeta::default(),
        clock_ms: 0,
    };
    stored.write(&preamble, |_| Ok(())).unwrap();
    stored.completion = Some(Completion(Arc::new(|_, _| {
        Err(io::Error::other("it was tried"))
    })));
    let client = Client {
        campaign: Campaign::default(),
        damage: Default::default(),
        group,
        to: BrokerId(2),
        mesh: Mesh::alone(BrokerId(1)),
    };
    let snapshot = SnapshotOf::<TypeConfig, Stored> {
        meta: preamble.meta,
        snapshot: stored,
    };
    let sent = client.send_snapshot(Vote::new(1, 1), snapshot).await;
    assert!(matches!(sent, Err(Failure::Peer(_))), "{sent:?}");
}
