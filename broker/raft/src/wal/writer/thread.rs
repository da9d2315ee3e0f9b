//! The turns of the writer's thread. After a failure of the disk it refuses every request.

use std::io;
use std::ops::ControlFlow;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use broker_runtime::worker::Worker;
use tokio::sync::watch;

use super::{ROOM_AGAIN, Writer};
use crate::wal::damage::Hole;
use crate::wal::room::Room;
use crate::wal::{Done, Record, Request, bytes_of, stopped};

/// Bytes gathered into one round.
const ROUND_BYTES_MAX: usize = 8 << 20;

pub(in crate::wal) struct Thread {
    pub(in crate::wal) writer: Writer,
    pub(in crate::wal) failing: watch::Sender<bool>,
    /// The lock of the data directory.
    pub(in crate::wal) _keep: Box<dyn Send>,
}

impl Thread {
    pub(in crate::wal) fn repaired(mut self, cuts: Vec<Record>, holes: &[Hole]) -> Self {
        if let Err(error) = self.writer.repair(cuts, holes) {
            tracing::error!(%error, "the repair of the write-ahead log failed; this broker stops");
            self.failing.send_replace(true);
        }
        self
    }

    fn has_failed(&self) -> bool {
        *self.failing.borrow()
    }

    fn fail(&self, error: &io::Error) {
        tracing::error!(%error, "the write-ahead log failed; this broker stops");
        self.failing.send_replace(true);
    }

    /// Follows each round, and each wait without one.
    fn finish(&mut self, written: io::Result<()>, callbacks: Vec<Done>) {
        let outcome = written.and_then(|()| self.writer.look_for_room());
        let outcome = outcome.inspect_err(|error| self.fail(error));
        for done in callbacks {
            let outcome = outcome.as_ref().copied();
            done(outcome.map_err(|e| io::Error::new(e.kind(), e.to_string())));
        }
        if outcome.is_err() {
            return;
        }
        if let Err(error) = self.writer.shrink_if_quiet() {
            self.fail(&error);
        } else if let Err(error) = self.writer.write_zeros_ahead() {
            // No record depends on them.
            tracing::debug!(%error, "zeros were not written ahead of the write-ahead log");
        }
    }
}

impl Worker for Thread {
    type Input = Request;
    type Output = ();

    fn patience(&self) -> Option<Duration> {
        let room = *self.writer.room.borrow();
        match room {
            _ if self.has_failed() => None,
            Room::Ample => self
                .writer
                .may_shrink()
                .then_some(self.writer.config.shrink_interval),
            Room::Low | Room::Last | Room::Nothing => Some(ROOM_AGAIN),
        }
    }

    fn turn(
        &mut self,
        first: Result<Request, RecvTimeoutError>,
        waiting: &mpsc::Receiver<Request>,
    ) -> ControlFlow<()> {
        match first {
            // A proposer that waits for the backlog to shrink must wake up, and is then refused too.
            Ok(Request::Write { records, done }) if self.has_failed() => {
                self.writer.backlog.drain(bytes_of(&records));
                done(Err(stopped()));
            }
            Ok(Request::Write { records, done }) => {
                let round = Round::gather(records, done, waiting);
                let bytes = bytes_of(&round.records);
                let written = self.writer.round(round.records);
                self.writer.backlog.drain(bytes);
                self.writer.shrinking.count(bytes);
                self.finish(written, round.callbacks);
                if round.last {
                    return ControlFlow::Break(());
                }
            }
            Err(RecvTimeoutError::Timeout) => self.finish(Ok(()), Vec::new()),
            Ok(Request::Stop) | Err(RecvTimeoutError::Disconnected) => {
                return ControlFlow::Break(());
            }
        }
        ControlFlow::Continue(())
    }
}

/// What is written and synced together.
struct Round {
    records: Vec<Record>,
    callbacks: Vec<Done>,
    /// The writer was told to stop.
    last: bool,
}

impl Round {
    fn gather(records: Vec<Record>, done: Done, waiting: &mpsc::Receiver<Request>) -> Self {
        let mut bytes = bytes_of(&records);
        let mut round = Self {
            records,
            callbacks: vec![done],
            last: false,
        };
        while bytes < ROUND_BYTES_MAX && !round.last {
            match waiting.try_recv() {
                Ok(Request::Write { records, done }) => {
                    bytes += bytes_of(&records);
                    round.records.extend(records);
                    round.callbacks.push(done);
                }
                Ok(Request::Stop) => round.last = true,
                Err(_) => break,
            }
        }
        round
    }
}
