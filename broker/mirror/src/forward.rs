//! A producer's batches for a mirror: refused, or checked and forwarded to the source.
//!
//! ```text
//! Kafka front -> verdict -> router (one for each link) -> pipe (a few for each broker of the source) -> source
//!                   `-> refusal                              the batch returns with the link's next fetch
//! ```

mod answer;
mod expected;
mod gaps;
mod job;
mod pipe;
mod router;
mod verdict;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use broker_metadata::{Freshness, Handle};
use broker_partition::{MirrorAnswer, MirrorWrite, MirrorWrites};
use broker_runtime::clock::steady_ms;
use futures::future::{BoxFuture, ready};
use machine::metadata::image::Image;
use model::TopicPartition;
use model::batch::Header;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use self::gaps::{Gaps, Position};
use self::job::{Job, Load};
use self::verdict::{Target, Verdict};
use crate::sources::Sources;

/// The longest time for which a retriable refusal is held back while the mirror stays in its phase. Some clients
/// retry only three times, 100 ms apart, and a promotion takes more than 5 s.
const HOLD_MAX: Duration = Duration::from_secs(3);
/// The bounds of the time that a batch may take. A producer's timeout is meant for replication alone.
const PATIENCE_MIN: Duration = Duration::from_secs(5);
const PATIENCE_MAX: Duration = Duration::from_secs(60);

/// Answers the producers of all mirrors on this broker. It is cheap to clone, and runs no task while it forwards nothing.
#[derive(Clone)]
pub struct Forwarder(Arc<Inner>);

struct Inner {
    metadata: Handle,
    sources: Sources,
    state: Mutex<State>,
    /// The time of [`steady_ms`] at which the last gap expires. From then on a promoted topic's batches take no lock.
    gaps_until_ms: AtomicI64,
}

#[derive(Default)]
struct State {
    load: Load,
    gaps: Gaps,
    /// By link. [`Load`] bounds the queues.
    routers: HashMap<Arc<str>, mpsc::UnboundedSender<Job>>,
}

impl Forwarder {
    pub fn new(metadata: Handle, sources: Sources) -> Self {
        Self(Arc::new(Inner {
            metadata,
            sources,
            state: Mutex::default(),
            gaps_until_ms: AtomicI64::new(i64::MIN),
        }))
    }

    /// The partition's batches that wait for the source. If the caller has read a phase that forwards nothing
    /// before this call, the number can only fall.
    pub fn in_flight(&self, partition: TopicPartition) -> usize {
        self.0.state.lock().load.of(partition)
    }

    /// Notes a batch that will come again, so that its producer's later ones do not overtake it.
    fn note_gap(&self, position: Option<Position>) {
        if let Some(position) = position {
            let until_ms = self.0.state.lock().gaps.note(position, steady_ms());
            self.0.gaps_until_ms.fetch_max(until_ms, Ordering::Relaxed);
        }
    }

    /// False if an earlier batch of the producer must come again first.
    fn is_next(&self, position: Option<Position>) -> bool {
        let now_ms = steady_ms();
        now_ms > self.0.gaps_until_ms.load(Ordering::Relaxed)
            || position.is_none_or(|position| self.0.state.lock().gaps.admit(position, now_ms))
    }

    /// Reads the phase and counts the batch under one lock, which [`Self::in_flight`] relies on.
    fn take(
        &self,
        write: &MirrorWrite,
        header: &Header,
        deadline: Instant,
    ) -> Result<oneshot::Receiver<MirrorAnswer>, Verdict> {
        let mut state = self.0.state.lock();
        let (image, this) = (self.0.metadata.image(), self.0.metadata.this_broker());
        let target: Target = verdict::judge(&image, this, write.partition, header)?;
        if !state.load.add(write.partition, write.batch.len()) {
            return Err(Verdict::Again(answer::again(
                "too many batches wait for the link's source",
            )));
        }
        let link = target.mirror.link.clone();
        let (job, answered) = Job::new(self.clone(), target, write, header, deadline);
        let router = state.routers.entry(link.clone());
        let router = router.or_insert_with(|| router::start(self.clone(), link.clone()));
        let unsent = router.send(job).err();
        if unsent.is_some() {
            state.routers.remove(&link);
        }
        // A job takes the lock when it is dropped.
        drop(state);
        drop(unsent);
        Ok(answered)
    }

