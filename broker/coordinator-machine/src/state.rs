//! All groups of one partition of `__consumer_offsets`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::batch::txn::Marker;

use super::draft::Draft;
use super::membership::Membership;
use super::modern::{Entry, ModernGroup};
use super::offsets::{Committed, Offsets};
use super::pending::{LastMarker, Pending};
use super::record::{OffsetKey, Record};
use super::{Command, Config, Description, Error, GroupId, Listed, Reply, Ticket};

/// What has been decided, committed or on its way to the log.
#[derive(Debug)]
pub struct State {
    pub(super) config: Config,
    pub(super) groups: BTreeMap<GroupId, Group>,
    pending: Pending,
    pub(super) resets: BTreeMap<GroupId, super::Resets>,
    pub(super) deleting: BTreeSet<GroupId>,
    /// When each group has something due next, and the same by group.
    due: BTreeSet<(i64, GroupId)>,
    due_of: BTreeMap<GroupId, i64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Group {
    pub(super) membership: Membership,
    /// Set for a consumer group or a share group. `membership` is then empty.
    pub(super) modern: Option<Box<ModernGroup>>,
    pub(super) offsets: Offsets,
}

impl Group {
    fn next_deadline_ms(&self) -> Option<i64> {
        match &self.modern {
            Some(modern) => modern.next_deadline_ms(),
            None => self.membership.next_deadline_ms(),
        }
    }
}

/// The answer to one command: what to write, whom to answer once it is written, and the group as it
/// will be. Dropping it instead of accepting it leaves no trace.
#[derive(Debug)]
#[must_use]
pub struct Decision {
    pub(super) group: GroupId,
    pub(super) membership: Membership,
    pub records: Vec<Record>,
    pub replies: Vec<(Ticket, Reply)>,
}

impl State {
    pub fn new(config: Config) -> Self {
        Self {
            config,
            groups: BTreeMap::new(),
            pending: Pending::default(),
            resets: BTreeMap::new(),
            deleting: BTreeSet::new(),
            due: BTreeSet::new(),
            due_of: BTreeMap::new(),
        }
    }

    /// What `command` means now. `ticket` names the request: it is answered in this decision or, when
    /// it has to wait for the group, in a later one.
    pub fn decide(
        &self,
        group: &GroupId,
        ticket: Ticket,
        command: Command,
        now_ms: i64,
    ) -> Decision {
        self.draft(group, now_ms).run(ticket, command)
    }

    pub(super) fn draft<'a>(&'a self, group: &'a GroupId, now_ms: i64) -> Draft<'a> {
        let mut draft = Draft::new(
            &self.config,
            group,
            self.groups.get(group),
            &self.pending,
            now_ms,
        );
        draft.has_resets = self.resets.contains_key(group);
        draft
    }

    /// Moves on to what was decided. Records and replies stay with the caller.
    pub fn accept(&mut self, decision: &Decision) {
        let mut exists = self.groups.contains_key(&decision.group);
        for record in &decision.records {
            match record {
                Record::Offset { .. }
                | Record::PendingOffset { .. }
                | Record::Resets { .. }
                | Record::Deletion { .. } => self.apply(record),
                Record::Group { value, .. } => exists = value.is_some(),
                // A decision writes such records only to remove the group.
                Record::Modern { entry, .. } => exists &= *entry != Entry::Epoch(None),
            }
            exists |= matches!(
                record,
                Record::Offset { value: Some(_), .. } | Record::PendingOffset { .. }
            );
        }
        if !exists {
            self.groups.remove(&decision.group);
            self.set_due(&decision.group, None);
            return;
        }
        let group = self.groups.entry(decision.group.clone()).or_default();
        group.membership = decision.membership.clone();
        let due = group.next_deadline_ms();
        self.set_due(&decision.group, due);
    }

    /// Takes in a record from the log.
    pub fn apply(&mut self, record: &Record) {
        match record {
            Record::Offset {
                key,
                value: Some(committed),
            } => {
                self.pending.supersede(key);
                self.set_offset(key, committed.clone());
            }
            Record::PendingOffset {
                producer,
                key,
                value,
            } => {
                self.groups.entry(key.group.clone()).or_default();
                self.pending.add(*producer, key, value);
            }
            Record::Offset { key, value: None } => {
                self.pending.remove(key);
                if let Some(group) = self.groups.get_mut(&key.group)
                    && let Some(partitions) = group.offsets.get_mut(&key.topic)
                {
                    partitions.remove(&key.partition);
                    if partitions.is_empty() {
                        group.offsets.remove(&key.topic);
                    }
                }
            }
            Record::Group {
                group,
                value: Some(generation),
            } => {
                let restored = Membership::restored(generation);
                self.groups.entry(group.clone()).or_default().membership = restored;
            }
            Record::Group { group, value: None } => {
                if let Some(entry) = self.groups.get_mut(group) {
                    entry.membership = Membership::default();
                }
                self.remove_if_unused(group);
            }
            Record::Resets {
                group,
                value: Some(resets),
            } => drop(self.resets.insert(group.clone(), resets.clone())),
            Record::Resets { group, value: None } => drop(self.resets.remove(group)),
            Record::Deletion {
                group,
                is_pending: true,
            } => drop(self.deleting.insert(group.clone())),
            Record::Deletion { group, .. } => drop(self.deleting.remove(group)),
            Record::Modern { group, kind, entry } => {
                if !entry.is_tombstone() {
                    self.groups.entry(group.clone()).or_default();
                }
                if let Some(found) = self.groups.get_mut(group) {
                    ModernGroup::replay(&mut found.modern, *kind, entry);
                }
                if *entry == Entry::Epoch(None) {
                    self.remove_if_unused(group);
                }
            }
        }
    }

