//! The flags that select dead letters.

use api::admin::{LetterFilter, LetterPosition, RewindFrom};

use crate::verb::key_value;

#[derive(clap::Args)]
#[command(next_help_heading = "Filters")]
pub(super) struct Filter {
    /// Only the letter at this place of a topic
    #[arg(long, value_parser = position, value_name = "PARTITION:OFFSET")]
    at: Option<LetterPosition>,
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
    #[arg(long, value_parser = time_ms, value_name = "TIME")]
    since: Option<i64>,
    /// Only letters up to this time
    #[arg(long, value_parser = time_ms, value_name = "TIME")]
    until: Option<i64>,
}

impl Filter {
    pub(super) fn to_api(&self) -> LetterFilter {
        LetterFilter {
            at: self.at,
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

/// An offset alone is of partition 0.
pub(super) fn position(text: &str) -> Result<LetterPosition, String> {
    let (partition, offset) = text.split_once(':').unwrap_or(("0", text));
    let numbers = partition.parse().ok().zip(offset.parse().ok());
    numbers
        .map(|(partition, offset)| LetterPosition { partition, offset })
        .ok_or_else(|| "write PARTITION:OFFSET, such as 0:17".to_owned())
}

fn time_ms(text: &str) -> Result<i64, String> {
    match (
        text.parse::<jiff::Timestamp>(),
        crate::verb::queue::place(text),
    ) {
        (Ok(time), _) => Ok(time.as_millisecond()),
        (_, Ok(RewindFrom::TimeMs(time_ms))) => Ok(time_ms),
        _ => Err(
            "write an age such as 2h, or a time with its zone such as 2026-07-31T12:00:00Z"
                .to_owned(),
        ),
    }
}
