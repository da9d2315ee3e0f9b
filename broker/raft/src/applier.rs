//! A group's machine as openraft sees it: applies committed entries, answers proposers, takes and
//! installs snapshots, and tells the machine when it begins and ceases to lead.

use std::any::Any;
use std::io::{self, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use broker_runtime::clock::{Steady, now, steady_ms};
use broker_runtime::cut::Barrier;
use broker_runtime::task::spawn_blocking;
use futures::{Stream, StreamExt};
use openraft::OptionalSend;
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine, Snapshot};
use openraft::type_config::alias::SnapshotOf;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::damage::{Damage, Found};
use super::halt::Halt;
use super::leading::Leading;
use super::snapshot::{Preamble, Shelf, Stored};
use super::types::{
    EntryPayload, LogId, Replies, SnapshotMeta, StoredMembership, TypeConfig, node_id, term,
};
use super::wal::is_out_of_space;
use super::wal::log::Log;
use super::{Entry, GroupId, StateMachine, Stuck, codec};
use model::BrokerId;

mod cut;
#[cfg(test)]
mod tests;

/// Between two tries to write a snapshot to a full disk.
const ROOM_AGAIN: Duration = Duration::from_secs(5);

/// The machine with what openraft keeps beside it. Shared with the watcher of leadership.
#[derive(Clone)]
pub(super) struct Applier(Arc<Shared>);

/// What an applier stands on.
pub(super) struct Parts {
    pub(super) group: GroupId,
    pub(super) this: BrokerId,
    pub(super) log: Arc<Mutex<Log>>,
    pub(super) shelf: Arc<Shelf>,
    /// Told why, when the machine cannot go on.
    pub(super) halt: Halt,
    pub(super) barrier: Barrier,
}

struct Shared {
    parts: Parts,
    state: Mutex<State>,
    /// The last log id when the group started on this broker.
    last_recovered: Option<LogId>,
    /// Continues from the highest time that an entry carried. Apart from `state`, which is locked while a snapshot is
    /// installed.
    clock: Mutex<Steady>,
    /// False only if the machine knows that it does not lead. Spares a follower the lock of `state`.
    may_lead: AtomicBool,
    applied: watch::Sender<u64>,
    /// The same entry with its term.
    applied_id: watch::Sender<Option<LogId>>,
    /// The group stops: no snapshot is tried again.
    stopped: AtomicBool,
    /// What the last one took on the disk.
    snapshot_bytes: AtomicU64,
    damage: Found,
    noted: tokio::sync::Mutex<cut::Noted>,
}

struct State {
    machine: Box<dyn StateMachine>,
    applied: Option<LogId>,
    membership: StoredMembership,
    /// Highest time that an entry carried.
    clock_ms: i64,
    leading: Leading,
    led: Option<cut::Led>,
    /// Where the machine had its state from elsewhere: what was captured before is too old to be kept.
    restored: Option<LogId>,
    /// An entry or a restore has failed half way, so the machine must not be captured.
    is_torn: bool,
}

impl Applier {
    /// Brings the machine to the group's snapshot, if there is one.
    /// Reads files.
    pub(super) fn open(parts: Parts, machine: Box<dyn StateMachine>) -> io::Result<Self> {
        let mut state = State {
            machine,
            applied: None,
            membership: StoredMembership::default(),
            clock_ms: 0,
            leading: Leading::default(),
            led: None,
            restored: None,
            is_torn: false,
        };
        if let Some(stored) = parts.shelf.get(parts.group)? {
            let (preamble, mut reader) = stored.read()?;
            state.restore(preamble, &mut reader)?;
        }
        if parts.log.lock().purged() > state.applied {
            let why = "the snapshot is missing, or is older than the log";
            return Err(io::Error::new(io::ErrorKind::InvalidData, why));
        }
        let applied = state.applied.map_or(0, |id| id.index);
        let snapshot_bytes = parts.shelf.size_bytes(parts.group);
        let mut clock = Steady::new();
        clock.advance(state.clock_ms, now().into_std());
        let last_recovered = parts.log.lock().last();
        Ok(Self(Arc::new(Shared {
            last_recovered,
            clock: Mutex::new(clock),
            may_lead: AtomicBool::new(false),
            snapshot_bytes: AtomicU64::new(snapshot_bytes),
            parts,
            applied_id: watch::channel(state.applied).0,
            state: Mutex::new(state),
            applied: watch::channel(applied).0,
            stopped: AtomicBool::new(false),
            damage: Found::default(),
            noted: tokio::sync::Mutex::default(),
        })))
    }

