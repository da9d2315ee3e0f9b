//! The log that the members of the shard agree on, and how far each has come in it.
//!
//! How they agree is not simulated, only what may come of it. A leader has one entry under way; when another one
//! takes over, that is in the log or is not, and who proposed it does not hear which. A leader that is cut off goes on
//! as one until it hears of the next. What a member does with an entry follows `raft::applier`.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use broker_raft::simulated::{self, Consensus, Leading, Proposals};
use broker_raft::{Completion, Entry, ProposeError, StateMachine};
use broker_runtime::clock::{sleep, timeout, wall_ms};
use broker_runtime::process;
use bytes::Bytes;
use model::BrokerId;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::ledger::Ledger;
use super::mutation::Mutation;
use super::network::Network;
use super::run::Run;

/// Members that a shard has.
pub(super) const MEMBERS: usize = 3;
/// Commands of one entry.
const COMMANDS_MAX: usize = 6;
/// A member that has heard nothing for so long looks whether it may.
const LOOK_AGAIN: Duration = Duration::from_millis(150);

/// Cheap to clone.
#[derive(Clone)]
pub(super) struct Log(Arc<Shared>);

struct Shared {
    run: Run,
    network: Network,
    ledger: Ledger,
    mutation: Option<Mutation>,
    state: Mutex<State>,
    /// How many entries there are.
    grown: watch::Sender<usize>,
}

#[derive(Default)]
struct State {
    /// The first has index 1. One without commands begins each term.
    entries: Vec<Entry>,
    term: u64,
    leader: Option<BrokerId>,
    clock_ms: i64,
    /// In the leader's own log.
    under_way: Option<Entry>,
    members: BTreeMap<BrokerId, Member>,
    /// The newest snapshot on the disk of each.
    disks: BTreeMap<BrokerId, Snapshot>,
    /// Processes that die just now.
    dying: Vec<BrokerId>,
}

struct Member {
    machine: Box<dyn StateMachine>,
    applied: usize,
    leading: Leading,
    /// What it has heard of who leads.
    term: u64,
    leader: watch::Sender<Option<BrokerId>>,
    /// The entry whose proposers wait here, and the replies to it.
    awaited: usize,
    replies: Option<Vec<Bytes>>,
    /// Where it had its state from elsewhere.
    restored: usize,
}

#[derive(Clone)]
struct Snapshot {
    applied: usize,
    bytes: Bytes,
}

/// What has become of an entry, as its proposer may know.
enum Fate {
    Open,
    Agreed(usize),
    Unknown,
}

impl Consensus for Log {
    fn carry(&self, this: BrokerId, joining: simulated::Member) {
        let simulated::Member {
            mut machine,
            proposals,
            leader,
        } = joining;
        let mut state = self.0.state.lock();
        let snapshot = state.disks.get(&this).cloned();
        if let Some(snapshot) = &snapshot
            && let Err(error) = machine.restore(&mut &snapshot.bytes[..])
        {
            let how = format!("[I14] {this} cannot read its own snapshot: {error}");
            self.0.run.broken(how);
        }
        let mut applied = snapshot.map_or(0, |snapshot| snapshot.applied);
        if self.0.mutation == Some(Mutation::SkipEntry) && applied > 0 {
            applied = state.entries.len().min(applied + 1);
        }
        self.0.run.note(|| format!("{this} starts at {applied}"));
        let member = Member {
            machine,
            applied,
            leading: Leading::default(),
            term: 0,
            leader,
            awaited: 0,
            replies: None,
            restored: 0,
        };
        state.members.insert(this, member);
        drop(state);
        process::adopt(self.clone().lead(this, proposals));
        process::adopt(self.clone().listen(this));
        process::adopt(self.clone().keep(this));
    }
}

impl Log {
    pub(super) fn new(
        run: Run,
        network: Network,
        ledger: Ledger,
        mutation: Option<Mutation>,
    ) -> Self {
        Self(Arc::new(Shared {
            run,
            network,
            ledger,
            mutation,
            state: Mutex::default(),
            grown: watch::channel(0).0,
        }))
    }

