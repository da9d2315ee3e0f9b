//! One replica on its driver: what [`Local`] decides is carried out here, and whoever waits is answered.

use std::{collections::HashMap, sync::Arc};

use broker_runtime::disk::Disk;
use machine::replica::needs::Cleaning;
use machine::replica::{Ack, Admission, Membership, Position, Refusal, Token};
use model::{BrokerId, Epoch, Offset, TopicPartition, batch::Batch};
use replica::{Answer, Effect, Local, NotDeleted};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::tiering::{Deletion, Uploads};
use super::{Context, compacting::Compacting, news::News, scrubbing::Scrubbing};
use crate::{
    append::{Acks, AppendError, Appended, Origin},
    clock,
    handle::{DeleteError, Handle, Progress, Role, Shared, Snapshot},
    key_versions::KeyVersions,
    proposals::Ticket,
    settings::Settings,
    strays::{self, REMOVED},
    sync::Pending as PendingSync,
};

/// Free bytes at which a log that found no room is tried again.
const ROOM_BYTES_MIN: u64 = 4 << 20;

pub(super) struct Hosted {
    pub(super) context: Arc<Context>,
    pub(super) partition: TopicPartition,
    pub(super) topic: Arc<str>,
    /// Counts what is appended.
    pub(super) records: prometheus_client::metrics::counter::Counter,
    /// The evicted producers that the metric has counted.
    pub(super) evicted_producers: u64,
    pub(super) local: Local,
    pub(super) shared: Arc<Shared>,
    pub(super) waiting: HashMap<Token, Waiter>,
    pub(super) next_token: Token,
    /// Goes out when readers can see what it speaks of.
    pub(super) news: News,
    /// The leader this follower fetches from.
    pub(super) following: Option<BrokerId>,
    /// Withdraws this leader's latest proposal while that waits for a batch.
    pub(super) ticket: Option<Ticket>,
    pub(super) compacting: Compacting,
    pub(super) scrubbing: Scrubbing,
    /// It has records that compaction cannot read.
    pub(super) uncleanable: bool,
    /// The open transactions that handles see.
    pub(super) shown_open: machine::replica::transactions::OpenByProducer,
    /// In the driver's set of deadlines.
    pub(super) deadline_ms: Option<i64>,
    /// The latest cut for which the driver has noted this replica.
    pub(super) cut: u64,
    pub(super) uploads: Uploads,
    /// The offset of the last [`Handle::release_retention`].
    pub(super) retention_released: Offset,
}

pub(super) struct Waiter {
    pub(super) answer: oneshot::Sender<Result<Appended, AppendError>>,
    pub(super) appended: Appended,
}

impl Hosted {
    pub(super) fn handle(&self) -> Handle {
        Handle(self.shared.clone())
    }

    pub(super) fn assign(&mut self, membership: Membership, settings: Arc<Settings>, now_ms: i64) {
        let changed = **self.shared.settings.load() != *settings;
        let log = changed.then(|| settings.log(&self.context.resources));
        if changed {
            self.shared.settings.store(settings.clone());
            self.local
                .delay_delivery(settings.delay(), clock::wall_ms());
        }
        self.local
            .set_mirroring(settings.mirroring(self.partition.partition));
        let rules = settings.rules(&self.context.config);
        let before = self.local.machine().membership().in_sync.len();
        let was_leading = self.local.machine().is_leading();
        // The new membership may have a source for a repair that had none.
        self.look_again();
        let start = self.local.log().start_offset();
        let epoch = self.local.machine().membership().leader_epoch;
        let mut effects = self.local.assign(membership, rules, log, now_ms);
        if !changed && self.follows_as_before(epoch, &settings) {
            effects.retain(|effect| !matches!(effect, Effect::Follow));
        }
        let new_start = self.local.log().start_offset();
        if new_start != start || self.local.lacks_records().is_some() {
            // A new leader has started over from the store.
            self.shared.pins.truncated(start.min(new_start));
        }
        self.act(effects);
        if (!self.local.machine().is_leading() || settings.topic().key_version_header.is_none())
            && let Some(mut versions) = self.shared.key_versions.try_lock()
        {
            *versions = KeyVersions::default();
        }
        let machine = self.local.machine();
        if was_leading && machine.is_leading() {
            let after = machine.membership().in_sync.len();
            self.context.metrics.in_sync_changed(before, after);
        } else if machine.is_leading() && self.context.keeps_for_backup() {
            // A follower compacts records that the store may lack.
            self.compacting.stop();
        }
        if !machine.is_leading() {
            self.forget_compaction_release();
        }
        self.publish();
        self.context.sessions.role_changed(self.partition);
    }

