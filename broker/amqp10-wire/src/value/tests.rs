use bytes::BytesMut;

use super::*;
use crate::Writer;

fn written(fill: impl FnOnce(&mut Writer<'_>)) -> Vec<u8> {
    let mut out = BytesMut::new();
    fill(&mut Writer::new(&mut out));
    out.to_vec()
}

fn checked(mut bytes: &[u8]) -> Result<Value<'_>, Invalid> {
    read_checked(&mut bytes)
}

#[test]
fn simple_values_have_the_encodings_of_the_specification() {
    let cases: [(Value<'_>, &[u8]); 16] = [
        (Value::Null, b"\x40"),
        (Value::Bool(true), b"\x41"),
        (Value::U8(7), b"\x50\x07"),
        (Value::U16(258), b"\x60\x01\x02"),
        (Value::U32(0), b"\x43"),
        (Value::U32(255), b"\x52\xff"),
        (Value::U32(256), b"\x70\x00\x00\x01\x00"),
        (Value::U64(1), b"\x53\x01"),
        (Value::I32(-1), b"\x54\xff"),
        (Value::I32(128), b"\x71\x00\x00\x00\x80"),
        (Value::I64(-128), b"\x55\x80"),
        (Value::F32(1.0), b"\x72\x3f\x80\x00\x00"),
        (
            Value::Timestamp(1_311_704_463_521),
            b"\x83\x00\x00\x01\x31\x67\xad\xb8\xa1",
        ),
        (Value::Opaque(0x73, b"\0\0\0a"), b"\x73\0\0\0a"),
        (Value::String("é"), b"\xa1\x02\xc3\xa9"),
        (Value::Symbol("a"), b"\xa3\x01a"),
    ];
    for (value, bytes) in cases {
        assert_eq!(checked(bytes), Ok(value));
        assert_eq!(
            written(|to| {
                to.value(value);
            }),
            bytes
        );
    }
}

#[test]
fn a_list_becomes_long_when_its_size_or_its_count_needs_it() {
    for (bytes, code) in [(252, 0xc0), (253, 0xd0), (70_000, 0xd0)] {
        let content = vec![9; bytes];
        let list = written(|to| {
            to.list(|to| {
                to.value(Value::Binary(&content));
            });
        });
        assert_eq!(list[0], code);
        let Ok(Value::List(items)) = checked(&list) else {
            panic!("no list")
        };
        assert_eq!(items.iter().collect::<Vec<_>>(), [Value::Binary(&content)]);
    }
}

#[test]
fn a_composite_loses_only_the_nulls_at_its_end() {
    let bytes = written(|to| {
        to.composite(0x17, |to| {
            to.null().bool(true).null().null();
        });
    });
    assert_eq!(bytes, b"\x00\x53\x17\xc0\x03\x02\x40\x41");
}

#[test]
fn the_elements_of_an_array_share_a_constructor() {
    let long = "x".repeat(300);
    for texts in [&["a", "bc"][..], &["a", &long], &[]] {
        let bytes = written(|to| {
            to.strings(texts.iter().copied());
        });
        assert_eq!(
            checked(&bytes).unwrap().symbols().collect::<Vec<_>>(),
            texts
        );
    }
    let maps = written(|to| {
        to.maps(&[1, 2], |to, number| {
            to.symbol("n").uint(*number);
        });
    });
    let Ok(Value::Array(maps)) = checked(&maps) else {
        panic!("no array")
    };
    let numbers = maps.iter().map(|map| match map {
        Value::Map(entries) => entries.get("n"),
        _ => None,
    });
    assert!(numbers.eq([1, 2].map(|number| Some(Value::U32(number)))));

    let Ok(Value::Array(described)) = checked(b"\xe0\x07\x02\x00\x53\x09\x50\x01\x02") else {
        panic!("no array")
    };
    let Some(Value::Described(last)) = described.iter().last() else {
        panic!("not described")
    };
    assert_eq!(
        (last.descriptor(), last.value()),
        (Descriptor::Code(9), Value::U8(2))
    );
}

#[test]
fn sizes_and_counts_are_not_believed() {
    let cases: [(&[u8], Invalid); 9] = [
        (b"\xb0\xff\xff\xff\xff", Invalid::Truncated),
        (b"\xd0\x00\x00\x00\x04\xff\xff\xff\xff", Invalid::Count),
        (b"\xf0\x00\x00\x00\x05\xff\xff\xff\xff\x40", Invalid::Count),
        (b"\xc0\x02\x02\x40", Invalid::Truncated),
        (b"\xc0\x03\x01\x40\x40", Invalid::Count),
        (b"\xc1\x02\x01\x40", Invalid::Count),
        (b"\xa1\x01\xff", Invalid::Text),
        (b"\x00\x40\x40", Invalid::Descriptor),
        (b"\x57\x00", Invalid::Constructor(0x57)),
    ];
    for (bytes, invalid) in cases {
        assert_eq!(checked(bytes), Err(invalid), "{bytes:x?}");
    }
}

#[test]
fn arrays_of_nulls_do_not_multiply() {
    let nulls = b"\xe0\x02\xff\x40";
    assert!(checked(nulls).is_ok());
    assert_eq!(
        checked(&[b"\xc0\x09\x02", &nulls[..], nulls].concat()),
        Err(Invalid::Count)
    );
}

#[test]
fn nesting_is_bounded() {
    let lists = |depth| {
        (0..depth).fold(vec![0x40], |inner, _| {
            written(|to| {
                to.list(|to| {
                    to.value(read(&mut &inner[..]).unwrap());
                });
            })
        })
    };
    assert!(checked(&lists(DEPTH_MAX)).is_ok());
    assert_eq!(checked(&lists(DEPTH_MAX + 1)), Err(Invalid::TooDeep));
    let descriptors = [b"\x00\x44".repeat(100_000), vec![0x40]].concat();
    assert_eq!(checked(&descriptors), Err(Invalid::TooDeep));
}

#[test]
fn a_simple_element_is_read_as_any_other_or_left_in_place() {
    let mut taken = 0;
    for code in 0..=u8::MAX {
        let bytes = [code, 1, 2, 3, 4, 5];
        for len in 0..=bytes.len() {
            let items = Items {
                count: 1,
                shared: 0,
                bytes: &bytes[..len],
            };
            let (mut simple, mut general) = (items.iter(), items.iter());
            if let Some(value) = simple.next_simple() {
                assert_eq!(general.try_next(), Ok(Some(value)));
                taken += usize::from(len == bytes.len());
            }
            assert_eq!((simple.left, simple.rest), (general.left, general.rest));
        }
    }
    assert_eq!(taken, 6);
}
