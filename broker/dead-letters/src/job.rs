//! Jobs that replay or drop dead letters. Those of one topic or queue run one after the other.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use api::admin::{LetterAction, LetterJob, LetterJobSpec, LetterJobState, LetterStore};
use broker_coordinator::Unavailable;
use broker_metadata::MandateGuard;
use broker_partition::leaders::{Refused, Run};
use broker_runtime::clock::wall_ms;
use broker_share::size_bytes;
use bytes::Bytes;
use machine::metadata::security::Mandate;
use model::batch::Record;
use model::{Offset, TopicPartition};
use tokio::time::{Instant, timeout, timeout_at};

use crate::destination::{Destination, Router};
use crate::duplicates::Duplicates;
use crate::key_order::{self, KeyOrder, waiting_key};
use crate::search::check_filter;
use crate::settled::Settled;
use crate::state::{Change, Command, Job, Reply, Session, store_key};
use crate::transfer::{Outgoing, STEP_BYTES_MAX, STEP_RECORDS_MAX, Transfer};
use crate::view::{self, Detail};
use crate::{DeadLetters, Error, partitions};

const ID_BYTES_MAX: usize = 63;
/// A job is stored after each step.
const SPEC_BYTES_MAX: usize = 16 << 10;
/// Letters each second.
const RATE_MIN: f64 = 0.001;
/// A job with a rate sends the letters of this many seconds in one step.
const STEP_SECONDS: f64 = 0.1;
/// A job that has waited this long for a key says so in its message.
const TOLD_WAIT: Duration = Duration::from_secs(2);

/// The letters of one step.
#[derive(Default)]
struct Selected {
    letters: Vec<Record>,
    /// The offsets of those that move behind an earlier letter of their key, which has failed again.
    blocked: HashSet<i64>,
    examined: u64,
    end: i64,
}

impl DeadLetters {
    pub(crate) async fn jobs_here(&self, store: &LetterStore) -> Result<Vec<LetterJob>, Error> {
        let session = Session::open(&self.0.state, store_key(store)).await?;
        let jobs: Vec<LetterJob> = session
            .look(|scope| scope.jobs.values().map(|job| job.shown.clone()).collect())
            .await?;
        match store.vhost {
            _ if !jobs.is_empty() => {}
            Some(_) => drop(self.queue(store)?),
            None => drop(self.dead_letter_topic(store)?),
        }
        Ok(jobs)
    }

    pub(crate) async fn start_here(
        &self,
        store: LetterStore,
        id: String,
        spec: LetterJobSpec,
        mandate: Option<Arc<Mandate>>,
    ) -> Result<LetterJob, Error> {
        check(&store, &id, &spec)?;
        let shown = LetterJob {
            id,
            spec,
            state: LetterJobState::Waiting,
            created_ms: wall_ms(),
            total: 0,
            examined: 0,
            done: 0,
            refused: 0,
            message: None,
        };
        let mut job = Job {
            store,
            shown,
            topic: None,
            reserved: None,
            positions: Vec::new(),
            mandate,
            left: Vec::new(),
            transfer: Transfer::default(),
        };
        match job.store.vhost {
            Some(_) => self.plan_queue_job(&mut job).await?,
            None => self.plan_topic_job(&mut job).await?,
        }
        self.submit(&job.store.clone(), Command::Start(job.into()))
            .await
    }

    pub(crate) async fn cancel_here(
        &self,
        store: &LetterStore,
        id: String,
    ) -> Result<LetterJob, Error> {
        self.submit(store, Command::Cancel(id)).await
    }

    async fn submit(&self, store: &LetterStore, command: Command) -> Result<LetterJob, Error> {
        let reply = self.0.state.submit(&store_key(store), command).await;
        self.0.jobs_changed.send_replace(());
        match reply? {
            Reply::Job(job) => job.map(|job| *job),
            _ => Err(Unavailable::NotAvailable.into()),
        }
    }

