//! The replica: writing, role changes, syncs.

#[cfg(test)]
mod tests;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::Bytes;
use commitlog::{Error, Log, Reader};
use machine::metadata::tier::{Tier, TieredProducers};
use machine::replica::{
    Ack, Admission, Ends, Membership, Position, Refusal, Replica, Rules, Token,
    transactions::Writer,
};
use model::{
    BrokerId, Epoch, Offset, TopicPartition,
    batch::{self, Batch, Header},
};

use crate::{
    AbortedIndex, Fault, SyncTask, Watermarks, delivering::Delivering, holding::Holding,
    is_of_the_disk,
};

/// Milliseconds without a write after which the newest batches leave memory.
const TAIL_IDLE_MS: i64 = 10_000;

/// Bytes written after which the producers are written down, and how many more for each of them: a log may know
/// thousands, which take up to 200 bytes each.
const UNCOUNTED_BYTES_MAX: u64 = 16 << 20;
const UNCOUNTED_BYTES_EACH: u64 = 16 << 10;

/// Before any time.
const LONG_AGO_MS: i64 = i64::MIN / 2;

/// When what was written is synced, whichever comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    pub sync_ms: i64,
    pub sync_bytes: u64,
    /// A sync that takes longer has the replica give way to others, until it is over.
    pub sync_timeout_ms: i64,
}

impl Timing {
    /// When bytes that were written at `since_ms` are to be synced: at a multiple of the time, so that many logs
    /// come due at once. They are then synced with one call.
    fn sync_due_ms(&self, since_ms: i64) -> i64 {
        let due = since_ms.saturating_add(self.sync_ms);
        due - due.rem_euclid(self.sync_ms.max(1))
    }
}

/// What is for others to do.
#[derive(Debug)]
pub enum Effect {
    /// The append is settled. To be told when readers can see what it speaks of.
    Answer {
        token: Token,
        outcome: Result<(), Refusal>,
    },
    /// Ask the cluster for this in-sync set, if [`Local::leave_out`] has nothing against it: see
    /// [`crate::Proposal`].
    Propose {
        in_sync: Vec<BrokerId>,
        leader_epoch: Epoch,
        partition_epoch: i32,
    },
    /// Ask the cluster to do without this replica. When it does not: [`Local::resignation_refused`].
    Resign { partition_epoch: i32 },
    /// So many records came to this leader: followers that wait may have them.
    Grown { records: u64 },
    /// To be run anywhere; its outcome comes as [`Local::synced`].
    Sync(SyncTask),
    /// [`Local::followed`] may be another.
    Follow,
    /// The leader is to hear again where this follower stands.
    Report,
    /// The log takes nothing more.
    Failed,
    /// The log takes records again: whoever waits for this replica may look anew.
    Recovered,
    /// The log is damaged at this offset and needs a repair.
    Damaged(Offset),
}

/// See the crate. Dropping it loses nothing that was written; [`Self::close`] makes the next start quick.
#[derive(Debug)]
pub struct Local {
    pub(crate) this: BrokerId,
    pub(crate) partition: TopicPartition,
    pub(crate) directory: PathBuf,
    pub(crate) log: Log,
    pub(crate) reader: Reader,
    pub(crate) machine: Replica,
    pub(crate) rules: Rules,
    pub(crate) timing: Timing,
    /// Admitted and not written.
    pub(crate) staged: Vec<Bytes>,
    pub(crate) staged_records: u64,
    pub(crate) sync: SyncState,
    pub(crate) delivering: Delivering,
    pub(crate) holding: Holding,
    pub(crate) aborted: AbortedIndex,
    /// The log takes nothing more.
    pub(crate) fault: Option<Fault>,
    /// When the log was last written, until its tail was let go.
    pub(crate) warm_since_ms: Option<i64>,
    /// Bytes synced since the producers were last written down: a start after a crash reads them.
    pub(crate) uncounted_bytes: u64,
    /// The end of the file that [`Self::keep_producers`] last wrote.
    pub(crate) producers_kept_to: Offset,
    /// End of the log at the last [`Self::sweep`] that found it grown.
    pub(crate) swept_at: Offset,
    pub(crate) watermarks: Arc<Watermarks>,
    /// High watermark as it was noted there.
    pub(crate) watermark_at: Offset,
    pub(crate) tier: Option<Tier>,
    /// See [`Self::await_checks`].
    pub(crate) awaits_checks: bool,
    /// The committed start of the leader's local log in its last answer.
    pub(crate) leader_start: Offset,
    /// The role that this replica takes when it has [refilled](Self::refill) its log.
    pub(crate) elected: Option<Membership>,
    /// The producers were counted from this offset on, without a file that has the older ones.
    pub(crate) counted_from: Option<Offset>,
    /// See [`Self::damaged_at`].
    pub(crate) damaged_at: Vec<Offset>,
    /// Another replica is being asked for a damaged part of the log.
    pub(crate) is_repairing: bool,
    pub(crate) tiered_producers: Option<TieredProducers>,
    pub(crate) leader_compacted_to: Offset,
}

