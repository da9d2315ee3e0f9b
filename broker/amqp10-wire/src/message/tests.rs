use super::*;

const HEAD: &[u8] = b"\x00\x53\x70\xc0\x04\x02\x41\x50\x09\x00\x53\x71\xc1\x01\x00";
const NOTES: &[u8] = b"\x00\x53\x72\xc1\x07\x02\xa3\x03x-a\x41";
/// Long encodings, which a writer would shorten.
const BARE: &[u8] = b"\x00\x80\0\0\0\0\0\0\0\x73\xd0\0\0\0\x0b\0\0\0\x01\xb1\0\0\0\x02id\x00\x53\x74\xc1\x05\x02\xa1\x01k\x43";
const FIRST: &[u8] = b"\x00\x53\x75\xa0\x03abc";
const SECOND: &[u8] = b"\x00\xa3\x10amqp:data:binary\xb0\0\0\0\x02de";
const TEXT: &[u8] = b"\x00\x53\x77\xa1\x02hi";
const LIST: &[u8] = b"\x00\x53\x76\x45";
const FOOT: &[u8] = b"\x00\x53\x78\xc1\x01\x00";

#[test]
fn the_bare_message_comes_back_byte_for_byte_with_its_body_stored_once() {
    type Parts<'a> = &'a [&'a [u8]];
    let cases: [(Parts<'_>, Parts<'_>); 7] = [
        (&[FIRST], &[b"abc"]),
        (&[b"\x00\x53\x75\xa0\x00"], &[]),
        (&[FIRST, FOOT], &[b"abc"]),
        (&[FIRST, SECOND, FOOT], &[b"abcde"]),
        (&[FIRST, b"\x00\x53\x75\xa0\x00"], &[b"abc"]),
        (&[TEXT, FOOT], &[TEXT, FOOT]),
        (&[LIST, LIST], &[LIST, LIST]),
    ];
    for (body, stored) in cases {
        for (before, bare) in [
            ([HEAD, NOTES].concat(), BARE),
            (HEAD.to_vec(), &[]),
            (Vec::new(), &[]),
        ] {
            let bare = [bare, &body.concat()].concat();
            let whole = Bytes::from([before, bare.clone()].concat());
            let (skeleton, payload) = Sections::parse(&whole).unwrap().split(&whole);
            assert_eq!(payload, stored.concat());
            assert!(!skeleton.windows(3).any(|part| part == b"abc"));
            let mut out = BytesMut::new();
            Sections::parse_skeleton(&skeleton, &payload)
                .unwrap()
                .write_bare(&payload, &mut out);
            assert_eq!(out, bare);
        }
    }
}

#[test]
fn sections_are_found_in_place() {
    let whole = [HEAD, NOTES, BARE, TEXT].concat();
    let sections = Sections::parse(&whole).unwrap();
    let header = sections.header.unwrap();
    assert_eq!(
        (header.durable, header.priority, header.ttl_ms),
        (true, Some(9), None)
    );
    assert_eq!(sections.annotations.get("x-a"), Some(Value::Bool(true)));
    assert_eq!(sections.properties.message_id, Value::String("id"));
    assert_eq!(
        sections.application_properties.get("k"),
        Some(Value::U32(0))
    );
    let expected = Ok((sections.properties, Value::String("hi")));
    assert_eq!(request(&whole), expected);
    assert_eq!(request(&[TEXT, BARE].concat()), expected);
}

#[test]
fn a_message_has_one_kind_of_body_and_its_sections_in_order() {
    let cases: [(&[&[u8]], Invalid); 9] = [
        (&[], Invalid::NoBody),
        (&[HEAD, BARE, FOOT], Invalid::NoBody),
        (&[NOTES, HEAD, FIRST], Invalid::SectionOrder),
        (&[NOTES, NOTES, FIRST], Invalid::SectionOrder),
        (&[FIRST, TEXT], Invalid::SectionOrder),
        (&[TEXT, TEXT], Invalid::SectionOrder),
        (&[FIRST, FOOT, FIRST], Invalid::SectionOrder),
        (&[b"\x00\x53\x75\xa0\x04abc"], Invalid::Truncated),
        (&[FIRST, b"x"], Invalid::Expected("a message section")),
    ];
    for (parts, invalid) in cases {
        assert_eq!(Sections::parse(&parts.concat()).unwrap_err(), invalid);
    }
}

#[test]
fn a_skeleton_is_refused_with_another_payload() {
    let data = &FIRST[..5];
    assert!(Sections::parse_skeleton(data, b"xyz").is_ok());
    for (skeleton, payload) in [
        (data, &b"longer"[..]),
        (BARE, b"no sections"),
        (BARE, &[NOTES, TEXT].concat()),
        (TEXT, TEXT),
        (FOOT, TEXT),
    ] {
        assert!(Sections::parse_skeleton(skeleton, payload).is_err());
    }
}

#[test]
fn only_the_body_may_be_large() {
    let large = vec![0; METADATA_BYTES_MAX];
    let mut whole = BytesMut::new();
    crate::Writer::new(&mut whole)
        .descriptor(ANNOTATIONS)
        .map(|to| {
            to.symbol("x-large").value(Value::Binary(&large));
        });
    whole.put_slice(FIRST);
    assert!(matches!(Sections::parse(&whole), Err(Invalid::Expected(_))));
}
