//! How far the brokers may be wrong about the time, by the manual's table of clocks that step.

use std::cell::Cell;
use std::rc::{Rc, Weak};
use std::time::Duration;

use futures::future::join_all;
use simulated_os::time;

use crate::cluster::{Broker, Cluster};

const SAMPLE: Duration = Duration::from_millis(5);
const FOLLOWED_AT_ONCE_MS: i64 = 500;
const IGNORED_FOR: Duration = Duration::from_secs(15);
/// A broker takes its clock as correct at some moment of its start.
const START: Duration = Duration::from_secs(3);

/// The largest errors that any broker may have followed so far.
#[derive(Default)]
pub(super) struct Clocks {
    pub(super) ahead_ms: Cell<i64>,
    pub(super) behind_ms: Cell<i64>,
}

impl Clocks {
    /// Never returns.
    pub(super) async fn watch(&self, cluster: &Cluster) {
        join_all(cluster.brokers.iter().map(|broker| self.watch_one(broker))).await;
    }

    /// The largest difference so far between two clocks that brokers have followed.
    pub(super) fn spread(&self) -> Duration {
        Duration::from_millis((self.ahead_ms.get() + self.behind_ms.get()).unsigned_abs())
    }

    async fn watch_one(&self, broker: &Broker) {
        let (mut known, mut started, mut right) = (Weak::new(), time::now(), time::now());
        loop {
            let (now, error_ms) = (time::now(), broker.host.clock_error_ms.get());
            if let Some(process) = broker.process().as_ref().map(Rc::downgrade)
                && !process.ptr_eq(&known)
            {
                (known, started) = (process, now);
            }
            if error_ms == 0 {
                right = now;
            } else if error_ms.abs() < FOLLOWED_AT_ONCE_MS
                || now - right + SAMPLE >= IGNORED_FOR
                || now - started < START
            {
                self.ahead_ms.update(|ahead| ahead.max(error_ms));
                self.behind_ms.update(|behind| behind.max(-error_ms));
            }
            time::sleep(SAMPLE).await;
        }
    }
}