    async fn plan_topic_job(&self, job: &mut Job) -> Result<(), Error> {
        let (topic, at) = (
            self.dead_letter_topic(&job.store)?,
            job.shown.spec.filter.at,
        );
        Router::new(self, &job.store.name, &job.shown.spec.action)?;
        let session = Session::open(&self.0.state, store_key(&job.store)).await?;
        for partition in
            partitions(&topic).filter(|of| at.is_none_or(|at| at.partition == of.partition))
        {
            let ends = self.leaders().ends(partition).await?;
            let offsets = at.map_or(ends.start.0..ends.end.0, |at| {
                at.offset.max(ends.start.0)..(at.offset + 1).min(ends.end.0)
            });
            let open = session
                .settled(partition)
                .await?
                .count_open(offsets.clone());
            if open > 0 {
                job.shown.total += open.unsigned_abs();
                job.left.push((partition.partition, offsets));
            }
        }
        job.left.reverse();
        job.topic = Some(topic.id);
        Ok(())
    }

    /// Runs the jobs of a topic or a queue. Returns after the last one, unless a policy has the topic.
    pub(crate) async fn work(&self, store: &LetterStore) -> Result<(), Error> {
        let session = Session::open(&self.0.state, store_key(store)).await?;
        let (mut changes, mut duplicates) =
            (self.0.jobs_changed.subscribe(), Duplicates::default());
        loop {
            changes.mark_unchanged();
            let next = session.look(|scope| scope.next_job().cloned()).await?;
            if store.vhost.is_none()
                && next
                    .as_ref()
                    .is_none_or(|job| job.shown.state == LetterJobState::Waiting)
            {
                self.settle_duplicates(&session, &store.name, &mut duplicates)
                    .await?;
                self.trim_letters(&session, &store.name).await?;
            }
            let Some(mut job) = next else {
                if store.vhost.is_some()
                    || machine::metadata::failure::group_of_dead_letters(&self.image(), &store.name)
                        .is_none()
                {
                    return Ok(());
                }
                let _is_due = timeout(self.0.parts.count_every, changes.changed()).await;
                continue;
            };
            let (id, is_resumed) = (
                job.shown.id.clone(),
                job.shown.state == LetterJobState::Running,
            );
            job.shown.state = LetterJobState::Running;
            session
                .change(vec![Change::Job(job.clone().into())])
                .await?;
            let ended = match store.vhost {
                Some(_) => self.run_queue_job(&session, &mut job, is_resumed).await,
                None => self.run_topic_job(&session, &mut job).await,
            };
            job.shown.state = match ended {
                Ok(()) => LetterJobState::Done,
                Err(error @ (Error::Missing(_) | Error::Invalid(_))) => {
                    job.shown.message = Some(error.to_string());
                    LetterJobState::Failed
                }
                Err(error) => return Err(error),
            };
            let LetterJob { done, refused, .. } = job.shown;
            tracing::info!(store = ?store.name, job = ?id, done, refused, "a job on dead letters has ended");
            session.change(vec![Change::Job(job.into())]).await?;
        }
    }

    /// Fails the job if its author has lost a right that it needs. On a broker that is cut off, the job is tried again.
    pub(crate) async fn check_rights(
        &self,
        job: &Job,
        guard: &mut MandateGuard,
    ) -> Result<(), Error> {
        let mandate = job.mandate.as_ref();
        let Some(mandate) = mandate.filter(|mandate| !mandate.is_of_broker()) else {
            return Ok(());
        };
        let metadata = &self.0.parts.metadata;
        // Stale metadata could miss a revocation, or lack a right and so fail the job for good.
        if !metadata.await_freshness(Instant::now()).await {
            return Err(Error::NotAnswered(
                "the rights of the job's author are unknown, because this broker is cut off from the cluster".to_owned(),
            ));
        }
        let checked = guard.check(metadata, mandate).await;
        checked.map_err(|cause| Error::Invalid(format!("the job has stopped, because {cause}")))
    }

    /// Waits until `due`, and returns whether the job is cancelled. A step that has begun always runs to its end.
    async fn is_cancelled_by(
        &self,
        session: &Session,
        id: &str,
        due: Instant,
    ) -> Result<bool, Error> {
        let mut changes = self.0.jobs_changed.subscribe();
        loop {
            let id = id.to_owned();
            if session
                .look(move |scope| {
                    scope
                        .job(&id)
                        .is_none_or(|(_, job)| job.shown.state.has_ended())
                })
                .await?
            {
                return Ok(true);
            }
            if timeout_at(due, changes.changed()).await.is_err() {
                return Ok(false);
            }
        }
    }

