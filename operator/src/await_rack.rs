//! `millrace await-rack FILE`: the init container that gives a broker its rack.
//!
//! The operator writes the rack on the pod, and the kubelet projects it into files. The init container
//! saves it on the broker's volume. A later pod starts with the saved rack when no operator answers.

use std::fs;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

#[cfg(test)]
mod tests;

/// Environment variable: the file on the broker's volume that holds the saved rack. It is not an
/// argument because `spec.image` may pin a build that does not know it.
pub const RACK_FILE: &str = "MILLRACE_RACK_FILE";
/// The projected rack, beside the file that marks the pod as placed.
pub(crate) const PROJECTED: &str = "rack";

/// The kubelet refreshes the file; there is nothing to be woken by.
const LOOK: Duration = Duration::from_millis(250);
/// Without an operator to place it, a new broker starts without a rack rather than not at all.
const PATIENCE: Duration = Duration::from_secs(180);
/// The wait of a broker with a saved rack. A running operator answers sooner, with the node's current label.
const PATIENCE_WITH_SAVED: Duration = Duration::from_secs(5);

/// Where the broker's rack comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    Operator,
    Volume,
    Nowhere,
}

/// Waits until the file `placed` is not empty, and then saves the rack in `rack_file`.
#[must_use]
pub fn await_rack(placed: &Path, rack_file: Option<&Path>) -> Source {
    let (patience, fallback) = if rack_file.is_some_and(Path::exists) {
        (PATIENCE_WITH_SAVED, Source::Volume)
    } else {
        (PATIENCE, Source::Nowhere)
    };
    let begun = Instant::now();
    while saved(placed).is_none() {
        if begun.elapsed() >= patience {
            return fallback;
        }
        std::thread::sleep(LOOK);
    }
    // A full disk must not keep the broker from starting: it also gets the rack from its pod.
    if let Some(file) = rack_file
        && let Err(error) = save(&placed.with_file_name(PROJECTED), file)
    {
        tracing::warn!(%error, file = %file.display(), "cannot save the rack");
    }
    Source::Operator
}

/// The text in `file`; `None` if the file is missing or empty.
#[must_use]
pub fn saved(file: &Path) -> Option<String> {
    let text = fs::read_to_string(file).ok()?;
    Some(text.trim().to_owned()).filter(|rack| !rack.is_empty())
}

fn save(projected: &Path, file: &Path) -> io::Result<()> {
    let rack = fs::read(projected)?;
    if fs::read(file).is_ok_and(|before| before == rack) {
        return Ok(());
    }
    let temporary = file.with_extension("new");
    fs::write(&temporary, rack)?;
    fs::File::open(&temporary)?.sync_all()?;
    fs::rename(temporary, file)
}