    pub(super) fn damage(&self) -> &Found {
        &self.0.damage
    }

    /// The group stops on this broker.
    pub(super) fn stop(&self) {
        self.0.stopped.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.0.stopped.load(Ordering::Relaxed)
    }

    /// Leadership of an earlier term is over.
    pub(super) fn follow(&self) {
        if !self.0.may_lead.load(Ordering::SeqCst) {
            return;
        }
        let State {
            leading, machine, ..
        } = &mut *self.0.state.lock();
        leading.follow(machine.as_mut());
        self.0.may_lead.store(false, Ordering::SeqCst);
    }

    /// Index of the last entry applied here.
    pub(super) fn applied(&self) -> watch::Receiver<u64> {
        self.0.applied.subscribe()
    }

    /// Waits until the log's present end is applied, or an entry of a later leader that has replaced it.
    pub(super) async fn await_replay(&self) {
        let end = self.0.parts.log.lock().last();
        let mut applied = self.0.applied_id.subscribe();
        drop(applied.wait_for(|applied| *applied >= end).await);
    }

    /// Bytes of the group's last snapshot.
    pub(super) fn snapshot_bytes(&self) -> u64 {
        self.0.snapshot_bytes.load(Ordering::Relaxed)
    }

    /// A snapshot from the leader does not fit on the disk. The member's outdated copy may hold that space, so its owner
    /// is asked to discard it once the other members have the group.
    pub(super) fn make_room(&self) {
        let Parts { group, shelf, .. } = &self.0.parts;
        let state = self.0.state.try_lock();
        let keeps_files = state.is_some_and(|state| state.machine.completion().is_some());
        if keeps_files && self.damage().get() == Damage::None && shelf.size_bytes(*group) > 0 {
            tracing::warn!(
                group = group.0,
                "the leader's snapshot does not fit beside this broker's outdated copy, so that copy is treated as damaged"
            );
            self.damage().raise(Damage::Latent);
        }
    }

    /// See [`super::Group::now_ms`].
    pub(super) fn now_ms(&self) -> i64 {
        self.0.advance_clock(steady_ms())
    }

    pub(super) fn leads_in(&self, entry_term: u64) -> bool {
        let Parts { log, this, .. } = &self.0.parts;
        log.lock().vote().is_some_and(|vote| {
            vote.committed
                && vote.leader_id.term == entry_term
                && vote.leader_id.voted_for == node_id(*this)
        })
    }

    fn apply_one(&self, entry: super::types::Entry) -> io::Result<Replies> {
        let entry_term = term(&entry.log_id);
        let leads = self.leads_in(entry_term);
        let state = &mut *self.0.state.lock();
        if leads {
            self.0.may_lead.store(true, Ordering::SeqCst);
            if state.led.is_none_or(|led| led.term != entry_term) {
                state.led = Some(cut::Led {
                    term: entry_term,
                    since_cut: self.0.parts.barrier.cut(),
                });
            }
        }
        let machine = state.machine.as_mut();
        state.leading.reach(entry_term, leads, machine);
        let replies = match entry.payload {
            EntryPayload::Blank => Replies::default(),
            EntryPayload::Membership(membership) => {
                state.membership = StoredMembership::new(Some(entry.log_id), membership);
                Replies::default()
            }
            EntryPayload::Normal(payload) => {
                let (now_ms, commands) = codec::decode_commands(&payload).map_err(|malformed| {
                    let unknown = Stuck::UnknownCommand(malformed.to_string());
                    self.halt(entry.log_id.index, &unknown)
                })?;
                state.clock_ms = state.clock_ms.max(now_ms);
                self.0.advance_clock(now_ms);
                let entry = Entry {
                    index: entry.log_id.index,
                    term: entry_term,
                    now_ms: state.clock_ms,
                    commands,
                    leading: state.leading.is_leading(),
                    is_recovered: Some(entry.log_id) <= self.0.last_recovered,
                };
                // Set beforehand, in case the machine panics.
                let was_torn = std::mem::replace(&mut state.is_torn, true);
                let applied = state.machine.apply(&entry);
                state.is_torn = was_torn || applied.is_err();
                let replies = applied.map_err(|stuck| self.halt(entry.index, &stuck))?;
                debug_assert_eq!(replies.len(), entry.commands.len(), "one reply per command");
                Replies(replies)
            }
        };
        state.applied = Some(entry.log_id);
        Ok(replies)
    }

