//! What a shard's leader proposes by itself: queues that the metadata added or removed, time passing,
//! brokers that are gone.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use broker_peer::Alive;
use broker_raft::Group;
use broker_runtime::clock::{now, sleep, sleep_until};
use bytes::Bytes;
use machine::metadata::changes::Changes;
use machine::metadata::image::{Image, Queue, QueueKind};
use machine::queue::NEVER;
use model::{BrokerId, ShardId};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

use super::LEVEL_4;
use super::arriving::{Arrive, Stage, Step};
use super::command::Command;
use super::fences::DeletionFences;
use super::resends::Resends;
use super::source::Fed;
use crate::deliveries::RETRY_MS;
use crate::links::Links;
use crate::policies::Policies;
use crate::protocol::QueueId;

#[cfg(test)]
mod tests;

/// A broker that does not answer for this long has lost its consumers; a shorter silence is a hiccup
/// of the network, after which they go on.
const GONE_AFTER: Duration = Duration::from_secs(10);
/// Until a broker that is gone and stays silent is proposed as gone again.
const GONE_AGAIN: Duration = Duration::from_secs(3_600);
/// Until what the shard did not carry out is tried again, if nothing happens before.
const AGAIN: Duration = Duration::from_millis(200);
/// Dead letters of one command.
const BURIED_MAX: usize = 8_192;
/// Declarations and removals that wait in the Raft group at once. They leave room for the batches of clients.
const PROPOSED_TOGETHER_MAX: usize = 64;

/// What the shard tells its keeper after each entry.
#[derive(Default)]
pub(crate) struct Outlook {
    known: Mutex<Known>,
    changed: Notify,
    /// A snapshot would let some bodies leave memory.
    pub(super) has_unlogged: AtomicBool,
    /// Queues that are fed from a topic.
    pub(super) fed: watch::Sender<Fed>,
    pub(super) resends: Mutex<Resends>,
    /// The last digest of the state that was asked for, behind the index at which it was taken.
    pub(crate) digest: Mutex<Option<(u64, Bytes)>>,
}

#[derive(Default)]
struct Known {
    leading: bool,
    level: i16,
    is_held: bool,
    fences: DeletionFences,
    next_deadline_ms: Option<i64>,
    /// The largest message that waits for an allowance.
    wanted_bytes: Option<u64>,
    /// With what they go by.
    declared: BTreeMap<QueueId, Arc<Queue>>,
    /// On the leader, the declared queues that have changed since the keeper compared them with the metadata.
    unseen: BTreeSet<QueueId>,
    /// The keeper has to compare every queue.
    is_all_unseen: bool,
    /// Dead letters and acknowledged messages that are safe elsewhere.
    settled: Vec<u64>,
}

impl Outlook {
    pub(super) fn set_deadline(&self, next_deadline_ms: i64) {
        let mut known = self.known.lock();
        let deadline = (next_deadline_ms != NEVER).then_some(next_deadline_ms);
        let changed = known.next_deadline_ms != deadline;
        known.next_deadline_ms = deadline;
        drop(known);
        if changed {
            self.changed.notify_one();
        }
    }

    pub(super) fn set_wanted_bytes(&self, bytes: Option<u64>) {
        let before = std::mem::replace(&mut self.known.lock().wanted_bytes, bytes);
        if before.is_none() && bytes.is_some() {
            self.changed.notify_one();
        }
    }

    pub(super) fn set_leading(&self, leading: bool) {
        let mut known = self.known.lock();
        known.leading = leading;
        known.is_all_unseen = true;
        known.settled.clear();
        drop(known);
        self.fed.send_modify(|fed| fed.leading = leading);
        self.changed.notify_one();
    }

    pub(super) fn set_level(&self, level: i16) {
        let mut known = self.known.lock();
        known.level = level;
        known.is_all_unseen = true;
    }

    pub(super) fn set_held(&self, is_held: bool) {
        self.known.lock().is_held = is_held;
    }

