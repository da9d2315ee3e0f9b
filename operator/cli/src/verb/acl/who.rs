//! `millrace acl who`.

use anyhow::{Context as _, Result};
use api::admin::{AccessKind, AccessQuery, AclOperation};
use api::client::Admin;
use clap::ArgGroup;

use super::{OPERATIONS, one_of, word};
use crate::output::{Format, Table, note, show};

#[derive(clap::Args)]
#[command(group(ArgGroup::new("object").required(true)))]
pub(super) struct Args {
    /// The topic to ask about
    #[arg(long, group = "object", value_name = "NAME")]
    topic: Option<String>,
    /// The group to ask about
    #[arg(long, group = "object", value_name = "ID")]
    group: Option<String>,
    /// The queue to ask about
    #[arg(long, group = "object", value_name = "NAME")]
    queue: Option<String>,
    /// The exchange to ask about
    #[arg(long, group = "object", value_name = "NAME")]
    exchange: Option<String>,
    /// The virtual host of the queue or the exchange [default: /]
    #[arg(long, conflicts_with_all = ["topic", "group"])]
    vhost: Option<String>,
    /// The operation to ask about; alter stands for the permission to configure a queue or an exchange
    #[arg(long, default_value = "read", ignore_case = true, value_parser = one_of::<AclOperation>(&OPERATIONS[1..]))]
    operation: AclOperation,
}

pub(super) async fn run(admin: &Admin, format: Format, args: Args) -> Result<()> {
    let objects = [
        (AccessKind::Topic, args.topic),
        (AccessKind::Group, args.group),
        (AccessKind::Queue, args.queue),
        (AccessKind::Exchange, args.exchange),
    ];
    let (kind, name) = objects
        .into_iter()
        .find_map(|(kind, name)| Some((kind, name?)))
        .context("name an object")?;
    let query = AccessQuery {
        kind,
        name,
        vhost: args.vhost,
        operation: args.operation,
    };
    let report = admin.access(&query).await?;
    show(format, &report, |report| {
        let mut table = Table::new([
            "PRINCIPAL",
            &word(query.operation).to_uppercase(),
            "BECAUSE OF",
        ]);
        for right in &report.rights {
            table.row([
                right.principal.clone(),
                right.verdict.to_string(),
                right.reasons.join("; "),
            ]);
        }
        table
    })?;
    if format == Format::Table {
        report.notes.iter().for_each(|text| note(text));
    }
    Ok(())
}
