//! Starts and stops the tasks of this broker's share of the transfers.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use broker_metadata::Freshness;
use broker_runtime::clock::wall_ms;
use machine::metadata::image::Image;
use model::BrokerId;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::catalog::{Catalog, Wanted};
use crate::task::Task;
use crate::transfer::Progress;
use crate::{Key, Shovels, placement};

/// How often a broker with transfers checks that it is not cut off. The others would run them too.
const LEASE_POLL_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) struct Running {
    wanted: Arc<Wanted>,
    pub(crate) progress: watch::Receiver<Progress>,
    stop: CancellationToken,
    is_removed: Arc<AtomicBool>,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

impl Shovels {
    pub(crate) async fn supervise(self) {
        let (mut images, stop) = (self.0.metadata.watch(), &self.0.stop);
        let (mut catalog, mut runners) = (Catalog::default(), Vec::new());
        loop {
            let image = Arc::clone(&images.borrow_and_update());
            let mut touched = catalog.follow(Arc::clone(&image));
            let has_transfers = !catalog.transfers.is_empty();
            if has_transfers {
                let before = std::mem::replace(&mut runners, self.runners(&image));
                if before != runners {
                    touched.extend(catalog.transfers.keys().cloned());
                }
            }
            for key in touched {
                self.reconcile(&key, catalog.transfers.get(&key), &runners);
            }
            tokio::select! {
                Ok(()) = images.changed() => {}
                () = sleep(LEASE_POLL_INTERVAL), if has_transfers => {}
                () = stop.cancelled() => break,
            }
        }
        self.0.running.lock().clear();
        self.0.tasks.close();
        self.0.tasks.wait().await;
    }

    fn runners(&self, image: &Image) -> Vec<BrokerId> {
        match self.0.metadata.freshness(Instant::now()) {
            Freshness::CutOff => Vec::new(),
            Freshness::Current | Freshness::Behind => placement::runners(image),
        }
    }

    fn reconcile(&self, key: &Key, wanted: Option<&Wanted>, runners: &[BrokerId]) {
        let mut running = self.0.running.lock();
        let Some(wanted) = wanted else {
            if let Some(ended) = running.remove(key) {
                ended.is_removed.store(true, Ordering::Release);
            }
            return;
        };
        if placement::runner_of(&key.to_string(), runners) != Some(self.0.metadata.this_broker()) {
            running.remove(key);
        } else if running.get(key).is_none_or(|of| *of.wanted != *wanted) {
            running.insert(key.clone(), self.spawn(key, Arc::new(wanted.clone())));
        }
    }

    /// False if this broker does not have the transfer.
    pub(crate) fn restart_here(&self, key: &Key) -> bool {
        let mut running = self.0.running.lock();
        let Some(old) = running.get_mut(key) else {
            return false;
        };
        *old = self.spawn(key, Arc::clone(&old.wanted));
        true
    }

    fn spawn(&self, key: &Key, wanted: Arc<Wanted>) -> Running {
        let (sender, progress) = watch::channel(Progress {
            since_ms: wall_ms(),
            ..Progress::default()
        });
        let running = Running {
            wanted,
            progress,
            stop: self.0.stop.child_token(),
            is_removed: Arc::default(),
        };
        let task = Task {
            shovels: self.clone(),
            key: key.clone(),
            wanted: Arc::clone(&running.wanted),
            progress: sender,
            stop: running.stop.clone(),
            is_removed: Arc::clone(&running.is_removed),
        };
        // A handover waits for the transfer, which acknowledges at its source.
        let (visit, run) = (self.0.metadata.door().enter(), Box::pin(task.run()));
        self.0.tasks.spawn(async move {
            run.await;
            drop(visit);
        });
        running
    }
}
