//! Reads one partition on both sides, from the later start to the mirror's high watermark, and compares them.

use std::time::Duration;

use api::admin::LinkFinding;
use broker_link::Reason;
use broker_link::finding::{blocker, warning};
use broker_partition::{Handle, Limit, Read, ReadError, Role};
use broker_runtime::clock::wall_ms;
use kafka_wire::messages::fetch;
use kafka_wire::{ApiKey, Records};
use machine::metadata::link::Phase;
use model::batch::{self, Batch};
use model::{Offset, TopicPartition};
use tokio::time::{Instant, sleep, timeout};

use super::comparison::{Comparison, Difference, TombstoneAge, is_copy};
use super::cursor::is_placeholder;
use super::entries::Entries;
use super::halt::{Trouble, offsets};
use super::peer::{EARLIEST, LATEST, Peer, Place};
use super::session::PARTITION_BYTES;
use super::{Parts, Verified};

/// The longest wait for one read, of the object store or of a source that answers with nothing.
const READ_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    Whole,
    /// Only the mirror's last batch. Records that were written here would lie behind all copied ones.
    End,
}

struct Sides<'a> {
    parts: &'a Parts,
    replica: Handle,
    peer: Peer,
    place: Place,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Mirror,
    Source,
}

enum Chunk {
    Batches(Vec<Batch>),
    /// Retention has moved the side's start here.
    StartsAt(Offset),
}

pub(super) async fn verify(parts: &Parts, partition: TopicPartition, extent: Extent) -> Verified {
    let name = parts
        .metadata
        .image()
        .topics
        .get(&partition.topic)
        .map(|of| of.name.clone());
    let name = name.unwrap_or_else(|| partition.topic.to_string().into());
    let subject = format!("{name}-{}", partition.partition);
    let compared = async {
        let mut sides = Sides::open(parts, partition, &name).await?;
        match extent {
            Extent::Whole => sides.compare(&name, &subject).await,
            Extent::End => Ok(Verified {
                batches: 0,
                findings: sides.compare_end(&subject).await?.into_iter().collect(),
            }),
        }
    };
    compared.await.unwrap_or_else(|trouble| {
        let finding = match &trouble {
            Trouble::Halt(halt) => {
                let stop = halt.stop(&subject);
                blocker(stop.cause.into(), &subject, &stop.message)
            }
            _ => {
                let why = trouble.describe(&subject);
                blocker(
                    Reason::Unverified,
                    &subject,
                    format!("The partition could not be compared: {why}."),
                )
            }
        };
        Verified {
            batches: 0,
            findings: vec![finding],
        }
    })
}

impl<'a> Sides<'a> {
    async fn open(
        parts: &'a Parts,
        partition: TopicPartition,
        name: &str,
    ) -> Result<Self, Trouble> {
        let image = parts.metadata.image();
        let mirror = image.links.mirrors.get(&partition.topic);
        let mirror = mirror.ok_or_else(|| Trouble::passing("the topic is no mirror"))?;
        let replica = parts
            .roster
            .get(partition)
            .filter(|of| of.status().role == Role::Leader);
        let replica = replica.ok_or_else(|| Trouble::passing("its leader has changed"))?;
        let source = parts
            .sources
            .of(&mirror.link)
            .await
            .map_err(Trouble::passing)?;
        let layout = source
            .metadata(Some(&[name.to_owned()]))
            .await
            .map_err(Trouble::passing)?;
        let place = super::peer::Layout::from(layout).place(&image, partition, name)?;
        let peer = Peer::connect(&source, place.leader)
            .await
            .map_err(Trouble::passing)?;
        Ok(Self {
            parts,
            replica,
            peer,
            place,
        })
    }

    /// `None` if the mirror is empty, or ends with a batch of the source.
    async fn compare_end(&mut self, subject: &str) -> Result<Option<LinkFinding>, Trouble> {
        let (start, committed, end) = {
            let status = self.replica.status();
            (status.log_start, status.high_watermark, status.log_end)
        };
        if committed < end {
            return Err(Trouble::passing(
                "the in-sync replicas lack its last records",
            ));
        }
        let found = |reason, fact: String| {
            Ok(Some(blocker(
                reason,
                subject,
                format!("The mirror cannot follow again: {fact}."),
            )))
        };
        let source_end = self.offset(LATEST).await?;
        if source_end < end {
            let own = offsets(&(source_end..end));
            return found(
                Reason::Extra,
                format!("it has {own}, and the source ends before them"),
            );
        }
        if start >= end {
            return Ok(None);
        }
        let last = Offset(end.0 - 1);
        let ours = self.batch_at(Side::Mirror, last).await?;
        let ours = ours.ok_or_else(|| Trouble::passing("its start has moved"))?;
        if is_placeholder(&ours.header) {
            return Ok(None);
        }
        let Some(theirs) = self.batch_at(Side::Source, last).await? else {
            return found(
                Reason::Unverified,
                format!(
                    "the source has deleted offset {last}, so the mirror's last record may be its own"
                ),
            );
        };
        let judging = self
            .parts
            .roster
            .readers()
            .run(move || is_copy(&ours, &theirs));
        match judging
            .await
            .ok_or_else(|| Trouble::passing("the broker stops"))?
        {
            true => Ok(None),
            false => found(
                Reason::Changed,
                format!("its last batch, which ends at offset {last}, differs from the source's"),
            ),
        }
    }

