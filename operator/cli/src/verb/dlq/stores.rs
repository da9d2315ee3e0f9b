//! `millrace dlq list` without a name: the topics and the queues that hold dead letters.

use anyhow::Result;
use api::admin::{DeadLetterQueue, DeadLetterTopic, ErrorCode};
use api::client::Admin;
use serde::Serialize;

use super::Args;
use crate::output::{Format, Table, duration, known, note, show};

#[derive(Serialize)]
#[serde(untagged)]
enum Store {
    Topic(DeadLetterTopic),
    Queue(DeadLetterQueue),
}

pub(super) async fn list(admin: &Admin, format: Format, args: &Args) -> Result<()> {
    let (mut stores, only_queues) = (Vec::new(), args.queue || args.vhost.is_some());
    if !only_queues {
        stores.extend(
            admin
                .dead_letter_topics()
                .await?
                .into_iter()
                .map(Store::Topic),
        );
    }
    // Scripts read a list of topics.
    if !args.topic && (only_queues || format == Format::Table) {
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
                stores.extend(queues?.into_iter().filter(is_wanted).map(Store::Queue));
            }
        }
    }
    show(format, &stores, |stores| table(stores))
}

fn table(stores: &[Store]) -> Table<6> {
    let mut table = Table::new(["NAME", "GROUP", "LETTERS", "OLDEST", "KIND", "VHOST"]);
    for store in stores {
        let (name, group, count, kind, vhost) = match store {
            Store::Topic(one) => (&one.topic, one.group.as_ref(), one.count, "topic", None),
            Store::Queue(one) => (&one.queue, None, one.count, "queue", Some(&one.vhost)),
        };
        let oldest = count.and_then(|count| count.oldest_seconds);
        table.row([
            name.clone(),
            known(group),
            known(count.map(|count| count.records)),
            known(oldest.map(|seconds| duration(seconds as i64))),
            kind.to_owned(),
            known(vhost),
        ]);
    }
    table
}
