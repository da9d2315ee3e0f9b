//! Whether a leader takes a batch, and where it goes.

use model::{Epoch, Offset, batch::Header};

use super::transactions::{OPEN_MAX, Verification, Writer};
use super::{Ack, Replica, Token, missed::KEPT_MS, producers::Known};

/// What becomes of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Admission {
    /// To be written with this base offset and epoch. Answered by an effect, after
    /// [`Replica::written`].
    Write {
        base_offset: Offset,
        epoch: Epoch,
    },
    /// Was written before. Answered by an effect, perhaps only when its first writing is committed.
    Duplicate(Placed),
    Refused(Refusal),
}

/// Where a batch lies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Placed {
    pub base_offset: Offset,
    pub last_offset: Offset,
    /// Newest timestamp of the batch, milliseconds since 1970.
    pub timestamp: i64,
}

/// Why an append is not acknowledged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("this replica does not lead")]
    NotLeader,
    /// Nothing was written.
    #[error("{in_sync} replicas in sync, {required} required")]
    NotEnough { in_sync: usize, required: usize },
    /// Written, may yet be committed.
    #[error("replicas did not follow in time")]
    Timeout,
    #[error("sequence {given} of producer {producer}, {expected} expected")]
    OutOfOrder {
        producer: i64,
        given: i32,
        expected: i32,
    },
    #[error("epoch {given} of producer {producer}, {current} is current")]
    StaleProducer {
        producer: i64,
        given: i16,
        current: i16,
    },
    /// A transactional batch whose transaction is not open in this log, or has ended since it was verified.
    #[error("the partition is not part of the transaction")]
    NotInTransaction,
    #[error("the producer has an open transaction, and the batch is not transactional")]
    TransactionOpen,
    /// The client retries.
    #[error("the transaction coordinator has not confirmed the transaction")]
    Unverified,
    #[error("coordinator epoch {given}, {current} is current")]
    CoordinatorFenced { given: i32, current: i32 },
    /// With `is_ending` the mirror is being promoted, and the client retries.
    #[error("the topic is a mirror")]
    Mirror { is_ending: bool },
    #[error("{0}")]
    Storage(String),
}

impl Replica {
    /// Takes, recognises or refuses a batch that has been checked. What is taken must be written in
    /// the order of the calls, then [`Self::written`] or [`Self::write_failed`] told.
    pub fn admit(
        &mut self,
        header: &Header,
        ack: Ack,
        now_ms: i64,
        deadline_ms: i64,
        token: Token,
    ) -> Admission {
        self.admit_from(header, Writer::Client, ack, (now_ms, deadline_ms), token)
    }

    /// As [`Self::admit`], for a batch of any writer.
    pub fn admit_from(
        &mut self,
        header: &Header,
        writer: Writer,
        ack: Ack,
        (now_ms, deadline_ms): (i64, i64),
        token: Token,
    ) -> Admission {
        let mirrored = self.mirror_refusal().filter(|_| self.is_leading());
        let unable = mirrored.or_else(|| self.inability(ack));
        if let Some(why) = unable.or_else(|| self.postponement(writer)) {
            let expected = self.expected(header);
            self.missed.note_refused(header, expected, &why, now_ms);
            return Admission::Refused(why);
        }
        let checked = match writer {
            Writer::Owner | Writer::OwnMarker(_) => Ok(Known::Next),
            _ => self.producers.check(header),
        };
        let known = match checked {
            Err(refusal) => {
                let missed = match refusal {
                    Refusal::OutOfOrder { expected, .. } => {
                        self.missed.reason(header, Some(expected), now_ms)
                    }
                    _ => None,
                };
                if missed.is_none()
                    && matches!(refusal, Refusal::OutOfOrder { .. })
                    && self.may_have_overtaken(header, now_ms)
                {
                    return self.refuse(header, Refusal::NotLeader, now_ms);
                }
                return Admission::Refused(missed.unwrap_or(refusal));
            }
            Ok(Known::First) => {
                if let Some(why) = self.missed.reason(header, None, now_ms) {
                    return Admission::Refused(why);
                }
                Known::First
            }
            Ok(known) => known,
        };
        if header.is_idempotent()
            && let Err(why) = self.check_transaction(header, writer, &known)
        {
            return Admission::Refused(why);
        }
        let epoch = self.membership.leader_epoch;
        let Some(leading) = &mut self.leading else {
            return Admission::Refused(Refusal::NotLeader);
        };
        match known {
            Known::Before(placed) => {
                let upto = Offset(placed.last_offset.0 + 1);
                leading.waiting.add(ack, upto, deadline_ms, token);
                Admission::Duplicate(placed)
            }
            Known::Next | Known::First => {
                let base_offset = leading.staged;
                let placed = Header {
                    base_offset,
                    ..*header
                };
                let known = self.producers.len();
                match writer {
                    Writer::Marker(marker) | Writer::OwnMarker(marker) => {
                        self.producers.observe_marker(&placed, marker)
                    }
                    _ => self.producers.observe(&placed),
                }
                if self.producers.len() < known {
                    self.evicted_producers += (known + 1 - self.producers.len()) as u64;
                }
                leading.staged = placed.next_offset();
                leading.waiting.add(ack, leading.staged, deadline_ms, token);
                Admission::Write { base_offset, epoch }
            }
        }
    }

