use kafka_wire::Records;

use super::*;

const CORRELATION_ID: i32 = 77;
const IN_POD: (&str, i32) = ("main-2.main-brokers.shop.svc", 9093);
const LOCAL: (&str, i32) = ("127.0.0.1", 20002);

fn port_of(broker: i32) -> io::Result<u16> {
    u16::try_from(20000 + broker).map_err(io::Error::other)
}

/// Only the body of a produce request is read, so other requests have none.
pub(in crate::forward) fn request(key: ApiKey, version: i16, acks: i16) -> Bytes {
    let mut writer = Writer::new();
    let header = RequestHeader {
        key,
        version,
        correlation_id: CORRELATION_ID,
        client_id: Some("test".into()),
    };
    header.encode(&mut writer);
    if key == ApiKey::Produce {
        let body = produce::Request {
            acks,
            transactional_id: (version >= 3).then(|| "id".into()),
            ..Default::default()
        };
        body.encode(&mut writer, version);
    }
    writer.finish_bytes().unwrap()
}

fn frame(key: ApiKey, version: i16, message: &impl Message) -> Bytes {
    let mut writer = Writer::new();
    encode_response_header(&mut writer, key, version, CORRELATION_ID);
    message.encode(&mut writer, version);
    writer.finish_bytes().unwrap()
}

/// A response that names broker 2 at `address`. `None` if the version has no place for an address.
pub(in crate::forward) fn naming(key: ApiKey, version: i16, address: (&str, i32)) -> Option<Bytes> {
    macro_rules! with {
        ($module:ident, $list:ident, $id:ident $(, $field:ident: $value:expr)?) => {{
            let mut message = $module::Response { $($field: $value,)? ..Default::default() };
            message.$list.push(Default::default());
            let entry = &mut message.$list[0];
            (entry.$id, entry.host, entry.port) = (2, address.0.into(), address.1);
            frame(key, version, &message)
        }};
    }
    let records = vec![fetch::FetchableTopicResponse {
        partitions: vec![fetch::PartitionData {
            records: Some(Records::from(Bytes::from(vec![7; 100_000]))),
            ..Default::default()
        }],
        ..Default::default()
    }];
    Some(match key {
        ApiKey::Metadata => with!(metadata, brokers, node_id),
        ApiKey::DescribeCluster => with!(describe_cluster, brokers, broker_id),
        ApiKey::Produce if version >= 10 => with!(produce, node_endpoints, node_id),
        ApiKey::Fetch if version >= 16 => with!(fetch, node_endpoints, node_id, responses: records),
        ApiKey::ShareFetch => with!(share_fetch, node_endpoints, node_id),
        ApiKey::ShareAcknowledge => with!(share_acknowledge, node_endpoints, node_id),
        ApiKey::FindCoordinator if version >= 4 => with!(find_coordinator, coordinators, node_id),
        ApiKey::FindCoordinator => {
            let found = find_coordinator::Response {
                node_id: 2,
                host: address.0.into(),
                port: address.1,
                ..Default::default()
            };
            frame(key, version, &found)
        }
        _ => return None,
    })
}

fn rewritten(key: ApiKey, version: i16, frame: Bytes) -> Result<Bytes, Error> {
    response(frame, Expected::Rewritten { key, version }, &port_of)
}

#[test]
fn every_version_with_an_address_gets_the_local_one_and_no_other_change() {
    for &key in ApiKey::ALL
        .iter()
        .filter(|key| **key != ApiKey::ApiVersions)
    {
        for version in key.versions().min..=key.versions().max {
            let expected = expected(request(key, version, -1)).unwrap();
            let Some(sent) = naming(key, version, IN_POD) else {
                assert_eq!(expected, Expected::Opaque, "{key:?} {version}");
                continue;
            };
            let received = response(sent, expected, &port_of).ok();
            assert_eq!(received, naming(key, version, LOCAL), "{key:?} {version}");
        }
    }
}

