//! The producers and the waiting records at a slab's end. They are in its footer, or are rebuilt if that is damaged.

use std::ops::Range;
use std::sync::Arc;

use archive::{Error, Slab};
use machine::replica::producers::Producers;
use model::batch::txn::{Aborted, Marker};
use model::batch::{self, Batch};
use model::{Offset, TopicPartition};

use super::Remote;
use super::footer::{Extra, Waits};
use super::salvage::Cursor;
use crate::backup::Excerpt;

/// A rebuild goes back over so many slabs without a footer.
const SLABS_MAX: usize = 16;
const LOCAL_READ_BYTES: usize = 4 << 20;

/// The state at a slab's end, from which the next slab goes on.
#[derive(Debug, Default)]
pub struct Summary {
    pub producers: Producers,
    pub waits: Waits,
    /// The records below this offset could not be read, so `producers` may lack their writers.
    pub lost_below: Option<Offset>,
}

impl Summary {
    /// `batches` are the next ones of the log. Returns the aborts among them.
    pub fn observe(&mut self, batches: &[Batch]) -> Vec<Aborted> {
        for batch in batches {
            self.waits.observe(batch);
            match Marker::of(batch) {
                Some(marker) => self.producers.observe_marker(&batch.header, marker),
                None => self.producers.observe(&batch.header),
            }
        }
        let transactions = self.producers.transactions_mut();
        transactions.settle(Offset(i64::MAX));
        let aborts = transactions.take_aborts().into_iter();
        aborts.map(|abort| abort.aborted).collect()
    }

    /// Begins again behind unreadable records, which may have changed any producer. No replica deletes a waiting record,
    /// so `waits` stays complete with a local log.
    async fn after_loss(end: Offset, local: Option<&Excerpt>) -> Result<Self, Error> {
        let from = start_of(local)?.min(end);
        let mut summary = Self {
            lost_below: Some(from),
            ..Self::default()
        };
        summary.replay_local(local, from..end).await?;
        Ok(summary)
    }

    async fn replay_local(
        &mut self,
        local: Option<&Excerpt>,
        mut range: Range<Offset>,
    ) -> Result<(), Error> {
        while let Some(local) = local.filter(|_| !range.is_empty()) {
            let runs = local.read(range.clone(), LOCAL_READ_BYTES).await;
            // Without a batch, the rest of the range is a gap.
            range.start = range.end;
            for run in runs.map_err(of_local)? {
                let batches = batch::split(run).map_err(of_local)?;
                range.start = batches
                    .last()
                    .map_or(range.start, |batch| batch.header.next_offset());
                self.observe(&batches);
            }
        }
        Ok(())
    }
}

impl From<Extra> for Summary {
    fn from(extra: Extra) -> Self {
        Self {
            producers: extra.producers,
            waits: extra.waits,
            lost_below: None,
        }
    }
}

impl Remote {
    /// The summary at the end of `slabs`, which are the first ones of a manifest. `local` must have the same history.
    ///
    /// It goes on from the last sound footer, over the batches of the local log or of the later slabs. The status gets each
    /// damaged object, and the loss if neither has the batches and the leader does not remember their producers.
    ///
    /// # Errors
    /// A request or a local read has failed. Damage is no error.
    pub async fn summary(
        self: &Arc<Self>,
        partition: TopicPartition,
        slabs: &[Slab],
        local: Option<&Excerpt>,
    ) -> Result<Summary, Error> {
        let (mut sound, mut damaged) = (None, Vec::new());
        for slab in slabs.iter().rev().take(SLABS_MAX) {
            match self.extra(slab).await {
                Ok(extra) => {
                    sound = Some((Summary::from(extra), slab.to));
                    break;
                }
                Err(error) if error.is_damage() => {
                    self.note_damage(partition, slab, &error);
                    damaged.push(slab);
                }
                Err(error) => return Err(error),
            }
        }
        let (mut summary, mut end) = match (sound, damaged.last()) {
            (Some(sound), _) => sound,
            (None, Some(oldest)) if damaged.len() < slabs.len() => {
                let summary = Summary::after_loss(Offset(oldest.from), local).await?;
                (summary, oldest.from)
            }
            (None, _) => (Summary::default(), i64::MIN),
        };
        for slab in damaged.iter().rev() {
            // The records of a hole have expired.
            if std::mem::replace(&mut end, slab.to) < slab.from {
                summary = Summary::default();
            }
            match self.replay(slab, local, &mut summary).await {
                Err(error) if error.is_damage() => {
                    summary = Summary::after_loss(Offset(slab.to), local).await?;
                }
                replayed => replayed?,
            }
        }
        if let Some((below, local)) = summary.lost_below.zip(local)
            && let Some(present) = local.producers().await.map_err(of_local)?
        {
            summary.producers.inherit(present, below);
            summary.lost_below = None;
        }
        if let Some(below) = summary.lost_below {
            tracing::error!(%partition, %below, "the producers that last wrote before this offset are lost with a damaged slab; a new replica stores their retries twice");
            if let Some(slab) = damaged.iter().rfind(|slab| slab.to >= below.0) {
                let damaged = (partition, Offset(slab.to));
                self.damages.lock().note_lost_producers(damaged, below);
            }
        }
        Ok(summary)
    }

    /// Keeps a slab's damage for the status.
    pub(super) fn note_damage(&self, partition: TopicPartition, slab: &Slab, error: &Error) {
        self.note_unreadable(partition, Offset(slab.from)..Offset(slab.to), error);
    }

    async fn replay(
        self: &Arc<Self>,
        slab: &Slab,
        local: Option<&Excerpt>,
        summary: &mut Summary,
    ) -> Result<(), Error> {
        let range = Offset(slab.from)..Offset(slab.to);
        if start_of(local)? <= range.start {
            return summary.replay_local(local, range).await;
        }
        let mut cursor = Cursor::start_of(slab);
        while let Some(batches) = self.salvage(slab, &mut cursor).await? {
            summary.observe(&batches);
        }
        Ok(())
    }
}

fn start_of(local: Option<&Excerpt>) -> Result<Offset, Error> {
    let start = |local: &Excerpt| Ok(local.epochs().map_err(of_local)?.1);
    local.map_or(Ok(Offset(i64::MAX)), start)
}

fn of_local(why: impl std::fmt::Display) -> Error {
    Error::new(format!(
        "the local log cannot stand in for a slab's damaged footer: {why}"
    ))
}
