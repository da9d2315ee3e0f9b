use std::pin::pin;

use futures::poll;

use super::*;

const THIS: BrokerId = BrokerId(0);

/// The metadata of two active brokers, as broker 0 has it. That broker is the only voter.
async fn two_brokers() -> metadata::Handle {
    let metadata = metadata::Handle::in_memory(THIS, Image::genesis());
    for id in 0..2 {
        crate::tests::register(&metadata, id).await;
    }
    metadata
}

async fn grant(metadata: &metadata::Handle, broker: i32, holder: &str) -> Uuid {
    let token = Uuid::new_v4();
    let command = Command::GrantRestartPermit {
        broker: BrokerId(broker),
        holder: holder.to_owned(),
        token,
        ttl_ms: 600_000,
    };
    let granted = metadata.submit(command).await;
    assert!(matches!(granted, Ok(Reply::RestartPermit(_))));
    token
}

fn holder(metadata: &metadata::Handle) -> Option<(BrokerId, String)> {
    let permit = metadata.image().restart_permit.clone()?;
    Some((permit.broker, permit.holder.to_string()))
}

#[tokio::test]
async fn the_hook_waits_for_another_restart_and_the_next_life_returns_its_permit() {
    let metadata = two_brokers().await;
    let token = grant(&metadata, 1, HOLDER).await;
    let mut turn = pin!(await_turn(&metadata, || true));
    assert!(poll!(&mut turn).is_pending());
    let released = metadata.submit(Command::ReleaseRestartPermit { token });
    released.await.unwrap();
    turn.await;
    assert_eq!(holder(&metadata), Some((THIS, HOLDER.to_owned())));

    let (caught_up, is_caught_up) = watch::channel(false);
    let mut back = pin!(release_when_back(metadata.clone(), is_caught_up));
    assert!(poll!(&mut back).is_pending());
    assert!(holder(&metadata).is_some());
    caught_up.send_replace(true);
    back.await;
    assert_eq!(holder(&metadata), None);
}

#[tokio::test]
async fn a_verdict_that_changes_with_the_grant_keeps_the_broker_and_no_permit() {
    let metadata = two_brokers().await;
    let may_stop = || holder(&metadata).is_none();
    assert!(poll!(pin!(await_turn(&metadata, || false))).is_pending());
    assert!(!acquire(&metadata, &may_stop).await);
    assert_eq!(holder(&metadata), None);
}

#[tokio::test]
async fn the_operators_restart_does_not_wait_and_keeps_its_permit() {
    let metadata = two_brokers().await;
    grant(&metadata, 0, "operator").await;
    assert!(poll!(pin!(await_turn(&metadata, || false))).is_ready());
    release(&metadata).await;
    assert_eq!(holder(&metadata), Some((THIS, "operator".to_owned())));
}
