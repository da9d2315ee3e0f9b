//! Checks partitions against the source before a fetcher takes them. Every change of a leader, on either side, and every new
//! connection leads here.

use std::collections::BTreeSet;
use std::sync::Arc;

use broker_partition::{Handle, Limit, Read};
use futures::{StreamExt, stream};
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::Image;
use machine::metadata::link::{EpochNote, Request, SourceEpoch};
use model::batch::Batch;
use model::{Offset, TopicPartition};

use super::Parts;
use super::assignment::Assignment;
use super::cursor::{Cursor, SourceEnds, Survey, epoch_at};
use super::halt::Trouble;
use super::peer::{Answers, EARLIEST, LATEST, Peer, Place};
use crate::client::Error;

/// Local logs that are read at a time.
const READS_MAX: usize = 8;
/// The notes of one metadata command.
const NOTES_MAX: usize = 1000;

/// A partition that may be fetched.
pub(super) struct Joined {
    pub(super) replica: Handle,
    pub(super) place: Place,
    pub(super) cursor: Cursor,
}

/// A partition with all that this broker knows of it.
struct Candidate {
    replica: Handle,
    place: Place,
    survey: Survey,
    last_epoch: Option<i32>,
}

struct Told {
    starts: Answers<Offset>,
    ends: Answers<Offset>,
    epoch_ends: Answers<Option<Offset>>,
}

/// An outcome for each of `arrivals`, in their order.
pub(super) async fn join(
    parts: &Parts,
    peer: &mut Peer,
    node: i32,
    arrivals: &[Arc<Assignment>],
) -> Result<Vec<Result<Joined, Trouble>>, Error> {
    let topics: BTreeSet<&str> = arrivals.iter().map(|of| &*of.topic).collect();
    let layout = peer
        .layout(topics.into_iter().map(Into::into).collect())
        .await?;
    let image = parts.metadata.image();
    let mut looks = Vec::with_capacity(arrivals.len());
    for assignment in arrivals {
        let place = layout.place(&image, assignment.partition, &assignment.topic);
        looks.push(candidate(parts, assignment, place, node));
    }
    let candidates: Vec<_> = stream::iter(looks).buffered(READS_MAX).collect().await;
    let told = ask(peer, candidates.iter().flatten().collect()).await?;
    let mut notes = Vec::new();
    let mut outcomes = Vec::with_capacity(arrivals.len());
    for (assignment, candidate) in arrivals.iter().zip(candidates) {
        outcomes.push(candidate.and_then(|mut candidate| {
            let cursor = candidate.judge(&told)?;
            notes.extend(
                candidate
                    .first_note()
                    .map(|source| note(parts, assignment, source)),
            );
            let Candidate { replica, place, .. } = candidate;
            Ok(Joined {
                replica,
                place,
                cursor,
            })
        }));
    }
    if let Err(trouble) = submit(parts, notes).await {
        let is_new = |joined: &Joined| joined.replica.status().log_end == Offset(0);
        let unnoted = outcomes
            .iter_mut()
            .filter(|of| of.as_ref().is_ok_and(is_new));
        unnoted.for_each(|outcome| *outcome = Err(trouble.clone()));
    }
    Ok(outcomes)
}

async fn candidate(
    parts: &Parts,
    assignment: &Assignment,
    place: Result<Place, Trouble>,
    node: i32,
) -> Result<Candidate, Trouble> {
    let place = place?;
    if place.leader != node {
        return Err(Trouble::passing(
            "the source's brokers disagree on the partition's leader",
        ));
    }
    let not_leading = || Trouble::passing("the replica on this broker does not lead the partition");
    let replica = parts
        .roster
        .get(assignment.partition)
        .ok_or_else(not_leading)?;
    let state = replica.mirror_state(false).await;
    let state = state.filter(|state| state.leader_epoch == assignment.leader_epoch);
    let state = state.ok_or_else(not_leading)?;
    if state.high_watermark < state.log_end {
        return Err(Trouble::passing(
            "the in-sync replicas lack the records that are copied already",
        ));
    }
    let last_offset = Offset(state.log_end.0 - 1);
    let image = parts.metadata.image();
    let known = known_epochs(&image, assignment.partition);
    let (first_start, last_epoch) = (
        known.first().map(|of| of.start),
        epoch_at(known, last_offset),
    );
    let last = local_batch(parts, &replica, last_offset).await?;
    let survey = Survey {
        log_end: state.log_end,
        last: last.map(|batch| batch.header),
        first_start,
        was_out_of_range: assignment.was_out_of_range(),
        ..Survey::default()
    };
    Ok(Candidate {
        replica,
        place,
        survey,
        last_epoch,
    })
}

