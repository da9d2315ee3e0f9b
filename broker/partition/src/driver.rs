//! Driver threads: each owns the logs and machines of its share of the partitions, drains its mailbox,
//! and writes once per partition and wake-up whatever has gathered.
//!
//! Owns the order of things: what is written before it is answered, who is woken when. Never waits for
//! a sync (but of what it notes when a topic's delay changes, and of records that wait), a peer or the
//! metadata quorum: their answers come back as jobs. Nor for a deleted file to go: that is the
//! [`Remover`]'s. A partition without traffic has no deadline and costs nothing but its look every
//! retention interval.

mod closing;
mod compacting;
mod due;
mod hosted;
mod joining;
mod keeping;
mod lost;
mod mailbox;
mod mirroring;
mod news;
mod offline;
mod open;
mod overlap;
mod repair;
mod scrubbing;
mod stuck;
mod superseded;
mod tiering;
mod turned_away;

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};

use commitlog::Resources;
use machine::metadata::tier::Tier;
use machine::replica::Membership;
use machine::replica::Refusal;
use model::{BrokerId, TopicPartition};

pub(super) use lost::watch as watch_peers;
pub(super) use mailbox::{Job, Mailbox};
pub(super) use mirroring::MirrorJob;
pub(super) use stuck::Watchdog;
pub(super) use tiering::Deletion;

use due::WATERMARKS_AFTER_MS;
use hosted::Hosted;
use news::Round;
use offline::Offline;

use super::{
    Config,
    blocking::Pool,
    cleaner::Cleaner,
    clock::Clock,
    metrics::Metrics,
    peers::{Fetchers, Refetch, Sessions},
    proposals::Proposals,
    remover::Remover,
    roster::Roster,
    scrubber::Scrubber,
    settings::Settings,
    space::Space,
    sync::Syncers,
    threads,
    tier::{Remote, keeper::Keeper},
    tuning::Tuning,
};

/// Partitions that may wait for their write, and with them whoever waits for the first of them.
const TOUCHED_MAX: usize = 256;

/// What all drivers of a broker use.
pub(super) struct Context {
    pub this: BrokerId,
    pub config: Config,
    pub directory: std::path::PathBuf,
    pub opened_after: commitlog::Shutdown,
    pub resources: Resources,
    pub remover: Remover,
    pub clock: Clock,
    pub roster: Roster,
    pub sessions: Sessions,
    pub fetchers: Fetchers,
    pub proposals: Proposals,
    pub syncers: Syncers,
    /// Of the logs.
    pub file_system: Arc<commitlog::FileSystem>,
    pub watermarks: Arc<replica::Watermarks>,
    pub summaries: Arc<replica::Summaries>,
    pub cleaner: Cleaner,
    pub tuning: Arc<Tuning>,
    pub scrubber: Scrubber,
    pub background: broker_runtime::background::Background,
    pub refetch: Refetch,
    pub space: Space,
    pub remote: Arc<Remote>,
    pub keeper: Keeper,
    pub metrics: Metrics,
    pub inflaters: Pool,
    pub room: Arc<tokio::sync::Semaphore>,
}

