//! Sends stored events through a consumer's ledger again, unchanged. The ledger suppresses what has had its effect, so a
//! replay that is cut short can be repeated.

use std::collections::HashSet;
use std::sync::Arc;

use api::admin::{LedgerReplay, LedgerReplayed};
use futures::future::try_join_all;
use machine::ledger::{Decision, Delivery, Entry, Event, Key, Outcome, Stamp, State};
use machine::metadata::image::{Queue, Topic};
use machine::routing::filter::Filter;
use model::TopicPartition;

use super::call::{self, Answer, Request};
use super::{Error, Handle, stamping};
use crate::message::Message;
use crate::quorum::feeder;
use crate::{Outcome as Settlement, stream};

/// Refused events that are fetched at once.
const FETCHED_MAX: u64 = 32;
/// Bytes after which a command takes no more events.
const COMMAND_BYTES: usize = 256 << 10;
const ADMITTED: &str = "admitted";
const BEFORE_HORIZON: &str = "before-horizon";

struct Replay<'a> {
    ledger: &'a Handle,
    asked: &'a LedgerReplay,
    report: LedgerReplayed,
    /// The keys that a dry run would have admitted.
    admitted: HashSet<Key>,
}

impl Handle {
    pub async fn replay(&self, asked: &LedgerReplay) -> Result<LedgerReplayed, Error> {
        let consumer = &self.terms.consumer;
        if asked.new_id.is_some() {
            return Err(Error::Invalid("replay-changes-identity: a replay keeps the id of each event; publish a new event for a new fact".to_owned()));
        }
        if self.terms.delivery == Delivery::Http {
            return Err(Error::Invalid(format!(
                "{consumer} uses HTTP, so nothing can be delivered to it; read its .refused queue and claim the events again"
            )));
        }
        if self.stamper.consumer().queue.is_some() && self.queue().is_none() {
            return Err(Error::Invalid(format!(
                "the queue of {consumer} does not exist; declare it first"
            )));
        }
        let complete_since_ms = self.status().await?.complete_since_ms;
        let mut replay = Replay {
            ledger: self,
            asked,
            report: LedgerReplayed::default(),
            admitted: HashSet::new(),
        };
        match (asked.from_ms, complete_since_ms) {
            (None, _) => replay.refused(complete_since_ms).await?,
            (Some(from_ms), Some(since_ms)) if from_ms <= since_ms && self.source().is_some() => {
                let seconds = (crate::host::now_ms() - since_ms).max(0) / 1_000;
                return Err(Error::Invalid(format!(
                    "the ledger of {consumer} has all receipts of the last {seconds} s only, so effects could be repeated; begin later"
                )));
            }
            (Some(from_ms), _) => replay.topic(from_ms).await?,
        }
        Ok(replay.report)
    }

    fn queue(&self) -> Option<Arc<Queue>> {
        let image = self.queues.links.image();
        image
            .vhosts
            .get(&self.stamper.holder.vhost)?
            .queues
            .get(self.stamper.consumer().queue.as_deref()?)
            .cloned()
    }

    /// The topic of a group or of a fed queue, or the one in which a queue retains.
    fn source(&self) -> Option<(Arc<Topic>, Filter)> {
        let image = self.queues.links.image();
        let (topic, filter) = match &self.terms.delivery {
            Delivery::Inbox { from, .. } => {
                (*image.topic_names.get(from.as_str())?, Filter::default())
            }
            _ => {
                let queue = self.queue()?;
                (
                    feeder::source(&image, &queue)?.0,
                    Filter::of(&queue.arguments).unwrap_or_default(),
                )
            }
        };
        Some((image.topics.get(&topic)?.clone(), filter))
    }
}

