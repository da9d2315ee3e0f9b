#![allow(clippy::unwrap_used)]

use super::*;
use crate::queue::quorum::body_log::Shelving;
use crate::queue::testing::{message, text};

const MESSAGES: u64 = 5_000;

fn body(position: u64) -> String {
    format!("{position:0500}")
}

fn backlog(dir: &std::path::Path) -> Arc<BodyLog> {
    let log = BodyLog::new(dir.join("bodies"));
    let bodies = (0..MESSAGES).map(|at| (at, Packed::from(&message(&body(at)))));
    let shelving = Shelving {
        generation: log.generation(),
        bodies: bodies.collect(),
        reach: MESSAGES,
    };
    log.append(&shelving).unwrap();
    Arc::new(log)
}

#[tokio::test]
async fn a_backlog_comes_in_order_whether_the_other_thread_is_in_time_or_not() {
    let dir = tempfile::tempdir().unwrap();
    let (log, mut ahead) = (backlog(dir.path()), Ahead::default());
    for position in (0..MESSAGES).chain([7, 4_000, 3]) {
        assert_eq!(text(&ahead.take(&log, position).unwrap()), body(position));
    }
}

#[tokio::test]
async fn what_the_other_thread_has_read_is_not_read_again() {
    let dir = tempfile::tempdir().unwrap();
    let (log, mut ahead) = (backlog(dir.path()), Ahead::default());
    let mut positions = 0..MESSAGES;
    while ahead.next.is_none() {
        ahead.take(&log, positions.next().unwrap()).unwrap();
    }
    let run = ahead.next.take().unwrap().await.unwrap().unwrap();
    let last = run.last().unwrap();
    let (read, next) = oneshot::channel();
    assert!(read.send(Ok(run)).is_ok());
    ahead.next = Some(next);

    log.reset().unwrap();
    for position in positions.start..=last {
        assert_eq!(text(&ahead.take(&log, position).unwrap()), body(position));
    }
    assert!(ahead.take(&log, last + 1).is_err());
}