struct Driver {
    context: Arc<Context>,
    mailbox: Mailbox,
    /// Boxed, because the table copies its values when it grows and has up to half of its slots empty.
    hosted: HashMap<TopicPartition, Box<Hosted>>,
    /// Those that should be hosted, but their log cannot be opened.
    offline: HashMap<TopicPartition, Offline>,
    /// When a partition wants to look at the clock, earliest first.
    deadlines: BTreeSet<(i64, TopicPartition)>,
    /// Brokers that this one heard and hears no more.
    unheard: Arc<BTreeSet<BrokerId>>,
    /// Partitions touched since the last write.
    touched: BTreeSet<TopicPartition>,
    deferred: overlap::Deferred,
    /// A replica was assigned since the last write. The roster's watchers are woken once for all of them.
    has_assigned: bool,
    /// When to write down high watermarks that have moved.
    watermarks_at_ms: i64,
    sweep_at_ms: i64,
    /// When to look again for logs to compact.
    compact_at_ms: i64,
    /// Every log that is or was to be here was opened.
    opened_all: bool,
    /// The latest cut of a backup that this driver has passed.
    cut: u64,
    /// The last sweep may have left records for the backup.
    has_kept: bool,
    /// Of the tiered partitions, whether their logs are open or not.
    tiers: HashMap<TopicPartition, Tier>,
    /// The open replicas that are tiered, or whose topic asks for that.
    maintained: BTreeSet<TopicPartition>,
    /// Tiered replicas that may delete the records which were just read back from the store.
    checked: BTreeSet<TopicPartition>,
    /// No cleaning begins before this time.
    rests_until_ms: i64,
    maintain_at_ms: i64,
}

/// Whatever ends the driver, nobody waits for it afterwards.
impl Drop for Driver {
    fn drop(&mut self) {
        self.mailbox.close();
    }
}

/// Starts a driver that reads `mailbox`.
pub(super) fn start(context: Arc<Context>, mailbox: Mailbox, number: usize) -> std::io::Result<()> {
    let now_ms = context.clock.now_ms();
    let mut driver = Driver {
        sweep_at_ms: now_ms.saturating_add(context.config.sweep_ms),
        compact_at_ms: now_ms.saturating_add(context.tuning.compact_every_ms()),
        context,
        mailbox,
        hosted: HashMap::new(),
        offline: HashMap::new(),
        deadlines: BTreeSet::new(),
        unheard: Arc::default(),
        touched: BTreeSet::new(),
        deferred: overlap::Deferred::new(),
        has_assigned: false,
        watermarks_at_ms: i64::MAX,
        opened_all: true,
        cut: 0,
        has_kept: false,
        tiers: HashMap::new(),
        maintained: BTreeSet::new(),
        checked: BTreeSet::new(),
        rests_until_ms: 0,
        maintain_at_ms: i64::MAX,
    };
    threads::spawn(format!("partition-{number}"), move || driver.run())
}

// === impl Driver ===

impl Driver {
    fn run(&mut self) {
        self.mailbox.count_syncs();
        loop {
            let mut jobs = self.mailbox.take(self.next_look());
            superseded::drop_assignments(&mut jobs);
            self.cut = self.context.proposals.metadata.barrier().pass();
            let now_ms = self.context.clock.now_ms();
            for job in jobs {
                if let Job::Stop { done } = job {
                    self.mailbox.close();
                    // What came before it.
                    self.write(now_ms);
                    let cleanly = self.close();
                    // Nobody waits any more when the receiver is gone.
                    let _unheard = done.send(cleanly);
                    return;
                }
                self.mailbox.count_step();
                self.handle(job, now_ms);
                if self.touched.len() >= TOUCHED_MAX {
                    self.write(now_ms);
                }
            }
            self.write(now_ms);
            self.apply_deferred(now_ms);
            self.look_at_clock(now_ms);
        }
    }