impl Replay<'_> {
    fn left(&self) -> u64 {
        match self.report.stopped {
            Some(_) => 0,
            None => self
                .asked
                .limit
                .unwrap_or(u64::MAX)
                .saturating_sub(self.report.examined),
        }
    }

    /// An event leaves the `.refused` queue when it is admitted or suppressed. The others keep their order.
    async fn refused(&mut self, complete_since_ms: Option<i64>) -> Result<(), Error> {
        let (stamper, holder) = (&self.ledger.stamper, &self.ledger.stamper.holder);
        let (mut session, _events) = self.ledger.queues.open();
        let channel = session.open_channel();
        let mut there = session
            .stats(holder)
            .await
            .map_err(|_| Error::Unavailable)?
            .ready;
        while let count @ 1.. = there.min(self.left()).min(FETCHED_MAX) {
            there -= count;
            let gets: Vec<_> = (0..count)
                .map(|_| session.get(channel, holder, false))
                .collect();
            let (mut receipts, mut events) = (Vec::new(), Vec::new());
            for (delivery, _) in try_join_all(gets)
                .await
                .map_err(|_| Error::Unavailable)?
                .into_iter()
                .flatten()
            {
                let mut message = delivery.message.unpack();
                // A copy of it may have had its effect since, and that receipt is forgotten.
                if stamping::take_back(&mut message)
                    .zip(complete_since_ms)
                    .is_some_and(|(at_ms, since_ms)| at_ms < since_ms)
                {
                    self.count(BEFORE_HORIZON);
                    continue;
                }
                let before: Option<Stamp> = message
                    .stamp
                    .as_ref()
                    .and_then(|stamp| call::decode(stamp).ok());
                let (place, record) =
                    before.map_or_else(Default::default, |stamp| (stamp.event.place, stamp.record));
                let event = stamping::stamp(stamper, &mut message, place, record);
                receipts.push(delivery.receipt);
                events.push((message, event));
            }
            let taken = self.offer(events).await?;
            let taken = receipts
                .into_iter()
                .zip(taken)
                .filter(|(_, is_taken)| *is_taken && !self.asked.dry_run);
            session.settle(taken.map(|(receipt, _)| receipt), Settlement::Ack);
            session.flush();
        }
        // The next command of the shard finds the other events back in their places.
        session.close_channel(channel);
        session
            .stats(holder)
            .await
            .map(drop)
            .map_err(|_| Error::Unavailable)
    }

    async fn topic(&mut self, from_ms: i64) -> Result<(), Error> {
        let ledger = self.ledger;
        let (topic, filter) = ledger.source().ok_or_else(|| {
            Error::Invalid(format!(
                "{} has no topic to replay; its queue needs x-source-topic or x-retain",
                ledger.terms.consumer
            ))
        })?;
        let leaders = ledger
            .queues
            .links
            .streams()
            .ok_or(Error::Unavailable)?
            .leaders();
        let gone = |_| Error::Invalid(format!("topic '{}' was deleted", topic.name));
        for partition in 0..topic.partitions.len() as i32 {
            let place = TopicPartition {
                topic: topic.id,
                partition,
            };
            let end = leaders.ends(place).await.map_err(gone)?.end;
            let mut next = leaders
                .offset_for_time(place, from_ms)
                .await
                .map_err(gone)?;
            while next < end && self.left() > 0 {
                let run = leaders
                    .read(place, next, COMMAND_BYTES)
                    .await
                    .map_err(gone)?;
                next = if run.is_at_end() {
                    end
                } else {
                    run.next_offset()
                };
                let events = run
                    .filter(|record| record.offset < end)
                    .filter_map(|record| {
                        let shown = stream::Place {
                            offset: record.offset,
                            partition: (topic.partitions.len() > 1).then_some(partition),
                        };
                        let mut message = stream::message(record.clone(), shown);
                        filter
                            .admits(&message.routing_key, || message.headers())
                            .then(|| {
                                let event = stamping::stamp_record(
                                    &ledger.stamper,
                                    &mut message,
                                    &topic.name,
                                    partition,
                                    &record,
                                );
                                (message, event)
                            })
                    });
                let events = events
                    .take(usize::try_from(self.left()).unwrap_or(usize::MAX))
                    .collect();
                self.offer(events).await?;
            }
        }
        Ok(())
    }

    /// Whether each event was admitted, suppressed or dropped, up to the one at which the replay stops.
    async fn offer(&mut self, events: Vec<(Message, Event)>) -> Result<Vec<bool>, Error> {
        let (mut events, mut taken) = (events.into_iter().peekable(), Vec::new());
        while events.peek().is_some() && self.report.stopped.is_none() {
            let mut bytes = 0;
            let part = std::iter::from_fn(|| {
                let next = events.next_if(|(message, _)| {
                    bytes == 0 || bytes + message.memory_bytes() <= COMMAND_BYTES
                })?;
                bytes += next.0.memory_bytes();
                Some(next)
            });
            let (mut messages, part): (Vec<Message>, Vec<Event>) = part.unzip();
            // Any producer of the topic can write them into a record.
            if !self.ledger.queues.links.is_at_links_level() {
                messages
                    .iter_mut()
                    .for_each(Message::drop_protocol_metadata);
            }
            let request = Request::Replay {
                is_dry_run: self.asked.dry_run,
            };
            let Answer::Decisions(decisions) = self.ledger.ask(request, messages).await? else {
                return Err(Error::Unavailable);
            };
            taken.extend(
                part.iter()
                    .zip(decisions)
                    .map(|(event, decision)| self.note(event, &decision)),
            );
        }
        Ok(taken)
    }

    fn note(&mut self, event: &Event, decision: &Decision) -> bool {
        let before = |why: &str| {
            Some(format!(
                "stopped before the event '{}' of '{}': {why}",
                event.id, event.source
            ))
        };
        match decision {
            Decision::Known(Entry {
                state: State::Uncertain,
                ..
            }) => {
                self.report.stopped =
                    before("its effect is uncertain; resolve it, then replay again");
            }
            Decision::Full => {
                self.report.stopped =
                    before("the queue or the ledger is full; replay again when it has room")
            }
            Decision::Admitted if !self.asked.dry_run || self.admitted.insert(event.key) => {
                self.count(ADMITTED)
            }
            Decision::Admitted | Decision::Known(_) => self.count(Outcome::Suppressed.as_str()),
            Decision::Rejected(_) => self.count(Outcome::Rejected.as_str()),
            Decision::UpdateRequired => self.count(Outcome::UpdateRequired.as_str()),
        }
        let is_dropped = self.asked.drop_rejected && matches!(decision, Decision::Rejected(_));
        self.report.stopped.is_none()
            && (is_dropped || matches!(decision, Decision::Admitted | Decision::Known(_)))
    }

    fn count(&mut self, outcome: &str) {
        self.report.examined += 1;
        *self.report.outcomes.entry(outcome.to_owned()).or_default() += 1;
    }
}
