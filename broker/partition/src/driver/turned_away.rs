//! Producers are refused before the disk is full, or too much waits for its time.

use machine::replica::{Admission, Refusal};
use model::batch::{Batch, Header};
use tokio::sync::oneshot;

use super::hosted::Hosted;
use crate::{
    append::{AppendError, Appended},
    early,
};

impl Hosted {
    /// Why a client's batch has no room here now.
    pub(super) fn shortage(&self, batch: &Batch, origin: crate::Origin) -> Option<String> {
        let lacks_space = match origin {
            crate::Origin::DeadLetters => self.context.space.is_exhausted(),
            _ => self.context.space.is_short(),
        };
        if lacks_space {
            return Some(self.context.space.shortage());
        }
        let (records, bytes) = self.local.held();
        let bytes_max = self.shared.settings.load().topic().delivery_held_bytes;
        let full =
            batch.header.is_held() && bytes.saturating_add(batch.bytes.len() as u64) > bytes_max;
        full.then(|| {
            format!(
                "{records} records wait here for their time: try again when some are due, or raise millrace.delivery.held.bytes from {bytes_max}"
            )
        })
    }

    /// Whether the topic is being checked for its deletion. The producer retries. A producer without acknowledgements
    /// would not, so its batch is taken.
    pub(super) fn is_sealed_against(&self, origin: crate::Origin, acks: crate::Acks) -> bool {
        origin.is_client()
            && acks != crate::Acks::None
            && !self.shared.settings.load().seals.is_empty()
    }

    /// Refuses a batch for want of room, as [`Hosted::admit`] would for another reason: what its producer
    /// has sent behind it is refused likewise, and all of it comes again.
    pub(super) fn turn_away(
        &mut self,
        header: &Header,
        why: Refusal,
        now_ms: i64,
        answer: oneshot::Sender<Result<Appended, AppendError>>,
    ) {
        if let Admission::Refused(why) = self.local.turn_away(header, why, now_ms) {
            let _unheard = answer.send(Err(self.refused(why)));
        }
    }

    /// Takes note of batches that were refused before the log was open.
    pub(super) fn turned_away_early(&mut self, early: &[early::Refused], now_ms: i64) {
        for refused in early {
            let ago_ms = super::millis(refused.at.elapsed());
            self.local
                .turn_away(&refused.header, Refusal::NotLeader, now_ms - ago_ms);
        }
    }
}
