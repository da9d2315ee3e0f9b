//! Why a configuration cannot be run: all its problems at once, each in one short line.

use std::collections::HashSet;
use std::fmt;
use std::path::PathBuf;

use api::config::Refused;

/// Problems that are listed; the others are counted.
const LISTED_MAX: usize = 20;
/// Characters that are kept of each end of a long text.
const END_CHARS: usize = 240;

/// A configuration that cannot be run. It has at least one problem, and at most one for each key.
#[derive(Debug)]
pub struct Invalid(Vec<Problem>);

/// One reason, in one sentence that says what to do.
#[derive(Debug, thiserror::Error)]
pub enum Problem {
    #[error(
        "cannot read the configuration file {path}: {source}; give a readable file with --config"
    )]
    Unreadable {
        path: PathBuf,
        source: std::io::Error,
    },
    #[error(
        "the configuration file {path} is larger than {} MiB; give a properties file with --config",
        super::file::BYTES_MAX >> 20
    )]
    TooLarge { path: PathBuf },
    #[error(
        "the configuration has {0} keys, more than {max}; give a broker's properties file with --config",
        max = super::KEYS_MAX
    )]
    TooManyKeys(usize),
    #[error(
        "line {line} of the configuration is not key=value: '{text}'; write one property a line"
    )]
    Line { line: usize, text: String },
    #[error(
        "line {line} of the configuration has a \\u that is not the four hexadecimal digits of one character; write the character itself, or \\\\ for a backslash"
    )]
    Escape { line: usize },
    #[error("the configuration lacks {key}; add a line {key}={example}")]
    Missing { key: &'static str, example: String },
    #[error(
        "the configuration lacks cluster.id, which Kafka takes from kafka-storage format; add a line cluster.id=my-cluster, the same on all brokers"
    )]
    NoClusterId,
    /// A value that its key cannot have, in Kafka's words, a key of our own that there is not, or a request for a
    /// protection that brokers do not provide.
    #[error(transparent)]
    Refused(#[from] Refused),
    /// A security setting. Its value may be a secret and is left out.
    #[error("{key} cannot be obeyed: {reason}")]
    Security { key: String, reason: String },
    #[error("{key}={value} is not valid: {reason}")]
    Value {
        key: String,
        value: String,
        reason: String,
    },
    #[error(
        "the volume of {path} has {} MiB for this broker, which needs at least {} MiB for its write-ahead log and its free-space reserve; \
         use a larger volume, lower millrace.disk.free.limit.bytes, or lower millrace.wal.file.bytes on all brokers",
        bytes >> 20,
        needed_bytes.div_ceil(1 << 20)
    )]
    SmallVolume {
        path: PathBuf,
        bytes: u64,
        needed_bytes: u64,
    },
}

impl Invalid {
    /// Keeps the first problem of each key: the later ones follow from it.
    pub(super) fn of(mut problems: Vec<Problem>) -> Self {
        let mut seen = HashSet::new();
        problems.retain(|problem| problem.key().is_none_or(|key| seen.insert(key.to_owned())));
        Self(problems)
    }
}

impl From<Problem> for Invalid {
    fn from(problem: Problem) -> Self {
        Self(vec![problem])
    }
}

impl fmt::Display for Invalid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let [only] = self.0.as_slice() {
            return f.write_str(&only.line());
        }
        write!(f, "the configuration has {} problems:", self.0.len())?;
        for problem in self.0.iter().take(LISTED_MAX) {
            write!(f, "\n  {}", problem.line())?;
        }
        match self.0.len().saturating_sub(LISTED_MAX) {
            0 => Ok(()),
            more => write!(f, "\n  and {more} more"),
        }
    }
}

impl std::error::Error for Invalid {}

impl Problem {
    fn key(&self) -> Option<&str> {
        match self {
            Self::Missing { key, .. } => Some(key),
            Self::Value { key, .. } | Self::Security { key, .. } => Some(key),
            Self::Refused(
                Refused::Unknown { name, .. }
                | Refused::Misnamed { name, .. }
                | Refused::Unprotected { name, .. }
                | Refused::Value { name, .. },
            ) => Some(name),
            _ => None,
        }
    }

    fn line(&self) -> String {
        match self {
            Self::Value { value, .. } | Self::Refused(Refused::Value { value, .. })
                if value.starts_with(['"', '\'']) =>
            {
                excerpt(&format!(
                    "{self}; quotes are part of a value, so remove them"
                ))
            }
            // Kafka's words do not say what to do.
            Self::Refused(refused @ Refused::Value { .. }) => {
                excerpt(&format!("{refused}; correct it in the configuration"))
            }
            _ => excerpt(&self.to_string()),
        }
    }
}

/// `text` as one short line: the middle of a long text is left out and control characters are escaped.
pub(super) fn excerpt(text: &str) -> String {
    let omitted = text.chars().count().saturating_sub(2 * END_CHARS);
    let mut line = String::new();
    for (position, character) in text.chars().enumerate() {
        match position.checked_sub(END_CHARS) {
            Some(0) if omitted > 0 => line.push_str("[...]"),
            Some(beyond) if beyond < omitted => {}
            _ => line.push(character),
        }
    }
    api::escape::line(&line)
}
