//! A broker's side of a point: it closes its barrier, notes its positions, and uploads a parcel.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use archive::{Parcels, Store, Timeline};
use broker_partition::Roster;
use broker_partition::tier::Remote;
use broker_peer::Encode;
use bytes::Bytes;
use futures::future::join_all;
use machine::metadata::archive::{HEALING_LEVEL, Request};
use machine::metadata::command::Command;
use machine::metadata::image::Image;
use model::{Offset, TopicPartition};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use uuid::Uuid;

use crate::consolidator::{Backlog, Consolidator};
use crate::proof::Proof;
use crate::protocol::{Noted, Outcome, POLL_WAIT, Postcard, Progress, Question, Uploaded};
use crate::source::partitions::Tiers;
use crate::source::{self, Sources, Task};
use crate::{Backups, status, yielding};

/// An attempt ends when the controller has not asked about it for this long.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(300);
const UPKEEP_INTERVAL: Duration = Duration::from_secs(5);
/// Tiered records that could not be read are tried again this often.
const RECHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The longest wait of the writers that a controller can ask for.
const HOLD_MAX: Duration = Duration::from_secs(1);
/// A tiered partition that waits this long for a slab is a problem, also without a failure.
const STALL_TIMEOUT: Duration = Duration::from_secs(300);

type NewSources = Box<dyn Fn() -> Sources + Send + Sync>;

pub(crate) struct Participant {
    backups: Backups,
    store: Store,
    remote: Arc<Remote>,
    roster: Roster,
    proof: Arc<Proof>,
    consolidator: Consolidator,
    state: Mutex<State>,
    counts: Arc<Counts>,
}

#[derive(Debug, Default)]
pub(crate) struct Counts {
    pub(crate) cuts: AtomicU64,
    /// Cuts for which the barrier opened by itself.
    pub(crate) voided: AtomicU64,
    pub(crate) closed_micros: AtomicU64,
}

struct State {
    /// `None` once the broker stops.
    new_sources: Option<NewSources>,
    /// Set while the cluster takes points.
    sources: Option<Arc<Sources>>,
    attempt: Option<Attempt>,
}

struct Attempt {
    id: Uuid,
    cut: u64,
    sources: Arc<Sources>,
    closed_at: Instant,
    hold: Duration,
    asked_at: Instant,
    upload: Option<Upload>,
}

struct Upload {
    result: watch::Receiver<Option<Progress>>,
    _task: AbortOnDropHandle<()>,
}

impl Drop for Attempt {
    fn drop(&mut self) {
        self.upload = None;
        self.sources.0.iter().for_each(|one| one.release(self.cut));
    }
}

impl State {
    fn sources(&mut self) -> Option<Arc<Sources>> {
        let new = self.new_sources.as_ref()?;
        Some(Arc::clone(
            self.sources.get_or_insert_with(|| Arc::new(new())),
        ))
    }

    fn attempt(&mut self, id: Uuid) -> Option<&mut Attempt> {
        let attempt = self.attempt.as_mut().filter(|attempt| attempt.id == id)?;
        attempt.asked_at = Instant::now();
        Some(attempt)
    }
}

impl Participant {
    pub(crate) fn start(
        backups: &Backups,
        store: Store,
        roster: &Roster,
        new_sources: NewSources,
    ) -> Arc<Self> {
        let (metadata, mesh) = (backups.metadata.clone(), backups.mesh.clone());
        let period = backups.settings.verification_period();
        let proof = Arc::new(Proof::new(metadata.clone(), mesh, store.clone(), period));
        let participant = Arc::new(Self {
            backups: backups.clone(),
            consolidator: Consolidator::new(metadata, store.clone(), Arc::clone(&proof)),
            proof,
            store,
            remote: Arc::clone(roster.remote()),
            roster: roster.clone(),
            state: Mutex::new(State {
                new_sources: Some(new_sources),
                sources: None,
                attempt: None,
            }),
            counts: Arc::default(),
        });
        // The mesh outlives the logs, and must not keep them open.
        let serving = Arc::downgrade(&participant);
        backups.mesh.serve_questions(move |question: Question| {
            let participant = serving.upgrade();
            async move { participant?.answer(question).await }
        });
        participant
    }