    /// `None` if retention or compaction has removed the batch.
    async fn batch_at(&mut self, side: Side, offset: Offset) -> Result<Option<Batch>, Trouble> {
        let mut from = offset;
        Ok(match self.read(side, &mut from).await? {
            Chunk::Batches(batches) => batches
                .into_iter()
                .next()
                .filter(|batch| batch.header.base_offset <= offset),
            Chunk::StartsAt(_) => None,
        })
    }

    async fn compare(&mut self, topic: &str, subject: &str) -> Result<Verified, Trouble> {
        let retention_ms = broker_config::effective::topic_settings(
            &self.parts.config,
            &self.parts.metadata.image(),
            topic,
        )
        .delete_retention_ms;
        let (start, end) = (self.replica.status().log_start, self.copied_end());
        let (source_start, source_end) = (self.offset(EARLIEST).await?, self.offset(LATEST).await?);
        let mut comparison = Comparison::new(self.replica.is_compacted());
        comparison.skip_to(start.max(source_start));
        let (mut ours, mut theirs) = (start.max(source_start), start.max(source_start));
        let source_end = source_end.min(end);
        loop {
            self.fill(&mut comparison, Side::Mirror, &mut ours, end)
                .await?;
            self.fill(&mut comparison, Side::Source, &mut theirs, source_end)
                .await?;
            comparison.tombstone_age = TombstoneAge {
                now_ms: wall_ms(),
                retention_ms,
            };
            let have_ended = (ours >= end, theirs >= source_end);
            comparison = self
                .on_pool(comparison, move |of| of.advance(have_ended))
                .await?;
            if have_ended == (true, true) {
                break;
            }
        }
        let later = [
            (Side::Source, self.offset(LATEST).await?),
            (Side::Mirror, self.copied_end()),
        ];
        for (side, later_end) in later {
            comparison = self.explain(comparison, side, end, later_end).await?;
        }
        let batches = comparison.shared;
        let differences = comparison.finish().into_iter();
        let is_compacted = self.replica.is_compacted();
        let found = differences
            .map(|(kind, (count, first))| finding(subject, kind, count, first, is_compacted));
        let mut findings: Vec<_> = found.collect();
        if start > source_start {
            let message = format!(
                "The mirror starts at offset {start}, and the source at {source_start}. The records between them were not compared."
            );
            findings.push(warning(Reason::LaterStart, subject, message));
        }
        Ok(Verified { batches, findings })
    }

    /// A promoted topic has its own records behind this offset.
    fn copied_end(&self) -> Offset {
        let (image, at) = (self.parts.metadata.image(), self.replica.partition());
        let committed = self.replica.status().high_watermark;
        match image
            .links
            .mirrors
            .get(&at.topic)
            .map(|mirror| &mirror.phase)
        {
            Some(Phase::Promoted { ends, .. }) => {
                let end = usize::try_from(at.partition).ok().and_then(|n| ends.get(n));
                end.map_or(Offset(0), |end| committed.min(*end))
            }
            _ => committed,
        }
    }

    /// Gives the comparison the side's next batches below `end`, if it has none left.
    async fn fill(
        &mut self,
        comparison: &mut Comparison,
        side: Side,
        from: &mut Offset,
        end: Offset,
    ) -> Result<(), Trouble> {
        let queue = match side {
            Side::Mirror => &mut comparison.ours,
            Side::Source => &mut comparison.theirs,
        };
        if !queue.is_empty() || *from >= end {
            return Ok(());
        }
        match self.read(side, from).await? {
            Chunk::Batches(batches) => {
                queue.extend(batches.into_iter().filter(|of| of.header.base_offset < end))
            }
            Chunk::StartsAt(start) => comparison.skip_to(start),
        }
        Ok(())
    }

    /// Compaction may have removed a record because of one that lies behind the compared range.
    async fn explain(
        &mut self,
        mut comparison: Comparison,
        side: Side,
        mut from: Offset,
        end: Offset,
    ) -> Result<Comparison, Trouble> {
        while from < end && comparison.needs_later_batches() {
            match self.read(side, &mut from).await? {
                Chunk::Batches(batches) => {
                    let explain = move |of: &mut Comparison| {
                        batches.iter().for_each(|batch| of.explain_by(batch))
                    };
                    comparison = self.on_pool(comparison, explain).await?;
                }
                Chunk::StartsAt(start) => comparison.skip_to(start),
            }
        }
        Ok(comparison)
    }

