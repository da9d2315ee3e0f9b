//! Order by key for a consumer group. The leader of each source partition acts as the only member of a share partition:
//! it copies the ready records to the group's inbox, and learns their outcomes from commits and failure reports.
//!
//! ```text
//! source -> held records -> inbox -> consumer -> commit on the inbox
//!              ^---------------------------'--> report on the failure topic
//! ```

use std::collections::{BTreeMap, HashMap};
use std::hash::BuildHasher as _;
use std::sync::{Arc, Weak};
use std::time::Duration;

use broker_coordinator::Existing;
use broker_coordinator_machine::MemberId;
use broker_coordinator_machine::letter::{Facts, Origin, Report};
use broker_coordinator_machine::share::{Failure, Feed};
use broker_partition::leaders::{Gone, Refused};
use machine::metadata::failure::{Policy, Role, named, partition_for};
use model::batch::{Builder, Record};
use model::{Offset, TopicPartition};
use tokio::time::{Instant, sleep, sleep_until};

use crate::hosted::Hosted;
use crate::marks::Marks;
use crate::{Cursor, Error, Inner, Settings, Shares, outcomes};

/// Records and bytes of one batch of the inbox.
const BATCH_MAX: (usize, usize) = (1_000, 512 << 10);
const READ_BYTES: usize = 1 << 20;
/// Between two looks at the group's commit. The pause grows while the commit stands still.
const PAUSE_MIN: Duration = Duration::from_millis(2);
const PAUSE_MAX: Duration = Duration::from_millis(250);
const PAUSE_IDLE: Duration = Duration::from_secs(5);
/// Between two commits on the source, and between two reads of the reports while no commit asks for one.
const UPKEEP: Duration = Duration::from_secs(1);
/// After the inbox or the failure topic could not be used.
const RETRY: Duration = Duration::from_secs(5);

struct Feeder<'a> {
    shares: &'a Shares,
    hosted: &'a Hosted,
    member: MemberId,
    source: Arc<str>,
    inbox: (Arc<str>, TopicPartition),
    /// The next offset to read in each partition of the failure topic.
    reports: BTreeMap<TopicPartition, Offset>,
    /// The stored marks lack a report that concerns this partition, or do not exist yet.
    are_marks_due: bool,
    feed: Feed,
    /// For a ledger's inbox: the undecided deliveries, by the hash of their key and value.
    by_content: HashMap<u64, i64>,
    /// The id and the epoch.
    producer: (i64, i16),
    sequence: i32,
    /// The last commit on the source.
    followed: Option<i64>,
}

