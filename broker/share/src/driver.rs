//! The task of one share partition: it loads the state, writes it, and ends locks.
//!
//! One write is in flight at a time. It carries every acknowledgement that arrived during the write before it.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use broker_coordinator_machine::ShareGroupStatus;
use broker_coordinator_machine::share::{
    Command, Fence, Page, Reply, Reset, SharePartition, Stored, inbox_producer,
};
use broker_partition::Role;
use broker_partition::leaders::Gone;
use broker_runtime::clock::wall_ms;
use tokio::time::{sleep, sleep_until, timeout};

use crate::hosted::Hosted;
use crate::{Error, Settings, Shares, dead_letters, inbox};

/// A share partition is unloaded when no request has used it for between one and two such periods.
const IDLE: Duration = Duration::from_secs(60);
/// An idle writer asks this often whether it is fenced.
const PROBE: Duration = Duration::from_secs(10);
/// The pause after a call that failed.
const RETRY: Duration = Duration::from_millis(100);

/// Bytes of pages after which a further write begins.
const WRITE_BYTES: usize = 256 << 10;

/// The writer's place in the state store.
struct Writer<'a> {
    shares: &'a Shares,
    hosted: &'a Hosted,
    fence: Fence,
    sequence: i32,
    /// The state of the last write.
    stored: Stored,
}

pub(crate) async fn run(shares: Shares, hosted: Arc<Hosted>) {
    let mut status = hosted.status.subscribe();
    let closed = async { drop(status.wait_for(|status| status.closed.is_some()).await) };
    tokio::select! {
        Err(reason) = serve(&shares, &hosted) => hosted.close(reason),
        () = deposed(&shares, &hosted) => hosted.close(Error::NotLeader),
        () = close_when_idle(&hosted) => {}
        () = closed => {}
    }
    tracing::debug!(group = %hosted.group, partition = %hosted.partition, reason = ?hosted.closed(), "share partition closed");
    shares.unlist(&hosted);
}

async fn serve(shares: &Shares, hosted: &Arc<Hosted>) -> Result<(), Error> {
    let is_fed = inbox::policy(shares, hosted).is_some();
    let (fence, stored, created_ms) = open(shares, hosted, is_fed).await?;
    let mut writer = Writer {
        shares,
        hosted,
        fence,
        sequence: 0,
        stored,
    };
    let settings = shares.settings(&hosted.group);
    if writer.stored.start < 0 {
        let committed = if is_fed {
            inbox::committed(shares, hosted).await
        } else {
            None
        };
        let start = match committed {
            Some(committed) => committed,
            // The commit of a later start would give receipts to the events before it.
            None if is_fed && machine::metadata::contract::is_inbox(hosted.partition.topic) => {
                let ends = shares.0.leaders.ends(hosted.partition).await;
                ends.map_err(|Gone| Error::NotLeader)?.start.0
            }
            None => first_offset(shares, hosted, &settings)
                .await
                .map_err(|Gone| Error::NotLeader)?,
        };
        // Written before any delivery: the next leader would otherwise find a later end, and skip records.
        writer.write(Stored::starting_at(start), Vec::new()).await?;
    }
    let mut partition = SharePartition::load(&writer.stored, &settings.rules);
    partition.load_held(
        &read_pages(shares, hosted).await,
        &settings.rules,
        shares.0.clock.now_ms(),
    );
    hosted.serve(partition);
    let producer = inbox_producer(
        &hosted.group,
        hosted.partition,
        created_ms,
        fence.state_epoch,
    );
    tokio::select! {
        written = writer.follow() => written,
        () = expire_locks(shares, hosted) => Ok(()),
        () = dead_letters::forward(shares, hosted, producer) => Ok(()),
        fed = inbox::feed(shares, hosted, producer), if is_fed => fed,
        () = inbox::wanted(shares, hosted), if !is_fed => Err(Error::Unloaded),
    }
}