    pub(crate) fn counts(&self) -> Arc<Counts> {
        Arc::clone(&self.counts)
    }

    pub(crate) fn backlog(&self) -> Arc<Mutex<Backlog>> {
        Arc::clone(self.consolidator.backlog())
    }

    pub(crate) fn proof(&self) -> Arc<Proof> {
        Arc::clone(&self.proof)
    }

    pub(crate) fn remote(&self) -> Arc<Remote> {
        Arc::clone(&self.remote)
    }

    pub(crate) async fn run(&self, tiers: Tiers, roster: Roster) {
        let upkeep = async {
            loop {
                self.review(&self.backups.metadata.image());
                sleep(UPKEEP_INTERVAL).await;
            }
        };
        tokio::select! {
            () = upkeep => {}
            () = Box::pin(self.renew_proof()) => {}
            () = Box::pin(self.consolidator.run(tiers)) => {}
            () = Box::pin(self.recheck_damage(roster)) => {}
        }
    }

    /// Lets the status name a broker with another store also while that broker has nothing to upload.
    async fn renew_proof(&self) {
        loop {
            sleep(UPKEEP_INTERVAL).await;
            let image = self.backups.metadata.image();
            let timeline = status::timeline_in(&image, Some(self.store.identity()));
            let is_used = self.backups.is_enabled() || !image.archive.tiers.is_empty();
            if is_used && timeline.is_some_and(|timeline| !timeline.has_collided) {
                let _kept_for_the_status = self.proof.ensure().await;
            }
        }
    }

    /// Ends the report of damage that is mended, also if no reader comes back.
    async fn recheck_damage(&self, roster: Roster) {
        let tier_of = |of: TopicPartition| self.backups.metadata.image().archive.tier(of);
        let is_below_local = |of: TopicPartition, offset: Offset| {
            roster.get(of).is_some_and(|log| log.is_below_local(offset))
        };
        loop {
            sleep(RECHECK_INTERVAL).await;
            self.remote.recheck(tier_of, is_below_local).await;
            self.lead_only_copies().await;
        }
    }

    /// Only a leader uploads. The next election of preferred leaders undoes the change.
    async fn lead_only_copies(&self) {
        let metadata = &self.backups.metadata;
        let (image, by) = (metadata.image(), metadata.this_broker());
        let mut partitions = self.roster.only_copies(&image);
        partitions.retain(|at| image.is_electable(at.topic, at.partition, by));
        let is_due = image.level >= HEALING_LEVEL && !partitions.is_empty();
        // A broker with another store lacks every object.
        if is_due && self.proof.ensure_now().await.is_ok() {
            for partition in partitions {
                let lead = Command::Archive(Request::Lead { partition, by });
                let _asked_again_in_the_next_round = metadata.submit(lead).await;
            }
        }
    }

    pub(crate) fn stop(&self) {
        let mut state = self.state.lock();
        (state.attempt, state.sources, state.new_sources) = (None, None, None);
        self.consolidator.clear();
    }

    /// Retention waits for the store only while this cluster writes to a timeline.
    fn review(&self, image: &Image) {
        let mut state = self.state.lock();
        let is_forgotten = |attempt: &mut Attempt| attempt.asked_at.elapsed() > ATTEMPT_TIMEOUT;
        state.attempt.take_if(is_forgotten);
        let timeline = image.archive.timeline.as_ref();
        if self.backups.is_enabled() && timeline.is_some_and(|of| !of.has_collided) {
            state.sources();
        } else if state.attempt.is_none() {
            state.sources = None;
            self.consolidator.clear();
        }
    }

