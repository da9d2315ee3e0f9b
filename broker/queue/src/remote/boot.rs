//! Which life of this broker a shard hears.
//!
//! What one life sent before it ended may come to a shard after the first batch of the next. It counts for less only if
//! its number is the smaller one, so a number is kept where the clock may have been set back since.

use std::fs;
use std::io;
use std::path::Path;

const FILE: &str = "boot";

/// Milliseconds since 1970, or more if the life before has had that. Reads and writes files in `dir`.
pub(super) fn begin(dir: &Path, now_ms: u64) -> u64 {
    let last = fs::read_to_string(dir.join(FILE)).ok();
    let last = last.and_then(|text| text.trim_end().parse::<u64>().ok());
    let boot = last.map_or(now_ms, |last| now_ms.max(last.saturating_add(1)));
    if let Err(error) = note(dir, boot) {
        tracing::warn!(%error, "shards may take a message twice if the clock is set back before the next start");
    }
    boot
}

fn note(dir: &Path, boot: u64) -> io::Result<()> {
    durable::create_directory(dir)?;
    durable::replace(&dir.join(FILE), format!("{boot}\n").as_bytes())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn a_later_life_has_a_larger_number_whatever_the_clock_says() {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path().join("shards");
        assert_eq!(begin(&dir, 3_000), 3_000);
        assert_eq!(begin(&dir, 1_000), 3_001);
        assert_eq!(begin(&dir, 1_000), 3_002);
        assert_eq!(begin(&dir, 9_000), 9_000);
    }
}
