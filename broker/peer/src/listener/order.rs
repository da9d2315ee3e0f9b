//! Decides which of a peer's connections is the current one.
//!
//! Frames of a connection that the peer has abandoned can arrive after frames of its next connection. So a newer connection
//! replaces the older ones.
//!
//! A greeting does not show that a connection is newer. A paused broker finds several in its accept queue, and reads their
//! greetings in any order. The peer has abandoned all but one. If the broker closed that one, the peer would conclude that the
//! broker's process has ended. A frame does show it: the peer sends frames only after it has read the answer to its greeting,
//! and it greets on one connection at a time.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};

use model::BrokerId;
use parking_lot::Mutex;
use tokio::sync::watch;

#[derive(Default)]
pub(crate) struct ConnectionOrder {
    last_number: AtomicU64,
    /// For each peer, the highest number of a connection that has carried a frame.
    current: Mutex<HashMap<BrokerId, watch::Sender<u64>>>,
}

/// The position of one connection among those of its peer.
pub(super) struct Position {
    number: u64,
    current: watch::Sender<u64>,
}

impl ConnectionOrder {
    /// Must be called before the greeting is answered. After the answer, the peer may already have opened its next connection.
    pub(super) fn add(&self, peer: BrokerId) -> Position {
        Position {
            number: self.last_number.fetch_add(1, Ordering::Relaxed) + 1,
            current: self.current.lock().entry(peer).or_default().clone(),
        }
    }
}

impl Position {
    /// Whether a frame of this connection counts. The first frame replaces the older connections.
    pub(super) fn admit_frame(&self) -> bool {
        if *self.current.borrow() < self.number {
            let raise = |current: &mut u64| *current = self.number.max(*current);
            self.current.send_modify(raise);
        }
        *self.current.borrow() == self.number
    }

    /// Completes when a newer connection has carried a frame.
    pub(super) async fn replaced(&self) {
        let mut current = self.current.subscribe();
        // `self` holds a sender, so the wait cannot fail.
        drop(current.wait_for(|current| *current > self.number).await);
    }
}
