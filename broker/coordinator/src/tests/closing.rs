//! Members that join while the state of their share group is changed or deleted.

use std::collections::BTreeSet;

use broker_coordinator_machine::share::Summary;
use broker_coordinator_machine::{
    Error, GroupKind, MemberHeartbeat, MemoryBudget, Record, ShareGroupStatus,
};
use futures::future::BoxFuture;
use machine::metadata::feature::Level;
use tokio::sync::{mpsc, oneshot};

use super::*;

type Attempt = oneshot::Sender<Result<(), Unavailable>>;

/// The test ends each attempt to delete the state.
struct Store(mpsc::UnboundedSender<Attempt>);

#[derive(Debug)]
struct Unlimited;

impl ShareState for Store {
    fn delete(&self, _: GroupId) -> BoxFuture<'static, Result<(), Unavailable>> {
        let (attempt, ended) = oneshot::channel();
        self.0.send(attempt).unwrap();
        Box::pin(async { ended.await.unwrap_or(Err(Unavailable::NotAvailable)) })
    }

    fn offsets(&self, _: GroupId) -> BoxFuture<'static, Option<Vec<Summary>>> {
        Box::pin(async { None })
    }
}

impl MemoryBudget for Unlimited {
    fn reserve(&self, _: usize) -> Option<Bytes> {
        Some(Bytes::new())
    }
}

fn join() -> Command {
    Command::MemberHeartbeat(Box::new(MemberHeartbeat {
        kind: GroupKind::Share,
        member_id: "a".into(),
        epoch: 0,
        instance_id: None,
        rack: None,
        client_id: "client".into(),
        client_host: "/host".into(),
        rebalance_timeout_ms: None,
        topics: Some(BTreeSet::from(["t".into()])),
        pattern: None,
        assignor: None,
        owned: None,
        budget: Arc::new(Unlimited),
    }))
}

fn at_level(level: i16) -> metadata::Handle {
    let mut image = image();
    image.level = Level(level);
    metadata::Handle::in_memory(BrokerId(0), image)
}

impl Broker {
    async fn with_store(
        metadata: &metadata::Handle,
        directory: &Path,
    ) -> (Self, mpsc::UnboundedReceiver<Attempt>) {
        let (broker, (store, attempts)) =
            (Self::start(metadata, directory), mpsc::unbounded_channel());
        broker
            .coordinators
            .attach_share_state(Arc::new(Store(store)));
        (broker, attempts)
    }

    async fn try_join(&self) -> Result<Reply, Unavailable> {
        self.coordinators.submit(&"g".into(), join()).await
    }

    fn delete(&self) -> tokio::task::JoinHandle<Result<Reply, Unavailable>> {
        let coordinators = self.coordinators.clone();
        tokio::spawn(async move { coordinators.submit(&"g".into(), Command::Delete).await })
    }

    async fn await_status(&self, status: ShareGroupStatus) {
        while self.coordinators.share_group_status(&"g".into()).await != Ok(status) {
            tokio::task::yield_now().await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deletion_is_refused_before_it_touches_the_state_or_not_at_all() {
    for level in [10, 11] {
        let directory = tempfile::tempdir().unwrap();
        let (broker, mut attempts) = Broker::with_store(&at_level(level), directory.path()).await;
        broker.submit("g", Command::CreateShareGroup).await;
        let deletion = broker.delete();
        let attempt = attempts.recv().await.unwrap();
        assert_eq!(broker.try_join().await, Err(Unavailable::Loading));
        attempt.send(Ok(())).unwrap();
        assert_eq!(deletion.await.unwrap(), Ok(Reply::Delete(Ok(()))));

        broker.try_join().await.unwrap();
        let refused = Reply::Delete(Err(Error::NonEmptyGroup));
        assert_eq!(broker.delete().await.unwrap(), Ok(refused));
        assert!(attempts.is_empty());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deletion_goes_on_after_a_failure_and_under_the_next_coordinator() {
    let (metadata, directory) = (at_level(11), tempfile::tempdir().unwrap());
    let (broker, mut attempts) = Broker::with_store(&metadata, directory.path()).await;
    broker.submit("g", Command::CreateShareGroup).await;
    let deletion = broker.delete();
    drop(attempts.recv().await);
    assert_eq!(deletion.await.unwrap(), Err(Unavailable::NotAvailable));
    let _unanswered = attempts.recv().await.unwrap();
    assert_eq!(broker.try_join().await, Err(Unavailable::Loading));
    broker.partitions.stop().await;
    drop(broker);

    let (broker, mut attempts) = Broker::with_store(&metadata, directory.path()).await;
    let attempt = attempts.recv().await.unwrap();
    broker.await_status(ShareGroupStatus::Empty).await;
    assert_eq!(broker.try_join().await, Err(Unavailable::Loading));
    attempt.send(Ok(())).unwrap();
    broker.await_status(ShareGroupStatus::Absent).await;
    broker.try_join().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn no_member_joins_while_start_offsets_change() {
    let directory = tempfile::tempdir().unwrap();
    let (broker, _attempts) = Broker::with_store(&at_level(10), directory.path()).await;
    broker.submit("g", Command::CreateShareGroup).await;
    let closed = broker
        .coordinators
        .close_share_group(&"g".into())
        .await
        .unwrap();
    assert_eq!(broker.try_join().await, Err(Unavailable::Loading));
    assert_eq!(broker.delete().await.unwrap(), Err(Unavailable::Loading));
    drop(closed);
    broker.try_join().await.unwrap();
    assert!(
        broker
            .coordinators
            .close_share_group(&"g".into())
            .await
            .is_err()
    );
}

#[test]
fn the_stored_form_of_a_deletion_is_fixed() {
    for (is_pending, stored) in [(true, Some(&[0, 0][..])), (false, None)] {
        let group = "g".into();
        let deletion = Record::Deletion { group, is_pending };
        let (key, value) = record::encode(&deletion).unwrap();
        assert_eq!((&key[..], value.as_deref()), (&b"\x27\x11g"[..], stored));
        assert_eq!(
            record::decode(Some(&key), value.as_ref()).unwrap(),
            Some(deletion)
        );
    }
}
