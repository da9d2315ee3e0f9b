//! A topic that begins as a mirror: its source, its leaders' copies, and a controller that promotes it or fails it over.
//!
//! The source never stands still, and its producers have the ids and sequences of the simulation's clients. The clients write
//! from the start. So a write before the promotion, or a producer that a replica has not forgotten, breaks the ledger.

use std::collections::BTreeMap;

use machine::metadata::command::{Assignment, Command, Reply};
use machine::metadata::link::{Definition, Kind, Move, NewMirror, Phase, Request};
use machine::replica::mirror::{Copies, Mirroring};
use model::batch::txn::{Aborted, Marker, Producer};
use model::batch::{self, Batch, Builder};
use model::{Epoch, Offset, TopicId, TopicPartition};
use replica::Local;

use crate::dice::Dice;
use crate::event::{Event, Job, NodeId};
use crate::quorum::place;
use crate::record;
use crate::world::World;

/// The number of the source's records in the ledger. No client has it.
const SOURCE: usize = 50;
const TRANSACTIONAL: Producer = Producer { id: 7, epoch: 0 };

#[derive(Debug, Default)]
pub(crate) struct Link {
    sources: BTreeMap<TopicPartition, Source>,
    /// The ends that the controller has seen settled in the present phase.
    settled: BTreeMap<TopicPartition, Offset>,
    /// The controller leaves the present phase from this time on.
    acts_at_us: u64,
}

#[derive(Debug, Default)]
struct Source {
    batches: Vec<Batch>,
    sequence: i32,
    is_in_transaction: bool,
}

impl Source {
    fn grow(&mut self, dice: &mut Dice) {
        let end = self
            .batches
            .last()
            .map_or(0, |last| last.header.next_offset().0);
        let gap = if dice.chance(200) { dice.roll(50) } else { 0 };
        let offset = Offset(end + gap.cast_signed());
        let bytes = if self.is_in_transaction && dice.chance(500) {
            self.is_in_transaction = false;
            let marker = Marker {
                producer: TRANSACTIONAL,
                is_commit: dice.chance(500),
                coordinator_epoch: i32::try_from(dice.roll(9)).unwrap(),
                raises_epoch: false,
            };
            batch::place(marker.batch(1_700_000_000_000), offset, Epoch(99))
        } else {
            let mut builder = if dice.chance(200) {
                self.is_in_transaction = true;
                Builder::new(offset)
                    .producer(TRANSACTIONAL.id, 0, 0)
                    .transactional()
            } else {
                self.sequence += 1;
                Builder::new(offset).producer(1000, 0, self.sequence - 1)
            };
            let value = record::value(SOURCE, self.batches.len() as u64);
            record::push(&mut builder, value, dice.index(700));
            builder.build().unwrap()
        };
        self.batches.push(Batch::parse(&bytes).unwrap());
    }
}

impl World {
    pub(crate) fn create_mirror(&mut self, id: TopicId, assignment: Assignment) -> Reply {
        let definition = Definition {
            kind: Kind::Kafka,
            spec: "{}".into(),
            credentials: None,
            forwards_writes: false,
        };
        self.command(Command::Link(Request::Put {
            name: "source".into(),
            definition,
            random: 0,
        }));
        let new = NewMirror {
            link: self.quorum.image().links.by_name["source"].id,
            name: "simulated".into(),
            id,
            source_topic: None,
            assignment,
            configs: self.topic_configs(),
        };
        self.link.acts_at_us = self.plan.dice.between(1_000, self.plan.rough_ms / 2) * 1000;
        self.later(500_000, Event::Mirror);
        self.command(Command::Link(Request::CreateMirror(Box::new(new))))
    }

    pub(crate) fn has_mirror(&self) -> bool {
        let links = &self.quorum.image().links;
        links
            .mirrors
            .keys()
            .any(|topic| links.mirror(*topic).is_some())
    }

    pub(crate) fn run_link(&mut self) {
        for partition in self.partitions() {
            let source = self.link.sources.entry(partition).or_default();
            if self.now_us < self.plan.rough_ms * 1000 {
                source.grow(&mut self.plan.dice);
            }
            for n in 0..self.nodes.len() {
                // Brokers hear of a phase at different times.
                if self.nodes[n].hosted.contains_key(&partition) && self.plan.dice.chance(500) {
                    self.job(n, Job::Mirror { partition });
                }
            }
        }
        self.control_mirror();
        let after = self.plan.dice.between(5_000, 60_000);
        self.later(after, Event::Mirror);
    }

    pub(crate) fn obey_mirror(&mut self, n: NodeId, at: TopicPartition) {
        let links = &self.image_of(n).links;
        let mirroring = links.mirrors.get(&at.topic).and_then(|mirror| {
            Mirroring::of(
                &mirror.phase,
                mirror.phase_epoch,
                at.partition,
                links.own_producers_from,
            )
        });
        if let Some(hosted) = self.nodes[n].hosted.get_mut(&at) {
            hosted.local.set_mirroring(mirroring);
        }
    }

    pub(crate) fn copy_source(&mut self, n: NodeId, partition: TopicPartition, now_ms: i64) {
        self.obey_mirror(n, partition);
        let Some(hosted) = self.nodes[n].hosted.get_mut(&partition) else {
            return;
        };
        let from = hosted.local.log().end_offset();
        let batches = self.link.sources[&partition].batches.iter();
        let batches = batches.filter(|batch| batch.header.base_offset >= from);
        let copies = Copies {
            leader_epoch: hosted.local.machine().membership().leader_epoch,
            from,
            batches: batches.take(1 + self.plan.dice.index(8)).cloned().collect(),
        };
        hosted.next_token += 1;
        let _refused = hosted
            .local
            .admit_copies(copies, now_ms + 1000, hosted.next_token - 1);
        hosted.local.admit_aborts(now_ms);
    }