    async fn on_pool(
        &mut self,
        mut comparison: Comparison,
        work: impl FnOnce(&mut Comparison) + Send + 'static,
    ) -> Result<Comparison, Trouble> {
        let done = self.parts.roster.readers().run(move || {
            work(&mut comparison);
            comparison
        });
        done.await
            .ok_or_else(|| Trouble::passing("the broker stops"))
    }

    /// Always moves `from` forward.
    async fn read(&mut self, side: Side, from: &mut Offset) -> Result<Chunk, Trouble> {
        let (asked, deadline) = (*from, Instant::now() + READ_TIMEOUT);
        while Instant::now() < deadline {
            let mut chunk = match side {
                Side::Mirror => self.read_mirror(asked).await?,
                Side::Source => self.read_source(asked).await?,
            };
            *from = match &mut chunk {
                Chunk::StartsAt(start) if *start <= asked => return Err(Trouble::OutOfRange),
                Chunk::StartsAt(start) => *start,
                Chunk::Batches(batches) => {
                    batches.retain(|of| of.header.last_offset() >= asked);
                    batches
                        .last()
                        .map_or(asked, |last| last.header.next_offset())
                }
            };
            if *from > asked {
                return Ok(chunk);
            }
            sleep(RETRY_INTERVAL).await;
        }
        Err(Trouble::Passing(format!(
            "a read at offset {asked} gives no batch"
        )))
    }

    async fn read_mirror(&mut self, offset: Offset) -> Result<Chunk, Trouble> {
        let read = Read {
            offset,
            max_bytes: PARTITION_BYTES.unsigned_abs() as usize,
            limit: Limit::Stored,
            leader_epoch: None,
            last_fetched_epoch: None,
        };
        let reading = self
            .replica
            .read_anywhere(read, self.parts.roster.readers());
        let runs = match timeout(READ_TIMEOUT, reading)
            .await
            .unwrap_or(Err(ReadError::Loading))
        {
            Ok(data) => data.batches,
            Err(ReadError::OffsetOutOfRange { start, .. }) => return Ok(Chunk::StartsAt(start)),
            Err(error) => return Err(Trouble::passing(error)),
        };
        let mut batches = Vec::new();
        for run in runs {
            batches.extend(batch::split(run).map_err(Trouble::passing)?);
        }
        Ok(Chunk::Batches(batches))
    }

    async fn read_source(&mut self, offset: Offset) -> Result<Chunk, Trouble> {
        let line = fetch::FetchPartition {
            partition: self.place.key.partition,
            current_leader_epoch: self.place.leader_epoch,
            fetch_offset: offset.0,
            partition_max_bytes: PARTITION_BYTES,
            ..Default::default()
        };
        let request = fetch::Request {
            max_wait_ms: 500,
            min_bytes: 1,
            max_bytes: PARTITION_BYTES,
            topics: vec![fetch::FetchTopic {
                topic: self.place.key.topic.clone(),
                partitions: vec![line],
                ..Default::default()
            }],
            ..Default::default()
        };
        let response = self
            .peer
            .fetch(request, false)
            .await
            .map_err(Trouble::passing)?;
        Trouble::check(ApiKey::Fetch, response.error_code)?;
        let line = response
            .responses
            .into_iter()
            .flat_map(|of| of.partitions)
            .next();
        let line = line.unwrap_or_default();
        match Trouble::check(ApiKey::Fetch, line.error_code) {
            Err(Trouble::OutOfRange) => return self.offset(EARLIEST).await.map(Chunk::StartsAt),
            checked => checked?,
        }
        let records = line.records.map(Records::into_bytes).unwrap_or_default();
        let entries = Entries::read(records, self.peer.product, self.parts.roster.readers()).await;
        let entries = entries.unwrap_or_default();
        match entries.fault.filter(|_| entries.batches.is_empty()) {
            Some(fault) => Err(Trouble::Damaged(fault)),
            None => Ok(Chunk::Batches(entries.batches)),
        }
    }

    async fn offset(&mut self, which: i64) -> Result<Offset, Trouble> {
        let answers = self.peer.offsets(&[&self.place], which).await;
        answers.map_err(Trouble::passing)?.of(&self.place.key)
    }
}

fn finding(
    subject: &str,
    kind: Difference,
    count: u64,
    first: Offset,
    is_compacted: bool,
) -> LinkFinding {
    let (reason, fact) = match kind {
        Difference::Missing => (Reason::Missing, "Records that only the source has"),
        Difference::Extra if is_compacted => (
            Reason::Extra,
            "Records that only the mirror has, as when the source removed their tombstones before they were copied",
        ),
        Difference::Extra => (Reason::Extra, "Records that only the mirror has"),
        Difference::Changed => (Reason::Changed, "Batches or records that differ"),
        Difference::Unjudged => {
            let message = format!(
                "Too many records are compacted on one side only, so {count} from offset {first} on were not judged. Verify again when both sides have compacted."
            );
            return blocker(Reason::Unverified, subject, message);
        }
    };
    let message =
        format!("{fact}: {count}, the first at offset {first}. Resync the topic to copy it again.");
    blocker(reason, subject, message)
}
