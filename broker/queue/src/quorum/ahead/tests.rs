#![allow(clippy::unwrap_used)]

use super::*;
use crate::quorum::body_log::Shelving;
use crate::testing::{message, text};

const MESSAGES: u64 = 5_000;

fn body(position: u64) -> String {
    format!("{position:0500}")
}

fn backlog(dir: &std::path::Path, messages: u64) -> Arc<BodyLog> {
    let log = BodyLog::new(dir.join("bodies"));
    let bodies = (0..messages).map(|at| (at, Packed::from(&message(&body(at)))));
    let shelving = Shelving {
        generation: log.generation(),
        bodies: bodies.collect(),
        reach: messages,
    };
    log.append(&shelving).unwrap();
    Arc::new(log)
}

/// Waits for what the other threads read.
async fn in_time(ahead: &mut Ahead) {
    for foreseen in ahead.foreseen.iter_mut().filter(|of| of.run.is_none()) {
        foreseen.run = Some((&mut foreseen.reading).await.unwrap().unwrap());
    }
}

#[tokio::test]
async fn a_read_that_is_late_is_not_waited_for() {
    let dir = tempfile::tempdir().unwrap();
    let (log, mut ahead) = (backlog(dir.path(), MESSAGES), Ahead::default());
    let (_never, reading) = oneshot::channel();
    ahead.foreseen.push_back(Foreseen {
        from: 0,
        reading,
        run: None,
    });
    for position in (0..MESSAGES).chain([7, 4_000, 3]) {
        assert_eq!(text(&ahead.take(&log, position).unwrap()), body(position));
    }
}

#[tokio::test]
async fn what_is_read_ahead_of_two_backlogs_is_not_read_again() {
    let dir = tempfile::tempdir().unwrap();
    let (log, mut ahead) = (backlog(dir.path(), MESSAGES), Ahead::default());
    let mut next = [0, MESSAGES / 2];
    for next in &mut next {
        while ahead.foreseen.back().is_none_or(|last| last.from < *next) {
            ahead.take(&log, *next).unwrap();
            *next += 1;
        }
    }
    in_time(&mut ahead).await;
    let foreseen: Vec<u64> = ahead.foreseen.iter().map(|of| of.from).collect();
    assert_eq!(foreseen.len(), 2);

    log.reset().unwrap();
    for (next, from) in next.into_iter().zip(foreseen) {
        for position in next..=from {
            assert_eq!(text(&ahead.take(&log, position).unwrap()), body(position));
        }
    }
    assert!(ahead.take(&log, MESSAGES - 1).is_err());
}

#[tokio::test]
async fn backlogs_that_are_drained_in_turn_are_all_read_ahead() {
    const BACKLOGS: u64 = 6;
    const EACH: u64 = 2_000;
    let dir = tempfile::tempdir().unwrap();
    let (log, mut ahead) = (backlog(dir.path(), BACKLOGS * EACH), Ahead::default());
    for step in (0..EACH / 2).step_by(20) {
        for first in (0..BACKLOGS).map(|backlog| backlog * EACH + step) {
            for position in first..first + 20 {
                assert_eq!(text(&ahead.take(&log, position).unwrap()), body(position));
                in_time(&mut ahead).await;
            }
        }
    }
    let mut foreseen: Vec<u64> = ahead.foreseen.iter().map(|of| of.from / EACH).collect();
    foreseen.sort_unstable();
    foreseen.dedup();
    assert_eq!(foreseen, Vec::from_iter(0..BACKLOGS));
}
