//! Reads a schema from a file or a pipe, up to a bound.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use anyhow::{Context as _, Result};
use model::schema::Format;

const SCHEMA_MIB_MAX: u64 = 16;

pub(super) fn text(path: &Path) -> Result<String> {
    let file = path.display();
    let bytes = read(path, SCHEMA_MIB_MAX)
        .with_context(|| format!("cannot read {file}; the arguments are SUBJECT FILE"))?;
    let text = String::from_utf8(bytes).with_context(|| format!("save {file} as UTF-8"))?;
    // A comment ends at a line feed, so it would swallow a file with the line ends of classic Mac OS.
    Ok(if text.contains('\n') {
        text
    } else {
        text.replace('\r', "\n")
    })
}

pub(super) fn format_of(path: &Path) -> Option<Format> {
    match path.extension()?.to_ascii_lowercase().to_str()? {
        "avsc" => Some(Format::Avro),
        "proto" => Some(Format::Protobuf),
        "json" => Some(Format::Json),
        _ => None,
    }
}

pub(super) fn read(path: &Path, mib_max: u64) -> io::Result<Vec<u8>> {
    let (mut bytes, bytes_max) = (Vec::new(), mib_max << 20);
    File::open(path)?
        .take(bytes_max + 1)
        .read_to_end(&mut bytes)?;
    if bytes.len() as u64 > bytes_max {
        return Err(io::Error::other(format!("it has more than {mib_max} MiB")));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_without_an_end_is_refused() {
        let refused = read(Path::new("/dev/zero"), 1).unwrap_err();
        assert_eq!(refused.to_string(), "it has more than 1 MiB");
    }
}
