//! `millrace cluster health`.

use std::fmt::Display;

use anyhow::{Result, ensure};
use api::admin::{Health, Named};
use api::client::Admin;
use serde::Serialize;

use crate::output::{Format, Table, note, show};

/// A misplaced partition has all its replicas, so it does not make the cluster unhealthy.
const MISPLACED: &str = "partitions misplaced";

#[derive(Serialize)]
struct Report {
    #[serde(flatten)]
    health: Health,
    brokers_down: Named<i32>,
}

pub(super) async fn run(admin: &Admin, format: Format, exit_zero: bool) -> Result<()> {
    let cluster = admin.cluster().await?;
    let mut health = admin.health().await?;
    let figures = super::figures(admin).await.unwrap_or_default();
    let unanswered = figures.unanswered;
    // Brokers of release 0.2.0 report a full disk only in their figures.
    if health.disks_full.count == 0 {
        for (id, _) in figures.brokers.iter().filter(|(_, own)| own.disk_alarm) {
            health.disks_full.add(|| *id);
        }
    }
    let mut brokers_down = Named::default();
    for broker in cluster
        .brokers
        .iter()
        .filter(|broker| broker.fenced || unanswered.contains(&broker.id))
    {
        brokers_down.add(|| broker.id);
    }
    let slow = &health.brokers_unanswered;
    if slow.first.iter().any(|id| !brokers_down.first.contains(id)) {
        note(&format!(
            "these brokers did not answer in time, so partitions that they lead may be offline too: {slow}"
        ));
    }
    if health.restore_held {
        note(
            "the cluster was restored and is held: nothing expires until `millrace restore finish`",
        );
    }
    if let Some(warning) = &health.level_warning {
        note(warning);
    }
    if health.queues_without_declarer.count > 0 {
        note(&format!(
            "these topic-fed queues have no known declarer, so no loss of a right stops them: {}; declare them again at feature level 11",
            health.queues_without_declarer
        ));
    }
    let rows = [
        row("partitions offline", &health.offline),
        row("partitions under min ISR", &health.under_min_isr),
        row("partitions under-replicated", &health.under_replicated),
        row(MISPLACED, &health.misplaced),
        row("queues unavailable", &health.queues_unavailable),
        row("queues degraded", &health.queues_degraded),
        row("queues not fed", &health.queues_not_fed),
        row("brokers down", &brokers_down),
        row("brokers with a full disk", &health.disks_full),
    ];
    show(
        format,
        &Report {
            health,
            brokers_down,
        },
        |_| {
            let mut table = Table::new(["FAULT", "COUNT", "NAMES"]);
            for (fault, count, names) in &rows {
                table.row([(*fault).to_owned(), count.to_string(), names.clone()]);
            }
            table
        },
    )?;
    let found = rows
        .iter()
        .filter(|(fault, count, _)| *count > 0 && *fault != MISPLACED);
    let mut faults: Vec<&str> = found.map(|(fault, ..)| *fault).collect();
    let silent_voters = cluster
        .voters
        .iter()
        .filter(|id| unanswered.contains(id))
        .count();
    if cluster.controller.is_none()
        || (silent_voters > 0 && 2 * silent_voters >= cluster.voters.len())
    {
        faults.push("no controller, so the counts may be stale");
    }
    ensure!(
        exit_zero || faults.is_empty(),
        "the cluster is not healthy: {}",
        faults.join("; ")
    );
    Ok(())
}

fn row<T: Display>(fault: &'static str, named: &Named<T>) -> (&'static str, usize, String) {
    (fault, named.count, named.to_string())
}
