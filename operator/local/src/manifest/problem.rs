//! Problems of manifests, each one short line that is safe to print.

use std::fmt::{self, Write as _};
use std::path::{Path, PathBuf};

/// Problems that are reported at once.
pub(super) const PROBLEMS_MAX: usize = 1000;
/// Characters of a field or reason; either may quote the input.
const CHARS_MAX: usize = 500;

/// Place of a thing in a file. Lines are counted from 1; line 0 is the whole file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub file: PathBuf,
    pub line: usize,
}

/// One thing that is wrong in a manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub place: Place,
    /// Dotted path in the object; empty = the object or the file as a whole.
    pub field: String,
    pub reason: String,
}

impl Problem {
    pub(super) fn new(place: Place, field: &str, reason: impl Into<String>) -> Self {
        Self {
            place,
            field: shortened(field.to_owned()),
            reason: shortened(reason.into()),
        }
    }

    pub(super) fn at(file: &Path, line: usize, reason: impl Into<String>) -> Self {
        let file = file.to_owned();
        Self::new(Place { file, line }, "", reason)
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = self.place.file.display().to_string();
        if self.place.line > 0 {
            write!(text, ":{}", self.place.line)?;
        }
        for part in [&self.field, &self.reason] {
            if !part.is_empty() {
                write!(text, ": {part}")?;
            }
        }
        f.write_str(&api::escape::line(&text))
    }
}

/// Keeps the first [`PROBLEMS_MAX`], and says where the rest begins.
pub(super) fn limit(problems: &mut Vec<Problem>) {
    problems.truncate(PROBLEMS_MAX + 1);
    if let Some(next) = problems.get_mut(PROBLEMS_MAX) {
        next.field.clear();
        next.reason = format!("more follow; only the first {PROBLEMS_MAX} are shown");
    }
}

/// Cuts the middle out of a long text: the end of a message says what to do.
fn shortened(text: String) -> String {
    if text.chars().nth(CHARS_MAX).is_none() {
        return text;
    }
    let head = text.floor_char_boundary(CHARS_MAX / 2);
    let tail = text.floor_char_boundary(text.len() - CHARS_MAX / 2);
    format!("{}...{}", &text[..head], &text[tail..])
}
