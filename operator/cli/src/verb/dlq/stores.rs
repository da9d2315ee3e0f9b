//! `millrace dlq list` without a name: the topics and the queues that hold dead letters.

use anyhow::Result;
use api::admin::{DeadLetterCount, DeadLetterQueue, DeadLetterTopic, ErrorCode};
use api::client::Admin;
use serde::Serialize;

use super::Args;
use crate::output::{Format, Table, duration, known, note, show};

/// A topic and a queue have the same fields, so a program that knows only one of them finds its own in each row.
#[derive(Serialize)]
struct Store {
    name: String,
    kind: &'static str,
    topic: Option<String>,
    group: Option<String>,
    queue: Option<String>,
    vhost: Option<String>,
    count: Option<DeadLetterCount>,
}

impl Store {
    fn of_topic(one: DeadLetterTopic) -> Self {
        Self {
            name: one.topic.clone(),
            kind: "topic",
            topic: Some(one.topic),
            group: one.group,
            queue: None,
            vhost: None,
            count: one.count,
        }
    }

    fn of_queue(one: DeadLetterQueue) -> Self {
        Self {
            name: one.queue.clone(),
            kind: "queue",
            topic: None,
            group: None,
            queue: Some(one.queue),
            vhost: Some(one.vhost),
            count: one.count,
        }
    }
}

pub(super) async fn list(admin: &Admin, format: Format, args: &Args) -> Result<()> {
    let (mut stores, only_queues) = (Vec::new(), args.queue || args.vhost.is_some());
    if !only_queues {
        stores.extend(
            admin
                .dead_letter_topics()
                .await?
                .into_iter()
                .map(Store::of_topic),
        );
    }
    if !args.topic {
        match admin.dead_letter_queues().await {
            Err(error)
                if !only_queues
                    && matches!(
                        error.code(),
                        Some(ErrorCode::NotFound | ErrorCode::Forbidden)
                    ) =>
            {
                note(
                    "an older broker lists no queues; see the dead letters of one with millrace dlq list QUEUE",
                );
            }
            queues => {
                let is_wanted = |one: &DeadLetterQueue| {
                    args.vhost.as_ref().is_none_or(|vhost| *vhost == one.vhost)
                };
                stores.extend(queues?.into_iter().filter(is_wanted).map(Store::of_queue));
            }
        }
    }
    show(format, &stores, |stores| table(stores))
}

fn table(stores: &[Store]) -> Table<6> {
    let mut table = Table::new(["NAME", "GROUP", "LETTERS", "OLDEST", "KIND", "VHOST"]);
    for store in stores {
        let oldest = store.count.and_then(|count| count.oldest_seconds);
        table.row([
            store.name.clone(),
            known(store.group.as_ref()),
            known(store.count.map(|count| count.records)),
            known(oldest.map(|seconds| duration(seconds as i64))),
            store.kind.to_owned(),
            known(store.vhost.as_ref()),
        ]);
    }
    table
}