    pub(super) fn set_fences(&self, fences: &DeletionFences) {
        let mut known = self.known.lock();
        if known.fences != *fences {
            known.fences = fences.clone();
            self.changed.notify_one();
        }
    }

    /// The shard has a queue, or goes by other arguments of it.
    pub(super) fn declared(&self, queue: &Arc<Queue>) {
        let mut known = self.known.lock();
        known.declared.insert(queue.id, queue.clone());
        if known.leading {
            known.unseen.insert(queue.id);
        }
    }

    pub(super) fn removed(&self, queue: QueueId) {
        self.known.lock().declared.remove(&queue);
    }

    /// The shard has its state from elsewhere.
    pub(super) fn restored<'a>(&self, level: i16, queues: impl Iterator<Item = &'a Arc<Queue>>) {
        self.fed.send_modify(|fed| fed.queues.clear());
        let mut known = self.known.lock();
        known.level = level;
        known.declared = queues.map(|queue| (queue.id, queue.clone())).collect();
        known.is_all_unseen = true;
    }

    /// Those dead letters or acknowledged messages need not be kept any more.
    pub(super) fn settled(&self, positions: impl IntoIterator<Item = u64>) {
        self.known.lock().settled.extend(positions);
        self.changed.notify_one();
    }

    /// The leader has to publish these dead letters again.
    pub(super) fn resend(&self, letters: Vec<(QueueId, u64)>) {
        self.resends.lock().extend(letters);
        self.changed.notify_one();
    }

    fn due(&self) -> Due {
        let mut known = self.known.lock();
        Due {
            leading: known.leading,
            level: known.level,
            is_held: known.is_held,
            fences: known.fences.clone(),
            deadline_ms: known.next_deadline_ms,
            wanted_bytes: known.wanted_bytes,
            settled: std::mem::take(&mut known.settled),
        }
    }

    /// Waits until a queue knows where it begins in its topic.
    pub(crate) async fn begun(&self, queue: QueueId) {
        let has_begun = |fed: &Fed| {
            fed.queues
                .get(&queue)
                .is_some_and(|fill| !fill.source.cursors.is_empty())
        };
        // The sender is a part of this.
        drop(self.fed.subscribe().wait_for(has_begun).await);
    }

    /// Whether every one of these is declared in the shard.
    pub(crate) fn declares(&self, queues: impl IntoIterator<Item = QueueId>) -> bool {
        let known = self.known.lock();
        queues
            .into_iter()
            .all(|queue| known.declared.contains_key(&queue))
    }
}

/// What the keeper needs to be told what to do.
pub(crate) struct Keeper {
    pub(crate) shard: ShardId,
    pub(crate) outlook: Arc<Outlook>,
    pub(crate) group: Group,
    pub(crate) links: Arc<Links>,
}

/// What is to be done now, as far as the shard has told.
struct Due {
    leading: bool,
    level: i16,
    is_held: bool,
    fences: DeletionFences,
    deadline_ms: Option<i64>,
    wanted_bytes: Option<u64>,
    settled: Vec<u64>,
}

// === impl Keeper ===