    /// Whether an assignment has left the fetcher nothing to do. `epoch` is the leader epoch before it.
    fn follows_as_before(&self, epoch: Epoch, settings: &Settings) -> bool {
        let (this, membership) = (self.context.this, self.local.machine().membership());
        // A report also ends the pause of a throttled replica that has joined the ISR.
        let is_throttled = settings.follower_limit(self.partition, this).is_some();
        self.following == self.local.followed()
            && (self.following.is_none()
                || (membership.keeps_position(this, epoch) && !is_throttled))
    }

    /// Fetches from the leader, or stops.
    fn follow(&mut self) {
        let mut wanted = self.local.followed();
        // A draining broker cannot join an ISR, so a new leader has no use for its position.
        if wanted != self.following && self.shared.mailbox.is_draining() {
            wanted = None;
        }
        if let Some(before) = self.following
            && wanted != Some(before)
        {
            self.context.fetchers.unfollow(before, self.partition);
        }
        if let Some(leader) = wanted {
            self.context.fetchers.follow(leader, self.shared.clone());
        }
        self.following = wanted;
    }

    /// The replica refuses a coordinator's batch only when it takes no batch at all, so the answer to the next batch holds
    /// for this one too.
    pub(super) fn admit_unanswered(&mut self, batch: Batch, origin: Origin, times_ms: (i64, i64)) {
        let token = self.next_token;
        self.next_token += 1;
        let writer = origin.writer(&batch);
        self.local
            .admit_from(batch, writer, Ack::InSync, times_ms, token);
    }

    pub(super) fn admit(
        &mut self,
        (batch, origin): (Batch, Origin),
        acks: Acks,
        times_ms: (i64, i64),
        log_append_time: Option<i64>,
        answer: oneshot::Sender<Result<Appended, AppendError>>,
        permit: OwnedSemaphorePermit,
    ) {
        let token = self.next_token;
        self.next_token += 1;
        let log_start = self.local.log_start();
        let delta = i64::from(batch.header.last_offset_delta);
        let writer = origin.writer(&batch);
        match self
            .local
            .admit_from(batch, writer, acks.into(), times_ms, token)
        {
            Admission::Write { base_offset, .. } => {
                let appended = Appended {
                    base_offset,
                    last_offset: Offset(base_offset.0 + delta),
                    log_start,
                    log_append_time,
                };
                self.waiting.insert(token, Waiter { answer, appended });
            }
            Admission::Duplicate(placed) => {
                let appended = Appended {
                    base_offset: placed.base_offset,
                    last_offset: placed.last_offset,
                    log_start,
                    log_append_time: Some(placed.timestamp),
                };
                self.waiting.insert(token, Waiter { answer, appended });
            }
            Admission::Refused(refusal) => {
                let _unheard = answer.send(Err(self.refused(refusal)));
            }
        }
        drop(permit);
    }

    /// Writes what was admitted, in one call, and answers whom that satisfies.
    pub(super) fn write(&mut self, now_ms: i64) {
        if self.local.machine().mirroring().is_some() {
            self.local.admit_aborts(clock::wall_ms());
        }
        let effects = self.local.write(now_ms);
        self.act(effects);
        // Also while producers are refused: retention makes no room behind a record that waits.
        if self.context.space.is_exhausted() {
            self.local.hand_over_later(now_ms);
            return;
        }
        let stamp = self.shared.settings.load().stamps_appends();
        let effects = self.local.hand_over(now_ms, clock::wall_ms(), stamp);
        self.act(effects);
    }

    pub(super) fn follower_at(
        &mut self,
        from: BrokerId,
        known: (Epoch, i32),
        position: Position,
        now_ms: i64,
    ) {
        let effects = self.local.follower_at(from, known, position, now_ms);
        self.act(effects);
        self.widen_proposal(from, now_ms);
    }

