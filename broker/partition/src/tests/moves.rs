//! New replicas and the budget of background work.

use broker_runtime::background::{Kind, STEP_BYTES, Usage};
use machine::metadata::command::Reassignment;

use super::*;

const STEPS: usize = 3;

async fn fill(leader: &Handle) {
    for _ in 0..2 * STEPS {
        put(leader, &".".repeat(STEP_BYTES / 2)).await;
    }
}

/// Copies a partition from broker 1 to broker 2. Both count in one budget.
async fn moved(is_busy: bool) -> Usage {
    let cluster = Cluster::start(2).await;
    let partition = cluster.topic(&[1], &[]).await;
    fill(&cluster.handle(1, partition)).await;
    let background = cluster.metadata.background();
    match is_busy {
        true => background.pin_lowest(),
        false => background.enable(false),
    }
    let reassign = Command::ReassignPartitions {
        partitions: vec![Reassignment {
            topic: partition.topic,
            partition: 0,
            replicas: Some(vec![BrokerId(1), BrokerId(2)]),
        }],
        allow_factor_change: true,
    };
    cluster.submit(reassign).await;
    cluster.until(1, partition, |s| s.isr.len() == 2).await;
    background.usage(Kind::Rebalance)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_pauses_only_while_the_budget_is_limited() {
    let (free, busy) = (moved(false).await, moved(true).await);
    assert!(free.bytes.min(busy.bytes) >= (STEPS * STEP_BYTES) as u64);
    assert!(free.paused.is_zero() && !busy.paused.is_zero());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_that_returns_to_its_isr_is_no_background_work() {
    let mut cluster = Cluster::start(2).await;
    let partition = cluster
        .topic(&[1, 2], &[("min.insync.replicas", "1")])
        .await;
    assert!(cluster.stop(2).await);
    cluster.fence(2).await;
    let leader = cluster.until(1, partition, |s| s.isr.len() == 1).await;
    fill(&leader).await;
    cluster.metadata.background().pin_lowest();
    cluster.register(2).await;
    cluster.resume(2, Shutdown::Unclean);
    cluster.until(1, partition, |s| s.isr.len() == 2).await;
    let usage = cluster.metadata.background().usage(Kind::Rebalance);
    assert_eq!(usage, Usage::default());
}
