//! Turns the failure reports of one step of a relay into failures for the group's ledgers.

use std::sync::Arc;

use broker_coordinator_machine::letter::{Cause, Facts, Origin, is_replayed};
use broker_queue::ledger::Handle;
use machine::ledger::{Failure, Place};
use machine::metadata::failure::{Policy, Role};
use machine::metadata::image::{Image, Topic};
use model::batch::Record;

use super::{place, short_id};
use crate::{DeadLetters, Error};

pub(crate) struct Failures {
    ledgers: Vec<(Handle, Vec<Failure>)>,
    retry_inbox: Option<Arc<Topic>>,
    is_ordered: bool,
}

impl Failures {
    pub(crate) fn new(ledgers: Vec<Handle>, image: &Image, policy: &Policy) -> Self {
        Self {
            ledgers: ledgers
                .into_iter()
                .map(|ledger| (ledger, Vec::new()))
                .collect(),
            retry_inbox: policy.topic(image, Role::Inbox).cloned(),
            is_ordered: policy.feeds_inbox(),
        }
    }

    pub(crate) fn has_ledgers(&self) -> bool {
        !self.ledgers.is_empty()
    }

    /// `source` is the delivery that the report names, `copied` are the facts that it has copied, and `moved` is its retry or its dead letter.
    /// `delivered` is the record at `source`, if the report lacks that record's headers.
    pub(crate) async fn add(
        &mut self,
        letters: &DeadLetters,
        source: Option<&Origin>,
        copied: &Facts,
        moved: &Record,
        delivered: Option<Record>,
    ) -> Result<(), Error> {
        let facts = Facts::of(moved);
        let is_unreadable = facts.cause == Some(Cause::Unreadable);
        let of_delivered = delivered.as_ref().map(Facts::of);
        let copied = of_delivered.as_ref().unwrap_or(copied);
        // An ordered group delivers the record again.
        let is_unknown = source.is_some() && delivered.is_none();
        if is_unreadable && self.is_ordered && (is_unknown || copied.ordered_in.is_some()) {
            return Ok(());
        }
        let origin = of_delivered.as_ref().unwrap_or(&facts).origin.as_ref();
        let moved = delivered.as_ref().unwrap_or(moved);
        let attempt = match is_unreadable {
            true => copied
                .attempts
                .map_or(Failure::ANY_ATTEMPT, i16::unsigned_abs),
            false => facts
                .attempts
                .map_or(0, |failed| failed.max(1) - 1)
                .unsigned_abs(),
        };
        // The first rejection has freed the key. A later copy of the event may hold it now.
        let holds_key = !origin.is_some_and(|origin| is_replayed(moved, origin));
        let may_be_retried = is_unreadable && self.is_ordered;
        let cause = facts.cause.filter(|_| holds_key && !may_be_retried);
        for (ledger, failures) in &mut self.ledgers {
            if origin.is_some_and(|origin| origin.topic != ledger.inbox()) {
                continue;
            }
            let place = source.and_then(|source| {
                let topic = match &self.retry_inbox {
                    Some(retries) if *retries.name == *source.topic => short_id(retries.id),
                    // Kafka Connect names the first delivery in the reports of retries too.
                    _ if facts.attempts == Some(1) => Place::INBOX,
                    _ => return None,
                };
                Some(place(topic, source.partition, source.offset))
            });
            let mut event = letters.event_of(ledger, moved.clone(), origin).await?;
            // The commit of a retry takes the event from the delivered record, which outlives the origin.
            if event.is_none()
                && let Some(source) = source.filter(|_| place.is_some())
                && let Some(delivered) = letters
                    .record_at(&source.topic, source.partition, source.offset)
                    .await?
            {
                event = letters.event_of(ledger, delivered, origin).await?;
            }
            failures.extend(event.map(|event| Failure {
                event,
                place,
                attempt,
                rejection: cause.map(|cause| cause.name().to_owned()),
            }));
        }
        Ok(())
    }

    pub(crate) async fn tell(self) -> Result<(), Error> {
        for (ledger, failures) in self.ledgers {
            ledger.fail(failures).await?;
        }
        Ok(())
    }
}
