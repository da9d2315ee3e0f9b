//! Appends acknowledged messages to the topics of queues that retain, on the leader of their shard.
//!
//! At least once: a new leader begins with all that the shard still keeps.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use machine::metadata::image::{Queue, QueueKind};
use machine::metadata::topology::retention;
use tokio::sync::mpsc;

use super::Shard;
use super::keeper::Outlook;
use crate::links::Links;
use crate::message::Message;
use crate::session::{self, Event};

/// Bytes of memory of one shard's messages on their way to topics; one message may exceed it. The others wait where
/// a backlog does, in the log of bodies.
const UNDER_WAY_BYTES_MAX: usize = 8 << 20;
/// Messages that the task takes over at once.
const TAKEN_MAX: usize = 1_024;

/// Lives for one leadership, and its task with it.
pub(super) struct Retainer {
    /// Positions, in the order in which they are sent.
    waiting: VecDeque<u64>,
    /// Bytes of memory, by position.
    under_way: BTreeMap<u64, usize>,
    under_way_bytes: usize,
    /// Bounded by [`UNDER_WAY_BYTES_MAX`].
    task: mpsc::UnboundedSender<Acknowledged>,
}

struct Acknowledged {
    queue: Arc<Queue>,
    position: u64,
    message: Message,
}

impl Retainer {
    pub(super) fn add(&mut self, position: u64) {
        self.waiting.push_back(position);
    }

    /// The shard keeps that message no longer.
    pub(super) fn done(&mut self, position: u64) {
        self.under_way_bytes -= self.under_way.remove(&position).unwrap_or(0);
    }

    fn next(&mut self) -> Option<u64> {
        let has_room = self.under_way_bytes < UNDER_WAY_BYTES_MAX;
        self.waiting.pop_front_if(|_| has_room)
    }

    fn send(&mut self, acknowledged: Acknowledged) {
        let bytes = acknowledged.message.memory_bytes();
        self.under_way.insert(acknowledged.position, bytes);
        self.under_way_bytes += bytes;
        // The task ends before this handle only with the broker.
        drop(self.task.send(acknowledged));
    }
}

impl Shard {
    /// Sends what waits as far as there is room, if this member leads.
    pub(super) fn send_acknowledged(&mut self) {
        if !self.leading || self.state.retention.acknowledged.is_empty() {
            return;
        }
        let running = self.retainer.take();
        let mut retainer = running.unwrap_or_else(|| self.start_retainer());
        while let Some(position) = retainer.next() {
            let id = self.state.retention.acknowledged.get(&position);
            let hosted = id.and_then(|id| self.state.queues.get(id));
            if let Some(queue) = hosted.map(|hosted| hosted.queue.clone())
                && let Some(message) = self.body(position)
            {
                retainer.send(Acknowledged {
                    queue,
                    position,
                    message: message.unpack(),
                });
            }
        }
        self.retainer = Some(retainer);
    }

    fn start_retainer(&self) -> Retainer {
        let (task, inputs) = mpsc::unbounded_channel();
        let (links, outlook) = (self.links.clone(), self.outlook.clone());
        self.links.spawn(append(links, outlook, inputs));
        Retainer {
            waiting: self.state.retention.acknowledged.keys().copied().collect(),
            under_way: BTreeMap::new(),
            under_way_bytes: 0,
            task,
        }
    }
}

/// Publishes to the topics as to streams, and tells the keeper what they have. A stream waits for a leader and for
/// replicas, and refuses only what it will never take.
async fn append(
    links: Arc<Links>,
    outlook: Arc<Outlook>,
    mut inputs: mpsc::UnboundedReceiver<Acknowledged>,
) {
    let Some(mut images) = links.images() else {
        return;
    };
    // A shard may lead while its broker still starts.
    links.streams_started().await;
    let (mut session, mut events) = session::open(links);
    let channel = session.open_channel();
    let mut taken = Vec::new();
    loop {
        tokio::select! {
            count = inputs.recv_many(&mut taken, TAKEN_MAX) => if count == 0 { return },
            heard = events.recv() => outlook.settled(answered(heard)),
        }
        for Acknowledged {
            queue,
            position,
            message,
        } in taken.drain(..)
        {
            // A topic that this broker has not heard of yet would count as deleted.
            let known = images.wait_for(|image| image.has_declared(queue.id));
            if known.await.is_err() {
                return;
            }
            session.publish(channel, Some(position), &[stream_of(&queue)], message);
        }
        session.flush();
    }
}

/// Positions of the messages that need not be kept any more.
fn answered(events: Vec<Event>) -> Vec<u64> {
    let mut positions = Vec::new();
    for event in events {
        if let Event::Confirmed { confirms, .. } = event {
            let refused = confirms.iter().filter(|confirm| !confirm.ack).count();
            if refused > 0 {
                tracing::warn!(
                    refused,
                    "acknowledged messages are not retained: their topic refuses them"
                );
            }
            positions.extend(confirms.iter().map(|confirm| confirm.seq));
        }
    }
    positions
}

/// The topic of a queue, as something to publish to.
fn stream_of(queue: &Queue) -> Arc<Queue> {
    Arc::new(Queue {
        vhost: queue.vhost.clone(),
        name: queue.name.clone(),
        kind: QueueKind::Stream {
            topic: retention::topic_id(queue.id),
            owned: true,
        },
        arguments: Arc::default(),
        overrides: None,
        ..*queue
    })
}
