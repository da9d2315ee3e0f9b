//! Tells pumps whether a consumer of this cluster waits at their queue.
//!
//! Only a queue's host knows that. One task of each broker asks all brokers about all its gates at once, and it runs only
//! while there are gates.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use broker_peer::Mesh;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::question::{Question, QueueName};

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(100);
const ASK_TIMEOUT: Duration = Duration::from_secs(1);
const QUEUES_PER_QUESTION_MAX: usize = 1000;

/// Cheap to clone.
#[derive(Clone)]
pub struct Demand {
    mesh: Mesh,
    gates: Arc<Mutex<Gates>>,
}

#[derive(Default)]
struct Gates {
    by_queue: BTreeMap<QueueName, watch::Sender<bool>>,
    is_polled: bool,
}

impl Demand {
    pub(crate) fn new(mesh: Mesh) -> Self {
        let gates = Arc::default();
        Self { mesh, gates }
    }

    /// True while the classic or quorum queue has a consumer with room for a message, and with a priority of 0 or more.
    pub fn gate(&self, vhost: Arc<str>, queue: Arc<str>) -> watch::Receiver<bool> {
        let mut gates = self.gates.lock();
        let gate = gates
            .by_queue
            .entry((vhost, queue))
            .or_default()
            .subscribe();
        if !std::mem::replace(&mut gates.is_polled, true) {
            tokio::spawn(self.clone().poll());
        }
        gate
    }

    async fn poll(self) {
        while let Some(queues) = self.watched() {
            for queues in queues.chunks(QUEUES_PER_QUESTION_MAX) {
                let question = Question::Awaited(queues.to_vec());
                let answers = self.mesh.ask_all::<_, Vec<usize>>(&question, ASK_TIMEOUT);
                let awaited = answers.await.into_iter().flat_map(|(_, indexes)| indexes);
                self.set(queues, &awaited.collect());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// `None` ends the polling.
    fn watched(&self) -> Option<Vec<QueueName>> {
        let mut gates = self.gates.lock();
        gates.by_queue.retain(|_, gate| !gate.is_closed());
        gates.is_polled = !gates.by_queue.is_empty();
        (gates.is_polled).then(|| gates.by_queue.keys().cloned().collect())
    }

    fn set(&self, queues: &[QueueName], awaited: &BTreeSet<usize>) {
        let gates = self.gates.lock();
        for (index, queue) in queues.iter().enumerate() {
            let is_open = awaited.contains(&index);
            if let Some(gate) = gates.by_queue.get(queue) {
                gate.send_if_modified(|was_open| std::mem::replace(was_open, is_open) != is_open);
            }
        }
    }
}
