//! The leader's side: who follows what from here, and how far each has come.

mod draft;
mod files;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use broker_peer::{self as peer, Part};
use bytes::Bytes;
use futures::{FutureExt, future::BoxFuture};
use machine::replica::nearby;
use model::{BrokerId, Epoch, Offset, TopicPartition};
use parking_lot::{Mutex, RwLock};
use replica::{Answer, Standing};
use tokio::{sync::Notify, time::Instant};

use self::{
    draft::{Draft, Found, Look},
    files::{Files, Means},
};
use super::{
    Throttles,
    frame::{Outgoing, Request, Response},
};
use crate::{Config, Handle, Roster, Source, driver::Job, handle::Role};

/// Pause before a log that could not be read is tried again.
const READ_AGAIN: Duration = Duration::from_secs(1);

/// File ranges that no request takes within this time are dropped. They keep deleted segments on the disk.
const FILES_WAIT_MAX: Duration = Duration::from_secs(5);

/// Sessions of the followers of this broker. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Sessions(Arc<Inner>);

struct Inner {
    this: BrokerId,
    throttles: Arc<Throttles>,
    roster: Roster,
    means: Means,
    wait: Duration,
    partition_bytes_max: usize,
    response_bytes_max: usize,
    by_follower: RwLock<HashMap<BrokerId, Arc<Session>>>,
    /// Consumers have read from some follower: watermarks may have to be told at once.
    nearby: AtomicBool,
}

/// What has happened to a log that is led here.
pub(crate) struct Moved {
    pub partition: TopicPartition,
    pub replicas: Vec<BrokerId>,
    /// It has more of them, or begins later.
    pub records: bool,
    /// The high watermark is another.
    pub watermark: bool,
}

struct Session {
    number: u64,
    follower: BrokerId,
    /// Set on a connection that takes file ranges.
    files: Option<Arc<Files>>,
    state: Mutex<State>,
    /// Something to say, or a newer request.
    news: Notify,
}

#[derive(Default)]
struct State {
    /// Broker epoch of the follower, if it said.
    life: Option<i64>,
    entries: HashMap<TopicPartition, Entry>,
    /// Partitions to look at; looked at when the next answer is put together.
    ready: BTreeSet<TopicPartition>,
    /// Partitions whose watermark the follower may not have been told.
    moved: HashSet<TopicPartition>,
    /// Requests so far: an older one that still waits gives way.
    turn: u64,
    /// Partitions whose follower is behind what is in memory.
    cold: BTreeSet<TopicPartition>,
    /// Some of them are being read.
    reading: bool,
    /// What was read, until an answer takes it: as much as one answer holds.
    read: Vec<Found>,
    /// Partitions that could not be read or are held up by a throttle, and when to look at them again.
    resting: BTreeMap<TopicPartition, Instant>,
}

struct Entry {
    standing: Standing,
    /// Records were sent from here and the follower has not said what became of them.
    sent: bool,
    /// An answer for this position had file ranges. If the follower asks again, it has refused them: it gets a checked copy.
    had_files: bool,
    /// The machine knows the standing.
    reported: bool,
    /// Watermark that the follower was told last.
    told: Offset,
    /// See [`replica::Gaps::compacted_to`].
    told_compacted: Offset,
}

// === impl Sessions ===

impl Sessions {
    pub(crate) fn new(
        this: BrokerId,
        config: &Config,
        roster: Roster,
        throttles: Arc<Throttles>,
    ) -> Self {
        Self(Arc::new(Inner {
            this,
            throttles,
            means: Means::new(roster.lenders().clone()),
            roster,
            wait: Duration::from_millis(config.fetch_wait_ms),
            partition_bytes_max: config.fetch_bytes_max,
            response_bytes_max: config.response_bytes_max,
            by_follower: RwLock::default(),
            nearby: AtomicBool::new(false),
        }))
    }

    /// Logs that are led here have changed: their followers are woken once for all of them. Who lacks
    /// records is told at once; of a watermark alone only those that consumers read from, the others with the
    /// next records, or when a long poll is over.
    pub(crate) fn moved(&self, logs: &[Moved]) {
        let nearby = self.0.nearby.load(Ordering::Relaxed);
        for (follower, session) in self.0.by_follower.read().iter() {
            let mut state = session.state.lock();
            let mut wanted = false;
            for log in logs.iter().filter(|log| log.replicas.contains(follower)) {
                if log.watermark {
                    state.moved.insert(log.partition);
                }
                if log.records || nearby {
                    wanted |= state.look_at(log.partition);
                }
            }
            drop(state);
            if wanted {
                session.news.notify_waiters();
            }
        }
    }

