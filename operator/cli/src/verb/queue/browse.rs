//! `millrace queue browse`.

use anyhow::{Result, bail};
use api::admin::{
    Browse, BrowseFrom, Browsed, Message, MessageFilter, MessageSearch, MessagesFrom, Payload,
    RewindFrom,
};
use api::client::Admin;

use super::place;
use crate::output::{Format, Progress, Table, payload, show};
use crate::verb::message_filter::Conditions;

const PAGE_MESSAGES: usize = 1_000;
/// Characters of a text that the table shows; JSON has all of it.
const PREVIEW_CHARS_MAX: usize = 60;

#[derive(clap::Args)]
pub(super) struct Args {
    name: String,
    /// Leave out so many ready messages
    #[arg(long, default_value_t = 0)]
    skip: u32,
    /// Show what the queue retains (x-retain) instead: from `first`, an offset, an age such as 15m, or a time
    #[arg(long, value_parser = place, conflicts_with = "skip")]
    from: Option<RewindFrom>,
    /// Show so many messages at most; without a filter, fewer when they exceed 1 MiB
    #[arg(long, default_value_t = 20)]
    limit: u32,
    #[command(flatten)]
    conditions: Conditions,
}

pub(super) async fn run(admin: &Admin, format: Format, vhost: &str, args: Args) -> Result<()> {
    let filter = args.conditions.with_key_fields(Vec::new())?;
    let page = if filter == MessageFilter::default() {
        let from = args
            .from
            .map_or(BrowseFrom::Ready(args.skip), BrowseFrom::Retained);
        admin
            .browse_queue(
                vhost,
                &args.name,
                &Browse {
                    from,
                    limit: args.limit,
                },
            )
            .await?
    } else {
        let from = match args.from {
            None => MessagesFrom::Offset(args.skip.into()),
            Some(RewindFrom::First) => MessagesFrom::First,
            Some(RewindFrom::Next) => MessagesFrom::Next,
            Some(RewindFrom::Offset(offset)) => MessagesFrom::Offset(offset),
            Some(RewindFrom::TimeMs(time_ms)) => MessagesFrom::TimeMs(time_ms),
        };
        let search = MessageSearch {
            from,
            retained: args.from.is_some(),
            filter,
            ..MessageSearch::default()
        };
        find(admin, vhost, &args.name, search, args.limit as usize).await?
    };
    show(format, &page, |page| table(page))
}

async fn find(
    admin: &Admin,
    vhost: &str,
    name: &str,
    mut search: MessageSearch,
    limit: usize,
) -> Result<Vec<Browsed>> {
    let (mut found, mut examined, mut progress) = (Vec::new(), 0, Progress::new());
    loop {
        search.limit = u32::try_from(limit.saturating_sub(found.len()).min(PAGE_MESSAGES)).ok();
        let page = admin.search_queue(vhost, name, &search).await?;
        found.extend(page.messages.into_iter().map(browsed));
        match page.unavailable.first() {
            _ if found.len() >= limit => return Ok(found),
            Some(cause) => bail!("the search is incomplete: {cause}"),
            None if page.at_end => return Ok(found),
            None => search.from = MessagesFrom::Cursor(page.next),
        }
        examined += page.examined;
        progress.update(&format!("messages searched: {examined}"));
    }
}

/// A search gives the same output as a plain listing.
fn browsed(message: Message) -> Browsed {
    let amqp = message.amqp.unwrap_or_default();
    let headers = message.headers.into_iter().map(|(name, value)| {
        let text = value.as_ref().map(payload);
        let is_json = amqp.typed_headers.contains(&name) || name == "x-death";
        let typed = text
            .as_deref()
            .filter(|_| is_json)
            .and_then(|json| serde_json::from_str(json).ok());
        (name, typed.unwrap_or_else(|| text.into()))
    });
    Browsed {
        place: message.offset,
        routing_key: message.key.as_ref().map(payload).unwrap_or_default(),
        headers: headers.collect(),
        exchange: amqp.exchange,
        redelivered: amqp.redelivered,
        delivery_count: amqp.delivery_count,
        bytes: message.bytes,
        body: message.body.unwrap_or_else(|| Payload::Text(String::new())),
    }
}

fn table(page: &[Browsed]) -> Table<6> {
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