#[derive(Debug, Default)]
pub(crate) struct SyncState {
    /// While one is in flight: when to look whether it has stalled.
    pub(crate) overdue_ms: Option<i64>,
    /// When the first byte was written that no sync covers.
    since_ms: Option<i64>,
}

impl SyncState {
    /// Records that recovery found behind the last sync are to be synced at once: until then nobody may
    /// count on them, and there may be no other write to wait for.
    pub(crate) fn after_opening(ends: Ends) -> Self {
        Self {
            overdue_ms: None,
            since_ms: (ends.synced < ends.end).then_some(LONG_AGO_MS),
        }
    }
}

impl Local {
    pub fn machine(&self) -> &Replica {
        &self.machine
    }

    pub fn log(&self) -> &Log {
        &self.log
    }

    /// For what is between the log and others alone: compaction.
    pub fn log_mut(&mut self) -> &mut Log {
        &mut self.log
    }

    pub fn reader(&self) -> &Reader {
        &self.reader
    }

    pub fn aborted(&self) -> &AbortedIndex {
        &self.aborted
    }

    /// Readers of committed records may read below this offset.
    pub fn last_stable_offset(&self) -> Offset {
        self.machine.last_stable_offset().min(self.readable_end())
    }

    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// Why the log takes nothing more, if so.
    pub fn fault(&self) -> Option<&Fault> {
        self.fault.as_ref()
    }

    pub(crate) fn ends(&self) -> Ends {
        Ends {
            start: self.reader.start_offset(),
            end: self.reader.end_offset(),
            synced: self.reader.synced_offset(),
        }
    }

    /// The leader whose records this replica copies.
    pub fn followed(&self) -> Option<BrokerId> {
        let leader = self.machine.membership().leader;
        leader.filter(|l| *l != self.this && self.fault.is_none())
    }

    /// Takes over what the cluster agreed on, and changed settings.
    pub fn assign(
        &mut self,
        membership: Membership,
        rules: Rules,
        log: Option<commitlog::Config>,
        now_ms: i64,
    ) -> Vec<Effect> {
        if let Some(config) = log {
            self.log.reconfigure(config);
        }
        // What was admitted under the old role is written before the new one is known.
        let mut effects = self.write(now_ms);
        self.rules = rules;
        let membership = self.present_role(membership, now_ms, &mut effects);
        extend(&mut effects, self.machine.agree(rules, membership, now_ms));
        self.stay_if_needed(&mut effects, now_ms);
        effects.push(Effect::Follow);
        effects
    }

    /// Takes, recognises or refuses a batch that has been checked. What is taken goes out with the next
    /// [`Self::write`], and [`Effect::Answer`] speaks of it.
    pub fn admit(
        &mut self,
        batch: Batch,
        ack: Ack,
        now_ms: i64,
        deadline_ms: i64,
        token: Token,
    ) -> Admission {
        self.admit_from(batch, Writer::Client, ack, (now_ms, deadline_ms), token)
    }

    /// As [`Self::admit`], for a batch of any writer.
    pub fn admit_from(
        &mut self,
        batch: Batch,
        writer: Writer,
        ack: Ack,
        (now_ms, deadline_ms): (i64, i64),
        token: Token,
    ) -> Admission {
        if self.awaits_producer(&batch.header, writer) || self.awaits_repair(&batch.header, writer)
        {
            return self.turn_away(&batch.header, Refusal::NotLeader, now_ms);
        }
        if batch.header.is_held()
            && let Err(error) = self.begin_holding()
        {
            return self.turn_away(&batch.header, Refusal::Storage(error.to_string()), now_ms);
        }
        let admission =
            self.machine
                .admit_from(&batch.header, writer, ack, (now_ms, deadline_ms), token);
        if let Admission::Write { base_offset, epoch } = admission {
            self.staged
                .push(batch::place(batch.bytes, base_offset, epoch));
            self.staged_records += u64::from(batch.header.record_count.unsigned_abs());
        }
        admission
    }

    /// As [`Replica::refuse`].
    pub fn turn_away(&mut self, header: &Header, why: Refusal, now_ms: i64) -> Admission {
        self.machine.refuse(header, why, now_ms)
    }