    /// The state here has come apart from the entries: nothing more may be applied, or answered.
    fn halt(&self, index: u64, stuck: &Stuck) -> io::Error {
        let group = self.0.parts.group.0;
        let why = format!("entry {index} of raft group {group} {stuck}");
        if let Stuck::Damaged(_) = stuck {
            tracing::error!(group, "{why}");
            self.0.damage.raise(Damage::Fatal);
        } else {
            self.0.parts.halt.because(why.clone());
        }
        io::Error::other(why)
    }

    /// Reads the machine. Does nothing while it applies an entry or installs a snapshot.
    pub(super) fn inspect(&self, read: &mut dyn FnMut(&dyn Any)) {
        if let Some(state) = self.0.state.try_lock() {
            read(state.machine.as_ref());
        }
    }

    pub(super) fn log(&self) -> &Mutex<Log> {
        &self.0.parts.log
    }
}

impl State {
    fn capture(&self) -> (Preamble, super::Snapshot) {
        let preamble = Preamble {
            meta: SnapshotMeta {
                last_log_id: self.applied,
                last_membership: self.membership.clone(),
            },
            clock_ms: self.clock_ms,
        };
        (preamble, self.machine.snapshot())
    }

    fn restore(&mut self, preamble: Preamble, from: &mut dyn Read) -> io::Result<()> {
        // First of all: what is captured already must not replace that snapshot, even if the machine cannot read it.
        self.restored = preamble.meta.last_log_id;
        self.machine
            .restore(from)
            .inspect_err(|_| self.is_torn = true)?;
        self.applied = preamble.meta.last_log_id;
        self.membership = preamble.meta.last_membership;
        self.clock_ms = preamble.clock_ms;
        Ok(())
    }
}

impl RaftStateMachine<TypeConfig> for Applier {
    type SnapshotData = Stored;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        let state = self.0.state.lock();
        Ok((state.applied, state.membership.clone()))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        while let Some(item) = entries.next().await {
            let (entry, responder) = item?;
            let id = entry.log_id;
            let replies = catching_panic(|| self.apply_one(entry))??;
            self.0.note_applied(id);
            if let Some(responder) = responder {
                responder.send(replies);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        Builder {
            applier: self.clone(),
            captured: Mutex::new(Some(catching_panic(|| self.0.state.lock().capture()))),
        }
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: Stored,
    ) -> Result<(), io::Error> {
        let applier = self.clone();
        let meta = meta.clone();
        blocking(move || {
            let shared = &applier.0;
            let (preamble, mut reader) = snapshot.read()?;
            if preamble.meta.last_log_id != meta.last_log_id {
                return Err(io::Error::other("the snapshot is not the one announced"));
            }
            shared.advance_clock(preamble.clock_ms);
            let keeps_files = shared.state.lock().machine.completion().is_some();
            if keeps_files && !snapshot.has_room_for_copy()? {
                shared.restore_in_place(preamble, &mut snapshot.consuming(reader))?;
            } else {
                shared.restore(preamble, &mut reader, &snapshot)?;
            }
            if let Some(last) = meta.last_log_id {
                shared.note_applied(last);
            }
            Ok(())
        })
        .await
    }

    async fn get_current_snapshot(
        &mut self,
    ) -> Result<Option<SnapshotOf<TypeConfig, Stored>>, io::Error> {
        let shared = Arc::clone(&self.0);
        blocking(move || {
            let Some(mut stored) = shared.parts.shelf.get(shared.parts.group)? else {
                return Ok(None);
            };
            stored.completion = shared.state.lock().machine.completion();
            let meta = stored.read()?.0.meta;
            Ok(Some(Snapshot {
                meta,
                snapshot: stored,
            }))
        })
        .await
    }
}

/// openraft notices a panic of its state machine only at the next commit, and the proposer waits for this one.
fn catching_panic<T>(work: impl FnOnce() -> T) -> io::Result<T> {
    catch_unwind(AssertUnwindSafe(work))
        .map_err(|_| io::Error::other("its state machine has panicked"))
}

/// A captured state, to be written away from the path of entries.
pub(super) struct Builder {
    applier: Applier,
    /// In a mutex only to be `Sync`, which openraft asks for.
    captured: Mutex<Option<io::Result<(Preamble, super::Snapshot)>>>,
}

impl RaftSnapshotBuilder<TypeConfig> for Builder {
    type SnapshotData = Stored;

