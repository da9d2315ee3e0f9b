//! Adds the result of a confirmation to its receipt.

use api::admin::Receipt;
use machine::ledger::{Delivery, KeptResult, OUTCOMES_LEVEL};
use machine::metadata::contract::journal_id;
use model::{Offset, TopicPartition};
use serde::Deserialize;
use serde_json::Value;

use super::call::{Answer, Request};
use super::{Error, Handle};

/// The parts of a journal's record that are needed here.
#[derive(Deserialize)]
struct Line {
    key: String,
    result: Option<Value>,
}

impl Handle {
    pub async fn with_result(
        &self,
        source: &str,
        id: &str,
        mut receipt: Receipt,
    ) -> Result<Receipt, Error> {
        let may_have_result = receipt.recorded_at_ms.is_some()
            && self.terms.delivery == Delivery::Http
            && self.queues.links.image().level >= OUTCOMES_LEVEL;
        if !may_have_result {
            return Ok(receipt);
        }
        let request = Request::Result(broker_contract::key(source, id));
        receipt.result = match self.ask(request, Vec::new()).await? {
            Answer::Result(None) => None,
            Answer::Result(Some(KeptResult::Unwritten(json))) => serde_json::from_str(&json).ok(),
            Answer::Result(Some(KeptResult::Journaled(offset))) => {
                let line = self.journal_line(Offset(offset.cast_signed())).await?;
                line.filter(|line| line.key == receipt.key)
                    .and_then(|line| line.result)
            }
            _ => return Err(Error::Unavailable),
        };
        Ok(receipt)
    }

    async fn journal_line(&self, offset: Offset) -> Result<Option<Line>, Error> {
        let streams = self.queues.links.streams().ok_or(Error::Unavailable)?;
        let journal = TopicPartition {
            topic: journal_id(self.stamper.holder.id),
            partition: 0,
        };
        let read = streams.leaders().read(journal, offset, 1).await;
        let mut run = read.map_err(|_| Error::Unavailable)?;
        if run.is_at_end() && run.next_offset() <= offset {
            // A new leader's high watermark has not reached the record yet.
            return Err(Error::Unavailable);
        }
        let record = run.find(|record| record.offset == offset);
        Ok(record.and_then(|record| serde_json::from_slice(&record.value?).ok()))
    }
}
