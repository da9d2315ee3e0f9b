//! Tells the ledger of a Kafka group how the deliveries of its retries, dead letters and ordered records have ended.

use machine::ledger::{Event, Failure, OUTCOMES_LEVEL, Place, Retry};
use model::batch::Record;

use super::call::{Answer, Request};
use super::{Error, Handle, with_parts};
use crate::{Queues, stream};

impl Queues {
    /// None below level 10.
    pub fn ledgers_of_group(&self, id: &str) -> Vec<Handle> {
        let image = self.links.image();
        let groups = image.contracts.groups();
        groups
            .filter(|(_, group)| group.id == id && image.level >= OUTCOMES_LEVEL)
            .filter_map(|(consumer, _)| self.ledger(&consumer.id()))
            .collect()
    }
}

impl Handle {
    /// The topic that the consumer's group reads. Empty for other consumers.
    pub fn inbox(&self) -> &str {
        let group = self.stamper.consumer().group.as_ref();
        group.map_or("", |group| &group.inbox)
    }

    /// The event of a record that came from this partition and offset of the inbox. `None` if it has no identity.
    pub fn event(&self, record: Record, origin: Option<(i32, i64)>) -> Option<Event> {
        let place = origin.map_or_else(String::new, |(partition, offset)| {
            format!("{}/{partition}/{offset}", self.inbox())
        });
        let stamp = with_parts(&stream::published(record), |parts| {
            self.stamper.stamp(parts, place)
        });
        Some(stamp.event).filter(|event| !event.id.is_empty())
    }

    pub async fn fail(&self, failures: Vec<Failure>) -> Result<(), Error> {
        if !failures.is_empty() {
            self.ask(Request::Failed(failures), Vec::new()).await?;
        }
        Ok(())
    }

    pub async fn succeed(&self, events: Vec<Event>) -> Result<(), Error> {
        if !events.is_empty() {
            self.ask(Request::Succeeded(events), Vec::new()).await?;
        }
        Ok(())
    }

    /// See [`machine::ledger::Ledger::commit_retries`].
    pub async fn commit_retries(&self, end: Place, events: Vec<Retry>) -> Result<u64, Error> {
        match self
            .ask(Request::Retried { end, events }, Vec::new())
            .await?
        {
            Answer::Offset(offset) => Ok(offset),
            _ => Err(Error::Unavailable),
        }
    }
}