    /// A group that changes its type writes the tombstone of the old type, and keeps its offsets.
    fn remove_if_unused(&mut self, id: &GroupId) {
        let is_unused = |g: &Group| {
            g.modern.is_none() && g.offsets.is_empty() && g.membership.since_ms.is_none()
        };
        if self.groups.get(id).is_some_and(is_unused) && self.pending.keys(id).next().is_none() {
            self.groups.remove(id);
            self.set_due(id, None);
        }
    }

    fn set_offset(&mut self, key: &OffsetKey, committed: Committed) {
        let group = self.groups.entry(key.group.clone()).or_default();
        let partitions = group.offsets.entry(key.topic.clone()).or_default();
        partitions.insert(key.partition, committed);
    }

    /// Refuses the marker of a fenced producer or of a fenced transaction coordinator.
    pub fn check_marker(&self, marker: Marker) -> Result<(), Error> {
        self.pending.check_marker(marker)
    }

    /// Ends a transaction in every group. `timestamp` is that of the marker.
    pub fn apply_marker(&mut self, marker: Marker, timestamp: i64) {
        for (key, committed) in self.pending.end(marker, timestamp) {
            self.set_offset(&key, committed);
        }
    }

    /// The producers whose last marker was forgotten early, to make room for others.
    pub fn evicted_producers(&self) -> u64 {
        self.pending.evicted
    }

    pub fn last_marker(&self, producer_id: i64) -> LastMarker {
        self.pending.last_marker(producer_id)
    }

    /// Whether an open transaction has committed an offset for this partition.
    pub fn is_pending(&self, group: &GroupId, topic: &str, partition: i32) -> bool {
        self.pending.keys(group).next().is_some()
            && self.pending.contains(&OffsetKey {
                group: group.clone(),
                topic: topic.into(),
                partition,
            })
    }

    /// The offsets of a group that open transactions may still make final, with their topics.
    pub fn pending_offsets(
        &self,
        group: &GroupId,
    ) -> impl Iterator<Item = (&Arc<str>, &Committed)> {
        self.pending
            .values(group)
            .map(|(key, value)| (&key.topic, value))
    }

    /// The log has been taken in and this broker coordinates from now on: sessions start afresh, for
    /// nobody could have heartbeated here before.
    pub fn lead(&mut self, now_ms: i64) {
        let mut due = Vec::new();
        for (id, group) in &mut self.groups {
            let membership = &mut group.membership;
            let ids: Vec<_> = membership.members.keys().cloned().collect();
            for member in ids {
                if let Some(member) = membership.members.get_mut(&member) {
                    member.keep_alive(now_ms);
                }
            }
            due.push((id.clone(), group.next_deadline_ms()));
        }
        for (id, at) in due {
            self.set_due(&id, at);
        }
    }

    /// When to come back with [`Command::Elapse`] for the groups of [`State::due`].
    pub fn next_deadline_ms(&self) -> Option<i64> {
        self.due.first().map(|(at, _)| *at)
    }

    /// Groups that may have something due.
    pub fn due(&self, now_ms: i64) -> Vec<GroupId> {
        self.due
            .iter()
            .take_while(|(at, _)| *at <= now_ms)
            .map(|(_, group)| group.clone())
            .collect()
    }

    pub fn groups(&self) -> impl Iterator<Item = &GroupId> {
        self.groups.keys()
    }

    pub fn list(&self) -> impl Iterator<Item = Listed> {
        self.groups.iter().map(|(id, group)| match &group.modern {
            Some(modern) => modern.listed(id),
            None => group.membership.listed(id),
        })
    }

    /// `None` when there is no such group.
    pub fn describe(&self, group: &str) -> Option<Description> {
        self.groups.get(group).map(|group| match &group.modern {
            Some(modern) => modern.describe(&self.config.modern),
            None => group.membership.describe(),
        })
    }

    /// The topics to which the group's members subscribe, whether or not they have an assignment yet.
    pub fn subscriptions(&self, group: &str) -> BTreeSet<Arc<str>> {
        let topics = self.groups.get(group).map(|group| match &group.modern {
            Some(modern) => modern.named_topics().cloned().collect(),
            None => group.membership.named_topics(),
        });
        topics.unwrap_or_default()
    }

    /// `None` when the group never committed there, or the offset is gone.
    pub fn committed(&self, group: &str, topic: &str, partition: i32) -> Option<&Committed> {
        self.groups.get(group)?.offsets.get(topic)?.get(&partition)
    }

    /// All offsets of a group; none when there is no such group.
    pub fn offsets(&self, group: &str) -> impl Iterator<Item = (&Arc<str>, i32, &Committed)> {
        self.groups
            .get(group)
            .into_iter()
            .flat_map(|g| g.offsets.iter())
            .flat_map(|(topic, of)| of.iter().map(move |(partition, c)| (topic, *partition, c)))
    }

    /// Tickets that still wait. When the coordinator moves away they have to be answered by it.
    pub fn waiting(&self) -> Vec<Ticket> {
        self.groups
            .values()
            .flat_map(|g| g.membership.members.values())
            .flat_map(|m| [m.awaiting_join, m.awaiting_sync])
            .flatten()
            .collect()
    }

    pub(super) fn set_due(&mut self, group: &GroupId, at: Option<i64>) {
        if self.due_of.get(group).copied() == at {
            return;
        }
        let old = match at {
            Some(at) => self.due_of.insert(group.clone(), at),
            None => self.due_of.remove(group),
        };
        if let Some(old) = old {
            self.due.remove(&(old, group.clone()));
        }
        if let Some(at) = at {
            self.due.insert((at, group.clone()));
        }
    }
}