    async fn answer(self: Arc<Self>, question: Question) -> Option<Bytes> {
        Some(match question {
            Question::Close {
                attempt,
                store,
                hold,
            } => Postcard::encode(&self.close(attempt, &store, hold)),
            Question::Open { attempt } => Postcard::encode(&self.open(attempt)?),
            Question::Note { attempt } => Postcard::encode(&self.note(attempt).await?),
            Question::Upload {
                attempt,
                timeline,
                now_ms,
                tasks,
            } => {
                self.begin_upload(attempt, self.store.timeline(timeline), now_ms, tasks)?;
                Postcard::encode(&self.poll(attempt).await?)
            }
            Question::Poll { attempt } => Postcard::encode(&self.poll(attempt).await?),
            Question::End { attempt, outcome } => {
                self.end(attempt, outcome);
                Postcard::encode(&true)
            }
            Question::Observe => Postcard::encode(&self.backups.observed.get(&self.store)),
            Question::Tiering => Postcard::encode(&self.tiering_problem()),
            Question::Has { object } => {
                let found = self.store.has(&object).await;
                Postcard::encode(&found.map_err(|error| error.to_string()))
            }
            Question::Verification => Postcard::encode(&*self.backups.verification.lock()),
            Question::Unreadable { ranges } => {
                for range in ranges {
                    let error = range.error();
                    self.remote
                        .note_unreadable(range.partition, range.offsets, &error);
                }
                Postcard::encode(&true)
            }
        })
    }

    fn tiering_problem(&self) -> Option<String> {
        let damage = || self.roster.damage(&self.backups.metadata.image());
        let problem = self.proof.problem().or_else(|| self.upload_problem());
        problem.or_else(damage)
    }

    /// A job fails only after minutes of retries, so a request that is being retried counts too.
    fn upload_problem(&self) -> Option<String> {
        let backlog = self.consolidator.backlog().lock();
        let stalled = backlog.stalled(Instant::now())?;
        let retried = || Some(self.store.last_failure()?.to_string());
        let slow = || {
            let (this, minutes) = (self.backups.metadata.this_broker(), stalled.as_secs() / 60);
            (stalled >= STALL_TIMEOUT).then(|| {
                format!(
                    "a partition on broker {this} has waited {minutes} minutes for an upload; check the store's speed and remote.log.manager.copy.max.bytes.per.second"
                )
            })
        };
        backlog.problem().or_else(retried).or_else(slow)
    }

    fn close(&self, id: Uuid, store: &str, hold: Duration) -> Result<(), String> {
        if !self.backups.is_enabled() || store != self.store.identity() {
            let this = self.backups.metadata.this_broker();
            return Err(format!(
                "broker {this} does not back up to {store}; start all brokers with the same settings"
            ));
        }
        let mut state = self.state.lock();
        state.attempt = None;
        let sources = state.sources().ok_or("a broker is stopping")?;
        let (now, hold) = (Instant::now(), hold.min(HOLD_MAX));
        state.attempt = Some(Attempt {
            id,
            cut: self.backups.metadata.barrier().close(hold),
            sources,
            closed_at: now,
            hold,
            asked_at: now,
            upload: None,
        });
        Ok(())
    }

    fn open(&self, id: Uuid) -> Option<bool> {
        let mut state = self.state.lock();
        let attempt = state.attempt(id)?;
        let has_held = self.backups.metadata.barrier().open(attempt.cut);
        let closed = attempt.closed_at.elapsed().min(attempt.hold);
        let micros = u64::try_from(closed.as_micros()).unwrap_or(0);
        self.counts
            .closed_micros
            .fetch_add(micros, Ordering::Relaxed);
        self.counts.cuts.fetch_add(1, Ordering::Relaxed);
        if !has_held {
            self.counts.voided.fetch_add(1, Ordering::Relaxed);
            state.attempt = None;
        }
        Some(has_held)
    }