    /// Writes what was admitted, in one call, and answers whom that satisfies.
    pub fn write(&mut self, now_ms: i64) -> Vec<Effect> {
        let mut effects = Vec::new();
        if self.staged.is_empty() && self.fault.is_none() {
            // A duplicate may be waiting for what is committed already.
            let end = self.log.end_offset();
            extend(&mut effects, self.machine.written(end, now_ms));
        } else if !self.staged.is_empty() {
            let staged = std::mem::take(&mut self.staged);
            let records = std::mem::take(&mut self.staged_records);
            match self.log.append(&staged) {
                Ok(()) => {
                    self.note_held(&staged);
                    self.aborted.extend(self.machine.take_aborts());
                    self.wrote(now_ms);
                    let end = self.log.end_offset();
                    extend(&mut effects, self.machine.written(end, now_ms));
                    effects.push(Effect::Grown { records });
                }
                Err(error) => effects.extend(self.append_failed(&error, now_ms)),
            }
        }
        self.sync_if_due(now_ms, &mut effects);
        self.note_watermark();
        effects
    }

    fn append_failed(&mut self, error: &Error, now_ms: i64) -> Vec<Effect> {
        // Whatever was wrong with the batch: when it could not be taken back, the log takes nothing more.
        if is_of_the_disk(error) || self.log.is_poisoned() {
            return self.fail(error, now_ms);
        }
        tracing::error!(
            partition = %self.partition,
            error = error as &dyn std::error::Error,
            "append failed"
        );
        let failed = self.machine.write_failed(&error.to_string(), now_ms);
        failed.into_iter().map(Effect::from).collect()
    }

    /// Forgets what was admitted and not written: whoever waits for it is told by other means.
    pub(crate) fn discard_staged(&mut self) {
        self.staged.clear();
        self.staged_records = 0;
    }

    /// Notes that the log grew.
    pub(crate) fn wrote(&mut self, now_ms: i64) {
        self.sync.since_ms.get_or_insert(now_ms);
        self.warm_since_ms = Some(now_ms);
    }

    /// A follower says how far it has come, following the leader of that epoch, and which partition epoch
    /// it knows.
    pub fn follower_at(
        &mut self,
        from: BrokerId,
        (epoch, partition_epoch): (Epoch, i32),
        at: Position,
        now_ms: i64,
    ) -> Vec<Effect> {
        // Compared with the log of that epoch, it says nothing of a later one's.
        if epoch != self.machine.membership().leader_epoch {
            return Vec::new();
        }
        let effects = self
            .machine
            .position_as_of(partition_epoch, from, at, now_ms);
        effects.into_iter().map(Effect::from).collect()
    }

    /// As [`Replica::lost`].
    pub fn lost(&mut self, unheard: Arc<BTreeSet<BrokerId>>, now_ms: i64) -> Vec<Effect> {
        let effects = self.machine.lost(unheard, now_ms);
        effects.into_iter().map(Effect::from).collect()
    }

    /// Looks whether those whom a set that was just proposed would let in can join: alive, staying and in the
    /// life in which they said where they are. The quorum refuses a set whole, and may not know as much.
    /// `None` when all can: the set is to be submitted. Otherwise what to do instead.
    pub fn leave_out(
        &mut self,
        in_sync: &[BrokerId],
        partition_epoch: i32,
        can_join: impl Fn(BrokerId) -> bool,
        now_ms: i64,
    ) -> Option<Vec<Effect>> {
        let agreed = &self.machine.membership().in_sync;
        let joining = in_sync.iter().filter(|b| !agreed.contains(b));
        let absent: Vec<_> = joining.copied().filter(|b| !can_join(*b)).collect();
        if absent.is_empty() {
            return None;
        }
        let effects = self.machine.cannot_join(&absent, partition_epoch, now_ms);
        Some(effects.into_iter().map(Effect::from).collect())
    }

    /// As [`Replica::propose_again`].
    pub fn propose_again(&mut self, now_ms: i64) -> Vec<Effect> {
        let effect = self.machine.propose_again(now_ms);
        effect.into_iter().map(Effect::from).collect()
    }

    /// As [`Replica::proposal_refused`].
    pub fn proposal_refused(&mut self, partition_epoch: i32, now_ms: i64) -> Vec<Effect> {
        let effects = self.machine.proposal_refused(partition_epoch, now_ms);
        effects.into_iter().map(Effect::from).collect()
    }

    pub fn resignation_refused(&mut self, partition_epoch: i32, now_ms: i64) {
        self.machine.resignation_refused(partition_epoch, now_ms);
    }

