//! `millrace status`: a cluster on Kubernetes at a glance.

use anyhow::{Context as _, Result};
use api::admin::Health;
use operator_plugin::{Selection, Status};

use crate::output::{self, Format, Table, age, known};
use crate::plugin;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// How to print the answer
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
    #[command(flatten)]
    selection: Selection,
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let mut found = plugin::find(args.selection).await;
    if !plugin::is_active() {
        found = found.context(
            "status needs a cluster on Kubernetes (for another, use millrace cluster health)",
        );
    }
    let status = Box::pin(found?.status()).await?;
    if args.output != Format::Table {
        return output::data(args.output, &status);
    }
    output::show(Format::Table, &status, cluster)?;
    section(conditions(&status))?;
    section(pods(&status))?;
    if !status.not_ready.is_empty() {
        section(not_ready(&status))?;
    }
    if let Some(seen) = &status.health {
        section(health(seen))?;
    }
    for part in &status.unknown {
        output::note(&format!("not known: {part}"));
    }
    Ok(())
}

fn section<const N: usize>(table: Table<N>) -> Result<()> {
    output::print("\n")?;
    output::show(Format::Table, &(), |()| table)
}

fn cluster(status: &Status) -> Table<7> {
    let mut table = Table::new([
        "CLUSTER",
        "BROKERS",
        "RESOURCES",
        "LEVEL",
        "IMAGE",
        "KAFKA",
        "AMQP",
    ]);
    let ready = status.pods.iter().filter(|pod| pod.ready).count();
    table.row([
        format!("{}/{}", status.namespace, status.name),
        format!("{ready}/{}", status.replicas),
        format!(
            "{}/{}",
            status.resources - status.not_ready.len(),
            status.resources
        ),
        known(status.feature_level),
        known(status.image.as_ref()),
        known(status.kafka_bootstrap.as_ref()),
        known(status.amqp_address.as_ref()),
    ]);
    table
}

fn conditions(status: &Status) -> Table<5> {
    let mut table = Table::new(["CONDITION", "STATUS", "SINCE", "REASON", "MESSAGE"]);
    for c in &status.conditions {
        let since = age(c.last_transition_time.0.as_millisecond());
        table.row([&c.type_, &c.status, &since, &c.reason, &c.message].map(String::clone));
    }
    table
}

fn pods(status: &Status) -> Table<8> {
    let mut table = Table::new([
        "POD", "READY", "PHASE", "RESTARTS", "AGE", "NODE", "ZONE", "PROBLEM",
    ]);
    for pod in &status.pods {
        table.row([
            pod.name.clone(),
            if pod.ready { "yes" } else { "no" }.to_owned(),
            known(pod.phase.as_ref()),
            pod.restarts.to_string(),
            known(pod.created_at_ms.map(age)),
            known(pod.node.as_ref()),
            known(pod.zone.as_ref()),
            known(pod.problem.as_ref()),
        ]);
    }
    table
}

fn not_ready(status: &Status) -> Table<3> {
    let mut table = Table::new(["NOT READY", "REASON", "MESSAGE"]);
    for one in &status.not_ready {
        let name = format!("{} {}/{}", one.kind, one.namespace, one.name);
        table.row([name, one.reason.clone(), one.message.clone()]);
    }
    table
}

fn health(health: &Health) -> Table<3> {
    let mut table = Table::new(["HEALTH", "COUNT", "NAMES"]);
    for (what, named) in [
        ("offline partitions", &health.offline),
        ("partitions under min ISR", &health.under_min_isr),
        ("under-replicated partitions", &health.under_replicated),
        ("misplaced partitions", &health.misplaced),
    ] {
        table.row([what.to_owned(), named.count.to_string(), named.to_string()]);
    }
    for (what, named) in [
        ("unavailable queues", &health.queues_unavailable),
        ("degraded queues", &health.queues_degraded),
        ("queues not fed", &health.queues_not_fed),
    ] {
        table.row([what.to_owned(), named.count.to_string(), named.to_string()]);
    }
    let (what, named) = ("brokers with a full disk", &health.disks_full);
    table.row([what.to_owned(), named.count.to_string(), named.to_string()]);
    table
}
