//! The time in which a former leader may not know of its successor.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use simulated_os::time;

use crate::cluster::Cluster;
use crate::world::World;

const SAMPLE: Duration = Duration::from_millis(20);
const DEFAULT_SUSPECT_MS: u64 = 600;
/// The wait for a silent metadata leader, and the delay of a slow network.
const MARGIN_MS: u64 = 1_500;

pub(super) struct Staleness {
    cluster: Rc<Cluster>,
    samples_max: usize,
    /// By broker: the last samples in which it was not paused. A paused broker notices nothing.
    awake: RefCell<Vec<VecDeque<Duration>>>,
}

impl Staleness {
    pub(super) fn new(world: &World) -> Self {
        let suspect = world
            .scenario
            .duration("millrace.peer.suspect.ms", DEFAULT_SUSPECT_MS);
        let notice_ms = suspect.as_millis() as u64 + MARGIN_MS;
        Self {
            cluster: Rc::clone(&world.cluster),
            samples_max: notice_ms as usize / SAMPLE.as_millis() as usize,
            awake: RefCell::new(vec![VecDeque::new(); world.cluster.brokers.len()]),
        }
    }

    /// Never returns.
    pub(super) async fn watch(&self) {
        loop {
            for (broker, awake) in (self.cluster.brokers.iter()).zip(&mut *self.awake.borrow_mut())
            {
                awake.extend((!broker.is_paused()).then(time::now));
                awake.drain(..awake.len().saturating_sub(self.samples_max));
            }
            time::sleep(SAMPLE).await;
        }
    }

    /// The broker has noticed each silence that began before this time.
    pub(super) fn horizon(&self, broker: i32) -> Duration {
        let awake = &self.awake.borrow()[broker as usize];
        awake.front().copied().unwrap_or_default()
    }
}
