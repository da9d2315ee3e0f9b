//! The leader's work for one ledger: it writes the journal and the inbox, and gives receipts for the group's commits.
//!
//! Every record has its offset from the shard. It is appended with that offset as the sequence number of one fixed producer,
//! so the log takes it only at its end: a new leader skips what is there, and an old leader cannot add it twice.

mod records;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use broker_contract::Stamper;
use broker_partition::leaders::Leaders;
use futures::future::join_all;
use machine::ledger::{Delivery, Ledger};
use machine::metadata::contract::{inbox_id, journal_id};
use model::batch::Builder;
use model::{Offset, ShardId, TopicPartition};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use crate::ledger::call::{Call, Request};
use crate::ledger::{ask, with_parts};
use crate::links::Links;
use crate::pack::Packed;
use crate::protocol::QueueId;
use crate::quorum::Shard;
use crate::stream;

/// No client gets this id, and no client can write to these topics.
const PRODUCER: i64 = i64::MAX;
/// Bytes after which a batch takes no more records.
const BATCH_BYTES: usize = 512 << 10;
/// Each batch costs a sync on every replica, so a small one waits for more.
const JOURNAL_PAUSE: Duration = Duration::from_millis(50);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);
const TRIM_INTERVAL: Duration = Duration::from_secs(60);
const STALLED_PAUSE: Duration = Duration::from_secs(30);

/// A ledger as of the last entry that touched it.
pub(crate) struct View {
    pub(crate) ledger: Ledger,
    pub(crate) refused: u64,
    /// The messages of [`machine::ledger::Inbox::unwritten`].
    messages: BTreeMap<(u32, u64), Packed>,
}

/// A writer runs for as long as its sender is held.
pub(in crate::quorum) type Writers = BTreeMap<QueueId, watch::Sender<Arc<View>>>;

struct Writer {
    id: QueueId,
    shard: ShardId,
    links: Arc<Links>,
    leaders: Leaders,
    views: watch::Receiver<Arc<View>>,
}

impl Shard {
    pub(in crate::quorum) fn tell_ledger_writers(&mut self, touched: &BTreeSet<QueueId>) {
        for id in touched {
            let Some(ledger) = self.state.ledgers.get(id).cloned() else {
                continue;
            };
            let before = self
                .ledger_writers
                .get(id)
                .map(|writer| writer.borrow().clone());
            let messages = ledger
                .inbox
                .unwritten
                .iter()
                .filter_map(|(place, (position, _))| {
                    let known = before
                        .as_ref()
                        .and_then(|before| before.messages.get(place).cloned());
                    Some((*place, known.or_else(|| self.body(*position))?))
                });
            let messages = messages.collect();
            let view = Arc::new(View {
                ledger,
                messages,
                refused: self.refused_len(*id),
            });
            match self.ledger_writers.get(id) {
                Some(writer) => drop(writer.send_replace(view)),
                None => {
                    let (writer, views) = watch::channel(view);
                    self.metrics.follow_ledger(*id, views.clone());
                    self.links
                        .spawn(run(*id, self.id, self.links.clone(), views));
                    self.ledger_writers.insert(*id, writer);
                }
            }
        }
    }
}

async fn run(id: QueueId, shard: ShardId, links: Arc<Links>, views: watch::Receiver<Arc<View>>) {
    let mut lasting = views.clone();
    let work = async {
        links.streams_started().await;
        let Some(leaders) = links.streams().map(|streams| streams.leaders().clone()) else {
            return;
        };
        let writer = Writer {
            id,
            shard,
            links,
            leaders,
            views,
        };
        tokio::join!(
            writer.write_journal(),
            writer.write_inbox(),
            writer.follow_commits()
        );
    };
    tokio::select! {
        () = work => {}
        _ = lasting.wait_for(|_| false) => {}
    }
}

impl Writer {
    async fn write_journal(&self) {
        let place = TopicPartition {
            topic: journal_id(self.id),
            partition: 0,
        };
        while let Some(view) = self
            .next(|view| !view.ledger.journal.unwritten.is_empty())
            .await
        {
            let (journal, terms) = (&view.ledger.journal, &view.ledger.terms);
            let push = |builder: &mut Builder, offset: u64| match offset.checked_sub(journal.start)
            {
                Some(index) => journal
                    .unwritten
                    .get(index as usize)
                    .map(|note| records::push_note(builder, terms, &note)),
                // The topic has lost records that it had confirmed.
                None => {
                    records::push_gap(builder);
                    Some(())
                }
            };
            let Some(end) = self.append(place, push).await else {
                continue;
            };
            self.tell(Request::JournalWritten { end }).await;
            if end >= journal.start + journal.unwritten.len() as u64 {
                sleep(JOURNAL_PAUSE).await;
            }
        }
    }

    async fn write_inbox(&self) {
        while let Some(view) = self.next(|view| !view.messages.is_empty()).await {
            let partitions: BTreeSet<u32> = view
                .messages
                .keys()
                .map(|(partition, _)| *partition)
                .collect();
            join_all(
                partitions
                    .into_iter()
                    .map(|partition| self.write_partition(&view, partition)),
            )
            .await;
        }
    }

