//! The requests and replies of transactions between brokers. The first byte of a request tells its kind.

use std::sync::Arc;

use broker_coordinator::{NAME_PRODUCERS, Unavailable};
use broker_coordinator_machine::txn::{Error, Partition, TransactionalId};
use broker_peer::{Decode, Encode, Question, Service};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use model::batch::txn::{Marker, Producer};

use crate::Failed;

const JOIN: u8 = 1;
const MARK: u8 = 2;
const KNOW: u8 = 4;

/// A refusal travels as its position here, plus 1. A reply that begins with 0 is a success.
const REFUSALS: [Error; 6] = [
    Error::InvalidTimeout,
    Error::UnknownProducer,
    Error::Fenced,
    Error::Concurrent,
    Error::InvalidState,
    Error::Full,
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    /// Adds the partitions to a transaction, or only verifies them.
    Join {
        id: TransactionalId,
        producer: Producer,
        adds: bool,
        partitions: Vec<Partition>,
    },
    /// The reply has one byte for each partition: 1 if it needs the marker no longer.
    Mark {
        marker: Marker,
        partitions: Vec<Partition>,
    },
    /// See [`NAME_PRODUCERS`].
    Name(Vec<i64>),
    /// Asks for the transactions of these producer ids. Needs level 10.
    Know(Vec<i64>),
}

impl Question for Request {
    const SERVICE: Service = Service::Transactions;
    type Codec = Frames;
}

/// The codec of this service. A reply stays bytes, because only its request tells how to read it.
pub(crate) struct Frames;

impl Encode<Request> for Frames {
    fn encode(request: &Request) -> Bytes {
        request.encode()
    }
}

impl Decode<Request> for Frames {
    fn decode(bytes: Bytes) -> Option<Request> {
        Request::decode(bytes)
    }
}

impl Decode<Bytes> for Frames {
    fn decode(reply: Bytes) -> Option<Bytes> {
        Some(reply)
    }
}

impl Request {
    fn encode(&self) -> Bytes {
        let mut out = BytesMut::new();
        match self {
            Self::Join {
                id,
                producer,
                adds,
                partitions,
            } => {
                out.put_u8(JOIN);
                put_text(&mut out, id);
                put_producer(&mut out, *producer);
                out.put_u8(u8::from(*adds));
                put_partitions(&mut out, partitions);
            }
            Self::Mark { marker, partitions } => {
                out.put_u8(MARK);
                put_producer(&mut out, marker.producer);
                out.put_u8(u8::from(marker.is_commit));
                out.put_i32(marker.coordinator_epoch);
                out.put_u8(u8::from(marker.raises_epoch));
                put_partitions(&mut out, partitions);
            }
            Self::Name(ids) | Self::Know(ids) => {
                out.put_u8(if matches!(self, Self::Name(_)) {
                    NAME_PRODUCERS
                } else {
                    KNOW
                });
                ids.iter().for_each(|id| out.put_i64(*id));
            }
        }
        out.freeze()
    }

    fn decode(mut bytes: Bytes) -> Option<Self> {
        let bytes = &mut bytes;
        Some(match bytes.try_get_u8().ok()? {
            JOIN => Self::Join {
                id: get_text(bytes)?,
                producer: get_producer(bytes)?,
                adds: bytes.try_get_u8().ok()? == 1,
                partitions: get_partitions(bytes)?,
            },
            MARK => Self::Mark {
                marker: Marker {
                    producer: get_producer(bytes)?,
                    is_commit: bytes.try_get_u8().ok()? == 1,
                    coordinator_epoch: bytes.try_get_i32().ok()?,
                    raises_epoch: bytes.try_get_u8().ok()? == 1,
                },
                partitions: get_partitions(bytes)?,
            },
            NAME_PRODUCERS => Self::Name(std::iter::from_fn(|| bytes.try_get_i64().ok()).collect()),
            KNOW => Self::Know(std::iter::from_fn(|| bytes.try_get_i64().ok()).collect()),
            _ => return None,
        })
    }
}

/// An empty reply stands for a coordinator that is not available.
pub(crate) fn encode_joined(result: &Result<Vec<bool>, Failed>) -> Bytes {
    match result {
        Ok(joined) => [false]
            .iter()
            .chain(joined)
            .map(|is| u8::from(*is))
            .collect(),
        Err(Failed::Refused(error)) => (1..)
            .zip(REFUSALS)
            .filter(|(_, known)| known == error)
            .map(|(code, _)| code)
            .collect(),
        Err(Failed::Unavailable(_)) => Bytes::new(),
    }
}

pub(crate) fn decode_joined(reply: &[u8], partitions: usize) -> Result<Vec<bool>, Failed> {
    let unavailable = Failed::Unavailable(Unavailable::NotAvailable);
    match reply {
        [0, joined @ ..] if joined.len() == partitions => {
            Ok(joined.iter().map(|is| *is == 1).collect())
        }
        [code @ 1..=u8::MAX] => Err(REFUSALS
            .get(usize::from(code - 1))
            .map_or(unavailable, |error| (*error).into())),
        _ => Err(unavailable),
    }
}

fn put_text(out: &mut BytesMut, text: &str) {
    out.put_u64(text.len() as u64);
    out.put_slice(text.as_bytes());
}

fn get_text(bytes: &mut Bytes) -> Option<Arc<str>> {
    let len = usize::try_from(bytes.try_get_u64().ok()?).ok()?;
    let text = std::str::from_utf8(bytes.get(..len)?).ok()?.into();
    bytes.advance(len);
    Some(text)
}

fn put_producer(out: &mut BytesMut, producer: Producer) {
    out.put_i64(producer.id);
    out.put_i16(producer.epoch);
}

fn get_producer(bytes: &mut Bytes) -> Option<Producer> {
    Some(Producer {
        id: bytes.try_get_i64().ok()?,
        epoch: bytes.try_get_i16().ok()?,
    })
}

fn put_partitions(out: &mut BytesMut, partitions: &[Partition]) {
    for (topic, partition) in partitions {
        put_text(out, topic);
        out.put_i32(*partition);
    }
}

/// The partitions fill the rest of a request.
fn get_partitions(bytes: &mut Bytes) -> Option<Vec<Partition>> {
    let mut partitions = Vec::new();
    while bytes.has_remaining() {
        partitions.push((get_text(bytes)?, bytes.try_get_i32().ok()?));
    }
    Some(partitions)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_and_replies_arrive_as_they_were_sent() {
        let producer = Producer { id: 7, epoch: 2 };
        let partitions: Vec<Partition> = vec![("a".into(), 0), ("b".into(), 5)];
        let marker = Marker {
            producer,
            is_commit: false,
            coordinator_epoch: 4,
            raises_epoch: true,
        };
        for request in [
            Request::Join {
                id: "id".into(),
                producer,
                adds: true,
                partitions: partitions.clone(),
            },
            Request::Mark { marker, partitions },
            Request::Name(vec![7, 8]),
            Request::Know(vec![7, 8]),
        ] {
            assert_eq!(Request::decode(request.encode()), Some(request));
        }
        let refusals = REFUSALS.map(|error| Err(error.into()));
        let others = [Ok(vec![true, false]), Err(Unavailable::NotAvailable.into())];
        for reply in refusals.into_iter().chain(others) {
            assert_eq!(decode_joined(&encode_joined(&reply), 2), reply);
        }
    }
}
