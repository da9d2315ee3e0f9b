//! How many letters a replay may take so far. A job stores each grant first, so its limit also holds across a crash.

use tokio::sync::{Notify, watch};

#[derive(Default)]
pub struct Allowance {
    granted: watch::Sender<u64>,
    used_up: Notify,
}

impl Allowance {
    /// Waits until the replay needs more than it was granted. Cancel-safe.
    pub async fn used_up(&self) {
        self.used_up.notified().await;
    }

    pub fn grant(&self, more: u64) {
        self.granted.send_modify(|granted| *granted += more);
    }

    /// Waits until `count` letters are granted in all.
    pub(super) async fn reach(&self, count: u64) {
        let mut granted = self.granted.subscribe();
        if *granted.borrow() < count {
            self.used_up.notify_one();
            // The sender lives in `self`.
            drop(granted.wait_for(|granted| *granted >= count).await);
        }
    }
}