    async fn write_partition(&self, view: &View, partition: u32) {
        let place = TopicPartition {
            topic: inbox_id(self.id),
            partition: partition.cast_signed(),
        };
        let push = |builder: &mut Builder, offset| {
            view.messages
                .get(&(partition, offset))
                .map(|message| records::push_event(builder, message))
        };
        match self.append(place, push).await {
            Some(end)
                if view
                    .messages
                    .range((partition, 0)..(partition, end))
                    .next()
                    .is_none() =>
            {
                let consumer = &view.ledger.terms.consumer;
                tracing::error!(
                    consumer,
                    partition,
                    end,
                    "an inbox has lost records and takes no more; give the consumer a new resultVersion"
                );
                sleep(STALLED_PAUSE).await;
            }
            Some(end) => self.tell(Request::InboxWritten { partition, end }).await,
            None => {}
        }
    }

    /// Appends the records that `push` has from the end of the log on. Returns the new end.
    async fn append(
        &self,
        place: TopicPartition,
        push: impl Fn(&mut Builder, u64) -> Option<()>,
    ) -> Option<u64> {
        let appended = async {
            let start = self.leaders.ends(place).await.ok()?.end.0.unsigned_abs();
            let mut builder =
                Builder::new(Offset(0)).producer(PRODUCER, 0, (start % (1 << 31)) as i32);
            let mut end = start;
            while builder.size_bytes() < BATCH_BYTES && push(&mut builder, end).is_some() {
                end += 1;
            }
            match builder.build() {
                Some(batch) => self.leaders.append(place, batch).await.ok().map(|()| end),
                None => Some(end),
            }
        };
        let end = appended.await;
        if end.is_none() {
            // Another batch is on its way, or this broker does not know the topic yet.
            sleep(RETRY_PAUSE).await;
        }
        end
    }

    async fn follow_commits(&self) {
        let mut trimmed: Option<Instant> = None;
        while let Some(view) = self
            .next(|view| view.ledger.inbox.committed != view.ledger.inbox.ends)
            .await
        {
            sleep(COMMIT_INTERVAL).await;
            let (Delivery::Inbox { group, inbox, .. }, Some(offsets)) = (
                &view.ledger.terms.delivery,
                self.links.ledgers().group_offsets.get(),
            ) else {
                continue;
            };
            for (partition, committed) in offsets(group.clone(), inbox.clone()).await {
                while self.record(partition, committed).await.is_some() {}
            }
            let now = self.views.borrow().clone();
            if now.ledger.inbox.committed != view.ledger.inbox.committed
                && !self.links.image().is_restore_held()
                && trimmed.is_none_or(|at| at.elapsed() >= TRIM_INTERVAL)
            {
                trimmed = Some(Instant::now());
                // A partition without a leader must not hold up the receipts of the others.
                timeout(COMMIT_INTERVAL * 5, self.trim(&now.ledger))
                    .await
                    .ok();
            }
        }
    }

    /// Deletes the records of the inbox that are committed and older than `keep`.
    async fn trim(&self, ledger: &Ledger) -> Option<()> {
        let oldest_ms = crate::host::now_ms()
            .saturating_sub(ledger.terms.keep_ms)
            .max(0);
        for (partition, committed) in (0..).zip(ledger.inbox.committed.clone()) {
            let place = TopicPartition {
                topic: inbox_id(self.id),
                partition,
            };
            let first_kept = self.leaders.offset_for_time(place, oldest_ms).await.ok()?;
            self.leaders
                .trim(place, first_kept.min(Offset(committed.cast_signed())))
                .await
                .ok()?;
        }
        Some(())
    }

    /// Gives receipts for the next records below `committed`. `None` when there are none, or the shard has not moved on.
    async fn record(&self, partition: i32, committed: i64) -> Option<()> {
        let view = self.views.borrow().clone();
        let (inbox, index) = (&view.ledger.inbox, usize::try_from(partition).ok()?);
        let (from, end) = (
            *inbox.committed.get(index)?,
            u64::try_from(committed).ok()?.min(*inbox.ends.get(index)?),
        );
        let stamper = Stamper::of_consumer(
            &self.links.ledgers().checks,
            &self.links.image(),
            &view.ledger.terms.consumer,
        );
        let stamper = stamper.filter(|stamper| from < end && stamper.holder.id == self.id)?;
        let topic = stamper
            .consumer()
            .group
            .as_ref()
            .map_or("", |group| &group.inbox);
        let place = TopicPartition {
            topic: inbox_id(self.id),
            partition,
        };
        let run = self
            .leaders
            .read(place, Offset(from.cast_signed()), BATCH_BYTES)
            .await
            .ok()?;
        let to = Some(run.next_offset().0.unsigned_abs().min(end)).filter(|to| *to > from)?;
        let events = run
            .filter(|record| record.offset.0.unsigned_abs() < to)
            .map(|record| {
                let place = format!("{topic}/{partition}/{}", record.offset);
                with_parts(&stream::published(record), |parts| {
                    stamper.stamp(parts, place).event
                })
            });
        let request = Request::Committed {
            partition: partition.unsigned_abs(),
            from,
            to,
            events: events.collect(),
        };
        self.tell(request).await;
        (self.views.borrow().ledger.inbox.committed.get(index) == Some(&to)).then_some(())
    }

    async fn next(&self, has_work: impl Fn(&View) -> bool) -> Option<Arc<View>> {
        let mut views = self.views.clone();
        views
            .wait_for(|view| has_work(view))
            .await
            .ok()
            .map(|view| view.clone())
    }

    /// The leader has applied the command, and has sent its new view, by the time it answers.
    async fn tell(&self, request: Request) {
        let call = Call {
            ledger: self.id,
            request,
            messages: Vec::new(),
        };
        if ask(&self.links, self.shard, call).await.is_err() {
            sleep(RETRY_PAUSE).await;
        }
    }
}