impl Keeper {
    /// Runs until the group's broker goes down.
    pub(crate) async fn run(
        self,
        mut images: watch::Receiver<Arc<Image>>,
        mut alive: watch::Receiver<Alive>,
    ) {
        let mut silent: BTreeMap<BrokerId, Instant> = BTreeMap::new();
        // The image whose queues the shard has.
        let mut compared: Option<Arc<Image>> = None;
        let mut completing = BTreeSet::new();
        let mut waiting = (NEVER, 0);
        loop {
            let due = self.outlook.due();
            let wanted_bytes = due.wanted_bytes.filter(|_| due.leading);
            let has_allowed = self.allow(wanted_bytes, &mut waiting).await;
            let mut carried_out = true;
            if due.leading {
                let image = images.borrow_and_update().clone();
                if let Some(adopt) = adoption(due.level, &image) {
                    carried_out &= self.propose(&adopt).await;
                }
                let is_held = image.is_restore_held();
                if carried_out && is_held != due.is_held {
                    carried_out = self.propose(&Command::Hold { is_held }).await;
                }
                // No queue is declared at an old level. The next round compares all queues.
                let ids = if carried_out {
                    to_compare(self.shard, &self.outlook, compared.as_deref(), &image)
                } else {
                    BTreeSet::new()
                };
                let policies = self.links.policies();
                let commands = changes(self.shard, &self.outlook, ids, &image, policies);
                if commands.iter().any(has_terms) {
                    // Every broker stamps messages before the ledger asks for stamps.
                    self.links.await_others().await;
                }
                carried_out &= propose_all(&self.group, &commands).await;
                compared = carried_out.then(|| image.clone());
                carried_out &= self
                    .follow_seals(&due.fences, &image, &mut completing)
                    .await;
                let buries = !due.settled.is_empty();
                carried_out &= self.bury(due.settled, due.level).await;
                let is_due = due.deadline_ms.is_some_and(|at| at <= self.group.now_ms());
                let is_due = is_due || self.outlook.resends.lock().is_ready();
                let ticked = is_due && self.propose(&Command::Tick).await;
                carried_out &= ticked || !is_due;
                if buries || ticked {
                    // Messages that die or expire one after another would each have an entry of their own.
                    sleep(self.links.config().linger).await;
                }
                // Before the next tick, because ticks may fall due without a pause.
                let gone = gone(&mut silent, &alive.borrow_and_update());
                for broker in gone {
                    // A busy leader refuses proposals while its lease has run out, and goes on leading.
                    let has_left = self.propose(&Command::Gone { broker }).await;
                    let pause = if has_left { GONE_AGAIN } else { AGAIN };
                    silent.insert(broker, now() + pause);
                }
                if ticked || has_allowed {
                    continue;
                }
            } else {
                // Nobody looks at it any more, and what is due would stay so.
                silent.clear();
                compared = None;
            }
            let now = now();
            let deadline = due.deadline_ms.filter(|_| due.leading && carried_out);
            let deadline = deadline.map(|deadline| {
                let wait = deadline.saturating_sub(self.group.now_ms()).max(1);
                now + Duration::from_millis(wait.unsigned_abs())
            });
            let again = (!carried_out).then(|| now + AGAIN);
            let ask_again =
                wanted_bytes.map(|_| now + Duration::from_millis(RETRY_MS.unsigned_abs()));
            let timers = [deadline, again, ask_again].into_iter().flatten();
            let next = silent.values().copied().chain(timers).min();
            let next = next.unwrap_or(now + Duration::from_secs(3_600));
            tokio::select! {
                // Whichever it is, everything is looked at.
                biased;
                () = self.outlook.changed.notified() => {}
                () = sleep_until(next) => {}
                changed = images.changed() => if changed.is_err() { return },
                changed = alive.changed() => if changed.is_err() { return },
            }
        }
    }

    /// Whether the shard has got an allowance. `since_ms` is when it began to wait for this one, and `refused_ms` its last refusal.
    async fn allow(
        &self,
        wanted_bytes: Option<u64>,
        (since_ms, refused_ms): &mut (i64, i64),
    ) -> bool {
        let now_ms = crate::host::now_ms();
        *since_ms = wanted_bytes.map_or(NEVER, |_| now_ms.min(*since_ms));
        let deliveries = &self.links.budget().deliveries;
        let allowed = wanted_bytes.and_then(|wanted| deliveries.allow(wanted, *since_ms, now_ms));
        let Some(bytes) = allowed else {
            if wanted_bytes.is_some() && now_ms >= *refused_ms + RETRY_MS {
                *refused_ms = now_ms;
                self.propose(&Command::Allow { bytes: 0 }).await;
            }
            return false;
        };
        *since_ms = NEVER;
        let _promised = deliveries.count(usize::try_from(bytes).unwrap_or(0));
        self.propose(&Command::Allow { bytes }).await
    }