    /// Applies a leader's answer; see [`Local::fetched`]. `done` is told whether it was used.
    pub(super) fn fetched(
        &mut self,
        epoch: Epoch,
        answer: Answer,
        now_ms: i64,
        done: oneshot::Sender<bool>,
    ) {
        let truncates = self.local.is_cut_by(&answer);
        // A replica that catches up copies old records, which no reader has to keep up with.
        if let Answer::Records { batches, .. } = &answer
            && (self.local.machine().membership().in_sync).contains(&self.context.this)
        {
            let bytes = batches.iter().map(|run| run.len()).sum();
            self.context.background.wrote(bytes);
        }
        if truncates {
            // It reads what is to be cut.
            self.compacting.stop();
        }
        let (used, effects) = self.local.fetched(epoch, answer, now_ms);
        self.show_leader_start();
        if truncates {
            self.shared.pins.truncated(self.local.log().end_offset());
        }
        self.act(effects);
        self.news.applied.push((done, used));
    }

    pub(super) fn proposal_refused(&mut self, partition_epoch: i32, now_ms: i64) {
        let effects = self.local.proposal_refused(partition_epoch, now_ms);
        self.act(effects);
    }

    pub(super) fn resignation_refused(&mut self, partition_epoch: i32, now_ms: i64) {
        self.local.resignation_refused(partition_epoch, now_ms);
    }

    pub(super) fn synced(&mut self, outcome: Result<Offset, commitlog::Error>, now_ms: i64) {
        let effects = self.local.synced(outcome, now_ms);
        self.act(effects);
    }

    pub(super) fn fail(&mut self, error: &commitlog::Error, now_ms: i64) {
        let effects = self.local.fail(error, now_ms);
        self.act(effects);
    }

    pub(super) fn delete_records(&mut self, before: Offset) -> Result<Deletion, DeleteError> {
        let machine = self.local.machine();
        if machine.is_leading() && machine.is_mirror() {
            return Err(DeleteError::Mirror);
        }
        self.delete_before(before)
    }

    pub(super) fn delete_before(&mut self, before: Offset) -> Result<Deletion, DeleteError> {
        let m = self.local.machine().membership();
        let (leader, epoch) = (m.leader, m.leader_epoch);
        let deletion = match self.is_tiering() {
            true => self.trim_to(before),
            false => self.local.delete_records(before).map(Deletion::Done),
        };
        deletion.map_err(|why| match why {
            NotDeleted::NotLeader => DeleteError::NotLeader { leader, epoch },
            NotDeleted::OutOfRange { start, end } => DeleteError::OffsetOutOfRange { start, end },
            NotDeleted::Storage(error) => DeleteError::Storage(error.to_string()),
        })
    }

    pub(super) fn tick(&mut self, now_ms: i64) {
        self.local
            .disk_answered(self.context.syncers.answered_until_ms(now_ms));
        let effects = self.local.tick(now_ms, has_room);
        self.act(effects);
    }

    /// Applies retention and expires producers. Guarded retention deletes only below `released`.
    pub(super) fn sweep(&mut self, now_ms: i64, released: Option<Offset>) {
        if self.is_tiering() {
            return self.sweep_tiered(now_ms, released);
        }
        let wall_ms = clock::wall_ms();
        let start = self.shared.reader.start_offset();
        let expired_ms = self.context.producers_since_ms(wall_ms);
        let needs = self.needs();
        let guarded = self.guard(needs, released.unwrap_or(start));
        let limit = guarded.limit(Cleaning::Retention);
        self.local.sweep_below(limit, now_ms, wall_ms, expired_ms);
        let due = if self.waits_for_groups(Cleaning::Retention) {
            (self.local.log())
                .start_after_retention(wall_ms, needs.limit(Cleaning::Retention))
                .unwrap_or_else(|error| {
                    tracing::error!(partition = %self.partition, %error, "retention failed");
                    start
                })
        } else {
            start
        };
        self.shared
            .retention_due
            .store(due.0, std::sync::atomic::Ordering::Relaxed);
        self.publish();
        if self.shared.reader.start_offset() != start {
            // Who reads nearby must not be sent where the records are gone.
            self.report();
        }
    }

    /// Tells the leader anew where this follower stands.
    pub(super) fn report(&self) {
        if let Some(leader) = self.following {
            self.context.fetchers.follow(leader, self.shared.clone());
        }
    }

    pub(super) fn next_deadline(&self) -> Option<i64> {
        self.local.next_deadline()
    }