    /// This broker began or ceased to lead a partition.
    pub(crate) fn role_changed(&self, partition: TopicPartition) {
        for session in self.0.by_follower.read().values() {
            session.look_at(partition);
        }
    }

    /// Takes a request in; order among the requests of a session is that of the calls.
    fn take(
        &self,
        from: BrokerId,
        request: Request,
        sends_files: bool,
    ) -> Option<(Arc<Session>, u64)> {
        let session = if request.full {
            let session = Arc::new(Session {
                number: request.session,
                follower: from,
                files: sends_files.then(|| Files::new(&self.0.means)),
                state: Mutex::default(),
                news: Notify::new(),
            });
            let before = self.0.by_follower.write().insert(from, session.clone());
            if let Some(before) = before {
                before.state.lock().turn += 1;
                before.news.notify_waiters();
            }
            session
        } else {
            let session = self.0.by_follower.read().get(&from).cloned()?;
            if session.number != request.session || session.files.is_some() != sends_files {
                return None;
            }
            session
        };
        let turn = {
            let mut state = session.state.lock();
            state.life = request.life;
            for partition in request.removed {
                state.entries.remove(&partition);
            }
            for (partition, standing) in request.changed {
                // The follower drops an answer of an older epoch, and with it that watermark.
                let (told, told_compacted) = state
                    .entries
                    .get(&partition)
                    .filter(|e| e.standing.epoch == standing.epoch)
                    .map_or((Offset::UNKNOWN, Offset(0)), |e| (e.told, e.told_compacted));
                let had_files = state.entries.get(&partition).is_some_and(|e| {
                    e.had_files && e.standing.position.next == standing.position.next
                });
                let entry = Entry {
                    standing,
                    had_files,
                    sent: false,
                    reported: false,
                    told,
                    told_compacted,
                };
                if standing.is_read {
                    self.0.nearby.store(true, Ordering::Relaxed);
                }
                state.entries.insert(partition, entry);
                state.ready.insert(partition);
                state.moved.insert(partition);
            }
            state.turn += 1;
            state.turn
        };
        session.news.notify_waiters();
        // Acknowledgements count at once, whenever the answer is put together.
        self.report(&session, &mut session.state.lock());
        Some((session, turn))
    }

    /// Tells the machines of partitions led here how far the follower has come.
    fn report(&self, session: &Session, state: &mut State) {
        let State {
            life,
            entries,
            ready,
            ..
        } = state;
        for partition in ready.iter() {
            if let Some(entry) = entries.get_mut(partition)
                && !entry.reported
                && let Some(handle) = self.leading(*partition, entry.standing.epoch)
                && !replica::is_diverging(&handle.0.reader, &entry.standing)
            {
                entry.reported = true;
                let Standing {
                    position, start, ..
                } = entry.standing;
                if let Some(start) = start {
                    let follower = nearby::Follower {
                        id: session.follower,
                        start,
                        end: position.next,
                    };
                    handle
                        .0
                        .nearby
                        .report(entry.standing.epoch, *life, follower);
                }
                handle.0.mailbox.send(Job::FollowerAt {
                    partition: *partition,
                    from: session.follower,
                    epoch: entry.standing.epoch,
                    partition_epoch: entry.standing.partition_epoch.unwrap_or(-1),
                    position: entry.standing.position,
                });
            }
        }
    }

    fn leading(&self, partition: TopicPartition, epoch: Epoch) -> Option<Handle> {
        let handle = self.0.roster.get(partition)?;
        let leads = {
            let now = handle.0.snapshot.read();
            now.role == Role::Leader && now.leader_epoch == epoch
        };
        leads.then_some(handle)
    }

    async fn answer(self, session: Arc<Session>, turn: u64) -> Vec<Outgoing> {
        let over = tokio::time::sleep(self.0.wait);
        tokio::pin!(over);
        loop {
            let news = session.news.notified();
            tokio::pin!(news);
            // From here on no news is missed.
            news.as_mut().enable();
            let (found, superseded) = self.collect(&session, turn);
            if !found.is_empty() || superseded {
                return found;
            }
            let rested = session.state.lock().resting.values().min().copied();
            tokio::select! {
                () = news => {}
                () = super::throttle::until(rested) => {}
                () = &mut over => return self.watermarks(&session),
            }
        }
    }

