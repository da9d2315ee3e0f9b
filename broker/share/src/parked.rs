//! An administrator's requests about held records. The leader of their partition answers them.

use std::sync::Arc;
use std::time::Duration;

use api::admin::Resolution;
use broker_coordinator::Unavailable;
use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::{self, Key, SharePartition};
use broker_partition::Handle;
use bytes::Bytes;
use model::TopicPartition;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::frame::Question;
use crate::hosted::Hosted;
use crate::{Error, Shares};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// Keys of one partition in an answer.
const SHOWN_MAX: usize = 100;
const SHOWN_KEY_BYTES_MAX: usize = 1_024;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    Show,
    /// Without a key, all parked keys.
    Resolve(Option<Vec<u8>>, Resolution),
    Reopen(Vec<i64>),
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Parked {
    pub keys: u64,
    pub records: u64,
    pub oldest: Vec<ParkedKey>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ParkedKey {
    pub key: Vec<u8>,
    pub offset: i64,
    pub records: u64,
    pub since_ms: i64,
    pub reason: String,
    pub error: Option<String>,
}

impl Shares {
    /// # Errors
    /// The partition has no leader, or the group's state cannot be read.
    pub async fn parked(
        &self,
        group: &GroupId,
        partition: TopicPartition,
    ) -> Result<Parked, Unavailable> {
        self.ask_leader(group, partition, &Request::Show).await
    }

    /// Returns the numbers of keys and of their records.
    ///
    /// # Errors
    /// As [`Self::parked`]. The request may have taken effect.
    pub async fn resolve(
        &self,
        group: &GroupId,
        partition: TopicPartition,
        key: Option<Vec<u8>>,
        resolution: Resolution,
    ) -> Result<(u64, u64), Unavailable> {
        self.ask_leader(group, partition, &Request::Resolve(key, resolution))
            .await
    }

    /// Delivers finished records to the group again.
    ///
    /// # Errors
    /// As [`Self::parked`], and while the partition is [`share::Busy`]. The request may have taken effect.
    pub async fn reopen(
        &self,
        group: &GroupId,
        partition: TopicPartition,
        offsets: Vec<i64>,
    ) -> Result<(), Unavailable> {
        self.ask_leader(group, partition, &Request::Reopen(offsets))
            .await
    }

    async fn ask_leader<T: DeserializeOwned>(
        &self,
        group: &GroupId,
        partition: TopicPartition,
        request: &Request,
    ) -> Result<T, Unavailable> {
        let asked = async {
            let question = Question::Held(partition, serde_json::to_vec(request).ok()?.into());
            let answer: Bytes = self
                .ask(self.0.leaders.leader(partition)?, group, question)
                .await?;
            serde_json::from_slice(&answer).ok()
        };
        timeout(ANSWER_TIMEOUT, asked)
            .await
            .ok()
            .flatten()
            .ok_or(Unavailable::NotAvailable)
    }

    pub(crate) async fn answer_held(
        &self,
        group: &GroupId,
        partition: TopicPartition,
        request: &[u8],
    ) -> Option<Bytes> {
        let replica = self.0.roster.get(partition)?;
        let hosted = timeout(ANSWER_TIMEOUT, self.loaded(group, &replica))
            .await
            .ok()?
            .ok()?;
        let hashed = |key: Option<Vec<u8>>| key.map(|key| Key::of(Some(&key)));
        let answer = match serde_json::from_slice(request).ok()? {
            Request::Show => serde_json::to_vec(&self.show(&hosted, &replica).await?),
            Request::Resolve(key, resolution) => {
                let resolution = match resolution {
                    Resolution::Release => share::Resolution::Release,
                    Resolution::Skip => share::Resolution::Skip,
                    Resolution::Discard => share::Resolution::Discard,
                };
                serde_json::to_vec(
                    &hosted.change(|partition| partition.resolve(hashed(key), resolution))?,
                )
            }
            Request::Reopen(offsets) => {
                let settings = self.settings(group);
                let keys = self
                    .keys(&replica, offsets, |key| settings.key(key))
                    .await?;
                serde_json::to_vec(
                    &hosted
                        .change(|partition| partition.reopen(&keys, &settings.rules))?
                        .ok()?,
                )
            }
        };
        let written = hosted.written(hosted.look(SharePartition::version)?);
        timeout(ANSWER_TIMEOUT, written).await.ok()?.ok()?;
        answer.ok().map(Bytes::from)
    }

    pub(crate) async fn loaded(
        &self,
        group: &GroupId,
        replica: &Handle,
    ) -> Result<Arc<Hosted>, Error> {
        let hosted = self.cursor(group, replica.clone())?.into_hosted();
        let mut changes = hosted.changes.subscribe();

        while hosted.look(|_| ()).is_none() {
            if let Some(reason) = hosted.closed() {
                return Err(reason);
            }
            changes.changed().await.map_err(|_| Error::NotLeader)?;
        }
        Ok(hosted)
    }

    async fn show(&self, hosted: &Hosted, replica: &Handle) -> Option<Parked> {
        let mut all: Vec<share::ParkedKey> =
            hosted.look(|partition| partition.parked(None).collect())?;
        let (keys, records) = (all.len() as u64, all.iter().map(|one| one.records).sum());
        all.truncate(SHOWN_MAX);
        let shorten = |key: Option<&[u8]>| {
            key.map_or_else(Vec::new, |key| {
                key[..key.len().min(SHOWN_KEY_BYTES_MAX)].to_vec()
            })
        };
        let names = self
            .keys(replica, all.iter().map(|one| one.offset).collect(), shorten)
            .await?;
        let oldest = all.into_iter().map(|one| ParkedKey {
            key: names
                .iter()
                .find(|(offset, _)| *offset == one.offset)
                .map(|(_, key)| key.clone())
                .or(one.name)
                .unwrap_or_default(),
            offset: one.offset,
            records: one.records,
            since_ms: one.since_ms,
            reason: one.cause.name().to_owned(),
            error: one.error,
        });
        Some(Parked {
            keys,
            records,
            oldest: oldest.collect(),
        })
    }

    /// The keys of those records that the log still has.
    pub(crate) async fn keys<T>(
        &self,
        replica: &Handle,
        mut offsets: Vec<i64>,
        convert: impl Fn(Option<&[u8]>) -> T,
    ) -> Option<Vec<(i64, T)>> {
        offsets.sort_unstable();
        offsets.dedup();
        let mut keys = Vec::new();
        while !offsets.is_empty() {
            let (covered, originals) = self
                .originals(replica, offsets.clone(), usize::MAX)
                .await
                .ok()?;
            keys.extend(
                originals
                    .iter()
                    .map(|(offset, record)| (*offset, convert(record.key.as_deref()))),
            );
            offsets.drain(..covered);
        }
        Some(keys)
    }
}