    /// What the metadata's level is for the shard, before anything else.
    pub(super) fn begin_with(&self, command: Bytes) {
        let entry = Entry {
            index: 0,
            term: 0,
            now_ms: 0,
            commands: vec![command],
            leading: false,
            is_recovered: false,
        };
        self.push(&mut self.0.state.lock(), entry);
    }

    // === the leader ===

    /// Proposes what comes here, for as long as the member lives.
    async fn lead(self, this: BrokerId, mut proposals: Proposals) {
        loop {
            let commands_max = 1 + self.0.run.index(COMMANDS_MAX);
            let Some((commands, proposers)) = proposals.next(commands_max).await else {
                return;
            };
            let outcome = match self.offer(this, commands) {
                Ok(term) => self.outcome(this, term).await,
                Err(hint) => Err(ProposeError::NotLeader { hint }),
            };
            proposers.answer(outcome);
        }
    }

    /// Into the leader's own log, if it takes itself for one: the term in which it does.
    fn offer(&self, this: BrokerId, commands: Vec<Bytes>) -> Result<u64, Option<BrokerId>> {
        let mut state = self.0.state.lock();
        let Some(member) = state.members.get(&this) else {
            return Err(None);
        };
        let (known, term) = (*member.leader.borrow(), member.term);
        if known != Some(this) {
            return Err(known);
        }
        if state.leader == Some(this) && state.term == term {
            state.under_way = Some(Entry {
                index: 0,
                term,
                now_ms: wall_ms(),
                commands,
                leading: false,
                is_recovered: false,
            });
        }
        Ok(term)
    }

    async fn outcome(&self, this: BrokerId, term: u64) -> Result<Vec<Bytes>, ProposeError> {
        let index = loop {
            sleep(self.0.run.ms(0, 6)).await;
            match self.commit(this, term) {
                Fate::Open => {}
                Fate::Agreed(index) => break index,
                Fate::Unknown => return Err(ProposeError::Unknown),
            }
        };
        sleep(self.0.run.ms(0, 2)).await;
        let mut state = self.0.state.lock();
        self.apply(&mut state, this, index);
        let member = state.members.get_mut(&this);
        let replies = member.and_then(|member| member.replies.take());
        replies.ok_or(ProposeError::Unknown)
    }

    fn commit(&self, this: BrokerId, term: u64) -> Fate {
        let mut state = self.0.state.lock();
        if state.leader != Some(this) || state.term != term {
            let heard = state.members.get(&this).map_or(0, |member| member.term);
            return if heard == term {
                Fate::Open
            } else {
                Fate::Unknown
            };
        }
        if !self.has_majority(&state, this) {
            return Fate::Open;
        }
        let Some(entry) = state.under_way.take() else {
            return Fate::Unknown;
        };
        let index = self.push(&mut state, entry);
        if let Some(member) = state.members.get_mut(&this) {
            member.awaited = index;
            member.replies = None;
        }
        Fate::Agreed(index)
    }

    fn push(&self, state: &mut State, mut entry: Entry) -> usize {
        let Shared {
            run,
            ledger,
            mutation,
            ..
        } = &*self.0;
        let index = state.entries.len() + 1;
        state.clock_ms = state.clock_ms.max(entry.now_ms);
        entry.index = index as u64;
        entry.now_ms = state.clock_ms;
        for command in &mut entry.commands {
            run.note(|| format!("entry {index} of term {}: {:x}", entry.term, hash(command)));
            ledger.agreed(command);
            if let Some(mutation) = mutation {
                *command = mutation.spoil(run, command);
            }
        }
        state.entries.push(entry);
        self.0.grown.send_replace(index);
        index
    }

    fn has_majority(&self, state: &State, leader: BrokerId) -> bool {
        let members = state.members.keys();
        let hearing = members.filter(|m| **m == leader || self.0.network.joins(leader, **m));
        hearing.count() * 2 > MEMBERS
    }

