//! `millrace group delete` and `offset-delete`.

use anyhow::{Result, ensure};
use api::admin::OffsetDeletion;
use api::client::Admin;
use serde_json::json;

use crate::output::{Consent, Format, Loss, Table, counted, done, note, show};

#[derive(clap::Args)]
pub(super) struct OffsetArgs {
    /// ID of the consumer group or share group
    group: String,
    /// Name of the topic
    #[arg(long)]
    topic: String,
    /// Only these partitions, separated by commas; not for a share group
    #[arg(
        short,
        long = "partition",
        value_name = "NUMBER",
        value_delimiter = ','
    )]
    partitions: Vec<i32>,
    #[command(flatten)]
    consent: Consent,
}

pub(super) async fn group(
    admin: &Admin,
    format: Format,
    group: &str,
    consent: Consent,
) -> Result<()> {
    let loss = async {
        let (members, offsets) = match admin.group_offsets(group).await {
            Ok(found) => (found.members, found.offsets.len()),
            // A broker of level 8 has only its last measurement.
            Err(_) => {
                let found = admin.group(group).await?;
                (found.summary.members, found.partitions.len())
            }
        };
        ensure!(members == 0, "the group has members; stop them first");
        Ok(Loss::new(
            format!("delete group '{group}'"),
            format!("its offsets in {}", counted(offsets as u64, "partition")),
        ))
    };
    if !consent.on_terminal(format, loss).await? {
        return Ok(());
    }
    admin.delete_group(group).await?;
    done(
        format,
        &json!({"deleted": group}),
        &format!("group '{group}' is deleted"),
    )
}

pub(super) async fn offsets(admin: &Admin, format: Format, args: OffsetArgs) -> Result<()> {
    let OffsetArgs {
        group,
        topic,
        partitions,
        consent,
    } = args;
    let mut deletion = OffsetDeletion {
        topic: topic.clone(),
        partitions,
        dry_run: true,
    };
    let mut offsets = admin.delete_group_offsets(&group, &deletion).await?;
    ensure!(
        !offsets.is_empty(),
        "the group has no offset there; see millrace lag {group}"
    );
    if consent.dry_run {
        note("dry run: nothing was changed");
    } else {
        let loss = Loss::new(
            format!("delete offsets of group '{group}'"),
            format!(
                "its position in {} of topic '{topic}'",
                counted(offsets.len() as u64, "partition")
            ),
        );
        consent.required(format, async { Ok(loss) }).await?;
        deletion.dry_run = false;
        offsets = admin.delete_group_offsets(&group, &deletion).await?;
    }
    show(format, &offsets, |offsets| {
        let mut table = Table::new(["TOPIC", "PARTITION", "OFFSET"]);
        for one in offsets {
            table.row([
                one.topic.clone(),
                one.partition.to_string(),
                one.offset.to_string(),
            ]);
        }
        table
    })
}