    /// A sync has ended.
    pub fn synced(&mut self, outcome: Result<Offset, Error>, now_ms: i64) -> Vec<Effect> {
        self.sync.overdue_ms = None;
        match outcome {
            Ok(_) => {
                let mut effects = Vec::new();
                // The log may have been cut since.
                let synced = self.reader.synced_offset();
                extend(&mut effects, self.machine.synced(synced, now_ms));
                if self.followed().is_some() && self.rules.synced_only {
                    effects.push(Effect::Report);
                }
                effects
            }
            Err(error) => self.fail(&error, now_ms),
        }
    }

    /// Looks at the clock: due at [`Self::next_deadline`] or any time. `has_room` says whether the disk
    /// of that directory takes more.
    pub fn tick(&mut self, now_ms: i64, has_room: impl FnOnce(&Path) -> bool) -> Vec<Effect> {
        let mut effects = Vec::new();
        extend(&mut effects, self.machine.tick(now_ms));
        effects.extend(self.give_way_if_stalled(now_ms));
        effects.extend(self.look_for_room(now_ms, has_room));
        if self
            .warm_since_ms
            .is_some_and(|at| at + TAIL_IDLE_MS <= now_ms)
        {
            self.log.rest();
            self.warm_since_ms = None;
        }
        effects
    }

    /// When [`Self::tick`], [`Self::write`], [`Self::deliver`] or [`Self::hand_over`] has something to do. An
    /// idle replica has no such time.
    pub fn next_deadline(&self) -> Option<i64> {
        let sync = match self.sync {
            SyncState {
                overdue_ms: None,
                since_ms: Some(since),
            } => Some(self.timing.sync_due_ms(since)),
            _ => self.sync.overdue_ms,
        };
        let cool = self.warm_since_ms.map(|at| at + TAIL_IDLE_MS);
        let room = self.fault.as_ref().and_then(Fault::next_look);
        let due = self.machine.next_deadline();
        let (delivery, holding) = (self.delivering.next_look(), self.holding.next_look());
        [due, sync, cool, room, delivery, holding]
            .into_iter()
            .flatten()
            .min()
    }

    fn sync_if_due(&mut self, now_ms: i64, effects: &mut Vec<Effect>) {
        let Some(since) = self.sync.since_ms else {
            return;
        };
        let due = self.rules.synced_only
            || self.log.unsynced_bytes() >= self.timing.sync_bytes
            || self.timing.sync_due_ms(since) <= now_ms;
        if self.sync.overdue_ms.is_some() || !due {
            return;
        }
        let bytes = self.log.unsynced_bytes();
        match self.log.begin_sync() {
            Ok(Some(task)) => {
                self.uncounted_bytes += bytes;
                let known = self.machine.producers().len() as u64;
                let due =
                    self.uncounted_bytes >= UNCOUNTED_BYTES_MAX + known * UNCOUNTED_BYTES_EACH;
                let producers = if due { self.snapshot() } else { None };
                if producers.is_some() {
                    self.uncounted_bytes = 0;
                }
                self.sync = SyncState {
                    overdue_ms: Some(now_ms.saturating_add(self.timing.sync_timeout_ms)),
                    since_ms: None,
                };
                effects.push(Effect::Sync(SyncTask {
                    log: task,
                    producers,
                }));
            }
            Ok(None) => self.sync.since_ms = None,
            Err(error) => {
                // Tried again when the next is due.
                self.sync.since_ms = self.fault.is_none().then_some(now_ms);
                tracing::error!(
                    partition = %self.partition,
                    error = &error as &dyn std::error::Error,
                    "sync cannot begin"
                );
            }
        }
    }

    /// Has a watermark that moved written down with the others.
    pub(crate) fn note_watermark(&mut self) {
        let watermark = self.machine.high_watermark();
        if watermark != self.watermark_at {
            self.watermarks.note(self.partition, watermark);
            self.watermark_at = watermark;
        }
    }
}

pub(crate) fn extend(effects: &mut Vec<Effect>, more: Vec<machine::replica::Effect>) {
    effects.extend(more.into_iter().map(Effect::from));
}

// === impl Effect ===

impl From<machine::replica::Effect> for Effect {
    fn from(effect: machine::replica::Effect) -> Self {
        match effect {
            machine::replica::Effect::Answer { token, outcome } => Self::Answer { token, outcome },
            machine::replica::Effect::Propose {
                in_sync,
                leader_epoch,
                partition_epoch,
            } => Self::Propose {
                in_sync,
                leader_epoch,
                partition_epoch,
            },
            machine::replica::Effect::Resign { partition_epoch } => {
                Self::Resign { partition_epoch }
            }
        }
    }
}
