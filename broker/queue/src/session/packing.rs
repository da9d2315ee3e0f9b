//! Publishes that follow each other to the same queues become one pack, and one request to each.

use std::sync::Arc;

use machine::metadata::image::{Queue, QueueKind};
use machine::policy::RESTORED_FROM;

use super::Session;
use crate::ledger::stamping;
use crate::links::Host;
use crate::pack::Packer;
use crate::protocol::{Op, Refusal, Response};
use crate::shared_store::Copies;

/// Publishes that are not among the gathered requests yet.
#[derive(Default)]
pub(super) struct Packing {
    packer: Packer,
    queues: Vec<Arc<Queue>>,
    first: u64,
}

impl Packing {
    #[inline]
    fn goes_on_with(&self, publish: u64, queues: &[Arc<Queue>], bytes: usize) -> bool {
        let mut pairs = self.queues.iter().zip(queues);
        publish == self.first + self.packer.len() as u64
            && self.packer.has_room(bytes)
            && self.queues.len() == queues.len()
            && pairs.all(|(known, queue)| Arc::ptr_eq(known, queue))
    }
}

impl Session {
    /// Where a publish of about so many bytes is to be pushed.
    #[inline]
    pub(super) fn packer(
        &mut self,
        publish: u64,
        queues: &[Arc<Queue>],
        bytes: usize,
    ) -> &mut Packer {
        if !self.packing.goes_on_with(publish, queues, bytes) {
            self.seal();
            self.packing.first = publish;
            self.packing.queues.clear();
            self.packing.queues.extend_from_slice(queues);
        }
        &mut self.packing.packer
    }

    /// Gathers what was published so far: before any other request, which must not overtake it.
    pub(super) fn seal(&mut self) {
        let Some(messages) = self.packing.packer.seal() else {
            return;
        };
        let (first, queues) = (self.packing.first, std::mem::take(&mut self.packing.queues));
        let closed = queues.iter().filter(|queue| self.is_closed(queue));
        let closed: Vec<u64> = closed.map(|queue| queue.id).collect();
        let is_here = |queue: &&Arc<Queue>| {
            queue.durable
                && !closed.contains(&queue.id)
                && matches!(self.links.host(queue), Host::Driver(_))
        };
        let copies = Copies::among(queues.iter().filter(is_here).map(|queue| queue.id));
        if !queues.is_empty() {
            self.shared.mailbox.expect_answer(first);
        }
        if self.explains_refusals {
            let end = messages.numbers(first).end;
            self.shared.publishes.lock().routed(end, &queues);
        }
        for queue in &queues {
            if closed.contains(&queue.id) {
                self.open_publishes();
                let publishes = messages.numbers(first).collect();
                let by = Some((queue.id, Refusal::Unavailable));
                self.shared
                    .mailbox
                    .put([Response::Refused { publishes, by }]);
                continue;
            }
            let messages = stamping::for_queue(&self.links, queue, &messages);
            self.gather(
                queue,
                Op::Publish {
                    first,
                    messages,
                    copies: copies.clone(),
                },
            );
        }
        self.packing.queues = queues;
    }

    /// Whether a restore may still delete the queue, or has deleted it since the publish was routed.
    fn is_closed(&self, queue: &Queue) -> bool {
        if !queue.arguments.contains_key(RESTORED_FROM)
            || self.is_restoring
            || matches!(queue.kind, QueueKind::Stream { .. })
        {
            return false;
        }
        let image = self.links.image();
        let vhost = image.vhosts.get(&queue.vhost);
        let present = vhost.and_then(|vhost| vhost.queues.get(&queue.name));
        image.restore.is_filling(queue.id) || present.is_none_or(|of| of.id != queue.id)
    }
}