    /// Has a member lead that a majority hears, if the one that leads is not heard so; `anyway`: even then.
    pub(super) fn elect(&self, anyway: bool) {
        let mut state = self.0.state.lock();
        let is_led = state
            .leader
            .is_some_and(|leader| self.has_majority(&state, leader));
        if is_led && !anyway {
            return;
        }
        let members = state.members.keys().copied();
        let fit = members.filter(|m| Some(*m) != state.leader && self.has_majority(&state, *m));
        let fit: Vec<BrokerId> = fit.collect();
        let Some(chosen) = self.0.run.one_of(&fit) else {
            return;
        };
        if let Some(entry) = state.under_way.take()
            && self.0.run.chance(500)
        {
            // The next leader has it too.
            self.push(&mut state, entry);
        }
        state.term += 1;
        state.leader = Some(chosen);
        let term = state.term;
        self.0.run.note(|| format!("{chosen} leads in term {term}"));
        self.0.run.count("leaders");
        let begins = Entry {
            index: 0,
            term,
            now_ms: 0,
            commands: Vec::new(),
            leading: false,
            is_recovered: false,
        };
        self.push(&mut state, begins);
        state.follow(chosen);
    }

    // === every member ===

    /// Hears of what was agreed on, at a pace of its own.
    async fn listen(self, this: BrokerId) {
        let mut grown = self.0.grown.subscribe();
        loop {
            let _news = timeout(LOOK_AGAIN, grown.changed()).await;
            let is_slow = self.0.run.chance(30);
            sleep(self.0.run.ms(0, if is_slow { 400 } else { 4 })).await;
            self.hear(this);
        }
    }

    fn hear(&self, this: BrokerId) {
        let Shared { run, network, .. } = &*self.0;
        let mut state = self.0.state.lock();
        let Some(leader) = state.leader else { return };
        if leader != this {
            if !network.joins(leader, this) {
                return;
            }
            // Where it does, the leader has a snapshot that goes further than this member.
            if run.chance(300) {
                self.install(&mut state, leader, this);
            }
        }
        // Who watches for the leader hears of it beside the entries.
        let first = run.chance(500);
        if first {
            state.follow(this);
        }
        let applied = state.members.get(&this).map_or(0, |m| m.applied);
        let news = state.entries.len().saturating_sub(applied);
        let some = if run.chance(800) {
            news
        } else {
            run.index(news + 1)
        };
        self.apply(&mut state, this, applied + some);
        if !first {
            state.follow(this);
        }
    }

    /// Up to that entry.
    fn apply(&self, state: &mut State, this: BrokerId, upto: usize) {
        let Some(member) = state.members.get_mut(&this) else {
            return;
        };
        while member.applied < upto {
            let entry = &state.entries[member.applied];
            member.applied += 1;
            let leads = state.leader == Some(this) && state.term == entry.term;
            let machine = member.machine.as_mut();
            member.leading.reach(entry.term, leads, machine);
            if entry.commands.is_empty() {
                continue;
            }
            let entry = Entry {
                leading: member.leading.is_leading(),
                ..entry.clone()
            };
            match member.machine.apply(&entry) {
                Ok(replies) if member.awaited == member.applied => member.replies = Some(replies),
                Ok(_) => {}
                Err(stuck) => {
                    let how = format!("[I14] {this}: entry {} {stuck}", entry.index);
                    return self.0.run.broken(how);
                }
            }
        }
    }

    // === snapshots ===

    /// Takes one now and then.
    async fn keep(self, this: BrokerId) {
        let run = &self.0.run;
        loop {
            sleep(run.ms(100, 2_000)).await;
            let captured = {
                let state = self.0.state.lock();
                let member = state.members.get(&this);
                member.map(|member| (member.applied, member.machine.snapshot()))
            };
            let Some((applied, write)) = captured else {
                return;
            };
            // A thread for slow work writes it.
            sleep(run.ms(0, 30)).await;
            let mut bytes = Vec::new();
            if let Err(error) = write(&mut bytes) {
                return run.broken(format!("[I14] {this} cannot write a snapshot: {error}"));
            }
            sleep(run.ms(0, 5)).await;
            let mut state = self.0.state.lock();
            let member = state.members.get_mut(&this);
            if let Some(member) = member.filter(|member| member.restored <= applied) {
                member.machine.snapshot_ended(true);
                run.count("snapshots");
                let bytes = bytes.into();
                state.disks.insert(this, Snapshot { applied, bytes });
            }
        }
    }

