//! Reads a file or a pipe up to a bound.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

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
