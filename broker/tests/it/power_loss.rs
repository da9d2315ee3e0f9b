//! A power loss at each sync of a restore and of a standby.
//!
//! One broker runs without a fault, and a [`Recorder`] notes what each loss would leave. Then a broker starts on each outcome.

pub(crate) mod primary;

use std::cell::RefCell;
use std::panic::AssertUnwindSafe;

use api::client::Admin;
use durable::simulated::{Loss, Recorder};
use futures::FutureExt as _;
use futures::future::join_all;
use tempfile::TempDir;

use crate::cluster::Cluster;
use crate::disasters::until;
use primary::{Contents, Primary, contents};

/// A start mostly waits, so several run at once.
const STARTS_AT_ONCE: usize = 8;

#[tokio::test]
async fn a_restore_ends_with_the_data_of_its_point_after_a_power_loss_at_any_sync() {
    let primary = Primary::start().await;
    primary.write_first().await;
    let point = primary.write_second().await;
    let settings = [&*format!("millrace.restore.url={}", primary.store_url())];

    let mut restored = stopped_broker(&settings);
    let recorder = Recorder::mount(&restored.data_dir(0)).unwrap();
    restored.start_broker(0).await;
    assert_eq!(contents(&restored).await, point.contents);
    let losses = recorder.take_losses().unwrap();

    start_after_each(losses, &settings, &[&point.contents], async |_| {}).await;
}

#[tokio::test]
async fn a_standby_starts_with_the_data_of_one_point_after_a_power_loss_at_any_sync() {
    let primary = Primary::start().await;
    let first = primary.write_first().await;
    let url = format!("millrace.restore.url={}", primary.store_url());
    let settings = [&url, "millrace.restore.follow=true"];

    let mut standby = stopped_broker(&settings);
    let recorder = Recorder::mount(&standby.data_dir(0)).unwrap();
    standby.start_broker(0).await;
    await_applied(&standby, first.number).await;
    let in_first_step = recorder.take_losses().unwrap();
    start_after_each(in_first_step, &settings, &[&first.contents], fail_over).await;

    let second = primary.write_second().await;
    await_applied(&standby, second.number).await;
    let until_second_commit = recorder.take_losses().unwrap();
    // With the store, a broker would copy again what it has lost. A committed step must not need that.
    primary.lose_store().await;
    fail_over(&standby).await;
    assert_eq!(contents(&standby).await, second.contents);
    let after_second_commit = recorder.take_losses().unwrap();

    let both = [&first.contents, &second.contents];
    start_after_each(until_second_commit, &settings, &both, fail_over).await;
    start_after_each(after_second_commit, &settings, &both[1..], fail_over).await;
}

/// Starts a broker on each loss, and lets `open` bring it to serve. It must then have one of the `expected` contents.
async fn start_after_each(
    losses: Vec<Loss>,
    settings: &[&str],
    expected: &[&Contents],
    open: impl AsyncFn(&Cluster),
) {
    assert!(losses.len() > 10, "the recorder has missed the syncs");
    let losses = RefCell::new(losses.into_iter());
    let next = || losses.borrow_mut().next();
    let work = async |mut cluster: Cluster| {
        while let Some(loss) = next() {
            loss.write(&cluster.data_dir(0)).unwrap();
            let start = async {
                cluster.start_broker(0).await;
                open(&cluster).await;
                contents(&cluster).await
            };
            let Ok(found) = AssertUnwindSafe(start).catch_unwind().await else {
                panic!("the broker does not serve after {}", loss.description);
            };
            assert!(
                expected.contains(&&found),
                "after {}: {found:?} is none of {expected:?}",
                loss.description
            );
            cluster.stop_broker(0).await;
        }
    };
    join_all((0..STARTS_AT_ONCE).map(|_| work(stopped_broker(settings)))).await;
}

pub(crate) async fn await_applied(standby: &Cluster, point: u64) {
    let applied = standby.sees(0, |image| {
        let step = image
            .restore
            .standby
            .as_ref()
            .and_then(|standby| standby.applied.as_ref());
        step.is_some_and(|step| step.source.point.number >= point)
    });
    applied.await;
}

pub(crate) async fn fail_over(standby: &Cluster) {
    let admin = admin(standby);
    until("a fail-over", async || admin.fail_over_standby().await.ok()).await;
}

pub(crate) fn admin(cluster: &Cluster) -> Admin {
    Admin::new([cluster.admin(0)]).unwrap()
}

/// The recorder keeps the write-ahead log of each loss, so its files are small.
pub(crate) fn stopped_broker(settings: &[&str]) -> Cluster {
    let settings = [settings, &["millrace.wal.file.bytes=1048576"]].concat();
    Cluster::stopped(memory_directory(), 1, &settings)
}

fn memory_directory() -> TempDir {
    tempfile::tempdir_in("/dev/shm").unwrap()
}