    /// A member that lacks what its leader's log has no longer gets the leader's snapshot.
    fn install(&self, state: &mut State, leader: BrokerId, this: BrokerId) {
        let Some(member) = state.members.get(&this) else {
            // It is dying.
            return;
        };
        let newer = |snapshot: &&Snapshot| snapshot.applied > member.applied;
        let Some(snapshot) = state.disks.get(&leader).filter(newer).cloned() else {
            return;
        };
        let completion = state.members[&leader].machine.completion();
        let bytes = match whole(&snapshot.bytes, completion) {
            Ok(bytes) => bytes,
            Err(error) => {
                let how = format!("[I14] {leader} cannot give {this} its snapshot: {error}");
                return self.0.run.broken(how);
            }
        };
        let applied = snapshot.applied;
        let given = Snapshot { applied, bytes };
        if self.0.mutation != Some(Mutation::KeepLate) {
            state.disks.insert(this, given.clone());
        }
        let member = state.members.get_mut(&this).unwrap();
        if let Err(error) = member.machine.restore(&mut &given.bytes[..]) {
            let how = format!("[I14] {this} cannot be given a snapshot: {error}");
            return self.0.run.broken(how);
        }
        self.0.run.count("installs");
        self.0
            .run
            .note(|| format!("{this} is brought to {applied}"));
        (member.applied, member.restored) = (applied, applied);
        if self.0.run.is_rough() && self.0.run.chance(300) {
            // The process ends before the install does.
            state.members.remove(&this);
            return state.dying.push(this);
        }
        state.disks.insert(this, given);
    }

    /// The process is gone, with what it had in memory.
    pub(super) fn leave(&self, broker: BrokerId) {
        let mut state = self.0.state.lock();
        if state.leader == Some(broker) {
            state.leader = None;
        }
        let member = state.members.remove(&broker);
        drop(state);
        drop(member);
    }

    /// Processes that the run has to end.
    pub(super) fn dying(&self) -> Vec<BrokerId> {
        std::mem::take(&mut self.0.state.lock().dying)
    }

    // === the end ===

    /// Whether so many members have every entry. They are compared then.
    pub(super) fn is_whole(&self, expected: usize) -> bool {
        let state = self.0.state.lock();
        let all = state.entries.len();
        let members = || state.members.iter();
        if members().count() < expected || members().any(|(_, member)| member.applied < all) {
            return false;
        }
        let states = members().map(|(broker, Member { machine, .. })| {
            (*broker, (machine.snapshot(), machine.completion()))
        });
        compare_states(&self.0.run, states);
        true
    }

    /// Forgets everything: what the processes leave behind refers to it.
    pub(super) fn clear(&self) {
        let state = std::mem::take(&mut *self.0.state.lock());
        drop(state);
    }
}

impl State {
    /// A broker hears who leads.
    fn follow(&mut self, this: BrokerId) {
        let (leader, term) = (self.leader, self.term);
        let Some(member) = self.members.get_mut(&this) else {
            return;
        };
        member.term = term;
        let known = &member.leader;
        known.send_if_modified(|known| std::mem::replace(known, leader) != leader);
        if leader != Some(this) {
            member.leading.follow(member.machine.as_mut());
        }
    }
}

/// The members have applied the same entries, so their snapshots for another member must be equal.
pub(super) fn compare_states(
    run: &Run,
    states: impl Iterator<Item = (BrokerId, (broker_raft::Snapshot, Option<Completion>))>,
) {
    let mut first: Option<Bytes> = None;
    for (broker, (write, completion)) in states {
        let mut own = Vec::new();
        match write(&mut own).and_then(|()| whole(&own, completion)) {
            Ok(state) if *first.get_or_insert_with(|| state.clone()) == state => {}
            Ok(_) => run.broken(format!("[I12] {broker} differs from the first member")),
            Err(error) => run.broken(format!(
                "[I14] {broker} cannot write what it holds: {error}"
            )),
        }
    }
}

pub(super) fn hash(bytes: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    hasher.finish()
}

/// A member's own snapshot as others get it.
fn whole(own: &[u8], completion: Option<Completion>) -> io::Result<Bytes> {
    let Some(Completion(complete)) = completion else {
        return Ok(Bytes::copy_from_slice(own));
    };
    let mut whole = Vec::new();
    complete(&mut &own[..], &mut whole)?;
    Ok(whole.into())
}
