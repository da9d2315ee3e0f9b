//! `millrace topic consume`: searches of the admin API, each from the cursor of the one before.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Result, ensure};
use api::admin::{
    MessageFilter, MessagePage, MessageSearch, MessagesFrom, RecordPosition, RewindFrom,
};
use api::client::Admin;

use super::printer::{Printer, Style};
use crate::output::{Format, Progress, note};
use crate::verb::message_filter::Conditions;
use crate::verb::{key_value, queue};

const PAGE_RECORDS: u64 = 1_000;
const LAST_RECORDS: u64 = 10;
const WAIT_MS: u32 = 5_000;
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

#[derive(clap::Args)]
pub(super) struct Args {
    name: String,
    /// first, last, next, an offset, an age such as 15m, or a time such as 2026-01-31T12:00:00Z; next implies --follow
    #[arg(long, default_value = "first", value_parser = start)]
    from: MessagesFrom,
    /// End after so many records. With --from last: start so many records before the end, by default 10
    #[arg(short = 'n', long, value_parser = clap::value_parser!(u64).range(1..))]
    limit: Option<u64>,
    /// Only this partition
    #[arg(short, long)]
    partition: Option<i32>,
    /// Wait for new records at the end
    #[arg(short, long)]
    follow: bool,
    #[command(flatten)]
    conditions: Conditions,
    /// Only records with this value in the decoded key, such as id=7; may be repeated
    #[arg(long = "key-field", value_name = "PATH=VALUE", value_parser = key_value)]
    key_fields: Vec<(String, String)>,
    #[command(flatten)]
    style: Style,
}

struct Reader<'a> {
    admin: &'a Admin,
    name: String,
    follows: bool,
    /// The troubles of the last request. Each is reported once.
    troubles: BTreeSet<String>,
    examined: u64,
    progress: Progress,
}

pub(super) async fn run(admin: &Admin, format: Format, args: Args) -> Result<()> {
    let follows = args.follow || args.from == MessagesFrom::Next;
    let mut printer = Printer::new(format, args.style)?;
    let filter = args.conditions.with_key_fields(args.key_fields)?;
    let mut search = MessageSearch {
        from: args.from,
        partition: args.partition,
        filter,
        ..MessageSearch::default()
    };
    // The ends are fixed now, so that a fast producer cannot keep the command running.
    let offsets = admin.topic_offsets(&args.name).await?;
    if !follows {
        search.until = offsets
            .iter()
            .filter_map(|of| {
                Some(RecordPosition {
                    partition: of.partition,
                    offset: of.end?,
                })
            })
            .collect();
    }
    let mut reader = Reader {
        admin,
        name: args.name,
        follows,
        troubles: BTreeSet::new(),
        examined: 0,
        progress: Progress::new(),
    };
    let mut left = args.limit.unwrap_or(u64::MAX);
    if search.from == MessagesFrom::Last {
        search.from = reader
            .rewind(search.clone(), args.limit.unwrap_or(LAST_RECORDS))
            .await?;
        left = u64::MAX;
    }
    search.decode = printer.decodes();
    loop {
        search.limit = Some(left.min(PAGE_RECORDS) as u32);
        let page = reader.page(&search).await?;
        if !page.messages.is_empty() || page.at_end {
            reader.progress = Progress::new();
        }
        left = left.saturating_sub(page.messages.len() as u64);
        if !printer.print(&page.messages)? || left == 0 {
            return Ok(());
        }
        if page.at_end && !follows {
            ensure!(
                page.unavailable.is_empty(),
                "the output is incomplete: a partition could not be read"
            );
            return Ok(());
        }
        search.from = MessagesFrom::Cursor(page.next);
        search.wait_ms = if follows { WAIT_MS } else { 0 };
    }
}

impl Reader<'_> {
    /// The place before the newest `count` records that match. They are only counted, so any number of them fits in memory.
    async fn rewind(&mut self, mut search: MessageSearch, mut count: u64) -> Result<MessagesFrom> {
        search.bytes_max = Some(0);
        while count > 0 {
            search.limit = Some(count.min(PAGE_RECORDS) as u32);
            let page = self.page(&search).await?;
            count = count.saturating_sub(page.messages.len() as u64);
            match page.older {
                Some(older) => search.from = MessagesFrom::Cursor(older),
                None => return Ok(MessagesFrom::First),
            }
        }
        // The page before that place has the cursor that leads forward from it.
        (search.limit, search.filter) = (Some(1), MessageFilter::default());
        Ok(MessagesFrom::Cursor(self.page(&search).await?.next))
    }

    async fn page(&mut self, search: &MessageSearch) -> Result<MessagePage> {
        let page = loop {
            match self.admin.search_topic(&self.name, search).await {
                Err(error) if self.follows && error.is_transient() => {
                    self.report(&[format!("{error}; retrying")])
                }
                page => break page?,
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        };
        self.report(&page.unavailable);
        self.examined += page.examined;
        if page.messages.is_empty() && (!page.at_end || page.older.is_some()) {
            self.progress
                .update(&format!("records searched: {}", self.examined));
        }
        if self.follows && page.at_end && !page.unavailable.is_empty() {
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
        Ok(page)
    }

    fn report(&mut self, troubles: &[String]) {
        let troubles: BTreeSet<_> = troubles.iter().cloned().collect();
        for new in troubles.difference(&self.troubles) {
            self.progress = Progress::new();
            note(new);
        }
        self.troubles = troubles;
    }
}

pub(super) fn start(text: &str) -> Result<MessagesFrom, String> {
    Ok(match queue::place(text) {
        Ok(RewindFrom::First) => MessagesFrom::First,
        Ok(RewindFrom::Next) => MessagesFrom::Next,
        Ok(RewindFrom::Offset(offset)) => MessagesFrom::Offset(offset),
        Ok(RewindFrom::TimeMs(time_ms)) => MessagesFrom::TimeMs(time_ms),
        Err(_) if text == "last" => MessagesFrom::Last,
        Err(_) => {
            return Err(format!(
                "expected first, last, next, an offset, {}",
                api::time::FORMS
            ));
        }
    })
}