    pub(super) fn act(&mut self, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::Answer { token, outcome } => {
                    let Some(waiter) = self.waiting.remove(&token) else {
                        continue;
                    };
                    let outcome = outcome.map_err(|refusal| self.refused(refusal));
                    self.news.answers.push((waiter, outcome));
                }
                Effect::Propose {
                    in_sync,
                    leader_epoch,
                    partition_epoch,
                } => match self.leave_out(&in_sync, partition_epoch) {
                    // Without the absent: they are not asked for again at once, so this ends.
                    Some(instead) => self.act(instead),
                    None => {
                        self.ticket = self.context.proposals.submit(
                            self.shared.mailbox.clone(),
                            self.partition,
                            in_sync,
                            leader_epoch,
                            partition_epoch,
                        );
                    }
                },
                Effect::Resign { partition_epoch } => self.context.proposals.resign(
                    self.shared.mailbox.clone(),
                    self.partition,
                    partition_epoch,
                ),
                Effect::Grown { records } => {
                    self.records.inc_by(records);
                    let evicted = self.local.machine().evicted_producers();
                    let counted = std::mem::replace(&mut self.evicted_producers, evicted);
                    if evicted > counted {
                        let metrics = &self.context.metrics;
                        metrics.producers_evicted(evicted - counted);
                        tracing::warn!(topic = %self.topic, partition = %self.partition, "the partition has forgotten its oldest producers; a retried batch of theirs is stored twice");
                    }
                    self.news.records_changed = true;
                }
                Effect::Sync(task) => {
                    let replica = self.handle();
                    self.news.due.push(PendingSync { task, replica });
                }
                Effect::Follow => {
                    // The fetcher tells the leader the epoch that is shown, at once and only then.
                    self.publish();
                    self.follow();
                }
                Effect::Report => self.report(),
                Effect::Failed => self.context.roster.set_failed(self.partition, true),
                Effect::Damaged(offset) => self.handle().suspect(offset),
                Effect::Recovered => {
                    self.context.roster.set_failed(self.partition, false);
                    self.context.sessions.role_changed(self.partition);
                    self.context.roster.changed();
                }
            }
        }
    }

    /// Looks for what is due where the topic delays delivery.
    fn deliver(&mut self) {
        if !self.local.delays_delivery() {
            return;
        }
        let now_ms = self.context.clock.now_ms();
        if let Some(damaged) = self.local.deliver(now_ms, clock::wall_ms()) {
            self.handle().suspect(damaged);
        }
    }

    /// Shows handles and readers what is true now. Only then is anybody answered, with the round's
    /// [`News`]: who has been answered finds what it wrote.
    pub(super) fn publish(&mut self) {
        self.deliver();
        let (machine, log) = (self.local.machine(), self.local.log());
        let m = machine.membership();
        let transactions = machine.producers().transactions();
        let is_shown = transactions.open().is_empty() && self.shown_open.is_empty()
            || transactions.open().ptr_eq(&self.shown_open);
        if !is_shown {
            self.shown_open = transactions.open().clone();
            *self.shared.open.write() = self.shown_open.clone();
        }
        let leading = machine.is_leading();
        let snapshot = Snapshot {
            role: if leading {
                Role::Leader
            } else {
                Role::Follower
            },
            leader: m.leader,
            leader_epoch: m.leader_epoch,
            partition_epoch: m.partition_epoch,
            replicas: Vec::new(),
            isr: Vec::new(),
            in_sync: m.in_sync.contains(&self.context.this),
            min_isr: machine.required(),
            high_watermark: machine.high_watermark(),
            readable_end: self.local.readable_end(),
            last_stable_offset: self.local.last_stable_offset(),
            undecided: transactions.oldest_undecided(machine.high_watermark()),
            hidden_upto: self.local.hidden_upto(),
            held: self.local.held().0,
            watermark_settled: machine.is_watermark_settled(),
        };
        let progress = Progress {
            high_watermark: snapshot.high_watermark,
            readable_end: snapshot.readable_end,
            last_stable_offset: snapshot.last_stable_offset,
            log_end: log.end_offset(),
            log_start: self.local.log_start(),
            local_start: log.start_offset(),
            leader_epoch: snapshot.leader_epoch,
            leading,
        };
        let mut shown = self.shared.snapshot.write();
        let before = std::mem::replace(&mut *shown, snapshot);
        // The lists keep their memory: each job of a replica ends here.
        (shown.replicas, shown.isr) = (before.replicas, before.isr);
        shown.replicas.clone_from(&m.replicas);
        shown.isr.clone_from(&m.in_sync);
        drop(shown);
        if before.partition_epoch != m.partition_epoch {
            self.shared.nearby.starts_changed.notify_waiters();
        }
        let (mut watermark_moved, mut start_moved) = (false, false);
        let mut deleted = None;
        self.shared.progress.send_if_modified(|p| {
            let changed = *p != progress;
            watermark_moved = p.high_watermark != progress.high_watermark;
            start_moved = p.local_start != progress.local_start;
            deleted = (p.leading && p.log_start < progress.log_start)
                .then_some(p.log_start..progress.log_start);
            *p = progress;
            changed
        });
        if let Some(deleted) = deleted {
            self.count_unbacked(deleted);
        }
        self.news.watermark_moved |= leading && watermark_moved;
        self.news.records_changed |= leading && start_moved;
    }

    /// Closes the log and leaves the files of a clean shutdown; false when it could not.
    pub(super) fn close(mut self) -> bool {
        self.close_by(Local::flush)
    }

    /// Nothing but dropping the replica may follow.
    pub(super) fn close_by(
        &mut self,
        close: impl FnOnce(&mut Local) -> Result<(), commitlog::Error>,
    ) -> bool {
        self.stop("the broker stops");
        // Dropping them ends a compaction and a scrub that are under way.
        self.compacting = Compacting::default();
        self.scrubbing = Scrubbing::default();
        let partition = self.partition;
        let closed = close(&mut self.local);
        if let Err(error) = &closed {
            tracing::error!(
                %partition,
                error = error as &dyn std::error::Error,
                "log was not closed cleanly"
            );
        }
        closed.is_ok()
    }

    /// Gives the files up. They go when there is time: what counts is that no log is looked for under the name that
    /// they get here.
    pub(super) fn remove(mut self) {
        self.stop("the partition is gone");
        self.context.watermarks.forget(self.partition);
        self.compacting.stop();
        let directory = self.local.directory();
        // Where the cleaner, which may be writing still, does not find it.
        let aside = strays::aside(directory, REMOVED, clock::wall_ms());
        match std::fs::rename(directory, &aside) {
            Ok(()) => {
                self.local.log().abandon();
                self.context.remover.run(aside);
            }
            // One that never had a record has no files.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            // A full disk may have no room for another name: then it gets some.
            Err(error) if error.kind() == std::io::ErrorKind::StorageFull => {
                self.local.log().abandon();
                if let Err(error) = std::fs::remove_dir_all(directory) {
                    tracing::error!(directory = %directory.display(), %error, "files of a replica are left");
                }
            }
            Err(error) => {
                tracing::error!(directory = %directory.display(), %error, "files of a replica are left");
            }
        }
    }

    pub(super) fn unfollow(&mut self) {
        if let Some(leader) = self.following.take() {
            self.context.fetchers.unfollow(leader, self.partition);
        }
    }

    fn stop(&mut self, why: &str) {
        self.unfollow();
        tracing::debug!(partition = %self.partition, why, "replica is closed");
        for (_, waiter) in self.waiting.drain() {
            let _unheard = waiter.answer.send(Err(AppendError::Stopping));
        }
    }

    /// A task that waits for this leader holds a handle, so the channel of progress does not close for it.
    pub(super) fn announce_departure(&self) {
        let mut snapshot = self.shared.snapshot.write();
        if snapshot.role == Role::Leader {
            (snapshot.role, snapshot.leader) = (Role::Follower, None);
        }
        drop(snapshot);
        self.shared
            .progress
            .send_if_modified(|progress| std::mem::take(&mut progress.leading));
    }

    pub(super) fn settings(&self) -> Arc<Settings> {
        self.shared.settings.load_full()
    }

    pub(super) fn refused(&self, refusal: Refusal) -> AppendError {
        let m = self.local.machine().membership();
        AppendError::refused(refusal, m.leader, m.leader_epoch)
    }
}

/// Whether the disk of that directory, or where it shall be, takes more.
pub(super) fn has_room(directory: &std::path::Path) -> bool {
    let there = directory.ancestors().find(|path| path.exists());
    Disk::holding(there.unwrap_or(directory)).is_ok_and(|disk| disk.free_bytes >= ROOM_BYTES_MIN)
}
