//! Makes the stamp by which a ledger judges an event. The hashes are stored, so they never change.

use std::sync::Arc;

use machine::ledger::{Event, Key, Stamp, Token, Verdict};
use machine::metadata::contract::{Consumer, Contract};
use machine::metadata::image::{Image, Queue};
use sha2::{Digest as _, Sha256};

use crate::fault::UNKNOWN_VERSION;
use crate::judge::{Judge, Judged};
use crate::{Checks, Parts};

/// Stamps events for one consumer.
pub struct Stamper {
    checks: Checks,
    image: Arc<Image>,
    contract: Arc<Contract>,
    consumer: usize,
    /// The queue that holds the ledger.
    pub holder: Arc<Queue>,
}

impl Stamper {
    /// `None` unless a contract names this consumer.
    pub fn of_consumer(checks: &Checks, image: &Arc<Image>, id: &str) -> Option<Self> {
        Self::new(checks, image, image.contracts.consumer(id)?.0, id)
    }

    /// `None` unless a consumer of a contract reads this queue.
    pub fn of_queue(checks: &Checks, image: &Arc<Image>, queue: &Queue) -> Option<Self> {
        if image.contracts.is_empty() {
            return None;
        }
        let (contract, id) = image
            .vhosts
            .get(&queue.vhost)?
            .contracts
            .consumers
            .get(&*queue.name)?;
        Self::new(checks, image, image.contracts.by_name.get(contract)?, id)
    }

    fn new(
        checks: &Checks,
        image: &Arc<Image>,
        contract: &Arc<Contract>,
        id: &str,
    ) -> Option<Self> {
        let consumer = contract.consumer(id)?;
        Some(Self {
            checks: checks.clone(),
            image: image.clone(),
            contract: contract.clone(),
            consumer: contract
                .consumers
                .iter()
                .position(|one| std::ptr::eq(one, consumer))?,
            holder: image
                .vhosts
                .get(&*contract.vhost)?
                .queues
                .get(&*Consumer::refused_queue(id))?
                .clone(),
        })
    }

    #[expect(clippy::indexing_slicing, reason = "the index was found in this list")]
    pub fn consumer(&self) -> &Consumer {
        &self.contract.consumers[self.consumer]
    }

    pub fn stamp(&self, parts: &Parts<'_>, place: String) -> Stamp {
        let judge = Judge {
            contract: &self.contract,
            checks: &self.checks,
            registry: &self.image.registry,
        };
        let Judged {
            envelope,
            version,
            fault,
        } = judge.judge(parts);
        let verdict = match fault {
            None => Verdict::Valid,
            Some(fault) if version.is_none() => Verdict::BadEnvelope(fault.reason.into_owned()),
            Some(fault) if fault.reason == UNKNOWN_VERSION => Verdict::UnknownVersion,
            Some(fault) => Verdict::BadPayload(fault.reason.into_owned()),
        };
        let version = version.unwrap_or(0);
        let [source, kind, subject, time] = [
            &envelope.source,
            &envelope.kind,
            &envelope.subject,
            &envelope.occurred_at,
        ]
        .map(|text| text.as_bytes());
        let event = Event {
            key: key(&envelope.source, &envelope.id),
            content: self
                .consumer()
                .refuse_renamed
                .then(|| hash(&[source, kind, subject, time, &envelope.data])),
            identity: u128::from_le_bytes(hash(&[kind, subject, &version.to_be_bytes()])) as u32,
            source: envelope.source.into_owned(),
            id: envelope.id.into_owned(),
            version,
            place,
        };
        Stamp {
            ledger: self.holder.id,
            event,
            verdict,
            record: None,
        }
    }
}

pub fn key(source: &str, id: &str) -> Key {
    hash(&[source.as_bytes(), id.as_bytes()])
}

/// The idempotency key of an external effect. It is the same for all result versions of a consumer.
pub fn intent(consumer_name: &str, event: &Event) -> String {
    let parts = [consumer_name, &event.source, &event.id].map(str::as_bytes);
    format!("{:032x}", u128::from_be_bytes(hash(&parts)))
}

pub fn token(text: &str) -> Token {
    (u128::from_le_bytes(hash(&[text.as_bytes()])) as u64).max(1)
}

/// The lengths keep `a:b`, `c` apart from `a`, `b:c`.
fn hash(parts: &[&[u8]]) -> Key {
    let mut hasher = Sha256::new();
    for part in parts {
        hasher.update((part.len() as u32).to_be_bytes());
        hasher.update(part);
    }
    hasher.finalize().first_chunk().copied().unwrap_or_default()
}
