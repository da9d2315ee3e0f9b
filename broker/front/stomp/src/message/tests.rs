use bytes::{Bytes, BytesMut};
use stomp_wire::{Command, Version};

use super::*;

/// `headers` are `name:value`, separated by spaces.
pub(crate) fn frame(command: Command, headers: &str) -> Frame {
    let header = |line: &str| {
        let (name, value) = line.split_once(':').unwrap();
        (name.to_owned().into(), value.to_owned().into())
    };
    Frame {
        command,
        headers: headers.split_whitespace().map(header).collect(),
        body: Bytes::new(),
    }
}

fn headers(properties: &Properties) -> String {
    let mut out = BytesMut::new();
    let mut frame = Encoder::begin(&mut out, Version::V12, "");
    write_headers(properties, &mut frame, &mut Vec::new());
    frame.finish(b"");
    str::from_utf8(&out)
        .unwrap()
        .trim_matches(['\n', '\0'])
        .replace('\n', " ")
}

#[test]
fn every_header_of_a_send_comes_back() {
    let sent = "own:1 content-type:a content-encoding:b persistent:true correlation-id:c reply-to:/queue/d expiration:5 \
        amqp-message-id:e type:f user-id:g app-id:h priority:7 timestamp:8";
    let properties = properties(&frame(Command::Send, sent)).unwrap();
    assert_eq!(
        properties.headers,
        Some(Table(vec![("own".into(), "1".into())]))
    );
    assert!(properties.is_persistent());
    assert_eq!(headers(&properties), sent);
}

#[test]
fn a_header_that_no_property_can_hold_is_refused() {
    let long = "x".repeat(256);
    for sent in [
        "message-id:1",
        "priority:256",
        "timestamp:now",
        &format!("type:{long}"),
        &format!("{long}:a"),
    ] {
        let error = properties(&frame(Command::Send, sent)).unwrap_err();
        assert_eq!(error.message, "Invalid header", "{sent}");
    }
}

#[test]
fn a_table_cannot_pose_as_the_broker_or_as_a_property() {
    let mut table: Vec<_> = (RESERVED.into_iter().chain(["user-id", "type", "app-id"]))
        .map(|name| (name.into(), "posed".into()))
        .collect();
    table.extend([
        ("n".into(), Value::I32(-1)),
        ("list".into(), Value::Array(Vec::new())),
    ]);
    let properties = Properties {
        headers: Some(Table(table)),
        kind: Some("real".into()),
        reply_to: Some("q".into()),
        ..Properties::default()
    };
    assert_eq!(
        headers(&properties),
        "app-id:posed n:-1 reply-to:/reply-queue/q type:real"
    );
}