    /// What there is to say now, up to the bound of an answer; and whether a newer request waits. Never
    /// waits for the disk: what only that has is read meanwhile and found the next time, so that a slow
    /// or failing log holds up no other.
    fn collect(&self, session: &Arc<Session>, turn: u64) -> (Vec<Outgoing>, bool) {
        let (read, looks) = {
            let mut state = session.state.lock();
            if state.turn != turn {
                return (Vec::new(), true);
            }
            state.wake();
            // Under the lock that empties `ready`. A partition that became led here in between would never be reported, and
            // its follower would stay out of the ISR.
            self.report(session, &mut state);
            let ready = std::mem::take(&mut state.ready);
            let read = std::mem::take(&mut state.read);
            (read, self.looks(session, &state, ready))
        };
        let mut draft = Draft::new(self, read);
        for look in looks {
            draft.take(self, look, Source::Memory);
        }
        // The follower may have moved on while nobody held the lock.
        let mut state = session.state.lock();
        let found = draft.found.into_iter().filter_map(|found| {
            let entry = state.entries.get_mut(&found.partition)?;
            if entry.sent || entry.standing != found.standing {
                return None;
            }
            entry.sent = true;
            entry.had_files |= !found.files.is_empty();
            entry.note_told(&found.answer);
            Some((
                found.partition,
                found.standing.epoch,
                found.answer,
                found.files,
            ))
        });
        let found = found.collect();
        let beyond = !draft.beyond.is_empty();
        state.ready.extend(draft.beyond);
        state.cold.extend(draft.cold);
        state.rest(draft.unreadable, READ_AGAIN);
        state.rest(draft.paused, draft.pause);
        let begin = !state.cold.is_empty() && !state.reading && state.read.is_empty();
        state.reading |= begin;
        drop(state);
        if beyond {
            session.news.notify_waiters();
        }
        if begin {
            tokio::spawn(self.clone().read_cold(session.clone()));
        }
        (found, false)
    }

    /// Reads once what is cold, as much as one answer holds.
    async fn read_cold(self, session: Arc<Session>) {
        let looks = {
            let mut state = session.state.lock();
            let cold = std::mem::take(&mut state.cold);
            self.looks(&session, &state, cold)
        };
        let partitions: Vec<_> = looks.iter().map(|look| look.partition).collect();
        let sessions = self.clone();
        let read = self.0.roster.lenders().attempt(move || {
            let mut draft = Draft::new(&sessions, Vec::new());
            for look in looks {
                draft.take(&sessions, look, Source::Disk);
            }
            draft
        });
        let Some(draft) = read.await else {
            // The reader panicked, or the broker stops: the follower is not to wait for it for ever.
            let mut state = session.state.lock();
            state.reading = false;
            state.rest(partitions, READ_AGAIN);
            return;
        };
        let has_files = draft.found.iter().any(|found| !found.files.is_empty());
        let turn = {
            let mut state = session.state.lock();
            state.reading = false;
            state.read = draft.found;
            // Looked at when the next answer is put together, and found cold again.
            state.ready.extend(draft.beyond);
            state.rest(draft.unreadable, READ_AGAIN);
            state.rest(draft.paused, draft.pause);
            state.turn
        };
        session.news.notify_waiters();
        if has_files {
            tokio::time::sleep(FILES_WAIT_MAX).await;
            session.drop_read_unless_asked_after(turn);
        }
    }

    /// Those of `partitions` that are led here and whose follower waits for an answer.
    fn looks(
        &self,
        session: &Session,
        state: &State,
        partitions: BTreeSet<TopicPartition>,
    ) -> Vec<Look> {
        let sendfile = self.0.roster.backup().tuning.sendfile();
        let looks = partitions.into_iter().filter_map(|partition| {
            let entry = state.entries.get(&partition).filter(|e| !e.sent)?;
            // Looked at again when the role changes.
            let handle = self.leading(partition, entry.standing.epoch)?;
            Some(Look {
                partition,
                standing: entry.standing,
                told: entry.told,
                follower: session.follower,
                limit: self.limit(&handle, session.follower),
                files: session
                    .files
                    .clone()
                    .filter(|_| sendfile && !entry.had_files),
                handle,
            })
        });
        looks.collect()
    }