    fn handle(&mut self, job: Job, now_ms: i64) {
        match job {
            Job::Assign {
                partition,
                topic,
                membership,
                settings,
            } => self.assign(partition, &topic, membership, settings, now_ms),
            Job::Tier { partition, tier } => self.set_tier(partition, tier, now_ms),
            Job::Checked { partition, end } => self.pass_check(partition, end),
            Job::Inherit {
                partition,
                older,
                below,
            } => self.with(partition, |hosted| hosted.local.inherit(*older, below)),
            Job::Refill {
                partition,
                from,
                answer,
            } => self.with(partition, |hosted| {
                hosted.refill(from, answer, now_ms);
                hosted.resume_repair();
            }),
            Job::Remove { partition } => self.remove(partition),
            Job::Append {
                partition,
                preceding,
                batch,
                acks,
                timeout,
                log_append_time,
                origin,
                judged_in,
                answer,
                permit,
            } => self.with(partition, |hosted| {
                if origin.is_client()
                    && let Some(why) = hosted.shortage(&batch, origin)
                {
                    hosted.turn_away(&batch.header, Refusal::Storage(why), now_ms, answer);
                    return;
                }
                hosted.context.space.count(batch.bytes.len());
                hosted.context.background.wrote(batch.bytes.len());
                if judged_in
                    .is_some_and(|epoch| epoch != hosted.local.machine().membership().leader_epoch)
                    || hosted.is_sealed_against(origin, acks)
                {
                    hosted.turn_away(&batch.header, Refusal::NotLeader, now_ms, answer);
                    return;
                }
                let times_ms = (now_ms, now_ms.saturating_add(millis(timeout)));
                for batch in preceding {
                    hosted.admit_unanswered(batch, origin, times_ms);
                }
                hosted.admit(
                    (batch, origin),
                    acks,
                    times_ms,
                    log_append_time,
                    answer,
                    permit,
                );
            }),
            Job::DeleteRecords {
                partition,
                before,
                answer,
            } => self.with(partition, |hosted| {
                let _unheard = answer.send(hosted.delete_records(before));
            }),
            Job::ReleaseRetention { partition, below } => {
                self.with(partition, |hosted| {
                    hosted.retention_released = below;
                    hosted.sweep(now_ms, Some(below));
                });
            }
            Job::ReleaseCompaction { partition, below } => {
                self.with(partition, |hosted| hosted.release_compaction(below, now_ms));
            }
            Job::Mirror { partition, job } => {
                self.with(partition, |hosted| hosted.mirror(job, now_ms));
            }
            Job::WriteAdmitted { partition, answer } => self.with(partition, |hosted| {
                hosted.write(now_ms);
                let _unheard = answer.send(());
            }),
            Job::Pass { answer } => {
                let _unheard = answer.send(self.cut);
            }
            Job::DescribeProducers { partition, answer } => self.with(partition, |hosted| {
                let _unheard = answer.send(hosted.local.machine().producers().active().collect());
            }),
            Job::CopyProducers { partition, answer } => self.with(partition, |hosted| {
                let _unheard = answer.send(hosted.local.all_producers().cloned());
            }),
            Job::FollowerAt {
                partition,
                from,
                epoch,
                partition_epoch,
                position,
            } => self.with(partition, |hosted| {
                hosted.follower_at(from, (epoch, partition_epoch), position, now_ms);
            }),
            Job::Lost { unheard } => self.lost(unheard, now_ms),
            Job::Report { partition } => self.with(partition, |hosted| hosted.report()),
            Job::Fetched {
                partition,
                epoch,
                answer,
                done,
            } => self.fetched(partition, (epoch, answer, done), now_ms),
            Job::Compacted {
                partition,
                stop,
                outcome,
            } => self.compacted(partition, |hosted| hosted.compacted(&stop, outcome, now_ms)),
            Job::Suspected { partition, offset } => self.suspected(partition, offset),
            Job::Scrubbed {
                partition,
                stop,
                outcome,
            } => self.scrubbed(partition, &stop, outcome),
            Job::Refetched {
                partition,
                hole,
                batches,
            } => self.refetched(partition, &hole, batches, now_ms),
            Job::Synced { replica, outcome } => self.with(replica.partition(), |hosted| {
                if hosted.handle().is(&replica) {
                    hosted.synced(outcome, now_ms);
                }
            }),
            Job::ProposalRefused {
                partition,
                partition_epoch,
            } => self.with(partition, |hosted| {
                hosted.proposal_refused(partition_epoch, now_ms);
            }),
            Job::ResignationRefused {
                partition,
                partition_epoch,
            } => self.resignation_refused(partition, partition_epoch, now_ms),
            Job::Stop { .. } => {}
        }
    }