    async fn run_topic_job(&self, session: &Session, job: &mut Job) -> Result<(), Error> {
        let spec = job.shown.spec.clone();
        let step_max = spec.rate.map_or(STEP_RECORDS_MAX, |rate| {
            ((rate * STEP_SECONDS) as usize).clamp(1, STEP_RECORDS_MAX)
        });
        let (mut due, mut order) = (Instant::now(), KeyOrder::default());
        let mut guard = MandateGuard::default();
        while let Some(((number, offsets), topic)) = job.left.last().cloned().zip(job.topic) {
            let allowed = spec
                .limit
                .unwrap_or(u64::MAX)
                .saturating_sub(job.shown.done + job.shown.refused);
            let partition = TopicPartition {
                topic,
                partition: number,
            };
            let settled = session.settled(partition).await?;
            let from = settled.first_open(job.transfer.next.max(offsets.start));
            let run = self
                .leaders()
                .read(partition, Offset(from), STEP_BYTES_MAX)
                .await?;
            if allowed == 0 || from >= offsets.end || run.is_at_end() {
                let sent = std::mem::take(&mut order.sent);
                if !sent.is_empty() && self.await_keys(session, job, &sent).await? {
                    let failed = self.count_failed(partition, offsets.end, &sent).await?;
                    count_as_refused(&mut job.shown, failed);
                }
                job.left.pop();
                job.transfer.finish(0);
                continue;
            }
            let letters_max = step_max.min(usize::try_from(allowed).unwrap_or(usize::MAX));
            let mut selected = select(
                run,
                number,
                &settled,
                &spec,
                offsets.end.min(job.transfer.limit()),
                letters_max,
            );
            if self.is_cancelled_by(session, &job.shown.id, due).await? {
                break;
            }
            self.check_rights(job, &mut guard).await?;
            let keys: HashSet<_> = selected
                .letters
                .iter()
                .filter_map(waiting_key)
                .cloned()
                .collect();
            if self.keeps_key_order(job) && !keys.is_empty() {
                if !self.await_keys(session, job, &keys).await? {
                    break;
                }
                self.read_key_order(&mut order, partition, from).await?;
                selected.blocked = order.blocked(&selected.letters, &settled);
                order.sent.extend(keys);
            }
            due = due.max(Instant::now())
                + spec.rate.map_or(Duration::ZERO, |rate| {
                    Duration::from_secs_f64(selected.letters.len() as f64 / rate)
                });
            self.step(session, job, partition, selected).await?;
        }
        Ok(())
    }

    fn keeps_key_order(&self, job: &Job) -> bool {
        job.shown.spec.action == LetterAction::Replay
            && self.ordered_group(&job.store.name).is_some()
    }

    /// Waits until no replayed record of these keys is under way. False if the job is cancelled first.
    async fn await_keys(
        &self,
        session: &Session,
        job: &mut Job,
        keys: &HashSet<Bytes>,
    ) -> Result<bool, Error> {
        let tell_at = Instant::now() + TOLD_WAIT;
        while let Some(group) = self.ordered_group(&job.store.name)
            && self.is_replaying(&group, keys).await?
        {
            if Instant::now() >= tell_at && job.shown.message.is_none() {
                job.shown.message = Some(key_order::AWAITS_MEMBERS.to_owned());
                session
                    .change(vec![Change::Job(job.clone().into())])
                    .await?;
            }
            let due = Instant::now() + key_order::POLL_INTERVAL;
            if self.is_cancelled_by(session, &job.shown.id, due).await? {
                return Ok(false);
            }
        }
        job.shown
            .message
            .take_if(|message| message == key_order::AWAITS_MEMBERS);
        Ok(true)
    }

