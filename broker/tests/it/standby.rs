//! A standby follows its primary into a new timeline, although the store has damage.
//!
//! Each test changes the store while no broker writes to it.

use std::fs;
use std::path::{Path, PathBuf};

use uuid::Uuid;

use crate::cluster::Cluster;
use crate::disasters::until;
use crate::power_loss::primary::{Primary, contents};
use crate::power_loss::{admin, await_applied, fail_over, stopped_broker};

/// A store lists its timelines in the order of their ids. This id is below every random one.
const LISTED_FIRST: Uuid = Uuid::from_u128(1);

#[tokio::test]
async fn a_standby_leaves_a_timeline_whose_last_point_has_lost_its_checkpoint() {
    let primary = Primary::start().await;
    let mut standby = stopped_standby(&primary).await;
    let second = primary.write_second().await;
    let old = primary.timeline();
    let point = primary.begin_timeline().await;
    let new = primary.timeline();
    let store = primary.stop().await;
    let folder = |timeline: Uuid| store.path().join(timeline.to_string());

    // The store was emptied just before the old timeline's last point.
    let last = last_point(&folder(old));
    let bytes = fs::read(&last).unwrap();
    fs::remove_dir_all(folder(old)).unwrap();
    fs::create_dir_all(last.parent().unwrap()).unwrap();
    fs::write(&last, bytes).unwrap();

    // The new timeline appears only after the standby has met the damage.
    let hidden = store.path().join("hidden");
    fs::rename(folder(new), &hidden).unwrap();
    standby.start_broker(0).await;
    await_damaged_point(&standby, old).await;
    fs::rename(hidden, folder(new)).unwrap();

    await_timeline(&standby, new, point).await;
    fail_over(&standby).await;
    assert_eq!(contents(&standby).await, second.contents);
}

#[tokio::test]
async fn a_damaged_timeline_does_not_hide_the_successor_that_is_listed_after_it() {
    let primary = Primary::start().await;
    let mut standby = stopped_standby(&primary).await;
    let point = primary.begin_timeline().await;
    let new = primary.timeline();
    let store = primary.stop().await;
    let folder = |timeline: Uuid| store.path().join(timeline.to_string());

    // A point of another timeline counts as damaged.
    let (foreign, points) = (
        last_point(&folder(new)),
        folder(LISTED_FIRST).join("points"),
    );
    fs::create_dir_all(&points).unwrap();
    fs::copy(&foreign, points.join(foreign.file_name().unwrap())).unwrap();

    // The new timeline appears only after the standby has met the damage.
    let hidden = store.path().join("hidden");
    fs::rename(folder(new), &hidden).unwrap();
    standby.start_broker(0).await;
    await_damaged_point(&standby, LISTED_FIRST).await;
    standby.stop_broker(0).await;
    fs::rename(hidden, folder(new)).unwrap();
    standby.start_broker(0).await;

    await_timeline(&standby, new, point).await;
}

/// It has applied the primary's first data.
async fn stopped_standby(primary: &Primary) -> Cluster {
    let first = primary.write_first().await;
    let url = format!("millrace.restore.url={}", primary.store_url());
    let mut standby = stopped_broker(&[&url, "millrace.restore.follow=true"]);
    standby.start_broker(0).await;
    await_applied(&standby, first.number).await;
    standby.stop_broker(0).await;
    standby
}

fn last_point(timeline: &Path) -> PathBuf {
    let points = fs::read_dir(timeline.join("points")).unwrap();
    let paths = points.map(|entry| entry.unwrap().path());
    // An interrupted write leaves a file with a suffix.
    let is_point = |path: &PathBuf| {
        let name = path.file_name().unwrap().to_string_lossy();
        name.parse::<u64>().is_ok()
    };
    paths.filter(is_point).max().unwrap()
}

async fn await_damaged_point(standby: &Cluster, timeline: Uuid) {
    let (admin, points) = (admin(standby), format!("{timeline}/points/"));
    let reported = async || {
        let problem = admin.cluster_restore().await.ok()?.problem?;
        problem.contains(&points).then_some(())
    };
    until("the report of a damaged point", reported).await;
}

async fn await_timeline(standby: &Cluster, timeline: Uuid, point: u64) {
    let applied = async || {
        let image = standby.metadata(0).image();
        let source = &image.restore.standby.as_ref()?.applied.as_ref()?.source;
        (source.timeline == timeline && source.point.number >= point).then_some(())
    };
    until("a point of the new timeline", applied).await;
}
