//! Replaces the brokers' addresses in Kafka responses with local ones. Pure.
//!
//! `DescribeQuorum` keeps its addresses: they name the peer listener, to which no client connects.

use std::io;

use bytes::Bytes;
use kafka_wire::frame::{RequestHeader, encode_response_header, parse_response_header};
use kafka_wire::messages::{
    api_versions, describe_cluster, fetch, find_coordinator, metadata, produce, share_acknowledge,
    share_fetch,
};
use kafka_wire::{ApiKey, DecodeError, EncodeError, Message, Reader, Str, Writer};

use super::ports::HOST;

#[cfg(test)]
pub(super) mod tests;

/// The APIs whose responses carry addresses, each with the first version that does.
const WITH_ADDRESSES: [(ApiKey, i16); 7] = [
    (ApiKey::Metadata, 0),
    (ApiKey::FindCoordinator, 0),
    (ApiKey::DescribeCluster, 0),
    (ApiKey::Produce, 10),
    (ApiKey::Fetch, 16),
    (ApiKey::ShareFetch, 0),
    (ApiKey::ShareAcknowledge, 0),
];

/// The response that a request will get.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Expected {
    /// A response that passes unread.
    Opaque,
    Rewritten {
        key: ApiKey,
        version: i16,
    },
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("cannot read the response: {0}")]
    Decode(#[from] DecodeError),
    #[error("cannot write the response: {0}")]
    Encode(#[from] EncodeError),
    #[error("cannot open a local port for broker {0}: {1}")]
    Port(i32, io::Error),
}

/// `None` for a produce request with `acks=0`, the only request without a response.
pub(super) fn expected(request: Bytes) -> Option<Expected> {
    // After SaslHandshake version 0, tokens travel in frames without a header. Each gets one response.
    let Ok((header, mut body)) = RequestHeader::parse(request) else {
        return Some(Expected::Opaque);
    };
    let RequestHeader { key, version, .. } = header;
    if key == ApiKey::Produce && acks(&mut body, version) == Ok(0) {
        return None;
    }
    let has_addresses = |&(of, from): &(ApiKey, i16)| of == key && version >= from;
    let is_read = key == ApiKey::ApiVersions || WITH_ADDRESSES.iter().any(has_addresses);
    Some(if is_read && key.versions().contains(version) {
        Expected::Rewritten { key, version }
    } else {
        Expected::Opaque
    })
}

fn acks(produce: &mut Reader, version: i16) -> Result<i16, DecodeError> {
    if version >= 3 {
        let _transactional_id = produce.nullable_string()?;
    }
    produce.int16()
}

/// The response for the client. Both frames are without their length. `port_of` gives a broker's local port.
pub(super) fn response(
    frame: Bytes,
    expected: Expected,
    port_of: &dyn Fn(i32) -> io::Result<u16>,
) -> Result<Bytes, Error> {
    let Expected::Rewritten { key, version } = expected else {
        return Ok(frame);
    };
    let response = Response {
        frame: &frame,
        key,
        version,
    };
    // Every response type has its own struct for an address.
    macro_rules! localize_all {
        ($module:ident, $list:ident, $id:ident) => {
            response.edit(|message: &mut $module::Response| {
                for each in &mut message.$list {
                    localize(each.$id, &mut each.host, &mut each.port, port_of)?;
                }
                Ok(!message.$list.is_empty())
            })
        };
    }
    match key {
        ApiKey::Metadata => localize_all!(metadata, brokers, node_id),
        ApiKey::DescribeCluster => localize_all!(describe_cluster, brokers, broker_id),
        ApiKey::Produce => localize_all!(produce, node_endpoints, node_id),
        ApiKey::Fetch => localize_all!(fetch, node_endpoints, node_id),
        ApiKey::ShareFetch => localize_all!(share_fetch, node_endpoints, node_id),
        ApiKey::ShareAcknowledge => localize_all!(share_acknowledge, node_endpoints, node_id),
        ApiKey::FindCoordinator if version >= 4 => {
            localize_all!(find_coordinator, coordinators, node_id)
        }
        ApiKey::FindCoordinator => response.edit(|found: &mut find_coordinator::Response| {
            localize(found.node_id, &mut found.host, &mut found.port, port_of)?;
            Ok(true)
        }),
        // A broker refuses an unknown version in the format of version 0. The client then asks again.
        ApiKey::ApiVersions if frame.get(4..6) == Some(&[0, 0]) => {
            response.edit(|offer| Ok(hide_unknown_versions(offer)))
        }
        _ => Ok(frame),
    }
}

struct Response<'a> {
    frame: &'a Bytes,
    key: ApiKey,
    version: i16,
}

impl Response<'_> {
    /// `change` returns whether it changed the message. An unchanged one is not encoded again.
    fn edit<M: Message>(
        &self,
        change: impl FnOnce(&mut M) -> Result<bool, Error>,
    ) -> Result<Bytes, Error> {
        let (correlation_id, mut body) =
            parse_response_header(self.frame.clone(), self.key, self.version)?;
        let mut message = M::decode(&mut body, self.version)?;
        if !change(&mut message)? {
            return Ok(self.frame.clone());
        }
        let mut writer = Writer::new();
        encode_response_header(&mut writer, self.key, self.version, correlation_id);
        message.encode(&mut writer, self.version);
        Ok(writer.finish_bytes()?)
    }
}

fn localize(
    broker: i32,
    host: &mut Str,
    port: &mut i32,
    port_of: &dyn Fn(i32) -> io::Result<u16>,
) -> Result<(), Error> {
    // A failed lookup has the id -1 and no address.
    if broker >= 0 {
        let local = port_of(broker).map_err(|error| Error::Port(broker, error))?;
        (*host, *port) = (HOST.to_string().into(), local.into());
    }
    Ok(())
}

/// Keeps the client of a newer broker from choosing a version whose addresses this build cannot find.
fn hide_unknown_versions(offer: &mut api_versions::Response) -> bool {
    let mut changed = false;
    for (key, _) in WITH_ADDRESSES {
        let known = key.versions().max;
        for api in &mut offer.api_keys {
            if api.api_key == key.code() && api.max_version > known {
                api.max_version = known;
                changed = true;
            }
        }
    }
    changed
}
