//! `millrace cluster verdict`: whether a broker may stop, and what is unavailable while it is away.

use anyhow::{Result, ensure};
use api::admin::{Named, PartitionName, Verdict};
use api::client::Admin;

use crate::output::{Format, Table, counted, note, show};

/// Older brokers name no queue, and do not tell a tolerated partition that goes offline from one that blocks writes.
const NAMING_LEVEL: i16 = 10;

pub(super) async fn run(admin: &Admin, format: Format, broker: i32, exit_code: bool) -> Result<()> {
    let verdict = admin.verdict(broker).await?;
    show(format, &verdict, table)?;
    if format == Format::Table
        && !admin
            .features()
            .await
            .is_ok_and(|features| features.supported >= NAMING_LEVEL)
    {
        note(
            "an older broker does not name the queues that would stop, and lists an offline partition as blocking writes",
        );
    }
    ensure!(
        verdict.may_stop || !exit_code,
        "broker {broker} may not stop now"
    );
    Ok(())
}

fn table(verdict: &Verdict) -> Table<2> {
    let mut table = Table::new(["MAY STOP", if verdict.may_stop { "yes" } else { "no" }]);
    let mut line = |effect: &str, names: Named<String>, is_unavoidable: bool| {
        let remark = if is_unavoidable {
            " (no spare replica, so waiting does not help)"
        } else {
            ""
        };
        if names.count > 0 {
            table.row([effect.to_owned(), format!("{names}{remark}")]);
        }
    };
    let blocked: Vec<_> = verdict
        .tolerated
        .iter()
        .filter(|name| verdict.tolerated_offline.binary_search(name).is_err())
        .cloned()
        .collect();
    line(
        "would go offline",
        partitions(&verdict.would_go_offline),
        false,
    );
    line(
        "would block writes",
        partitions(&verdict.would_block_writes),
        false,
    );
    line(
        "would lose a majority",
        named(&verdict.quorum_critical),
        false,
    );
    line(
        "would go offline",
        partitions(&verdict.tolerated_offline),
        true,
    );
    line("would block writes", partitions(&blocked), true);
    line(
        "would lose a majority",
        named(&verdict.tolerated_groups),
        true,
    );
    let queues = &verdict.would_stop_queues;
    line(
        "would stop queues",
        Named {
            count: queues.count,
            ..named(&queues.first)
        },
        false,
    );
    if !verdict.would_lose_acks.is_empty() {
        let led = counted(verdict.would_lose_acks.len() as u64, "partition");
        table.row([
            "leads".to_owned(),
            format!("{led} that a drain would hand over"),
        ]);
    }
    table
}

/// The brokers' own topics have many partitions, so those are only counted.
fn partitions(names: &[PartitionName]) -> Named<String> {
    let (internal, own): (Vec<_>, Vec<_>) =
        names.iter().partition(|name| name.topic.starts_with("__"));
    let mut names = named(&own);
    if !internal.is_empty() {
        names.count += 1;
        names
            .first
            .push(counted(internal.len() as u64, "internal partition"));
    }
    names
}

fn named(all: &[impl ToString]) -> Named<String> {
    let mut names = Named::default();
    all.iter().for_each(|one| names.add(|| one.to_string()));
    names
}