#[derive(Debug, thiserror::Error)]
enum Stop {
    #[error("the inbox or the failure topic does not exist; apply the group's resource again")]
    Missing,
    #[error("the inbox refused a batch: {0}")]
    Refused(#[from] Refused),
    #[error("failure reports were deleted before they were read")]
    ReportsLost,
    #[error(transparent)]
    Share(#[from] Error),
}

impl From<Gone> for Stop {
    fn from(_: Gone) -> Self {
        Self::Missing
    }
}

/// Keeps a share partition loaded for each source partition of an inbox that this broker leads.
pub(crate) async fn supervise(inner: Weak<Inner>) {
    let Some(mut images) = inner.upgrade().map(|inner| inner.metadata.watch()) else {
        return;
    };
    while images
        .wait_for(|image| !image.failure_policies.is_empty())
        .await
        .is_ok()
    {
        let Some(shares) = inner.upgrade().map(Shares) else {
            return;
        };
        let image = shares.0.metadata.image();
        for (group, policy) in image
            .failure_policies
            .iter()
            .filter(|(_, policy)| policy.feeds_inbox())
        {
            for topic in policy.sources.iter().filter_map(|name| named(&image, name)) {
                let replicas = (0..).zip(&topic.partitions).filter_map(|(partition, _)| {
                    shares.0.roster.get(TopicPartition {
                        topic: topic.id,
                        partition,
                    })
                });
                // A follower gets no cursor.
                replicas.for_each(|replica| drop(shares.cursor(group, replica)));
            }
        }
        drop(shares);
        sleep(UPKEEP).await;
    }
}

/// Returns when a policy orders this partition's topic.
pub(crate) async fn wanted(shares: &Shares, hosted: &Hosted) {
    let mut images = shares.0.metadata.watch();
    let is_consumer_group = images
        .borrow_and_update()
        .failure_policies
        .get(&hosted.group)
        .is_some_and(|policy| !policy.is_share);
    if !is_consumer_group {
        // The partitions of a share group must not wake at each change of the metadata.
        return std::future::pending().await;
    }
    while policy(shares, hosted).is_none() && images.changed().await.is_ok() {}
}

/// Returns the group's policy if this partition feeds the group's inbox.
pub(crate) fn policy(shares: &Shares, hosted: &Hosted) -> Option<Arc<Policy>> {
    shares
        .settings(&hosted.group)
        .feeding(&source_name(shares, hosted)?)
        .cloned()
}

/// The group's commit on the source. The inbox begins there.
pub(crate) async fn committed(shares: &Shares, hosted: &Hosted) -> Option<i64> {
    let source = source_name(shares, hosted)?;
    loop {
        match shares
            .0
            .groups
            .commit_of(&hosted.group, &source, hosted.partition.partition)
            .await
        {
            Some(committed) => return committed,
            None => sleep(PAUSE_MAX).await,
        }
    }
}

pub(crate) fn source_name(shares: &Shares, hosted: &Hosted) -> Option<Arc<str>> {
    Some(
        shares
            .0
            .metadata
            .image()
            .topics
            .get(&hosted.partition.topic)?
            .name
            .clone(),
    )
}

/// Ends the share partition when it cannot go on. The next one delivers the undecided records again.
pub(crate) async fn feed(
    shares: &Shares,
    hosted: &Arc<Hosted>,
    producer: (i64, i16),
) -> Result<(), Error> {
    let replica = shares
        .0
        .roster
        .get(hosted.partition)
        .ok_or(Error::NotLeader)?;
    let mut cursor = Cursor::pinned(shares.clone(), hosted.clone(), replica);
    let fed = async {
        Feeder::new(shares, hosted, producer)
            .await?
            .run(&mut cursor)
            .await
    };
    match fed.await {
        Ok(()) => {}
        Err(Stop::Share(Error::NotLeader | Error::Unloaded)) => {}
        Err(error) => {
            tracing::warn!(group = ?hosted.group, partition = %hosted.partition, %error, "the inbox of a group cannot be fed; retrying");
            sleep(RETRY).await;
        }
    }
    Err(Error::Unloaded)
}

impl<'a> Feeder<'a> {
    async fn new(
        shares: &'a Shares,
        hosted: &'a Hosted,
        producer: (i64, i16),
    ) -> Result<Self, Stop> {
        let (policy, image) = (
            policy(shares, hosted).ok_or(Error::Unloaded)?,
            shares.0.metadata.image(),
        );
        let inbox = policy.topic(&image, Role::Inbox).ok_or(Stop::Missing)?;

        let mut feeder = Self {
            shares,
            hosted,
            member: "inbox".into(),
            source: source_name(shares, hosted).ok_or(Error::NotLeader)?,
            inbox: (
                inbox.name.clone(),
                partition_for(inbox, hosted.partition.partition),
            ),
            reports: BTreeMap::new(),
            are_marks_due: true,
            feed: Feed::default(),
            by_content: HashMap::new(),
            producer,
            sequence: 0,
            followed: None,
        };
        let marks = hosted.look(Marks::of).ok_or(Error::Unloaded)?.reports_from;
        for partition in feeder.failure_partitions(&policy)? {
            let ends = shares.0.leaders.ends(partition).await?;
            // An earlier leader may have left reports unread that came after their commit.
            let next = match marks.iter().find(|(marked, _)| *marked == partition) {
                Some((_, offset)) => Offset(*offset).min(ends.end).max(ends.start),
                None if marks.is_empty() => ends.end,
                None => ends.start,
            };
            feeder.reports.insert(partition, next);
        }
        feeder.mark_reports();
        Ok(feeder)
    }

    fn mark_reports(&mut self) {
        if self.are_marks_due && self.shares.stores_marks() {
            self.are_marks_due = false;
            let places = self.reports.iter().map(|(of, next)| (*of, next.0));
            self.hosted.change(|partition| {
                Marks::change(partition, |marks| marks.reports_from = places.collect());
            });
        }
    }

    /// Returns when the policy no longer orders this topic.
    async fn run(&mut self, cursor: &mut Cursor) -> Result<(), Stop> {
        let (mut pause, mut upkeep_at, mut decide_at) = (PAUSE_MIN, Instant::now(), Instant::now());
        loop {
            let settings = self.shares.settings(&self.hosted.group);
            let Some(policy) = settings.feeding(&self.source) else {
                return Ok(());
            };
            let records = cursor
                .take(&self.member, &settings, BATCH_MAX, None)
                .await?;
            let has_sent = !records.is_empty();
            if has_sent {
                self.send(records).await?;
            }
            // Each append to the source wakes this loop, and must not cost a call to the coordinator.
            let is_due = Instant::now() >= decide_at;
            let has_decided = is_due && self.decide(&settings, policy).await?;
            if Instant::now() >= upkeep_at {
                self.read_reports(&settings, policy, false).await?;
                self.follow().await?;
                upkeep_at = Instant::now() + UPKEEP;
            }
            let is_idle = self.feed.first().is_none()
                && self.hosted.look(|partition| partition.first_unfinished()) == self.followed;
            pause = match (has_sent || has_decided, is_idle) {
                (true, _) => PAUSE_MIN,
                (false, true) => PAUSE_IDLE,
                (false, false) if is_due => (pause * 5 / 4).min(PAUSE_MAX),
                (false, false) => pause,
            };
            let next = Instant::now() + pause;
            decide_at = if is_due { next } else { decide_at.min(next) };
            if !has_sent {
                tokio::select! {
                    () = cursor.changed() => {}
                    () = sleep_until(decide_at) => {}
                }
            }
        }
    }

    async fn send(&mut self, records: Vec<(Record, i16)>) -> Result<(), Stop> {
        let (id, epoch) = self.producer;
        let mut builder = Builder::default().producer(id, epoch, self.sequence);
        let offsets: Vec<i64> = records.iter().map(|(record, _)| record.offset.0).collect();
        let of_ledger = records.iter().filter(|_| self.is_of_ledger());
        let contents: Vec<u64> = of_ledger.map(|(record, _)| self.content(record)).collect();
        for (record, deliveries) in records {
            let facts = Facts {
                origin: Some(Origin {
                    topic: self.source.to_string(),
                    partition: self.hosted.partition.partition,
                    offset: record.offset.0,
                }),
                group: Some(self.hosted.group.to_string()),
                attempts: Some(deliveries - 1),
                ordered_in: Some(self.hosted.partition.topic.to_string()),
                ..Facts::default()
            };
            builder.push_record(&facts.stamp(record));
        }
        self.sequence = self.sequence.wrapping_add(builder.len() as i32) & i32::MAX;
        let Some(batch) = builder.build() else {
            return Ok(());
        };
        let first = self
            .shares
            .0
            .leaders
            .append_located(self.inbox.1, batch)
            .await?;
        self.by_content.extend(contents.into_iter().zip(first.0..));
        (first.0..)
            .zip(offsets)
            .for_each(|(inbox_offset, offset)| self.feed.sent(inbox_offset, offset));
        Ok(())
    }

    /// Ends the deliveries that the group has committed. Returns whether there were any.
    async fn decide(&mut self, settings: &Settings, policy: &Policy) -> Result<bool, Stop> {
        let Some(first) = self.feed.first() else {
            return Ok(false);
        };
        let (name, inbox) = &self.inbox;
        if policy
            .topic(&self.shares.0.metadata.image(), Role::Inbox)
            .is_none_or(|topic| topic.id != inbox.topic)
        {
            return Err(Stop::Missing);
        }
        let committed = self
            .shares
            .0
            .groups
            .commit_of(&self.hosted.group, name, inbox.partition)
            .await;
        let Some(committed) = committed.flatten().filter(|committed| *committed > first) else {
            return Ok(false);
        };
        // The commit of an inbox that was deleted, or a reset past the end, says nothing about these records.
        if committed > self.shares.0.leaders.log_end(*inbox).await?.0 {
            return Ok(false);
        }
        self.read_reports(settings, policy, true).await?;
        let decided = self.feed.decide(committed);
        self.by_content.retain(|_, delivery| *delivery >= committed);
        let succeeded = decided.iter().filter(|(_, failure)| failure.is_none());
        let succeeded = Vec::from_iter(succeeded.map(|(offset, _)| (*offset, None)));
        outcomes::tell_ledger(self.shares, self.hosted, succeeded).await?;
        let now_ms = self.shares.0.clock.now_ms();
        self.hosted.change(|partition| {
            for (offset, failure) in decided {
                partition.settle(&self.member, offset, failure, &settings.rules, now_ms);
            }
        });
        Ok(true)
    }

    /// Reads the failure topic to its present end. With `is_complete` it also waits for open transactions.
    async fn read_reports(
        &mut self,
        settings: &Settings,
        policy: &Policy,
        is_complete: bool,
    ) -> Result<(), Stop> {
        let leaders = &self.shares.0.leaders;
        for partition in self.failure_partitions(policy)? {
            let mut next = self.reports.get(&partition).copied().unwrap_or_default();
            let mut end = leaders.log_end(partition).await?;
            while next < end {
                let run = leaders.read(partition, next, READ_BYTES).await?;
                if run.first_offset() > next && leaders.ends(partition).await?.start > next {
                    return Err(Stop::ReportsLost);
                }
                if run.is_at_end() && !is_complete {
                    break;
                } else if run.is_at_end() {
                    sleep(PAUSE_MIN * 5).await;
                    end = end.min(leaders.log_end(partition).await?);
                }
                next = run.next_offset();
                run.for_each(|record| self.note(&record, settings));
                self.reports.insert(partition, next);
                self.mark_reports();
            }
        }
        Ok(())
    }

    fn note(&mut self, record: &Record, settings: &Settings) {
        let (name, inbox) = &self.inbox;
        let report = Report::of(record);
        let delivery = match &report.source {
            Some(source) => (*source.topic == **name && source.partition == inbox.partition)
                .then_some(source.offset),
            None => self.unnamed_delivery(record),
        };
        let Some(delivery) = delivery else {
            return;
        };
        self.are_marks_due = true;
        let failure = Failure {
            is_permanent: report.is_permanent,
            error: report.error,
        };
        let is_late = self.feed.report(delivery, failure.clone());
        let facts = Facts::of(record);
        let is_own = |origin: &Origin| {
            *origin.topic == *self.source && origin.partition == self.hosted.partition.partition
        };
        let is_ordered_here = facts.ordered_in == Some(self.hosted.partition.topic.to_string());
        // This group gives up its first deliveries for retention, and the log keeps them while another group is not ready.
        let may_be_given_up = |origin: &Origin| {
            let replica = self.shares.0.roster.get(self.hosted.partition);
            self.feed.is_undecided(delivery)
                && replica.is_some_and(|replica| replica.status().log_start.0 <= origin.offset)
        };
        if let Some(origin) = facts.origin.filter(|origin| {
            is_ordered_here && is_own(origin) && (is_late || may_be_given_up(origin))
        }) {
            let (key, deliveries) = (
                settings.key(record.key.as_deref()),
                facts.attempts.unwrap_or(0).max(0).saturating_add(1),
            );
            let now_ms = self.shares.0.clock.now_ms();
            let was_finished = self.hosted.change(|partition| {
                partition.fail_late(
                    (origin.offset, key),
                    deliveries,
                    failure,
                    &settings.rules,
                    now_ms,
                )
            });
            if is_late && was_finished == Some(true) {
                tracing::warn!(group = ?self.hosted.group, offset = origin.offset, "a consumer reported a failure after its commit; later records of its key may have overtaken the record");
            }
        }
    }

    /// The delivery of a ledger's event whose report names no source. It must not get a receipt.
    fn unnamed_delivery(&self, report: &Record) -> Option<i64> {
        let (facts, own) = (Facts::of(report), self.hosted.partition);
        if facts.origin.is_none() {
            return self.by_content.get(&self.content(report)).copied();
        }
        let is_own = self.is_of_ledger() && facts.ordered_in == Some(own.topic.to_string());
        let origin = facts
            .origin
            .filter(|origin| is_own && origin.partition == own.partition)?;
        self.feed.delivery_of(origin.offset)
    }

    fn is_of_ledger(&self) -> bool {
        machine::metadata::contract::is_inbox(self.hosted.partition.topic)
    }

    fn content(&self, record: &Record) -> u64 {
        self.by_content
            .hasher()
            .hash_one((&record.key, &record.value))
    }

    /// Commits the first unfinished offset on the source, so that the group's lag shows it.
    async fn follow(&mut self) -> Result<(), Error> {
        let state = self
            .hosted
            .look(|partition| (partition.first_unfinished(), partition.version()));
        if let Some((first, version)) = state.filter(|(first, _)| Some(*first) != self.followed) {
            self.hosted.written(version).await?;
            if self
                .shares
                .0
                .groups
                .commit_for(
                    &self.hosted.group,
                    self.hosted.partition,
                    first,
                    Existing::Replace,
                )
                .await
            {
                self.followed = Some(first);
            }
        }
        Ok(())
    }

    fn failure_partitions(&self, policy: &Policy) -> Result<Vec<TopicPartition>, Stop> {
        let image = self.shares.0.metadata.image();
        let topic = policy.topic(&image, Role::Failed).ok_or(Stop::Missing)?;
        Ok((0..)
            .zip(&topic.partitions)
            .map(|(partition, _)| TopicPartition {
                topic: topic.id,
                partition,
            })
            .collect())
    }
}