    fn limit(&self, handle: &Handle, follower: BrokerId) -> Option<crate::settings::Limit> {
        let settings = handle.0.settings.load();
        let limit = settings.leader_limit(handle.partition(), self.0.this, follower);
        limit.filter(|_| !handle.0.snapshot.read().isr.contains(&follower))
    }

    /// Watermarks that moved since the followers were told, without records.
    fn watermarks(&self, session: &Session) -> Vec<Outgoing> {
        let mut state = session.state.lock();
        let State { entries, moved, .. } = &mut *state;
        let mut found = Vec::new();
        // One whose answer is under way comes back with the next request.
        for partition in std::mem::take(moved) {
            let Some(entry) = entries.get_mut(&partition).filter(|e| !e.sent) else {
                continue;
            };
            let epoch = entry.standing.epoch;
            let Some(handle) = self.leading(partition, epoch) else {
                // It may be about to lead here.
                moved.insert(partition);
                continue;
            };
            let high_watermark = handle.0.snapshot.read().high_watermark;
            let reader = &handle.0.reader;
            if high_watermark > entry.told || reader.compacted_to() > entry.told_compacted {
                let from = entry.standing.position.next;
                let answer = Answer::without_batches(reader, from, high_watermark);
                entry.note_told(&answer);
                entry.sent = true;
                found.push((partition, epoch, answer, Vec::new()));
            }
        }
        found
    }

    fn take_bytes(
        &self,
        from: BrokerId,
        request: Bytes,
        sends_files: bool,
    ) -> Option<(Arc<Session>, u64)> {
        match Request::decode(request) {
            Ok(request) => self.take(from, request, sends_files),
            Err(malformed) => {
                tracing::warn!(broker = %from, %malformed, "follower's request is ignored");
                None
            }
        }
    }
}

impl peer::Handler for Sessions {
    fn call(&self, from: BrokerId, request: Bytes) -> BoxFuture<'static, Bytes> {
        let taken = self.take_bytes(from, request, false);
        let sessions = self.clone();
        async move {
            let Some((session, turn)) = taken else {
                return Response::UnknownSession.encode();
            };
            let found = sessions.answer(session, turn).await.into_iter();
            let found = found.map(|(partition, epoch, answer, _)| (partition, epoch, answer));
            Response::Partitions(found.collect()).encode()
        }
        .boxed()
    }

    fn sends_files(&self) -> bool {
        true
    }

    fn call_with_files(&self, from: BrokerId, request: Bytes) -> BoxFuture<'static, Vec<Part>> {
        let taken = self.take_bytes(from, request, true);
        let sessions = self.clone();
        async move {
            match taken {
                Some((session, turn)) => {
                    Response::encode_with_files(sessions.answer(session, turn).await)
                }
                None => vec![Part::Bytes(Response::UnknownSession.encode())],
            }
        }
        .boxed()
    }
}

// === impl Entry ===

impl Entry {
    fn note_told(&mut self, answer: &Answer) {
        if let Answer::Records {
            high_watermark,
            gaps,
            ..
        } = answer
        {
            (self.told, self.told_compacted) = (*high_watermark, gaps.compacted_to);
        }
    }
}

// === impl State ===

impl State {
    /// Looks again at what has rested long enough.
    fn wake(&mut self) {
        if self.resting.is_empty() {
            return;
        }
        let now = Instant::now();
        let Self { resting, ready, .. } = self;
        resting.retain(|partition, until| {
            let over = *until <= now;
            if over {
                ready.insert(*partition);
            }
            !over
        });
    }

    /// Whether there is more to look at than before.
    fn look_at(&mut self, partition: TopicPartition) -> bool {
        let waits = self.entries.get(&partition).is_some_and(|e| !e.sent);
        waits && !self.resting.contains_key(&partition) && self.ready.insert(partition)
    }

    fn rest(&mut self, partitions: Vec<TopicPartition>, pause: Duration) {
        let until = Instant::now() + pause;
        self.resting
            .extend(partitions.into_iter().map(|p| (p, until)));
    }
}

// === impl Session ===

impl Session {
    fn drop_read_unless_asked_after(&self, turn: u64) {
        let mut state = self.state.lock();
        if state.turn == turn {
            let read = std::mem::take(&mut state.read);
            state.ready.extend(read.iter().map(|found| found.partition));
        }
    }

    fn look_at(&self, partition: TopicPartition) {
        let wanted = self.state.lock().look_at(partition);
        if wanted {
            self.news.notify_waiters();
        }
    }
}