    /// The command that follows from an observation comes one step later.
    fn control_mirror(&mut self) {
        let partitions = self.partitions();
        let Some(mirror) = self
            .quorum
            .image()
            .links
            .mirror(partitions[0].topic)
            .cloned()
        else {
            return;
        };
        let has_failed_over = mirror.phase == Phase::FailingOver;
        let to = match mirror.phase {
            _ if self.link.settled.len() == partitions.len() => {
                self.count(if has_failed_over {
                    "fail-over"
                } else {
                    "promotion"
                });
                Phase::Promoted {
                    ends: self.link.settled.values().copied().collect(),
                    at_ms: 0,
                    has_failed_over,
                }
            }
            Phase::Following if self.now_us < self.link.acts_at_us => return,
            Phase::Following if self.is_rough() && self.plan.dice.chance(700) => {
                Phase::Promoting { until_ms: i64::MAX }
            }
            Phase::Following => Phase::FailingOver,
            Phase::Promoting { .. } if self.now_us >= self.link.acts_at_us => Phase::Following,
            _ => {
                for partition in partitions {
                    let end = self.seal(partition, mirror.phase_epoch);
                    self.link.settled.extend(end.map(|end| (partition, end)));
                }
                return;
            }
        };
        self.link.settled.clear();
        self.link.acts_at_us = self.now_us + 400_000;
        let moved = self.command(Command::Link(Request::Move(vec![Move {
            topic: partitions[0].topic,
            phase_epoch: mirror.phase_epoch,
            to,
        }])));
        assert_eq!(moved, Reply::Done);
    }

    /// The log's end, if it is settled.
    fn seal(&mut self, partition: TopicPartition, phase_epoch: u32) -> Option<Offset> {
        let leader = place(self.state_of(partition).leader?);
        let local = &mut self.nodes[leader].hosted.get_mut(&partition)?.local;
        local.seal();
        let (machine, end) = (local.machine(), local.log().end_offset());
        let is_settled = machine.mirroring()?.phase_epoch == phase_epoch
            && machine.is_end_final()
            && machine.last_stable_offset() == end;
        is_settled.then_some(end)
    }

    /// Every replica has the source's batches below the offset of promotion, and none of them behind it.
    pub(crate) fn compare_with_source(&mut self) {
        let image = self.quorum.image().clone();
        let (mut faults, mut has_writes) = (Vec::new(), false);
        for (at, source) in &self.link.sources {
            let Phase::Promoted { ends, .. } = &image.links.mirrors[&at.topic].phase else {
                unreachable!("the run has healed")
            };
            let end = ends[usize::try_from(at.partition).unwrap()];
            for hosted in self.nodes.iter().filter_map(|node| node.hosted.get(at)) {
                has_writes |= hosted.local.log().end_offset() > end;
                let fault = compare(&hosted.local, &source.batches, end).err();
                faults.extend(fault.map(|how| format!("[I16] the mirror {at} {how}")));
            }
        }
        faults
            .into_iter()
            .for_each(|fault| self.ledger.broken(fault));
        if has_writes {
            self.count("write after promotion");
        }
    }
}

fn compare(local: &Local, source: &[Batch], end: Offset) -> Result<(), String> {
    let start = local.log().start_offset();
    let mut log = Vec::new();
    let read = local
        .reader()
        .batches(start, |batch| log.push(batch.clone()));
    read.map_err(|error| format!("is unreadable: {error}"))?;
    let is_of_source = |batch: &Batch| {
        record::records(batch)
            .iter()
            .any(|(_, value)| *value >> 40 == SOURCE as u64)
    };
    let (copied, own) = log.split_at(log.partition_point(|batch| batch.header.base_offset < end));
    if own.iter().any(is_of_source) {
        return Err(format!("has a batch of the source behind {end}"));
    }
    // A fail-over puts one marker in the place of the source's next batch.
    let is_abort =
        |batch: &Batch| Marker::of(batch).is_some_and(|marker| marker.coordinator_epoch < 0);
    let kept = copied.split_last().filter(|(last, _)| is_abort(last));
    let kept = kept.map_or(copied, |(_, before)| before);
    let identity = |batch: &Batch| (batch.header.base_offset, batch.header.crc);
    let expected = source
        .iter()
        .filter(|batch| batch.header.base_offset >= start);
    if !kept
        .iter()
        .map(identity)
        .eq(expected.take(kept.len()).map(identity))
    {
        return Err(format!("differs from its source below {end}"));
    }
    if local.last_stable_offset() < local.log().end_offset() {
        return Err(format!(
            "has an open transaction from {}",
            local.last_stable_offset()
        ));
    }
    let indexed = local
        .aborted()
        .overlapping(start..end.max(start))
        .map_err(|error| error.to_string())?;
    match aborts(copied).all(|marker| {
        indexed
            .iter()
            .any(|of: &Aborted| of.marker_offset == marker)
    }) {
        true => Ok(()),
        false => Err("has not indexed an aborted transaction".to_owned()),
    }
}

/// The offsets of the markers that abort a batch of this log.
fn aborts(log: &[Batch]) -> impl Iterator<Item = Offset> {
    let mut is_open = false;
    log.iter().filter_map(move |batch| {
        let Some(marker) = Marker::of(batch) else {
            is_open |= batch.header.is_transactional();
            return None;
        };
        (std::mem::take(&mut is_open) && !marker.is_commit).then_some(batch.header.base_offset)
    })
}