    async fn note(&self, id: Uuid) -> Option<Noted> {
        let (cut, sources) = {
            let mut state = self.state.lock();
            let attempt = state.attempt(id)?;
            (attempt.cut, Arc::clone(&attempt.sources))
        };
        let image = self.backups.metadata.image();
        let noting = sources.0.iter().map(|one| one.note(cut, image.clone()));
        Some(join_all(noting).await.into_iter().flatten().collect())
    }

    fn begin_upload(&self, id: Uuid, to: Timeline, now_ms: i64, tasks: Vec<Task>) -> Option<()> {
        let mut state = self.state.lock();
        let attempt = state.attempt(id)?;
        let (cut, sources) = (attempt.cut, Arc::clone(&attempt.sources));
        let (done, result) = watch::channel(None);
        let parcels = to.parcels(now_ms).with_pauses(self.pauses());
        let proof = Arc::clone(&self.proof);
        let task = tokio::spawn(async move {
            let uploaded = match proof.ensure().await {
                Ok(()) => upload(&sources, cut, parcels, &tasks).await,
                Err(unproven) => Err(unproven),
            };
            let failed = |error: archive::Error| Progress::Failed(error.to_string());
            done.send_replace(Some(uploaded.map_or_else(failed, Progress::Done)));
        });
        attempt.upload = Some(Upload {
            result,
            _task: AbortOnDropHandle::new(task),
        });
        Some(())
    }

    /// A point's upload pauses only in the first half of an interval, so that the next point is on time.
    fn pauses(&self) -> archive::Pauses {
        let schedule = self.backups.settings.schedule.as_ref();
        let patience = schedule.map_or(Duration::ZERO, |of| of.interval / 2);
        let (began, roster) = (Instant::now(), self.roster.clone());
        let is_urgent = move || began.elapsed() >= patience || roster.is_disk_tight();
        yielding::pauses(self.backups.metadata.background(), is_urgent)
    }

    async fn poll(&self, id: Uuid) -> Option<Progress> {
        let mut result = self
            .state
            .lock()
            .attempt(id)?
            .upload
            .as_ref()?
            .result
            .clone();
        let Ok(done) = timeout(POLL_WAIT, result.wait_for(Option::is_some)).await else {
            let failure = self.store.last_failure();
            return Some(Progress::Running(failure.map(|error| error.to_string())));
        };
        let mut progress = done.ok()?.clone()?;
        if let Progress::Done(Uploaded {
            problem: none @ None,
            ..
        }) = &mut progress
        {
            *none = self.consolidator.problem();
        }
        Some(progress)
    }

    fn end(&self, id: Uuid, outcome: Option<Outcome>) {
        let mut state = self.state.lock();
        let attempt = state.attempt.take_if(|attempt| attempt.id == id);
        if let (Some(attempt), Some(outcome)) = (attempt, outcome) {
            for source in &attempt.sources.0 {
                let ends = outcome.stored.iter().filter(|(log, _)| source.has(*log));
                source.stored(&ends.copied().collect::<Vec<_>>());
            }
            self.consolidator
                .want(Arc::clone(&attempt.sources), outcome);
        }
    }
}

async fn upload(
    sources: &Sources,
    cut: u64,
    mut parcels: Parcels,
    tasks: &[Task],
) -> Result<Uploaded, archive::Error> {
    let mut uploaded = Uploaded::default();
    let mut failed = std::collections::BTreeSet::new();
    for task in tasks {
        let log = task.position.log;
        match async { sources.of(log)?.upload(cut, task, &mut parcels).await }.await {
            Ok(covered) => uploaded.covered.push((log, covered)),
            Err(source::Error::Store(error)) => return Err(error),
            Err(error) => {
                failed.insert(log);
                if let source::Error::Disk(_) = error {
                    uploaded.problem = Some(format!("{log}: {error}"));
                }
            }
        }
    }
    uploaded.parcels = parcels.finish().await?;
    for parcel in &mut uploaded.parcels {
        parcel.pieces.retain(|piece| !failed.contains(&piece.log));
    }
    Ok(uploaded)
}