#[test]
fn every_api_with_a_port_is_rewritten_or_exempt() {
    // These name peer listeners, or the applications' own endpoints.
    let exempt = [
        ApiKey::DescribeQuorum,
        ApiKey::AddRaftVoter,
        ApiKey::StreamsGroupHeartbeat,
        ApiKey::StreamsGroupDescribe,
    ];
    let schemas = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../broker/kafka-wire/schema"
    );
    let mut with_port = Vec::new();
    for entry in std::fs::read_dir(schemas).unwrap().map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        let Some(code) = name
            .split('-')
            .next()
            .and_then(|code| code.parse::<i16>().ok())
        else {
            continue;
        };
        let text = std::fs::read_to_string(entry.path()).unwrap();
        if text.lines().any(|line| line.trim().starts_with("port ")) {
            with_port.push(code);
        }
    }
    let known = WITH_ADDRESSES.map(|(key, _)| key).into_iter().chain(exempt);
    let mut known: Vec<i16> = known.map(ApiKey::code).collect();
    known.sort_unstable();
    with_port.sort_unstable();
    assert_eq!(with_port, known);
}

#[test]
fn only_a_produce_request_without_acks_has_no_response() {
    let versions = ApiKey::Produce.versions();
    for version in versions.min..=versions.max {
        for (acks, is_answered) in [(0, false), (1, true), (-1, true)] {
            let expected = expected(request(ApiKey::Produce, version, acks));
            assert_eq!(expected.is_some(), is_answered, "{version} {acks}");
        }
    }
}

#[test]
fn sasl_tokens_without_a_header_pass_unread() {
    // The last one starts with the key of DescribeCluster, and has a client id that fits.
    let lookalike = b"\0<name01\0\0\0password";
    for token in [&b""[..], b"\0alice\0secret", b"n,,n=alice,r=abc", lookalike] {
        let expected = expected(Bytes::copy_from_slice(token));
        assert_eq!(expected, Some(Expected::Opaque), "{token:?}");
    }
}

#[test]
fn a_failed_lookup_keeps_its_empty_address() {
    let failed = find_coordinator::Response {
        error_code: 15,
        node_id: -1,
        port: -1,
        ..Default::default()
    };
    let sent = frame(ApiKey::FindCoordinator, 3, &failed);
    let received = rewritten(ApiKey::FindCoordinator, 3, sent.clone());
    assert_eq!(received.unwrap(), sent);
}

#[test]
fn versions_that_cannot_be_rewritten_are_not_offered() {
    let offer = |metadata_max| api_versions::Response {
        api_keys: [(ApiKey::Metadata, metadata_max), (ApiKey::Heartbeat, 99)]
            .map(|(key, max_version)| api_versions::ApiVersion {
                api_key: key.code(),
                min_version: 0,
                max_version,
            })
            .to_vec(),
        ..Default::default()
    };
    let (key, known) = (ApiKey::ApiVersions, ApiKey::Metadata.versions().max);
    for version in key.versions().min..=key.versions().max {
        for (offered, seen) in [(known + 1, known), (known, known), (4, 4)] {
            let received = rewritten(key, version, frame(key, version, &offer(offered)));
            assert_eq!(received.unwrap(), frame(key, version, &offer(seen)));
        }
    }
    let unsupported = api_versions::Response {
        error_code: 35,
        ..offer(4)
    };
    let sent = frame(key, 0, &unsupported);
    assert_eq!(rewritten(key, 4, sent.clone()).unwrap(), sent);
}

#[test]
fn a_response_that_cannot_be_rewritten_is_an_error() {
    let (key, version) = (ApiKey::Metadata, 12);
    let sent = naming(key, version, IN_POD).unwrap();
    for length in 0..sent.len() {
        let cut = rewritten(key, version, sent.slice(..length));
        assert!(matches!(cut, Err(Error::Decode(_))), "{length}");
    }
    let no_port = |_| Err(io::Error::other("none left"));
    let refused = response(sent, Expected::Rewritten { key, version }, &no_port);
    assert!(matches!(refused, Err(Error::Port(2, _))));
}
