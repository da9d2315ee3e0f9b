//! The flags that select dead letters.

use api::admin::{LetterFilter, LetterPosition, LetterStore};

use crate::verb::{key_value, time};

#[derive(clap::Args)]
#[command(next_help_heading = "Filters")]
pub(super) struct Filter {
    /// Only the letter at this place of a topic
    #[arg(long, value_parser = position, value_name = "PARTITION:OFFSET")]
    at: Option<LetterPosition>,
    /// Only these letters of a queue, as in the column LETTER of the list; separated by commas
    #[arg(long = "letter", value_name = "LETTER", value_delimiter = ',')]
    letters: Vec<String>,
    /// Only letters that failed in this topic or queue
    #[arg(long, value_name = "NAME")]
    from: Option<String>,
    /// Only letters of this consumer group
    #[arg(long)]
    group: Option<String>,
    /// rejected, delivery_limit or expired; in a topic also discarded or unreadable, in a queue maxlen
    #[arg(long)]
    reason: Option<String>,
    /// Only letters whose error contains this text
    #[arg(long, value_name = "TEXT")]
    error: Option<String>,
    /// Only letters with this key, or routing key
    #[arg(long)]
    key: Option<String>,
    /// Only letters with this header; may be repeated
    #[arg(long = "header", value_parser = key_value, value_name = "KEY=VALUE")]
    headers: Vec<(String, String)>,
    /// Only letters from this time on: an age such as 2h, or a time such as 2026-07-31T12:00:00Z
    #[arg(long, value_parser = time::ms, value_name = "TIME")]
    since: Option<i64>,
    /// Only letters up to this time
    #[arg(long, value_parser = time::ms, value_name = "TIME")]
    until: Option<i64>,
}

impl Filter {
    pub(super) fn to_api(&self) -> LetterFilter {
        LetterFilter {
            at: self.at,
            ids: self.letters.clone(),
            source: self.from.clone(),
            group: self.group.clone(),
            reason: self.reason.clone(),
            error: self.error.clone(),
            key: self.key.clone(),
            headers: self.headers.iter().cloned().collect(),
            since_ms: self.since,
            until_ms: self.until,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.to_api() == LetterFilter::default()
    }
}

/// The argument of `show`, for clap.
pub(super) fn position_or_id(text: &str) -> Result<String, String> {
    match position(text) {
        Err(advice) if !is_id(text) => Err(format!("{advice}, or an id of the column LETTER")),
        _ => Ok(text.to_owned()),
    }
}

/// The filter for a [`position_or_id`]. An id may have digits only, and then it is an offset in a topic.
pub(super) fn single(store: &LetterStore, text: &str) -> LetterFilter {
    let is_id_of_queue = store.vhost.is_some() && is_id(text);
    let at = position(text).ok().filter(|_| !is_id_of_queue);
    LetterFilter {
        at,
        ids: Vec::from_iter(at.is_none().then(|| text.to_ascii_lowercase())),
        ..LetterFilter::default()
    }
}

fn is_id(text: &str) -> bool {
    text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// An offset alone is of partition 0.
fn position(text: &str) -> Result<LetterPosition, String> {
    let (partition, offset) = text.split_once(':').unwrap_or(("0", text));
    let numbers = partition.parse().ok().zip(offset.parse().ok());
    numbers
        .map(|(partition, offset)| LetterPosition { partition, offset })
        .ok_or_else(|| "write PARTITION:OFFSET, such as 0:17".to_owned())
}
