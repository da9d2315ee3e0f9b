//! A Kafka client: a connection to each broker, and a cache of leaders that it keeps until a request fails.

pub(crate) mod codec;
pub(crate) mod fetch;
pub(crate) mod group;
pub(crate) mod produce;
pub(crate) mod rotation;
pub(crate) mod share;
pub(crate) mod topic;
pub(crate) mod transaction;
pub(crate) mod writer;

use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Buf as _, BytesMut};
use kafka_wire::frame::{RequestHeader, parse_response_header};
use kafka_wire::messages::metadata;
use kafka_wire::{ErrorCode, Message as _, Request, Str, Writer};
use simulated_os::net::{self, Stream};
use simulated_os::{random, time};

use super::{ADDRESS, back_off};
use crate::check::{self, ensure};
use crate::cluster::{Cluster, KAFKA_PORT};

const CORRELATION_ID: i32 = 7;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Partition {
    pub(crate) topic: Str,
    pub(crate) index: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Error {
    /// The request may still take effect.
    Unanswered,
    Code(ErrorCode),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Leader {
    pub(crate) broker: i32,
    pub(crate) epoch: i32,
}

pub(crate) struct Client {
    pub(crate) cluster: Rc<Cluster>,
    /// A short one makes the client repeat requests that the broker still works on.
    pub(crate) timeout: Duration,
    pub(crate) port: u16,
    pub(crate) compressed_batches_read: usize,
    name: Str,
    codec: Option<codec::Codec>,
    connections: BTreeMap<i32, Stream>,
    leaders: BTreeMap<Partition, Leader>,
    acknowledgers: BTreeMap<Partition, produce::Acknowledgers>,
}

impl Client {
    pub(crate) fn new(cluster: &Rc<Cluster>, name: &str) -> Self {
        Self {
            cluster: Rc::clone(cluster),
            timeout: Duration::from_secs(*random::pick(&[2, 5, 30])),
            port: KAFKA_PORT,
            compressed_batches_read: 0,
            name: name.into(),
            codec: codec::Codec::draw(),
            connections: BTreeMap::new(),
            leaders: BTreeMap::new(),
            acknowledgers: BTreeMap::new(),
        }
    }

    /// A request without an answer closes its connection.
    pub(crate) async fn call<R: Request>(
        &mut self,
        broker: i32,
        version: i16,
        request: &R,
    ) -> Result<R::Response, Error> {
        let mut writer = Writer::frame();
        let client_id = Some(self.name.clone());
        RequestHeader {
            key: R::KEY,
            version,
            correlation_id: CORRELATION_ID,
            client_id,
        }
        .encode(&mut writer);
        request.encode(&mut writer, version);
        let frame = writer
            .finish_frame()
            .expect("the request fits its version")
            .concat();
        let (open, cluster) = (self.connections.remove(&broker), &self.cluster);
        let exchange = async {
            let address = cluster
                .brokers
                .get(usize::try_from(broker).ok()?)?
                .address(self.port);
            let stream = match open {
                Some(stream) => stream,
                None => net::connect(ADDRESS, address).await.ok()?,
            };
            stream.write_all(&frame).await.ok()?;
            Some((read_frame(&stream).await?, stream))
        };
        let (frame, stream) = time::timeout(self.timeout, exchange)
            .await
            .flatten()
            .ok_or(Error::Unanswered)?;
        self.connections.insert(broker, stream);
        let answer =
            parse_response_header(frame.freeze(), R::KEY, version).and_then(|(id, mut body)| {
                ensure!(
                    id == CORRELATION_ID,
                    "an answer is well formed",
                    "{:?} has the correlation id {id}",
                    R::KEY
                );
                R::Response::decode(&mut body, version)
            });
        answer.map_err(|error| {
            check::fail(
                "an answer is well formed",
                format_args!("{:?} v{version}: {error}", R::KEY),
            );
            Error::Unanswered
        })
    }

    /// Waits until any broker knows the topic.
    pub(crate) async fn describe(&mut self, topic: &str) -> metadata::MetadataResponseTopic {
        loop {
            if let Some(described) = self.try_describe(topic).await {
                return described;
            }
            back_off().await;
        }
    }

    /// `None` if the asked broker does not answer, or does not know the topic.
    pub(crate) async fn try_describe(
        &mut self,
        topic: &str,
    ) -> Option<metadata::MetadataResponseTopic> {
        let wanted = metadata::MetadataRequestTopic {
            name: Some(topic.into()),
            ..Default::default()
        };
        let request = metadata::Request {
            topics: Some(vec![wanted]),
            allow_auto_topic_creation: false,
            ..Default::default()
        };
        let mut answer = self
            .call(self.cluster.any_broker().id, 12, &request)
            .await
            .ok()?;
        answer.topics.pop().filter(|topic| topic.error_code == 0)
    }

    /// Waits until a broker names a leader. That broker may be out of date.
    pub(crate) async fn leader(&mut self, partition: &Partition) -> Leader {
        loop {
            if let Some(leader) = self.leaders.get(partition) {
                return *leader;
            }
            let described = self.describe(&partition.topic).await.partitions;
            match described
                .iter()
                .find(|state| state.partition_index == partition.index && state.leader_id >= 0)
            {
                Some(state) => drop(self.leaders.insert(
                    partition.clone(),
                    Leader {
                        broker: state.leader_id,
                        epoch: state.leader_epoch,
                    },
                )),
                None => back_off().await,
            }
        }
    }

    pub(crate) fn forget_leader(&mut self, partition: &Partition) {
        self.leaders.remove(partition);
    }
}

impl Error {
    /// `Ok` for the code 0.
    pub(crate) fn of(code: i16) -> Result<(), Self> {
        match code {
            0 => Ok(()),
            _ => Err(Self::Code(
                ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError),
            )),
        }
    }

    /// As Kafka's own client decides it.
    pub(crate) fn is_retriable(self) -> bool {
        match self {
            Self::Unanswered => true,
            Self::Code(code) => code.is_retriable(),
        }
    }
}

async fn read_frame(stream: &Stream) -> Option<BytesMut> {
    let mut bytes = BytesMut::new();
    loop {
        if bytes
            .first_chunk()
            .is_some_and(|len| bytes.len() - 4 >= u32::from_be_bytes(*len) as usize)
        {
            bytes.advance(4);
            return Some(bytes);
        }
        bytes.extend_from_slice(&stream.read().await.ok().filter(|part| !part.is_empty())?);
    }
}

impl Partition {
    /// The first word of the topic's name, which the numbered topics of a workload share.
    fn topic_family(&self) -> &str {
        self.topic.split('-').next().unwrap_or_default()
    }
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.index)
    }
}