    /// Has the shard forget dead letters; it is told of those again that it does not hear of.
    async fn bury(&self, settled: Vec<u64>, level: i16) -> bool {
        if level < LEVEL_4 {
            return true;
        }
        let mut buried = true;
        for positions in settled.chunks(BURIED_MAX) {
            let positions = positions.to_vec();
            let command = Command::Buried { positions };
            if !self.propose(&command).await
                && let Command::Buried { positions } = command
            {
                buried = false;
                self.outlook.known.lock().settled.extend(positions);
            }
        }
        buried
    }

    /// Whether it was carried out. What was not is tried again, or left to the next leader.
    async fn propose(&self, command: &Command) -> bool {
        let proposed = self.group.propose(command.encode()).await;
        if let Err(error) = &proposed {
            tracing::debug!(shard = %self.shard, %error, "proposal of a shard's keeper failed");
        }
        proposed.is_ok()
    }
}

/// Proposes the commands in order, many in one Raft round trip. False if one of them may not have been carried out.
pub(crate) async fn propose_all(group: &Group, commands: &[Command]) -> bool {
    let mut carried_out = true;
    // The level must be committed before a queue is declared at it.
    for run in commands.split_inclusive(|command| matches!(command, Command::Adopt { .. })) {
        for together in run.chunks(PROPOSED_TOGETHER_MAX) {
            let enqueue = |command: &Command| group.enqueue(command.encode());
            let outcomes: Vec<_> = together.iter().map(enqueue).collect();
            for outcome in outcomes {
                carried_out &= match outcome {
                    Ok(outcome) => matches!(outcome.await, Ok(Ok(_))),
                    Err(_) => false,
                };
            }
        }
        if !carried_out {
            tracing::debug!("proposals of a shard's queues failed");
            break;
        }
    }
    carried_out
}

/// The queues in which the shard may differ from `image`. It agreed with `compared`, apart from its unseen queues.
pub(super) fn to_compare(
    shard: ShardId,
    outlook: &Outlook,
    compared: Option<&Image>,
    image: &Image,
) -> BTreeSet<QueueId> {
    let mut known = outlook.known.lock();
    let mut ids = std::mem::take(&mut known.unseen);
    let is_all_unseen = std::mem::take(&mut known.is_all_unseen);
    let compared = compared.filter(|_| !is_all_unseen);
    if compared.is_none() {
        ids.extend(known.declared.keys());
    }
    drop(known);
    let own = |queue: &Arc<Queue>| (queue.kind == QueueKind::Quorum { shard }).then_some(queue.id);
    match compared {
        None => {
            let queues = image
                .vhosts
                .values()
                .flat_map(|vhost| vhost.queues.values());
            ids.extend(queues.filter_map(own));
        }
        // The keeper of a busy shard comes here after each entry.
        Some(before) if before.vhosts.ptr_eq(&image.vhosts) => {}
        Some(before) => {
            for (_, vhost) in Changes::between(before, image).vhosts() {
                ids.extend(vhost.queues().filter_map(|queue| own(queue.latest()?)));
                if let Some(after) = vhost.after.filter(|_| vhost.has_other_policies()) {
                    ids.extend(after.queues.values().filter_map(own));
                }
            }
        }
    }
    ids
}

