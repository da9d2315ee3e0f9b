//! Gives publishes in doubt ([`Open`]) their outcome. Beside their link, which may wait for a call meanwhile.

use std::sync::Arc;
use std::time::Duration;

use broker_runtime::clock::{now, sleep};
use model::BrokerId;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::Instant;

use super::gathered::Gathered;
use super::open::Open;
use super::respond;
use crate::links::Links;

/// What a publish waits beyond the grace of its queues: for their home to be fenced, perhaps by a leader of the
/// metadata that has to be elected first, and for their deletion.
const DELETION_TIMEOUT: Duration = Duration::from_secs(10);
/// Between two looks at all that is in doubt. Not at every image: each deleted queue makes one.
const LOOK_AGAIN: Duration = Duration::from_millis(100);

pub(super) struct Doubts {
    open: Mutex<Open>,
    raised: Notify,
}

impl Doubts {
    pub(super) fn new(links: &Links, home: BrokerId) -> Self {
        Self {
            open: Mutex::new(Open::new(links.broker(), home)),
            raised: Notify::new(),
        }
    }

    pub(super) fn open(&self) -> MutexGuard<'_, Open> {
        self.open.lock()
    }

    /// See [`Open::doubt`].
    pub(super) fn raise(&self, links: &Links) {
        let mut refused = self.open().doubt(&links.image(), due(links));
        respond(links, &mut refused);
        self.raised.notify_one();
    }

    /// See [`Open::hold`].
    pub(super) fn hold(&self, links: &Links, frame: &mut Gathered) {
        self.open().hold(frame, &links.image(), due(links));
        self.raised.notify_one();
    }

    /// Runs as long as the broker.
    pub(super) async fn settle(self: Arc<Self>, links: Arc<Links>) {
        loop {
            self.raised.notified().await;
            while self.open().doubts_some() {
                let mut settled = self.open().settle(&links.image(), now());
                respond(&links, &mut settled);
                sleep(LOOK_AGAIN).await;
            }
        }
    }
}

fn due(links: &Links) -> Instant {
    now() + links.config().stranded_grace + DELETION_TIMEOUT
}
