//! The properties file: bytes to text, and text to keys and values.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use java_properties::{LineContent, PropertiesIter};

use super::Problem;

/// Four times what a ConfigMap can hold.
pub(super) const BYTES_MAX: u64 = 4 << 20;

const BYTE_ORDER_MARK: char = '\u{feff}';

/// The keys with their values, and the lines that could not be read. The last of two equal keys wins.
pub type Parsed = (BTreeMap<String, String>, Vec<Problem>);

/// Reads no more than the limit, also from a pipe.
pub fn read(path: &Path) -> Result<String, Problem> {
    let path = path.to_owned();
    let mut bytes = Vec::new();
    match File::open(&path).and_then(|file| file.take(BYTES_MAX + 1).read_to_end(&mut bytes)) {
        Err(source) => Err(Problem::Unreadable { path, source }),
        Ok(length) if length as u64 > BYTES_MAX => Err(Problem::TooLarge { path }),
        Ok(_) => Ok(decode(&bytes)),
    }
}

/// UTF-16 with a byte order mark, else UTF-8, else ISO 8859-1, which is Java's encoding for properties.
fn decode(bytes: &[u8]) -> String {
    let utf16 = |rest: &[u8], unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = rest.as_chunks::<2>().0.iter().copied().map(unit).collect();
        String::from_utf16_lossy(&units)
    };
    match bytes {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        _ => {
            let rest = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
            let latin1 = |_| rest.iter().copied().map(char::from).collect();
            String::from_utf8(rest.to_vec()).unwrap_or_else(latin1)
        }
    }
}

/// One `key=value` a line, without escapes or continued lines.
pub(super) fn parse_plain(text: &str) -> Parsed {
    let (mut settings, mut problems) = Parsed::default();
    for (number, line) in (1..).zip(text.lines()) {
        let line = line.trim();
        if line.is_empty() || is_comment(line) {
            continue;
        }
        match line.split_once('=') {
            Some((key, value)) if !key.trim().is_empty() => {
                settings.insert(key.trim().to_owned(), value.trim().to_owned());
            }
            _ => problems.push(Problem::Line {
                line: number,
                text: line.to_owned(),
            }),
        }
    }
    (settings, problems)
}

/// The format of `java.util.Properties`. Values are trimmed, as Kafka trims them.
pub fn parse_java(text: &str) -> Parsed {
    // The mark makes the library decode UTF-8. It drops a last line that ends in a backslash unless a line follows.
    let text = format!(
        "{BYTE_ORDER_MARK}{}\n",
        text.replace("\r\n", "\n").replace('\r', "\n")
    );
    let lines: Vec<&str> = text.trim_start_matches(BYTE_ORDER_MARK).lines().collect();
    let source = |number: usize| {
        let line = lines.get(number.saturating_sub(1));
        line.copied().unwrap_or_default().trim()
    };
    let (mut settings, mut problems) = Parsed::default();
    for parsed in PropertiesIter::new(text.as_bytes()) {
        match parsed {
            Ok(parsed) => match (parsed.line_number(), parsed.consume_content()) {
                (line, LineContent::KVPair(key, _)) if key.trim().is_empty() => {
                    let text = source(line).to_owned();
                    problems.push(Problem::Line { line, text });
                }
                (_, LineContent::KVPair(key, value)) => {
                    settings.insert(key.trim().to_owned(), value.trim().to_owned());
                }
                (_, LineContent::Comment(_)) => {}
            },
            Err(error) => {
                let line = error.line_number().unwrap_or_default();
                // Unlike Java, the library unescapes comments too, and fails on `# C:\users`.
                if !is_comment(source(line)) {
                    problems.push(Problem::Escape { line });
                }
            }
        }
    }
    (settings, problems)
}

fn is_comment(trimmed_line: &str) -> bool {
    trimmed_line.starts_with(['#', '!'])
}