/// The commands that bring these queues of the shard in line with the image.
pub(super) fn changes(
    shard: ShardId,
    outlook: &Outlook,
    ids: BTreeSet<QueueId>,
    image: &Image,
    policies: &Policies,
) -> Vec<Command> {
    let mut commands = Vec::new();
    if ids.is_empty() {
        return commands;
    }
    let indexes = image.indexes();
    let mut known = outlook.known.lock();
    for id in ids {
        let named = indexes.queues.get(id);
        let wanted = named.filter(|queue| queue.kind == QueueKind::Quorum { shard });
        match (wanted, known.declared.get(&id)) {
            (None, None) => {}
            (Some(queue), None) => commands.push(declare(queue, image, policies)),
            // Before that nobody could set policies.
            (Some(_), Some(_)) if known.level < LEVEL_4 => {}
            (Some(queue), Some(declared)) => {
                let arguments = policies.arguments_of(image, queue);
                if *declared.arguments != arguments {
                    commands.push(Command::Configure {
                        queue: id,
                        arguments,
                    });
                }
            }
            (None, Some(declared)) if named.is_some() || is_arriving(declared) => {
                // The image may be behind the switch of a conversion, so only the end of its attempt drops a copy.
                let attempt = Stage::of(&declared.arguments).map(|stage| stage.attempt);
                let has_ended = |attempt: &u64| {
                    image.index >= *attempt && named.is_none_or(|now| now.move_attempt != *attempt)
                };
                commands.extend(attempt.filter(has_ended).map(|attempt| {
                    Command::Arrive(Arrive {
                        queue: id,
                        attempt,
                        step: Step::Discard,
                        bodies: Vec::new(),
                    })
                }));
                known.unseen.insert(id);
            }
            (None, Some(_)) if image.has_declared(id) => {
                commands.push(Command::Remove { queue: id })
            }
            // The image has not come to the declaration yet. The next one may be past the deletion, and show no change.
            (None, Some(_)) => {
                known.unseen.insert(id);
            }
        }
    }
    // A ledger is declared before its predecessor is suspended or removed. Otherwise no ledger would judge the publishes in
    // between. A shard knows its queues by id, so it may hold two queues of one name meanwhile.
    commands.sort_by_key(|command| match command {
        Command::Declare { .. } => 0,
        Command::Configure { .. } => 1,
        _ => 2,
    });
    commands
}

fn is_arriving(declared: &Queue) -> bool {
    Stage::of(&declared.arguments).is_some()
}

fn has_terms(command: &Command) -> bool {
    matches!(command, Command::Declare { arguments, .. } | Command::Configure { arguments, .. } if arguments.contains_key(machine::ledger::Terms::ARGUMENT))
}

/// The command that raises a shard from `level` to the level of the image.
fn adoption(level: i16, image: &Image) -> Option<Command> {
    let wanted = image.level.0;
    (level < wanted && wanted >= LEVEL_4).then_some(Command::Adopt { level: wanted })
}

/// The commands that declare these queues ahead of the keeper. The level comes first: at a lower one the shard would
/// ignore newer arguments, such as `x-group-key`, for the first messages.
pub(crate) fn declarations<'a>(
    outlook: &Outlook,
    queues: impl Iterator<Item = &'a Arc<Queue>>,
    image: &Image,
    policies: &Policies,
) -> Vec<Command> {
    let adopt = adoption(outlook.known.lock().level, image);
    let missing = queues.filter(|queue| !outlook.declares([queue.id]));
    let declares = missing.map(|queue| declare(queue, image, policies));
    adopt.into_iter().chain(declares).collect()
}

fn declare(queue: &Queue, image: &Image, policies: &Policies) -> Command {
    Command::Declare {
        queue: queue.id,
        vhost: queue.vhost.to_string(),
        name: queue.name.to_string(),
        arguments: policies.arguments_of(image, queue),
    }
}

/// Brokers whose silence has lasted until their time in `silent`.
fn gone(silent: &mut BTreeMap<BrokerId, Instant>, alive: &Alive) -> Vec<BrokerId> {
    let now = now();
    silent.retain(|broker, _| !alive.is_alive(*broker));
    for (broker, answers) in &alive.peers {
        if !answers {
            silent.entry(*broker).or_insert(now + GONE_AFTER);
        }
    }
    silent
        .iter()
        .filter(|(_, due)| **due <= now)
        .map(|(broker, _)| *broker)
        .collect()
}
