//! The input is a schema, a zero byte, and a rest. The rest is checked as a payload, and compared as a second schema.
#![no_main]

use libfuzzer_sys::fuzz_target;
use model::schema::{Compatibility, Format, Policy};
use schema::{Rules, Schema, Source};

fn parse(format: Format, text: &[u8], rules: Rules) -> Option<Schema> {
    let text = str::from_utf8(text).ok()?;
    Schema::parse(Source {
        format,
        text,
        imports: &[],
        rules,
    })
    .ok()
}

fuzz_target!(|data: &[u8]| {
    let mut parts = data.splitn(2, |byte| *byte == 0);
    let (text, rest) = (
        parts.next().unwrap_or_default(),
        parts.next().unwrap_or_default(),
    );
    for format in [Format::Avro, Format::Protobuf, Format::Json] {
        let Some(schema) = parse(format, text, Rules::Accepted) else {
            continue;
        };
        let _ = schema.check(rest, &[0]);
        if let Some(other) = parse(format, rest, Rules::Accepted) {
            let _ = schema.may_follow(&other, Compatibility::Full, Policy::Strict);
        }
        // The registry stores the canonical text of a new schema, and every broker parses that.
        if let Some(canonical) = parse(format, text, Rules::New).map(|new| new.canonical())
            && let Some(stored) = parse(format, canonical.as_bytes(), Rules::Accepted)
        {
            assert_eq!(stored.canonical(), canonical);
        }
    }
});