    fn with(&mut self, partition: TopicPartition, f: impl FnOnce(&mut Hosted)) {
        if let Some(hosted) = self.hosted.get_mut(&partition) {
            hosted.note_cut(self.cut);
            f(hosted);
            self.touched.insert(partition);
        }
    }

    fn assign(
        &mut self,
        partition: TopicPartition,
        topic: &Arc<str>,
        membership: Membership,
        settings: Arc<Settings>,
        now_ms: i64,
    ) {
        if self.skips_assignment(partition) {
            return;
        }
        if self.still_gives_up(partition, &membership, &settings, now_ms) {
            return;
        }
        if !self.hosted.contains_key(&partition) {
            let holes = self.known_holes(partition);
            let opened = Hosted::open(
                &self.context,
                partition,
                topic,
                &membership,
                settings.clone(),
                &self.mailbox,
                !holes.is_empty(),
            );
            match opened {
                Ok(mut hosted) => {
                    hosted.set_tier(self.tiers.get(&partition).copied());
                    hosted.scrubbing.awaits_source = !holes.is_empty();
                    hosted.scrubbing.told = holes;
                    self.offline.remove(&partition);
                    self.context.roster.set_failed(partition, false);
                    let early = self.context.roster.opened(hosted.handle());
                    hosted.turned_away_early(&early, now_ms);
                    for &offset in hosted.local.damaged_at() {
                        self.mailbox.send(Job::Suspected { partition, offset });
                    }
                    self.hosted.insert(partition, Box::new(hosted));
                }
                Err(error) => {
                    self.stays_offline(partition, topic, membership, settings, &error, now_ms);
                    return;
                }
            }
        }
        let unheard = self.unheard.clone();
        self.with(partition, |hosted| {
            hosted.lost(unheard, now_ms);
            hosted.assign(membership, settings, now_ms);
            hosted.resume_repair();
        });
        self.maintain_tier(partition, now_ms);
        self.has_assigned = true;
    }

    fn remove(&mut self, partition: TopicPartition) {
        self.context.roster.set_failed(partition, false);
        self.offline.remove(&partition);
        self.tiers.remove(&partition);
        if let Some(hosted) = self.take_out(partition) {
            hosted.remove();
        }
    }

    /// The replica, which is not here any more for anybody.
    fn take_out(&mut self, partition: TopicPartition) -> Option<Hosted> {
        self.context.roster.closed(partition);
        self.touched.remove(&partition);
        self.maintained.remove(&partition);
        let mut hosted = *self.hosted.remove(&partition)?;
        hosted.announce_departure();
        if let Some(at) = hosted.deadline_ms.take() {
            self.deadlines.remove(&(at, partition));
        }
        Some(hosted)
    }

    /// One write for each partition with something to write, then what follows from it.
    fn write(&mut self, now_ms: i64) {
        let mut round = Round::default();
        for partition in std::mem::take(&mut self.touched) {
            let Some(hosted) = self.hosted.get_mut(&partition) else {
                continue;
            };
            self.mailbox.count_step();
            hosted.note_cut(self.cut);
            hosted.write(now_ms);
            hosted.publish();
            round.gather(hosted);
            let due = hosted.next_deadline();
            let before = std::mem::replace(&mut hosted.deadline_ms, due);
            if before != due {
                if let Some(at) = before {
                    self.deadlines.remove(&(at, partition));
                }
                if let Some(at) = due {
                    self.deadlines.insert((at, partition));
                }
            }
        }
        round.tell(&self.context);
        if std::mem::take(&mut self.has_assigned) {
            self.context.roster.changed();
        }
        if self.watermarks_at_ms == i64::MAX && self.context.watermarks.have_changed() {
            self.watermarks_at_ms = now_ms + WATERMARKS_AFTER_MS;
        }
    }
}

fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}
