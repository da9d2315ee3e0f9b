//! `millrace queue rebalance`.
//!
//! The preferred leaders of the shards are spread over their members, and a shard hands its leadership back to its
//! preferred leader by itself. The verb waits for those hand-overs, and shows the result.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use api::admin::{Cluster, Shard};
use api::client::Admin;
use serde::Serialize;

use crate::output::{Format, Progress, Table, counted, list, note, show};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Serialize)]
struct Leader {
    broker: i32,
    shards: usize,
    queues: usize,
}

pub(super) async fn run(admin: &Admin, format: Format, timeout: Duration) -> Result<()> {
    let (began, mut progress) = (Instant::now(), Progress::new());
    let (cluster, shards, awaited) = loop {
        let (cluster, shards) = (admin.cluster().await?, admin.shards().await?);
        let awaited = awaited(&cluster, &shards);
        if awaited.is_empty() || began.elapsed() >= timeout {
            break (cluster, shards, awaited);
        }
        progress.update(&format!(
            "waiting for broker {} to lead its shards",
            list(&awaited)
        ));
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    drop(progress);
    let leaders: Vec<Leader> = cluster
        .brokers
        .iter()
        .map(|broker| {
            let led = shards
                .iter()
                .filter(|shard| leader(&cluster, shard) == Some(broker.id));
            Leader {
                broker: broker.id,
                shards: led.clone().count(),
                queues: led.map(|shard| shard.queues).sum(),
            }
        })
        .collect();
    show(format, &leaders, |leaders| {
        let mut table = Table::new(["BROKER", "SHARDS LED", "QUORUM QUEUES LED"]);
        for one in leaders {
            table.row([
                one.broker.to_string(),
                one.shards.to_string(),
                one.queues.to_string(),
            ]);
        }
        table
    })?;
    let unseen = shards
        .iter()
        .filter(|shard| !shard.members.contains(&cluster.answered_by))
        .count();
    if unseen > 0 {
        note(&format!(
            "broker {} is no member of {}; there the preferred leader is counted if it is up",
            cluster.answered_by,
            counted(unseen as u64, "shard")
        ));
    }
    for Leader { broker, .. } in &leaders {
        if !shards.is_empty() && !shards.iter().any(|shard| shard.members.contains(broker)) {
            note(&format!(
                "broker {broker} is in no shard; millrace cluster rebalance moves replicas to it"
            ));
        }
    }
    ensure!(
        awaited.is_empty(),
        "broker {} does not lead its shards yet; check with millrace cluster show that it is up",
        list(&awaited)
    );
    Ok(())
}

/// The brokers that do not lead a shard which prefers them.
fn awaited(cluster: &Cluster, shards: &[Shard]) -> Vec<i32> {
    let waits_for = |id: &i32| {
        shards
            .iter()
            .any(|shard| shard.preferred == *id && leader(cluster, shard) != Some(*id))
    };
    cluster
        .brokers
        .iter()
        .map(|broker| broker.id)
        .filter(waits_for)
        .collect()
}

/// Only the members of a shard know its leader.
fn leader(cluster: &Cluster, shard: &Shard) -> Option<i32> {
    if shard.members.contains(&cluster.answered_by) {
        return shard.leader;
    }
    let is_up = cluster
        .brokers
        .iter()
        .any(|broker| broker.id == shard.preferred && !broker.fenced);
    is_up.then_some(shard.preferred)
}