    /// The source's answer, if it still holds when it arrives.
    async fn outcome(
        self,
        partition: TopicPartition,
        answered: oneshot::Receiver<MirrorAnswer>,
        deadline: Instant,
    ) -> MirrorAnswer {
        let (metadata, this) = (&self.0.metadata, self.0.metadata.this_broker());
        let mut images = metadata.watch();
        let is_over = |image: &Arc<Image>| !verdict::is_copied_here(image, this, partition);
        let over = async { drop(images.wait_for(is_over).await) };
        let answer = tokio::select! {
            biased;
            answer = timeout_at(deadline, answered) => answer.ok().and_then(Result::ok),
            () = over => None,
        };
        match answer {
            Some(answer) if answer::is_retriable(&answer) => answer,
            // A broker that is cut off would not know of a promotion. After one, the source's records are not copied,
            // and the source refuses the sequences that follow the batches which were written here.
            Some(answer)
                if metadata.await_freshness(Instant::now()).await
                    && !is_over(&metadata.image()) =>
            {
                answer
            }
            _ => answer::unknown("the link's source has not confirmed the batch in time"),
        }
    }

    async fn hold(self, partition: TopicPartition, phase_epoch: u32, patience: Duration) {
        let mut images = self.0.metadata.watch();
        let has_moved = |image: &Arc<Image>| {
            let mirror = image.links.mirrors.get(&partition.topic);
            mirror.is_none_or(|mirror| mirror.phase_epoch != phase_epoch)
        };
        drop(timeout(HOLD_MAX.min(patience / 2), images.wait_for(has_moved)).await);
    }
}

impl MirrorWrites for Forwarder {
    fn write(&self, write: MirrorWrite) -> Option<BoxFuture<'static, MirrorAnswer>> {
        let partition = write.partition;
        let position = Header::parse(&write.batch)
            .ok()
            .and_then(|header| Position::of(partition, &header));
        let deadline = Instant::now() + write.timeout.clamp(PATIENCE_MIN, PATIENCE_MAX);
        let taken = match self.0.metadata.image().links.mirror(partition.topic) {
            None => Err(Verdict::Local),
            Some(_) => {
                let is_current = self.0.metadata.freshness(Instant::now()) == Freshness::Current;
                let taken = verdict::header_of(&write.batch)
                    .and_then(|header| self.take(&write, &header, deadline));
                taken.map_err(|verdict| verdict.given(is_current))
            }
        };
        let this = self.clone();
        Some(match taken {
            Ok(answered) => Box::pin(async move {
                let answer = this.clone().outcome(partition, answered, deadline).await;
                if answer::is_unknown(&answer) {
                    this.note_gap(position);
                }
                answer
            }),
            Err(Verdict::Local) if self.is_next(position) => return None,
            Err(Verdict::Local) => Box::pin(ready(answer::behind_gap())),
            Err(Verdict::Refuse(answer)) => Box::pin(ready(answer)),
            Err(Verdict::Again(answer)) => {
                self.note_gap(position);
                Box::pin(ready(answer))
            }
            Err(Verdict::Hold {
                phase_epoch,
                answer,
            }) => {
                self.note_gap(position);
                let patience = write.timeout;
                Box::pin(async move {
                    this.hold(partition, phase_epoch, patience).await;
                    answer
                })
            }
        })
    }

    fn expects<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, bool> {
        Box::pin(expected::is_expected(
            self.0.metadata.image(),
            &self.0.sources,
            topic,
        ))
    }
}