    async fn step(
        &self,
        session: &Session,
        job: &mut Job,
        partition: TopicPartition,
        selected: Selected,
    ) -> Result<(), Error> {
        let mut router = Router::new(self, &job.store.name, &job.shown.spec.action)?;
        let (mut outgoing, mut in_place) = (Outgoing::default(), BTreeMap::<_, Vec<i64>>::new());
        let mut refusals: BTreeMap<i64, String> = BTreeMap::new();
        for letter in &selected.letters {
            if selected.blocked.contains(&letter.offset.0) {
                outgoing.add(partition, letter.clone());
                continue;
            }
            match router.destination(partition.partition, letter).await? {
                Destination::Nowhere => {}
                Destination::Topic(_, destination, record) => outgoing.add(destination, record),
                Destination::InPlace(group, source, offset) => {
                    in_place.entry((group, source)).or_default().push(offset)
                }
                Destination::Refused(why) => drop(refusals.insert(letter.offset.0, why)),
            }
        }
        if !outgoing.is_empty() {
            job.transfer
                .begin(self.leaders(), &outgoing, selected.end)
                .await;
            session
                .change(vec![Change::Job(job.clone().into())])
                .await?;
            for (refused, offsets) in job.transfer.send(self.leaders(), &outgoing).await {
                // A later coordinator has gone on with this job.
                if refused == Refused::Sequence {
                    return Err(refused.into());
                }
                refusals.extend(
                    offsets
                        .into_iter()
                        .map(|offset| (offset, refused.to_string())),
                );
            }
        }
        for ((group, source), offsets) in in_place {
            self.shares()
                .reopen(&group, source, offsets)
                .await
                .map_err(|_| {
                    Error::NotAnswered(format!(
                        "the group '{group}' holds too many records, or its partition has no leader"
                    ))
                })?;
        }
        let done: Vec<i64> = selected
            .letters
            .iter()
            .map(|letter| letter.offset.0)
            .filter(|offset| !refusals.contains_key(offset))
            .collect();
        job.transfer.finish(selected.end);
        let shown = &mut job.shown;
        shown.examined += selected.examined;
        shown.done += done.len() as u64;
        shown.refused += refusals.len() as u64;
        let moved = done.iter().filter(|at| selected.blocked.contains(at));
        count_as_refused(shown, moved.count() as u64);
        shown.message = refusals
            .into_values()
            .next_back()
            .or_else(|| shown.message.take());
        Ok(session
            .change(vec![
                Change::Settle(partition, done),
                Change::Job(job.clone().into()),
            ])
            .await?)
    }
}

/// For letters that the job has closed, and that are dead letters again.
fn count_as_refused(shown: &mut LetterJob, count: u64) {
    if count > 0 {
        let count = count.min(shown.done);
        (shown.done, shown.refused) = (shown.done - count, shown.refused + count);
        shown.message = Some(key_order::EARLIER_RECORD_FAILED.to_owned());
    }
}

fn check(store: &LetterStore, id: &str, spec: &LetterJobSpec) -> Result<(), Error> {
    check_filter(store, &spec.filter)?;
    let problem = if !(1..=ID_BYTES_MAX).contains(&id.len()) {
        format!("the id of a job has 1 to {ID_BYTES_MAX} bytes")
    } else if spec
        .rate
        .is_some_and(|rate| !rate.is_finite() || rate < RATE_MIN)
    {
        format!("the rate must be a number, {RATE_MIN} or more")
    } else if serde_json::to_vec(spec).map_or(0, |json| json.len()) > SPEC_BYTES_MAX {
        format!("the filter has more than {SPEC_BYTES_MAX} bytes")
    } else {
        return Ok(());
    };
    Err(Error::Invalid(problem))
}

fn select(
    run: Run,
    partition: i32,
    settled: &Settled,
    spec: &LetterJobSpec,
    end: i64,
    letters_max: usize,
) -> Selected {
    let detail = Detail {
        headers: !spec.filter.headers.is_empty(),
        body: false,
    };
    let (mut selected, mut bytes) = (
        Selected {
            end: end.min(run.next_offset().0),
            ..Selected::default()
        },
        0,
    );
    let mut keys = HashSet::new();
    for record in run
        .take_while(|record| record.offset.0 < end)
        .filter(|record| !settled.contains(record.offset.0))
    {
        if spec
            .filter
            .selects(&view::of_record(partition, &record, detail))
        {
            bytes += size_bytes(&record);
            let is_next_of_key = spec.action == LetterAction::Replay
                && !keys.insert(record.key.clone())
                && waiting_key(&record).is_some();
            if selected.letters.len() == letters_max
                || is_next_of_key
                || (bytes > STEP_BYTES_MAX && !selected.letters.is_empty())
            {
                selected.end = record.offset.0;
                break;
            }
            selected.letters.push(record);
        }
        selected.examined += 1;
    }
    selected
}
