//! The inputs and outputs of a machine's step: the time, the image, records, replies and follow-up work.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use machine::metadata::image::Image;
use model::Epoch;
use model::batch::Builder;
use model::batch::txn::{Marker, Producer};
use tokio::sync::watch;

use super::shard::{Answer, Release};
use super::{Machine, Ticket};
use crate::Unavailable;

/// Work that runs beside the machine, and the command with which it reports back.
type FollowUp<M> = BoxFuture<'static, Option<(Arc<str>, <M as Machine>::Command)>>;

/// A reply or an action that waits for the commit of the records before it.
pub(super) enum Held<M: Machine> {
    Reply(Answer<M>, M::Reply),
    Release(Release),
    FollowUp(FollowUp<M>),
}

/// The records of the next append. Records of one producer's transaction need a batch of their own.
#[derive(Default)]
pub(super) struct Batches {
    sealed: Vec<Bytes>,
    sealed_bytes: usize,
    open: Option<(Option<Producer>, Builder)>,
}

/// Collects the outputs of a machine. They take effect in the order of the calls.
pub struct Step<M: Machine> {
    pub(super) now_ms: i64,
    epoch: Epoch,
    images: watch::Receiver<Arc<Image>>,
    last_ticket: u64,
    pub(super) waiting: HashMap<Ticket, Answer<M>>,
    pub(super) batches: Batches,
    /// Waits for `batches`, or for the append in flight if there are none.
    pub(super) held: Vec<Held<M>>,
    pub(super) is_appending: bool,
    pub(super) follow_ups: FuturesUnordered<FollowUp<M>>,
}

impl<M: Machine> Step<M> {
    pub(super) fn new(now_ms: i64, epoch: Epoch, images: watch::Receiver<Arc<Image>>) -> Self {
        Self {
            now_ms,
            epoch,
            images,
            last_ticket: 0,
            waiting: HashMap::new(),
            batches: Batches::default(),
            held: Vec::new(),
            is_appending: false,
            follow_ups: FuturesUnordered::new(),
        }
    }

    /// Milliseconds since 1970. The time never goes back while the machine lives.
    pub fn now_ms(&self) -> i64 {
        self.now_ms
    }

    /// The leader epoch of the machine's partition. Kafka calls it the coordinator epoch.
    pub fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// The current metadata. It is at least as new as this leadership.
    pub fn image(&self) -> Arc<Image> {
        Arc::clone(&self.images.borrow())
    }

    /// A new ticket, for a command that the machine gives to itself. A reply to it is dropped.
    pub fn ticket(&mut self) -> Ticket {
        self.last_ticket += 1;
        Ticket(self.last_ticket)
    }

    /// Writes a record; without a value it is a tombstone. Consecutive records of one step share a batch.
    pub fn write(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.batches.open(None).push(self.now_ms, Some(key), value);
    }

    /// Writes a record as part of the producer's open transaction.
    pub fn write_in_transaction(&mut self, producer: Producer, key: &[u8], value: Option<&[u8]>) {
        let batch = self.batches.open(Some(producer));
        batch.push(self.now_ms, Some(key), value);
    }

    pub fn write_marker(&mut self, marker: Marker) {
        self.batches.seal();
        self.batches.add(marker.batch(self.now_ms));
    }

    /// Replies once every record that was written before this call is committed.
    pub fn reply(&mut self, ticket: Ticket, reply: M::Reply) {
        if let Some(answer) = self.waiting.remove(&ticket) {
            self.hold(Held::Reply(answer, reply));
        }
    }

    /// Tells the client at once to ask again.
    pub fn refuse(&mut self, ticket: Ticket, why: Unavailable) {
        if let Some(answer) = self.waiting.remove(&ticket) {
            // The client may have gone away.
            let _gone = answer.send(Err(why));
        }
    }

    /// Starts `work` once every record that was written before this call is committed. If it yields a command, the machine
    /// runs that for `key`. The work is dropped with the machine, so [`Machine::lead`] must start it again.
    pub fn after_commit(
        &mut self,
        key: Arc<str>,
        work: impl Future<Output = Option<M::Command>> + Send + 'static,
    ) {
        let work = work.map(|command| Some((key, command?)));
        self.hold(Held::FollowUp(work.boxed()));
    }

    pub(super) fn hold(&mut self, held: Held<M>) {
        if self.is_appending || !self.batches.is_empty() {
            self.held.push(held);
        } else {
            self.release(held);
        }
    }

    pub(super) fn release(&mut self, held: Held<M>) {
        match held {
            Held::Reply(answer, reply) => {
                // The client may have gone away.
                let _gone = answer.send(Ok(reply));
            }
            Held::Release(release) => release(),
            Held::FollowUp(work) => self.follow_ups.push(work),
        }
    }
}

impl<M: Machine> Held<M> {
    /// A query is dropped, which its caller takes for a moved coordinator.
    pub(super) fn fail(self, why: &Unavailable) {
        if let Self::Reply(answer, _) = self {
            let _gone = answer.send(Err(why.clone()));
        }
    }
}

impl Batches {
    pub(super) fn is_empty(&self) -> bool {
        self.sealed.is_empty() && self.open.is_none()
    }

    pub(super) fn size_bytes(&self) -> usize {
        let open = self.open.as_ref();
        self.sealed_bytes + open.map_or(0, |(_, batch)| batch.size_bytes())
    }

    pub(super) fn take(&mut self) -> Vec<Bytes> {
        self.seal();
        std::mem::take(self).sealed
    }

    fn open(&mut self, producer: Option<Producer>) -> &mut Builder {
        if self.open.as_ref().is_some_and(|(of, _)| *of != producer) {
            self.seal();
        }
        let new = || match producer {
            Some(Producer { id, epoch }) => {
                Builder::default().producer(id, epoch, -1).transactional()
            }
            None => Builder::default(),
        };
        &mut self.open.get_or_insert_with(|| (producer, new())).1
    }

    fn seal(&mut self) {
        if let Some(batch) = self.open.take().and_then(|(_, batch)| batch.build()) {
            self.add(batch);
        }
    }

    fn add(&mut self, batch: Bytes) {
        self.sealed_bytes += batch.len();
        self.sealed.push(batch);
    }
}