/// Becomes the writer. State is created only for a share group that has members, and for the inbox of a consumer group.
async fn open(
    shares: &Shares,
    hosted: &Hosted,
    is_fed: bool,
) -> Result<(Fence, Stored, i64), Error> {
    let (partition, leader_epoch) = (hosted.partition, hosted.leader_epoch);
    let mut topic_partitions = None;
    loop {
        let command = Command::Open {
            partition,
            leader_epoch,
            topic_partitions,
        };
        match shares.ask_store(&hosted.group, command).await {
            Ok(Reply::Opened(fence, stored, created_ms)) => return Ok((fence, stored, created_ms)),
            Ok(Reply::FencedLeader) => return Err(Error::NotLeader),
            Ok(_) => match shares.ask_status(&hosted.group).await {
                Some(status) if is_fed || status == ShareGroupStatus::HasMembers => {
                    let image = shares.0.metadata.image();
                    let topic = image.topics.get(&partition.topic).ok_or(Error::NotLeader)?;
                    topic_partitions =
                        Some(i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX));
                }
                Some(_) => return Err(Error::NoMembers),
                None => sleep(RETRY).await,
            },
            Err(error) => {
                tracing::debug!(group = %hosted.group, %error, "share state was not opened");
                shares.0.metrics.write_failures.inc();
                sleep(RETRY).await;
            }
        }
    }
}

async fn read_pages(shares: &Shares, hosted: &Hosted) -> Vec<Page> {
    let mut pages: Vec<Page> = Vec::new();
    loop {
        let from = pages.last().map_or(i64::MIN, |page| page.number() + 1);
        match shares
            .ask_store(&hosted.group, Command::ReadPages(hosted.partition, from))
            .await
        {
            Ok(Reply::Pages(more)) if more.is_empty() => return pages,
            Ok(Reply::Pages(more)) => pages.extend(more),
            _ => sleep(RETRY).await,
        }
    }
}

async fn first_offset(shares: &Shares, hosted: &Hosted, settings: &Settings) -> Result<i64, Gone> {
    let (leaders, partition) = (&shares.0.leaders, hosted.partition);
    let offset = match settings.reset {
        Reset::Earliest => leaders.ends(partition).await?.start,
        Reset::Latest => {
            let stable = leaders.ends(partition).await?.end;
            let replica = shares
                .0
                .roster
                .get(partition)
                .filter(|_| !settings.reads_committed);
            replica.map_or(stable, |replica| replica.status().readable_end.max(stable))
        }
        Reset::ByDuration(age_ms) => {
            leaders
                .offset_for_time(partition, wall_ms().saturating_sub(age_ms).max(0))
                .await?
        }
    };
    Ok(offset.0)
}

