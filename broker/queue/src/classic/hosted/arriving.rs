//! The copy of a queue that is being moved to this broker.
//!
//! It is written to the directory that the queue will have. Only the metadata say whether that directory is a queue: a
//! start removes it unless this broker is the queue's home.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use broker_runtime::disk::Disk;
use commitlog::SyncTask;
use machine::metadata::image::{Image, Queue};
use model::BrokerId;

use super::letters::Letters;
use super::state::{self, State};
use super::{Hosted, cancel_consumers, config, store_config};
use crate::classic::Context;
use crate::links::Batch;
use crate::moving::MoveError;
use crate::moving::wire::Piece;
use crate::outbox::Outbox;
use crate::store::{self, copy::Inbound};

pub(in crate::classic) struct Arriving {
    /// With the attempt that brings it.
    queue: Arc<Queue>,
    copy: Inbound,
    /// The bytes of the state so far.
    encoded: Vec<u8>,
    /// Once the copy is complete.
    state: Option<State>,
    /// Brokers that have stopped answering since then.
    gone: BTreeSet<BrokerId>,
    /// Requests of brokers that have learnt of the switch before this one.
    early: Vec<Batch>,
}

impl Arriving {
    pub(in crate::classic) fn new(queue: Arc<Queue>, context: &Context) -> Result<Self, MoveError> {
        let dir = context.dir.join(queue.id.to_string());
        Ok(Self {
            copy: Inbound::new(store_config(dir, context))?,
            queue,
            encoded: Vec::new(),
            state: None,
            gone: BTreeSet::new(),
            early: Vec::new(),
        })
    }

    pub(in crate::classic) fn queue(&self) -> &Queue {
        &self.queue
    }

    pub(in crate::classic) fn is_complete(&self) -> bool {
        self.state.is_some()
    }

    pub(in crate::classic) fn take(
        &mut self,
        piece: Piece,
        image: &Image,
        context: &Context,
    ) -> Result<Option<SyncTask>, MoveError> {
        let syncs = match piece {
            Piece::Begin { bytes } => check_room(bytes, context).map(|()| false)?,
            Piece::Messages { part, syncs } => {
                check_room(part.bytes() as u64, context)?;
                self.copy.append(part)?;
                syncs
            }
            Piece::State { bytes, is_last } => {
                self.encoded.extend_from_slice(&bytes);
                if is_last {
                    self.complete(image, context)?;
                }
                is_last
            }
        };
        Ok(self.copy.begin_sync(syncs)?)
    }

    fn complete(&mut self, image: &Image, context: &Context) -> Result<(), MoveError> {
        let (config, _) = config(&self.queue, image, context);
        let state = state::decode(&std::mem::take(&mut self.encoded), config);
        let state = state.map_err(|_| MoveError::Malformed)?;
        // This broker would never hear that such a consumer has gone.
        let answering = context.links.answering_brokers();
        let consumers = state.machine.consumers().into_iter();
        let mut brokers = consumers.map(|key| BrokerId(key.broker));
        if let Some(broker) = brokers.find(|broker| !answering.contains(broker)) {
            return Err(MoveError::Silent(broker));
        }
        let letters = state.letters.iter().map(|died| died.position);
        let needed = state.machine.positions().chain(letters);
        self.copy.finish(needed, state.marks)?;
        self.copy.inherit(&state.lives)?;
        self.state = Some(state);
        Ok(())
    }

    pub(in crate::classic) fn gone(&mut self, broker: BrokerId) {
        if self.is_complete() {
            self.gone.insert(broker);
        }
    }

    pub(in crate::classic) fn keep(&mut self, batch: Batch) {
        self.early.push(batch);
    }

    /// This broker has become the home of `queue`. Returns the queue as its former home froze it, and the requests
    /// that have waited for it.
    pub(in crate::classic) fn into_hosted(
        self,
        queue: Arc<Queue>,
        image: &Image,
        context: &Context,
        now_ms: i64,
    ) -> (Hosted, Vec<Batch>) {
        let mut hosted = Hosted::new(queue, self.copy.into_store(), image, context, now_ms);
        hosted.restored = true;
        // The former home asks for the switch only after the copy is complete.
        if let Some(state) = self.state {
            hosted.machine = state.machine;
            let window = hosted.window;
            hosted.machine.set_windows(window.deliveries, window.bytes);
            for died in state.letters {
                let new = || Box::new(Letters::new(context.links.budget()));
                let letters = hosted.letters.get_or_insert_with(new);
                letters.add(died);
            }
        }
        for broker in self.gone {
            hosted.gone(broker, now_ms);
        }
        hosted.configure(image, context, now_ms);
        (hosted, self.early)
    }

    /// Removes the files. Returns the requests that have waited in vain.
    pub(in crate::classic) fn discard(self, is_deleted: bool, outbox: &mut Outbox) -> Vec<Batch> {
        // The former home may have seen the switch, and have left the consumers to this broker.
        if let Some(state) = self.state.filter(|_| is_deleted) {
            cancel_consumers(&state.machine, outbox);
        }
        if let Err(error) = self.copy.into_store().delete() {
            tracing::error!(queue = %self.queue.name, %error, "the copy of a queue remains until the next start");
        }
        self.early
    }

    /// The broker stops. A complete copy stays, because the switch may have been committed. False if it is not closed
    /// cleanly.
    pub(in crate::classic) fn close(self) -> bool {
        if self.is_complete() {
            return self.copy.into_store().close().is_ok();
        }
        self.discard(false, &mut Outbox::default());
        true
    }
}

/// A copy must not bring the disk near the limit at which publishers wait everywhere.
pub(in crate::classic) fn check_room(bytes: u64, context: &Context) -> Result<(), MoveError> {
    let disk = Disk::holding(&context.dir);
    let disk = disk.map_err(commitlog::Error::io("measure the disk of", &context.dir));
    let free = disk.map_err(store::Error::from)?.free_bytes;
    let limit = context.links.disk_free_bytes_min().load(Ordering::Relaxed);
    let needed = bytes.saturating_add(limit.saturating_mul(2));
    if free < needed {
        return Err(MoveError::NoRoom { free, needed });
    }
    Ok(())
}
