//! The durable state of share partitions. One [`StateStore`] for each partition of `__share_group_state`.
//!
//! Each record is a whole snapshot of one share partition, so the topic can be compacted. Each opening of a share
//! partition and each change by an administrator raises the state epoch, which fences every earlier writer.

use std::collections::BTreeMap;

use model::{Epoch, TopicId, TopicPartition};

use super::pages::Page;
use super::stored::Stored;
use crate::GroupId;

/// Pages in one reply.
const PAGES_READ_MAX: usize = 128;

/// The value of Kafka's `ShareSnapshot` record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub fence: Fence,
    /// The number of the last write in this state epoch. It wraps around.
    pub sequence: i32,
    pub created_ms: i64,
    pub written_ms: i64,
    pub stored: Stored,
}

/// Identifies the one writer of a share partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fence {
    pub state_epoch: i32,
    pub leader_epoch: Epoch,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    pub group: GroupId,
    pub partition: TopicPartition,
    /// `None` removes the share partition.
    pub entry: Option<Entry>,
    /// The pages of held records that change with it.
    pub pages: Vec<Page>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// A partition's leader becomes the writer.
    Open {
        partition: TopicPartition,
        leader_epoch: Epoch,
        /// The topic's number of partitions. Without it no state is created.
        topic_partitions: Option<i32>,
    },
    /// Replaces the state. A write that is repeated or overtaken changes nothing.
    Write {
        partition: TopicPartition,
        fence: Fence,
        sequence: i32,
        stored: Stored,
    },
    /// As `Write`, with changed pages. Without `stored`, the rest of the state stays.
    WritePages {
        partition: TopicPartition,
        fence: Fence,
        sequence: i32,
        stored: Option<Stored>,
        pages: Vec<Page>,
    },
    /// Pages from this number on. An empty reply ends the list.
    ReadPages(TopicPartition, i64),
    CountHeld,
    /// Sets start offsets, and forgets all records in flight.
    Alter(Vec<(TopicPartition, i64)>),
    DeleteTopics(Vec<TopicId>),
    DeleteGroup,
    Describe,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    Done,
    /// With the time at which the state was created.
    Opened(Fence, Stored, i64),
    /// The group has no state for the partition.
    Absent,
    /// The partition has a later leader.
    FencedLeader,
    /// The state was opened again, altered or deleted.
    FencedState,
    /// The group's share partitions, or those that were deleted.
    Partitions(Vec<Summary>),
    Pages(Vec<Page>),
    /// Of the partitions that hold records.
    Held(Vec<HeldCount>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeldCount {
    pub partition: TopicPartition,
    pub records: i64,
    pub parked_keys: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Summary {
    pub partition: TopicPartition,
    pub leader_epoch: Epoch,
    pub start: i64,
    /// See [`Stored::complete`].
    pub complete: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StateStore {
    groups: BTreeMap<GroupId, BTreeMap<TopicPartition, Entry>>,
    pages: BTreeMap<(GroupId, TopicPartition), BTreeMap<i64, Page>>,
}

impl StateStore {
    /// The caller writes the records, applies them, and sends the reply when they are committed.
    pub fn decide(&self, group: &GroupId, command: Command, now_ms: i64) -> (Vec<Record>, Reply) {
        let known = |partition| self.groups.get(group)?.get(&partition);
        let record = |partition, entry| Record {
            group: group.clone(),
            partition,
            entry: Some(entry),
            pages: Vec::new(),
        };
        match command {
            Command::Open {
                partition,
                leader_epoch,
                topic_partitions,
            } => {
                let mut records = Vec::new();
                let stored = match (known(partition), topic_partitions) {
                    (Some(entry), _) if entry.fence.leader_epoch > leader_epoch => {
                        return (records, Reply::FencedLeader);
                    }
                    (Some(entry), _) => entry.stored.clone(),
                    (None, None) => return (records, Reply::Absent),
                    // The partition was added to a topic that the group reads, so all of its records are new to the group.
                    (None, Some(_))
                        if self
                            .summaries(group)
                            .any(|other| other.partition.topic == partition.topic) =>
                    {
                        Stored::starting_at(0)
                    }
                    (None, Some(count)) => {
                        let unstarted = Stored::starting_at(Stored::NO_START);
                        let others = (0..count).filter(|other| *other != partition.partition);
                        records.extend(others.map(|other| {
                            record(
                                TopicPartition {
                                    partition: other,
                                    ..partition
                                },
                                next_epoch(None, unstarted.clone(), now_ms),
                            )
                        }));
                        unstarted
                    }
                };
                let mut entry = next_epoch(known(partition), stored.clone(), now_ms);
                entry.fence.leader_epoch = leader_epoch;
                let reply = Reply::Opened(entry.fence, stored, entry.created_ms);
                records.push(record(partition, entry));
                (records, reply)
            }
            Command::Write {
                partition,
                fence,
                sequence,
                stored,
            } => self.write(
                group,
                partition,
                (fence, sequence),
                Some(stored),
                Vec::new(),
                now_ms,
            ),
            Command::WritePages {
                partition,
                fence,
                sequence,
                stored,
                pages,
            } => self.write(group, partition, (fence, sequence), stored, pages, now_ms),
            Command::ReadPages(partition, from) => {
                let pages = self
                    .pages
                    .get(&(group.clone(), partition))
                    .into_iter()
                    .flat_map(|pages| pages.range(from..));
                (
                    Vec::new(),
                    Reply::Pages(
                        pages
                            .take(PAGES_READ_MAX)
                            .map(|(_, page)| page.clone())
                            .collect(),
                    ),
                )
            }
            Command::CountHeld => {
                let partitions = self.groups.get(group).into_iter().flat_map(BTreeMap::keys);
                let counts = partitions.map(|partition| self.count_held(group, *partition));
                (
                    Vec::new(),
                    Reply::Held(
                        counts
                            .filter(|count| count.records + count.parked_keys > 0)
                            .collect(),
                    ),
                )
            }
            Command::Alter(starts) => {
                let records = starts.into_iter().map(|(partition, start)| Record {
                    pages: self.page_removals(group, partition),
                    ..record(
                        partition,
                        next_epoch(known(partition), Stored::starting_at(start), now_ms),
                    )
                });
                (records.collect(), Reply::Done)
            }
            Command::DeleteTopics(mut topics) => {
                topics.sort_unstable();
                self.delete(group, |topic| topics.binary_search(&topic).is_ok())
            }
            Command::DeleteGroup => self.delete(group, |_| true),
            Command::Describe => (
                Vec::new(),
                Reply::Partitions(self.summaries(group).collect()),
            ),
        }
    }

    fn write(
        &self,
        group: &GroupId,
        partition: TopicPartition,
        (fence, sequence): (Fence, i32),
        stored: Option<Stored>,
        pages: Vec<Page>,
        now_ms: i64,
    ) -> (Vec<Record>, Reply) {
        match self
            .groups
            .get(group)
            .and_then(|partitions| partitions.get(&partition))
        {
            Some(entry) if entry.fence.leader_epoch > fence.leader_epoch => {
                (Vec::new(), Reply::FencedLeader)
            }
            Some(entry) if entry.fence == fence => {
                let is_newer = sequence.wrapping_sub(entry.sequence) > 0;
                let next = Entry {
                    fence,
                    sequence,
                    created_ms: entry.created_ms,
                    written_ms: now_ms,
                    stored: stored.unwrap_or_else(|| entry.stored.clone()),
                };
                let record = Record {
                    group: group.clone(),
                    partition,
                    entry: Some(next),
                    pages,
                };
                (Vec::from_iter(is_newer.then_some(record)), Reply::Done)
            }
            _ => (Vec::new(), Reply::FencedState),
        }
    }

    pub fn apply_page(&mut self, group: GroupId, partition: TopicPartition, page: Page) {
        let key = (group, partition);
        if page.records > 0 {
            self.pages
                .entry(key)
                .or_default()
                .insert(page.number(), page);
        } else if let Some(pages) = self.pages.get_mut(&key) {
            pages.remove(&page.number());
            if pages.is_empty() {
                self.pages.remove(&key);
            }
        }
    }

    pub fn apply(&mut self, record: Record) {
        for page in record.pages {
            self.apply_page(record.group.clone(), record.partition, page);
        }
        match record.entry {
            Some(entry) => drop(
                self.groups
                    .entry(record.group)
                    .or_default()
                    .insert(record.partition, entry),
            ),
            None => {
                if let Some(partitions) = self.groups.get_mut(&record.group) {
                    partitions.remove(&record.partition);
                    if partitions.is_empty() {
                        self.groups.remove(&record.group);
                    }
                }
            }
        }
    }

    /// The records that remove every group's state of the chosen topics.
    pub fn removals(&self, is_deleted: impl Fn(TopicId) -> bool) -> Vec<Record> {
        self.groups
            .keys()
            .flat_map(|group| self.delete(group, &is_deleted).0)
            .collect()
    }

    fn delete(&self, group: &GroupId, is_chosen: impl Fn(TopicId) -> bool) -> (Vec<Record>, Reply) {
        let deleted: Vec<_> = self
            .summaries(group)
            .filter(|summary| is_chosen(summary.partition.topic))
            .collect();
        let records = deleted.iter().map(|summary| Record {
            group: group.clone(),
            partition: summary.partition,
            entry: None,
            pages: self.page_removals(group, summary.partition),
        });
        (records.collect(), Reply::Partitions(deleted))
    }

    fn pages_of(&self, group: &GroupId, partition: TopicPartition) -> impl Iterator<Item = &Page> {
        self.pages
            .get(&(group.clone(), partition))
            .into_iter()
            .flat_map(BTreeMap::values)
    }

    fn page_removals(&self, group: &GroupId, partition: TopicPartition) -> Vec<Page> {
        self.pages_of(group, partition)
            .map(|page| Page::removal(page.number()))
            .collect()
    }

    fn count_held(&self, group: &GroupId, partition: TopicPartition) -> HeldCount {
        let sum = |part: fn(&Page) -> i32| {
            self.pages_of(group, partition)
                .filter(|page| !page.is_marks())
                .map(|page| i64::from(part(page)))
                .sum()
        };
        HeldCount {
            partition,
            records: sum(|page| page.records * i32::from(!page.has_placeholders())),
            parked_keys: sum(|page| page.parked_keys),
        }
    }

    /// A held record counts as archived in the stored state, and is not finished.
    fn summaries(&self, group: &GroupId) -> impl Iterator<Item = Summary> {
        self.groups
            .get(group)
            .into_iter()
            .flatten()
            .map(|(partition, entry)| {
                let stored = &entry.stored;
                let start = self
                    .pages_of(group, *partition)
                    .find(|page| !page.has_placeholders())
                    .map_or(stored.start, |page| page.first.min(stored.start));
                let complete = stored.start - start + stored.complete()
                    - self.count_held(group, *partition).records;
                Summary {
                    partition: *partition,
                    leader_epoch: entry.fence.leader_epoch,
                    start,
                    complete: complete.max(0),
                }
            })
    }
}

fn next_epoch(before: Option<&Entry>, stored: Stored, now_ms: i64) -> Entry {
    Entry {
        fence: Fence {
            state_epoch: before.map_or(0, |entry| entry.fence.state_epoch.wrapping_add(1)),
            leader_epoch: before.map_or(Epoch(0), |entry| entry.fence.leader_epoch),
        },
        sequence: 0,
        created_ms: before.map_or(now_ms, |entry| entry.created_ms),
        written_ms: now_ms,
        stored,
    }
}
