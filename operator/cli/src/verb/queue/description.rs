//! `millrace queue show`.

use anyhow::{Context as _, Result};
use api::admin::{ErrorCode, Queue, QueueDetails, QueueSetting};
use serde::Serialize;
use serde_json::{Value, json};

use crate::output::{Format, Table, cell, note, section, sentence, show};
use crate::verb::Target;
use crate::verb::target::ManagementAddress;

#[derive(clap::Args)]
pub(super) struct Args {
    pub(super) name: String,
    #[command(flatten)]
    management: ManagementAddress,
}

#[derive(Serialize)]
struct Description {
    #[serde(flatten)]
    queue: Queue,
    #[serde(flatten)]
    details: Option<QueueDetails>,
    /// As the management API has them. Absent if that API cannot be asked.
    consumer_details: Option<Vec<Value>>,
}

pub(super) async fn run(target: &Target, vhost: &str, args: Args) -> Result<()> {
    let (admin, format) = (target.admin()?, target.output);
    let queue = admin.queue(vhost, &args.name).await?;
    let details = match admin.queue_details(vhost, &args.name).await {
        // An older broker keeps the routes that it does not know for administrators.
        Err(error)
            if matches!(
                error.code(),
                Some(ErrorCode::NotFound | ErrorCode::Forbidden)
            ) =>
        {
            None
        }
        details => Some(details?),
    };
    let consumers = match queue.consumers {
        Some(1..) => consumers(target, vhost, &args).await,
        _ => Ok(Vec::new()),
    };
    if let Err(error) = &consumers {
        note(&format!(
            "{}; so the consumers are not listed",
            sentence(error)
        ));
    }
    let description = Description {
        queue,
        details,
        consumer_details: consumers.ok(),
    };
    show(format, &description, |own| {
        super::summary(std::slice::from_ref(&own.queue))
    })?;
    if format == Format::Table {
        section(&settings(&description))?;
        section(&bindings(&description))?;
        section(&consumer_table(&description))?;
        super::convert::note_state(&description.queue);
        if let Some(records) = description.queue.skipped_records {
            note(&format!(
                "the queue has skipped {records} records of its topic, which were deleted before it took them or were too large for its shard"
            ));
        }
        if let Some(cause) = &description.queue.feed_denial {
            note(&format!(
                "the queue is not fed, because {cause}; restore a lost right, or declare the queue again as another user"
            ));
        }
        if description.details.is_none() {
            note("an older broker does not tell the policies and the bindings of a queue");
        }
    }
    super::warn_of_mistakes(&admin, &description.queue).await;
    Ok(())
}

/// Only the management API knows the channels of AMQP clients.
async fn consumers(target: &Target, vhost: &str, args: &Args) -> Result<Vec<Value>> {
    let management = args.management.open(target).await?;
    let queue = super::find(&management, vhost, &args.name).await?;
    queue["consumer_details"]
        .as_array()
        .cloned()
        .context("the management API lists no consumers")
}

fn settings(description: &Description) -> Table<3> {
    let Description { queue, details, .. } = description;
    let declared = || {
        let mut arguments = queue.arguments.clone();
        arguments.extend(queue.overrides.clone());
        let setting = |(name, value)| QueueSetting {
            name,
            value,
            source: "argument".to_owned(),
        };
        arguments.into_iter().map(setting).collect()
    };
    let mut table = Table::new(["SETTING", "SOURCE", "VALUE"]);
    for QueueSetting {
        name,
        value,
        source,
    } in details
        .as_ref()
        .map_or_else(declared, |details| details.settings.clone())
    {
        table.row([
            name,
            source,
            if value == "" {
                value.to_string()
            } else {
                cell(&value)
            },
        ]);
    }
    table
}

fn bindings(description: &Description) -> Table<3> {
    let mut table = Table::new(["BOUND TO", "ROUTING KEY", "ARGUMENTS"]);
    for binding in description
        .details
        .iter()
        .flat_map(|details| &details.bindings)
    {
        table.row([
            binding.exchange.clone(),
            cell(&json!(binding.routing_key)),
            cell(&json!(binding.arguments)),
        ]);
    }
    table
}

fn consumer_table(description: &Description) -> Table<5> {
    let mut table = Table::new(["CONSUMER", "CONNECTION", "USER", "ACKNOWLEDGES", "PREFETCH"]);
    for consumer in description.consumer_details.iter().flatten() {
        let channel = &consumer["channel_details"];
        let values = [
            &consumer["consumer_tag"],
            &channel["connection_name"],
            &channel["user"],
            &consumer["ack_required"],
            &consumer["prefetch_count"],
        ];
        table.row(values.map(cell));
    }
    table
}
