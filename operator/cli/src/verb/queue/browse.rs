//! `millrace queue browse`.

use api::admin::{Browse, BrowseFrom, Browsed, Payload, RewindFrom};

use super::place;
use crate::output::Table;

/// Characters of a text that the table shows; JSON has all of it.
const PREVIEW_CHARS_MAX: usize = 60;

#[derive(clap::Args)]
pub(super) struct Args {
    pub(super) name: String,
    /// Leave out so many ready messages
    #[arg(long, default_value_t = 0)]
    skip: u32,
    /// Show what the queue retains (x-retain) instead: from `first`, an offset, or how long ago: 90s, 15m, 2h, 7D
    #[arg(long, value_parser = place, conflicts_with = "skip")]
    from: Option<RewindFrom>,
    /// Show so many messages at most; fewer when they exceed 1 MiB
    #[arg(long, default_value_t = 20)]
    limit: u32,
}

impl Args {
    pub(super) fn asked(&self) -> Browse {
        let ready = BrowseFrom::Ready(self.skip);
        Browse {
            from: self.from.map_or(ready, BrowseFrom::Retained),
            limit: self.limit,
        }
    }
}

pub(super) fn table(page: &[Browsed]) -> Table<6> {
    let mut table = Table::new([
        "PLACE",
        "EXCHANGE",
        "ROUTING KEY",
        "FAILED",
        "BYTES",
        "BODY",
    ]);
    for message in page {
        table.row([
            message.place.to_string(),
            preview(&message.exchange),
            preview(&message.routing_key),
            message.delivery_count.to_string(),
            message.bytes.to_string(),
            match &message.body {
                Payload::Text(text) => preview(text),
                Payload::Base64(_) => "(binary)".to_owned(),
            },
        ]);
    }
    table
}

/// The beginning of what a publisher wrote. The table escapes it.
fn preview(text: &str) -> String {
    let mut chars = text.chars();
    let mut shown: String = chars.by_ref().take(PREVIEW_CHARS_MAX).collect();
    shown.extend(chars.next().map(|_| '…'));
    shown
}

#[cfg(test)]
mod tests {
    use super::preview;

    #[test]
    fn a_preview_is_short() {
        assert_eq!(preview(&"ä".repeat(61)), "ä".repeat(60) + "…");
    }
}
