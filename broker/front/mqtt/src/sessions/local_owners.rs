//! The connections of this broker that own a session, so that another connection can have one closed.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use uuid::Uuid;

#[derive(Clone, Default)]
pub(super) struct LocalOwners(Arc<Mutex<HashMap<u64, Entry>>>);

struct Entry {
    evicted: Arc<Notify>,
    /// Dropped when the connection has ended.
    successors: Vec<oneshot::Sender<()>>,
}

/// A connection's entry. The connection drops it after it has told its coordinator of its end.
pub(crate) struct LocalOwner {
    all: LocalOwners,
    number: u64,
    evicted: Arc<Notify>,
}

impl LocalOwners {
    pub(super) fn enter(&self) -> LocalOwner {
        let (number, evicted) = (Uuid::new_v4().as_u64_pair().1, Arc::<Notify>::default());
        self.0.lock().insert(
            number,
            Entry {
                evicted: evicted.clone(),
                successors: Vec::new(),
            },
        );
        LocalOwner {
            all: self.clone(),
            number,
            evicted,
        }
    }

    /// Has these connections closed as taken over, and waits until they have ended.
    pub(super) async fn evict(&self, numbers: &[u64]) {
        let evict = |number| {
            let mut all = self.0.lock();
            let entry = all.get_mut(number)?;
            let (successor, ended) = oneshot::channel();
            entry.successors.retain(|waiting| !waiting.is_closed());
            entry.successors.push(successor);
            entry.evicted.notify_one();
            Some(ended)
        };
        futures::future::join_all(numbers.iter().filter_map(evict).collect::<Vec<_>>()).await;
    }

    pub(super) fn close_all(&self) {
        for entry in self.0.lock().values() {
            entry.evicted.notify_one();
        }
    }
}

impl LocalOwner {
    pub(super) fn number(&self) -> u64 {
        self.number
    }

    /// Ends when the connection has lost its session. True if it was taken over, false if this broker was fenced.
    pub(crate) async fn evicted(&self) -> bool {
        self.evicted.notified().await;
        self.all
            .0
            .lock()
            .get(&self.number)
            .is_some_and(|entry| !entry.successors.is_empty())
    }
}

impl Drop for LocalOwner {
    fn drop(&mut self) {
        self.all.0.lock().remove(&self.number);
    }
}