    /// The reason why a batch that opens a transaction must come again later.
    fn postponement(&self, writer: Writer) -> Option<Refusal> {
        match writer {
            Writer::Opening(Verification::Unanswered) => Some(Refusal::Unverified),
            Writer::Opening(Verification::Confirmed { leader_epoch, .. })
                if leader_epoch != self.membership.leader_epoch =>
            {
                Some(Refusal::Unverified)
            }
            Writer::Opening(_) if self.producers.transactions().open().len() >= OPEN_MAX => {
                Some(Refusal::Storage(format!(
                    "the partition has {OPEN_MAX} open transactions; one must end first"
                )))
            }
            _ => None,
        }
    }

    /// Checks a batch with a valid epoch and sequence against its producer's transaction.
    fn check_transaction(
        &self,
        header: &Header,
        writer: Writer,
        known: &Known,
    ) -> Result<(), Refusal> {
        let (producer, epoch) = (header.producer_id, header.producer_epoch);
        let open = self.producers.transactions().open().get(&producer);
        let continues = open.is_some_and(|open| open.producer.epoch == epoch);
        let last_marker = || self.producers.last_marker(producer);
        match writer {
            Writer::Owner | Writer::OwnMarker(_) => Ok(()),
            // The open transaction already has the marker's epoch, so it began after the marker (KIP-1228).
            Writer::Marker(marker) if marker.raises_epoch && continues => {
                Err(Refusal::StaleProducer {
                    producer,
                    given: epoch,
                    current: epoch,
                })
            }
            Writer::Marker(marker) => match last_marker() {
                Some(last) if marker.coordinator_epoch < last.coordinator_epoch => {
                    Err(Refusal::CoordinatorFenced {
                        given: marker.coordinator_epoch,
                        current: last.coordinator_epoch,
                    })
                }
                _ => Ok(()),
            },
            _ if matches!(known, Known::Before(_)) => Ok(()),
            _ if !header.is_transactional() => {
                open.map_or(Ok(()), |_| Err(Refusal::TransactionOpen))
            }
            _ if continues => Ok(()),
            Writer::Client => Err(Refusal::NotInTransaction),
            Writer::Opening(Verification::Confirmed { log_end, .. })
                if last_marker().is_some_and(|last| last.offset >= log_end) =>
            {
                Err(Refusal::NotInTransaction)
            }
            // With version 2 every transaction has an epoch of its own, whose sequences begin at 0.
            Writer::Opening(Verification::Added)
                if header.base_sequence != 0 && matches!(known, Known::First) =>
            {
                Err(Refusal::OutOfOrder {
                    producer,
                    given: header.base_sequence,
                    expected: 0,
                })
            }
            Writer::Opening(_) => Ok(()),
        }
    }

    /// Refuses a batch for a reason of the broker's own, after which it comes again.
    pub fn refuse(&mut self, header: &Header, why: Refusal, now_ms: i64) -> Admission {
        // It may lead when the next one comes.
        let why = match self.leading {
            Some(_) => why,
            None => Refusal::NotLeader,
        };
        let expected = self.expected(header);
        self.missed.note_refused(header, expected, &why, now_ms);
        Admission::Refused(why)
    }

    /// Whether this batch may repeat one from before the offset at which the leader began to count its producers.
    ///
    /// That part of the log has only decided transactions. With version 2, their coordinator has fenced their epochs.
    pub fn may_repeat_uncounted(&self, header: &Header, writer: Writer) -> bool {
        let is_checked = match writer {
            Writer::Owner | Writer::OwnMarker(_) | Writer::Marker(_) => false,
            Writer::Opening(Verification::Added) => false,
            Writer::Client | Writer::Opening(_) => header.is_idempotent(),
        };
        is_checked && !self.is_mirror() && self.producers.may_precede_known(header)
    }

    /// A mirror may know a producer of its source under the id of this batch.
    fn expected(&self, header: &Header) -> Option<i32> {
        let expected = self.producers.expected(header);
        expected.filter(|_| !self.is_mirror())
    }

    /// Whether the batch before this one may have gone to the former leader, which refuses it: librdkafka does not
    /// always wait for that answer. For what "out of order" would cost see [`super::missed`].
    fn may_have_overtaken(&self, header: &Header, now_ms: i64) -> bool {
        self.leading.as_ref().is_some_and(|leading| {
            self.membership.leader_epoch > Epoch(0)
                && now_ms < leading.elected_ms.saturating_add(KEPT_MS)
                && self
                    .producers
                    .resumes_behind_gap(header, leading.epoch_start)
        })
    }

    /// Why this replica takes nothing that is to be acknowledged like that.
    pub(super) fn inability(&self, ack: Ack) -> Option<Refusal> {
        let (in_sync, required) = (self.membership.in_sync.len(), self.required());
        if self.leading.is_none() {
            return Some(Refusal::NotLeader);
        }
        if let Some(failing) = &self.failing {
            return Some(Refusal::Storage(failing.why.clone()));
        }
        (ack == Ack::InSync && in_sync < required)
            .then_some(Refusal::NotEnough { in_sync, required })
    }
}
