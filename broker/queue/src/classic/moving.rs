//! The steps of a move that a driver carries out, on the queue's home and on its target.
//!
//! A step runs at the end of a turn, when all that the queue has said is on its way. It runs only while the driver's
//! image shows its attempt.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use commitlog::SyncTask;
use machine::metadata::image::Queue;
use model::BrokerId;
use tokio::sync::oneshot;

use super::hosted::Hosted;
use super::hosted::arriving::{Arriving, check_room};
pub(crate) use super::hosted::leaving::{Frozen, Progress};
use super::{Driver, Input};
use crate::host;
use crate::links::Links;
use crate::moving::wire::Piece;
use crate::moving::{self, MoveError};
use crate::store::copy::Part;

pub(crate) struct Step(pub(super) Box<dyn FnOnce(&mut Driver) + Send>);

/// Asks the driver of a queue on this broker, for one attempt.
pub(crate) struct OnDriver<'a> {
    links: &'a Links,
    queue: &'a Arc<Queue>,
}

impl<'a> OnDriver<'a> {
    pub(crate) fn new(links: &'a Links, queue: &'a Arc<Queue>) -> Self {
        Self { links, queue }
    }

    /// See [`Hosted::begin_leaving`].
    pub(crate) async fn begin_leaving(&self) -> Result<u64, MoveError> {
        self.at_home(Hosted::begin_leaving).await
    }

    /// See [`Hosted::read_part`].
    pub(crate) async fn read(&self, bytes: usize) -> Result<(Part, Progress), MoveError> {
        self.at_home(move |queue| queue.read_part(bytes)).await
    }

    /// See [`Hosted::freeze`].
    pub(crate) async fn freeze(&self) -> Result<BTreeSet<BrokerId>, MoveError> {
        self.at_home(Hosted::freeze).await
    }

    /// See [`Hosted::state`].
    pub(crate) async fn state(&self) -> Result<Bytes, MoveError> {
        self.at_home(|queue| Ok(queue.state())).await
    }

    /// See [`Hosted::pause`].
    pub(crate) async fn pause(&self) -> Result<(), MoveError> {
        self.at_home(|queue| {
            queue.pause();
            Ok(())
        })
        .await
    }

    pub(crate) async fn is_draining(&self) -> Result<bool, MoveError> {
        self.at_home(|queue| Ok(queue.is_draining())).await
    }

    /// Has no effect on a frozen queue.
    pub(crate) async fn end_pause(&self) -> Result<(), MoveError> {
        self.step(|driver, queue| {
            let hosted = driver.queues.get_mut(&queue.id).ok_or(MoveError::Ended)?;
            hosted.end_pause(&driver.context, &mut driver.outbox);
            driver.touched.insert(queue.id);
            Ok(())
        })
        .await
    }

    /// Whether this broker's disk has room for a copy of so many bytes.
    pub(crate) async fn check_room(&self, bytes: u64) -> Result<(), MoveError> {
        self.step(move |driver, _| check_room(bytes, &driver.context))
            .await
    }

    pub(crate) async fn frozen(&self) -> Result<Frozen, MoveError> {
        self.at_home(|queue| Ok(queue.frozen())).await
    }

    /// See [`Hosted::check_undisturbed`].
    pub(crate) async fn check_undisturbed(&self) -> Result<(), MoveError> {
        self.at_home(|queue| queue.check_undisturbed()).await
    }

    /// On the target. The piece counts as taken once the sync has run, if there is one.
    pub(crate) async fn receive(&self, piece: Piece) -> Result<Option<SyncTask>, MoveError> {
        self.step(move |driver, queue| driver.receive(queue, piece))
            .await
    }

    async fn at_home<T: Send + 'static>(
        &self,
        step: impl FnOnce(&mut Hosted) -> Result<T, MoveError> + Send + 'static,
    ) -> Result<T, MoveError> {
        self.step(move |driver, queue| {
            let hosted = driver.queues.get_mut(&queue.id).ok_or(MoveError::Ended)?;
            driver.touched.insert(queue.id);
            step(hosted)
        })
        .await
    }

    async fn step<T: Send + 'static>(
        &self,
        step: impl FnOnce(&mut Driver, &Arc<Queue>) -> Result<T, MoveError> + Send + 'static,
    ) -> Result<T, MoveError> {
        let (answer, answered) = oneshot::channel();
        let queue = self.queue.clone();
        let step = Step(Box::new(move |driver| {
            let outcome = if moving::is_under_way(&driver.image, &queue) {
                step(driver, &queue)
            } else {
                Err(MoveError::Ended)
            };
            // The caller may have stopped waiting.
            drop(answer.send(outcome));
        }));
        let index = self.links.driver_of(self.queue.id);
        let driver = self.links.drivers().get(index);
        let driver = driver.filter(|_| self.links.tell_image(index));
        // Without a driver the sender is dropped.
        drop(driver.map(move |driver| driver.send(Input::Move(step))));
        answered.await.unwrap_or(Err(MoveError::Stopping))
    }
}

impl Driver {
    pub(super) fn run_steps(&mut self, steps: Vec<Step>) {
        for Step(step) in steps {
            step(self);
        }
    }

    /// A copy that fails is removed at once, since it may have filled the disk.
    fn receive(&mut self, queue: &Arc<Queue>, piece: Piece) -> Result<Option<SyncTask>, MoveError> {
        if queue.moving_to != Some(self.context.links.broker()) {
            return Err(MoveError::Ended);
        }
        let mut arriving = match (self.arriving.remove(&queue.id), &piece) {
            (Some(arriving), _) => arriving,
            (None, Piece::Begin { .. }) => Arriving::new(queue.clone(), &self.context)?,
            (None, _) => return Err(MoveError::Ended),
        };
        let taken = arriving.take(piece, &self.image, &self.context);
        if taken.is_ok() {
            self.arriving.insert(queue.id, arriving);
        } else {
            self.discard(arriving);
        }
        taken
    }

    /// Removes the copies whose attempts have ended without a switch.
    pub(super) fn discard_ended(&mut self) {
        let image = self.image.clone();
        let has_ended = |_: &_, of: &mut Arriving| !moving::is_under_way(&image, of.queue());
        for (_, arriving) in Vec::from_iter(self.arriving.extract_if(.., has_ended)) {
            self.discard(arriving);
        }
    }

    fn discard(&mut self, arriving: Arriving) {
        let is_deleted = moving::current(&self.image, arriving.queue()).is_none();
        for batch in arriving.discard(is_deleted, &mut self.outbox) {
            self.take(batch, host::now_ms());
        }
    }
}
