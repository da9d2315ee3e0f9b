//! Bounds and estimates the memory of a schema before it is parsed. A text of tiny objects takes 400 times its size.

use model::schema::Format;

use crate::{Invalid, Source};

/// Of a text of up to 1 MiB. One unit takes up to 1 KiB during a registration.
const WEIGHT_MAX: usize = 120_000;
/// Bytes that a parsed schema keeps for one unit, and for one Protobuf definition.
const UNIT_BYTES: usize = 384;
const DEFINITION_BYTES: usize = 2 << 10;

impl Source<'_> {
    /// An estimate of the memory that the parsed schema keeps, without its compiled patterns.
    pub fn parsed_bytes(&self) -> usize {
        let structure = |text: &str| match self.format {
            Format::Protobuf => text.matches([';', '{', ',']).count() * DEFINITION_BYTES,
            Format::Avro | Format::Json => weight(text) * UNIT_BYTES,
        };
        let texts = self.imports.iter().map(|import| import.text);
        let texts = texts.chain([self.text]);
        texts.map(|text| 2 * text.len() + structure(text)).sum()
    }

    /// For a client's text. A stored schema must open without this bound.
    ///
    /// # Errors
    /// The schema and its references have too many values.
    pub fn check_density(&self) -> Result<(), Invalid> {
        if self.format == Format::Protobuf {
            return Ok(());
        }
        let limit = WEIGHT_MAX * self.text.len().div_ceil(1 << 20).max(1);
        let imported: usize = self.imports.iter().map(|import| weight(import.text)).sum();
        if weight(self.text) + imported <= limit {
            return Ok(());
        }
        Err(Invalid::new(format!(
            "the schema and its references have more than {limit} JSON values, where an object with members counts as 3; split the schema"
        )))
    }
}

fn weight(text: &str) -> usize {
    let (mut weight, mut previous) = (1, 0);
    let mut bytes = text.bytes().filter(|byte| !byte.is_ascii_whitespace());
    while let Some(byte) = bytes.next() {
        weight += match (previous, byte) {
            (b'{', b'}') | (b'[', b']') => 0,
            (b'{', _) => 3,
            (b'[' | b',', _) => 1,
            _ => 0,
        };
        while byte == b'"'
            && let Some(inner) = bytes.next().filter(|inner| *inner != b'"')
        {
            if inner == b'\\' {
                bytes.next();
            }
        }
        previous = byte;
    }
    weight
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_value_counts_once_and_an_object_with_members_three_times() {
        for (text, weight) in [
            ("{}", 1),
            ("[ ]", 1),
            ("[1, 2]", 3),
            (r#"{"a": {}, "b": "\",{["}"#, 5),
        ] {
            assert_eq!(super::weight(text), weight, "{text}");
        }
    }
}