async fn ask(peer: &mut Peer, mut candidates: Vec<&Candidate>) -> Result<Told, Error> {
    candidates.sort_by(|a, b| a.place.key.cmp(&b.place.key));
    let places: Vec<&Place> = candidates.iter().map(|of| &of.place).collect();
    let epochs = candidates
        .iter()
        .filter_map(|of| Some((&of.place, of.last_epoch?)));
    let epochs: Vec<(&Place, i32)> = epochs.collect();
    Ok(Told {
        starts: peer.offsets(&places, EARLIEST).await?,
        ends: peer.offsets(&places, LATEST).await?,
        epoch_ends: peer.epoch_ends(&epochs).await?,
    })
}

impl Candidate {
    fn judge(&mut self, told: &Told) -> Result<Cursor, Trouble> {
        let key = &self.place.key;
        self.survey.source = SourceEnds {
            start: told.starts.of(key)?,
            stable: Offset::UNKNOWN,
            end: told.ends.of(key)?,
        };
        if self.last_epoch.is_some() {
            self.survey.epoch_end = told.epoch_ends.of(key)?;
        }
        Ok(Cursor::new(&self.survey)?)
    }

    /// An empty log does not show where it is to begin. The note does, if the source later deletes records that were never copied.
    fn first_note(&self) -> Option<SourceEpoch> {
        let (survey, epoch) = (&self.survey, self.place.leader_epoch);
        let is_first = survey.log_end == Offset(0) && survey.first_start.is_none();
        let start = survey.source.start;
        (is_first && start == survey.source.end && epoch >= 0)
            .then_some(SourceEpoch { epoch, start })
    }
}

/// The committed batch with this offset, unless the local log starts later.
pub(super) async fn local_batch(
    parts: &Parts,
    replica: &Handle,
    offset: Offset,
) -> Result<Option<Batch>, Trouble> {
    if offset < replica.status().local_start {
        return Ok(None);
    }
    let read = Read {
        offset,
        max_bytes: 1,
        limit: Limit::Stored,
        leader_epoch: None,
        last_fetched_epoch: None,
    };
    let data = replica.read_present(read, parts.roster.readers()).await;
    let data = data.map_err(Trouble::passing)?;
    let first = data.batches.first().map(Batch::parse);
    first.transpose().map_err(Trouble::passing)
}

pub(super) fn known_epochs(image: &Image, at: TopicPartition) -> &[SourceEpoch] {
    let mirror = image.links.mirrors.get(&at.topic);
    let known = mirror.and_then(|mirror| mirror.source_epochs.get(&at.partition));
    known.map_or(&[], Vec::as_slice)
}

pub(super) fn note(parts: &Parts, assignment: &Assignment, source: SourceEpoch) -> EpochNote {
    EpochNote {
        partition: assignment.partition,
        by: parts.this,
        leader_epoch: assignment.leader_epoch,
        source,
    }
}

pub(super) async fn submit(parts: &Parts, notes: Vec<EpochNote>) -> Result<(), Trouble> {
    let failed =
        |why: String| Trouble::Passing(format!("the source's leader epoch cannot be noted: {why}"));
    for notes in notes.chunks(NOTES_MAX) {
        let command = Command::Link(Request::NoteEpochs(notes.to_vec()));
        match parts.metadata.submit(command).await {
            Ok(Reply::Refused(refusal)) => return Err(failed(refusal.to_string())),
            Ok(_) => {}
            Err(unavailable) => return Err(failed(unavailable.to_string())),
        }
    }
    Ok(())
}