impl Writer<'_> {
    /// Writes each new version until the writer is fenced.
    async fn follow(&mut self) -> Result<(), Error> {
        let mut changes = self.hosted.changes.subscribe();
        let mut written = 0;
        loop {
            changes.mark_unchanged();
            let unwritten = self.hosted.change(|p| {
                (p.version() > written).then(|| (p.stored(), p.begin_write(), p.version()))
            });
            match unwritten.flatten() {
                Some((stored, pages, version)) => {
                    self.write(stored, pages).await?;
                    self.hosted.change(SharePartition::end_write);
                    self.hosted
                        .status
                        .send_modify(|status| status.written = version);
                    written = version;
                }
                None => match timeout(PROBE, changes.changed()).await {
                    Ok(changed) => changed.map_err(|_| Error::NotLeader)?,
                    // A change must not wait for the probe.
                    Err(_idle) => tokio::select! {
                        probed = self.probe() => probed?,
                        _ = changes.changed() => {}
                    },
                },
            }
        }
    }

    /// Fails if the state was altered and this broker missed the call to unload. The state store ignores a repeated sequence.
    async fn probe(&self) -> Result<(), Error> {
        let command = Command::Write {
            partition: self.hosted.partition,
            fence: self.fence,
            sequence: self.sequence,
            stored: Stored::starting_at(Stored::NO_START),
        };
        match self.shares.ask_store(&self.hosted.group, command).await {
            Ok(Reply::Done) | Err(_) => Ok(()),
            Ok(Reply::FencedLeader) => Err(Error::NotLeader),
            Ok(_) => Err(Error::Unloaded),
        }
    }

    /// The state goes with the last pages. Pages that are written without it are dropped at the next load.
    async fn write(&mut self, stored: Stored, mut pages: Vec<Page>) -> Result<(), Error> {
        let (partition, fence) = (self.hosted.partition, self.fence);
        loop {
            let mut bytes = 0;
            let fitting = pages.iter().take_while(|page| {
                bytes += page.bytes.len() + self.hosted.group.len();
                bytes - page.bytes.len() < WRITE_BYTES
            });
            let later = pages.split_off(fitting.count().max(1).min(pages.len()));
            self.sequence = self.sequence.wrapping_add(1);
            let sequence = self.sequence;
            let command = match pages.is_empty() {
                true => Command::Write {
                    partition,
                    fence,
                    sequence,
                    stored: stored.clone(),
                },
                false => {
                    let stored =
                        (later.is_empty() && stored != self.stored).then(|| stored.clone());
                    Command::WritePages {
                        partition,
                        fence,
                        sequence,
                        stored,
                        pages,
                    }
                }
            };
            self.commit(command).await?;
            if later.is_empty() {
                self.stored = stored;
                return Ok(());
            }
            pages = later;
        }
    }

    async fn commit(&self, command: Command) -> Result<(), Error> {
        let hosted = self.hosted;
        let mut was_stalled = false;
        loop {
            match self.shares.ask_store(&hosted.group, command.clone()).await {
                Ok(Reply::Done) => break,
                Ok(Reply::FencedLeader) => return Err(Error::NotLeader),
                Ok(_) => return Err(Error::Unloaded),
                Err(error) => {
                    tracing::debug!(group = %hosted.group, %error, "share state was not written");
                    self.shares.0.metrics.write_failures.inc();
                    hosted.status.send_modify(|status| status.is_stalled = true);
                    was_stalled = true;
                    sleep(RETRY).await;
                }
            }
        }
        self.shares.0.metrics.writes.inc();
        if was_stalled {
            hosted
                .status
                .send_modify(|status| status.is_stalled = false);
            hosted.changes.send_replace(());
        }
        Ok(())
    }
}

async fn expire_locks(shares: &Shares, hosted: &Hosted) {
    let clock = shares.0.clock;
    loop {
        let Some(deadline_ms) = hosted.look(SharePartition::deadline_ms).flatten() else {
            hosted.deadline_moved.notified().await;
            continue;
        };
        tokio::select! {
            () = hosted.deadline_moved.notified() => {}
            () = sleep_until(clock.instant(deadline_ms)) => {
                let rules = shares.settings(&hosted.group).rules;
                hosted.change(|partition| partition.expire(&rules, clock.now_ms()));
            }
        }
    }
}

/// Returns when this broker no longer leads the partition in the share partition's epoch.
async fn deposed(shares: &Shares, hosted: &Hosted) {
    let roster = &shares.0.roster;
    let mut changes = roster.changes();
    let leads = || {
        let status = roster.get(hosted.partition).map(|replica| replica.status());
        status.is_some_and(|status| {
            status.role == Role::Leader && status.leader_epoch == hosted.leader_epoch
        })
    };
    while leads() && changes.changed().await.is_ok() {}
}

async fn close_when_idle(hosted: &Hosted) {
    while hosted.closed().is_none() {
        sleep(IDLE).await;
        if !hosted.is_used.swap(false, Ordering::Relaxed) {
            let written = hosted.status.borrow().written;
            hosted.close_if(Error::Unloaded, |partition| {
                partition.is_none_or(|p| {
                    p.version() == written && p.locked_records() + p.archiving_records() == 0
                })
            });
        }
    }
}