    async fn build_snapshot(&mut self) -> Result<SnapshotOf<TypeConfig, Stored>, io::Error> {
        let captured = self
            .captured
            .lock()
            .take()
            .ok_or_else(|| io::Error::other("this snapshot was built already"))??;
        let shared = Arc::clone(&self.applier.0);
        blocking(move || shared.write(captured)).await
    }
}

impl Shared {
    fn note_applied(&self, id: LogId) {
        self.applied.send_replace(id.index);
        self.applied_id.send_replace(Some(id));
    }

    fn advance_clock(&self, to_ms: i64) -> i64 {
        let mut clock = self.clock.lock();
        clock.advance(to_ms, now().into_std())
    }

    /// Makes a received file the group's snapshot, and restores the machine from it.
    fn restore(&self, preamble: Preamble, from: &mut dyn Read, file: &Stored) -> io::Result<()> {
        // The long sync, before the lock.
        durable::sync_all(&file.file)?;
        let mut state = self.state.lock();
        // Before the machine gives up what the snapshot until now stands on.
        self.parts.shelf.rename(self.parts.group, file)?;
        self.parts.shelf.sync()?;
        state.restore(preamble, from)
    }

    /// Restores the machine from a file that shrinks meanwhile, and then takes a snapshot of its own.
    /// After a crash between the two the member has no snapshot, and copies the group again.
    fn restore_in_place(&self, preamble: Preamble, from: &mut dyn Read) -> io::Result<()> {
        let Parts { group, shelf, .. } = &self.parts;
        let captured = {
            let mut state = self.state.lock();
            if shelf.size_bytes(*group) > 0 {
                shelf.remove(*group)?;
            }
            state.restore(preamble, from)?;
            state.capture()
        };
        self.write(captured).map(drop)
    }

    /// Writes a snapshot; while the disk is full, again and again. To give up would stop the group for
    /// good, and it can do without: only its log grows. Each try takes the newest state, which may be small
    /// enough, and which lets the machine free space.
    fn write(
        &self,
        mut captured: (Preamble, super::Snapshot),
    ) -> io::Result<SnapshotOf<TypeConfig, Stored>> {
        let shelf = &self.parts.shelf;
        loop {
            let (preamble, state) = captured;
            // A full disk may have no room for the name of a file either.
            let mut written = shelf.temporary(self.parts.group).and_then(|mut stored| {
                self.write_once(&mut stored, &preamble, &state)?;
                Ok(stored)
            });
            if written.as_ref().is_err_and(is_out_of_space)
                && let Ok(mut stored) = shelf.take_reserve(self.parts.group)
            {
                let tried = self.write_once(&mut stored, &preamble, &state);
                written = tried
                    .inspect_err(|_| shelf.return_reserve(&stored))
                    .map(|()| stored);
            }
            shelf.reserve();
            drop(state);
            self.state.lock().machine.snapshot_ended(written.is_ok());
            match written {
                Ok(snapshot) => {
                    return Ok(Snapshot {
                        meta: preamble.meta,
                        snapshot,
                    });
                }
                Err(error) => {
                    if !is_out_of_space(&error) || self.stopped.load(Ordering::Relaxed) {
                        return Err(error);
                    }
                    let group = self.parts.group.0;
                    tracing::error!(group, %error, "no room for a snapshot, and the log grows meanwhile; free space on the disk");
                    std::thread::sleep(ROOM_AGAIN);
                    let state = self.state.lock();
                    if state.is_torn {
                        return Err(error);
                    }
                    captured = state.capture();
                }
            }
        }
    }

    fn write_once(
        &self,
        stored: &mut Stored,
        preamble: &Preamble,
        state: &super::Snapshot,
    ) -> io::Result<()> {
        let Parts { group, shelf, .. } = &self.parts;
        stored.write(preamble, state)?;
        // No sync under the lock: applying an entry would block a thread of the runtime for as long.
        durable::sync_all(&stored.file)?;
        {
            let state = self.state.lock();
            if state.restored > preamble.meta.last_log_id {
                // Meanwhile a newer one came from the leader, and the log begins behind that.
                return Ok(());
            }
            let bytes = stored.file.metadata()?.len();
            self.snapshot_bytes.store(bytes, Ordering::Relaxed);
            shelf.rename(*group, stored)?;
        }
        shelf.sync()
    }
}

/// Runs file work on a thread for it.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    spawn_blocking(work)
        .await
        .unwrap_or_else(|error| Err(io::Error::other(error)))
}
