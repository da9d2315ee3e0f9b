//! Random histories. `SEEDS=1000` runs more of them, from `SEED` on.

use std::time::Duration;

use uuid::Uuid;

use super::cluster::{Cluster, MINUTE_MS};
use super::faulty::{self, Faulty};
use crate::store::path_of;
use crate::{Error, Inventory, Needed, Sweeper, Verdict};

const WINDOW_MS: i64 = 120 * MINUTE_MS;
const GRACE: Duration = Duration::from_secs(20 * 60);

fn seeds() -> std::ops::Range<u64> {
    let number = |name, default| std::env::var(name).map_or(default, |text| text.parse().unwrap());
    let first = number("SEED", 0);
    first..first + number("SEEDS", 3)
}

async fn sweep(cluster: &Cluster, sweeper: &mut Sweeper) -> Result<u64, Error> {
    let published: Vec<_> = cluster.published.values().copied().collect();
    let (timeline, window) = (&cluster.timeline, &cluster.window);
    timeline
        .sweep(sweeper, window, &published, cluster.now_ms)
        .await
}

/// Returns the number of deleted objects and of failed sweeps.
async fn live(cluster: &mut Cluster, faulty: &Faulty, points: usize, seed: u64) -> (u64, u64) {
    let (mut sweeper, mut deleted, mut failed) = (Sweeper::new(GRACE), 0, 0);
    for step in 0..points {
        if cluster.dice.one_in(20) {
            cluster.name(&format!("b{step}"));
        }
        cluster.window.named.retain(|_| !cluster.dice.one_in(50));
        cluster.step(WINDOW_MS).await;
        if cluster.dice.one_in(40) {
            sweeper = Sweeper::new(GRACE);
        }
        if cluster.dice.one_in(2) {
            continue;
        }
        let before = faulty.paths().await;
        let reads_left = cluster.dice.one_in(3).then(|| cluster.dice.below(20));
        faulty.faults.lock().reads_left = reads_left;
        let swept = sweep(cluster, &mut sweeper).await;
        let has_failed = reads_left.is_some() && faulty.faults.lock().reads_left.take().is_none();
        assert_eq!(swept.is_err(), has_failed, "seed {seed}: {swept:?}");
        let count = swept.unwrap_or(0);
        assert_eq!(
            faulty.paths().await.len() as u64,
            before.len() as u64 - count,
            "seed {seed}"
        );
        (deleted, failed) = (deleted + count, failed + u64::from(has_failed));
        assert_promises(cluster, seed).await;
    }
    (deleted, failed)
}

/// Returns the number of deleted objects.
async fn live_without_points(cluster: &mut Cluster, steps: usize, seed: u64) -> u64 {
    let (mut sweeper, mut deleted) = (Sweeper::new(GRACE), 0);
    for _ in 0..steps {
        cluster.step_without_point().await;
        let published: Vec<_> = cluster.published.values().copied().collect();
        let (timeline, last) = (&cluster.timeline, cluster.last_point());
        let swept = timeline.sweep_without_points(&mut sweeper, last, &published, cluster.now_ms);
        deleted += swept.await.unwrap();
        assert_promises(cluster, seed).await;
    }
    deleted
}

async fn assert_promises(cluster: &Cluster, seed: u64) {
    cluster.assert_tiers().await;
    for number in cluster.promised() {
        let restored = cluster.restore(number).await;
        assert_eq!(
            restored.as_ref(),
            Ok(&cluster.expected[&number]),
            "seed {seed}, point {number}"
        );
    }
}

#[tokio::test]
async fn tiered_records_and_old_points_survive_sweeps_with_and_without_a_backup() {
    let (mut deleted, mut tiered) = ([0, 0], 0);
    for seed in seeds() {
        let (store, faulty) = faulty::store();
        let mut cluster = Cluster::new(seed, store.timeline(Uuid::new_v4()));
        cluster.has_tiers = true;
        for count in &mut deleted {
            *count += live_without_points(&mut cluster, 25, seed).await;
            live(&mut cluster, &faulty, 25, seed).await;
            tiered += cluster.assert_tiers().await;
        }
        let old = faulty.paths().await;
        cluster.begin_timeline();
        live(&mut cluster, &faulty, 25, seed).await;
        live_without_points(&mut cluster, 10, seed).await;
        let left = faulty.paths().await;
        assert!(old.iter().all(|path| left.contains(path)), "seed {seed}");
    }
    assert!(
        deleted[0] > 5 && deleted[1] > 5 && tiered > 0,
        "{deleted:?}, {tiered}"
    );
}

#[tokio::test]
async fn verify_says_that_inherited_slabs_are_in_another_store() {
    let (store, faulty) = faulty::store();
    let mut cluster = Cluster::new(1, store.timeline(Uuid::new_v4()));
    cluster.has_tiers = true;
    while cluster.assert_tiers().await < 30 {
        cluster.step_without_point().await;
    }
    let (old, paths) = (cluster.timeline.id(), faulty.paths().await);
    cluster.copies_inherited = false;
    cluster.begin_timeline();
    while cluster.window.newest.is_none() {
        cluster.step(WINDOW_MS).await;
    }
    let mut published = cluster.published.values();
    assert!(published.any(|of| of.inherited > 0 || of.object.timeline == old));
    let overview = cluster.timeline.overview().await.unwrap().unwrap();
    let verify = async || cluster.timeline.verify(&overview).await.unwrap();
    let whole = verify().await;
    assert!(whole.damage.is_empty() && whole.elsewhere.is_empty());
    for path in &paths {
        faulty.replace(path, None).await;
    }
    let verified = verify().await;
    assert_eq!(verified.damage, []);
    assert_eq!(Vec::from_iter(verified.elsewhere), [old]);
    assert_eq!(verified.runs.last().unwrap().verdict, Verdict::Dependent);
}

#[tokio::test]
async fn every_promised_point_replays_whatever_is_swept_and_a_failed_sweep_deletes_nothing() {
    let (mut deleted, mut failed) = (0, 0);
    for seed in seeds() {
        let (store, faulty) = faulty::store();
        let mut cluster = Cluster::new(seed, store.timeline(Uuid::new_v4()));
        let counts = live(&mut cluster, &faulty, 100, seed).await;
        (deleted, failed) = (deleted + counts.0, failed + counts.1);
    }
    assert!(deleted > 500 && failed > 20, "{deleted}, {failed}");
}

#[tokio::test]
async fn verify_reads_each_object_once_and_agrees_with_a_restore_of_each_point() {
    let mut verdicts = Vec::new();
    for seed in seeds() {
        let (store, faulty) = faulty::store();
        let mut cluster = Cluster::new(seed, store.timeline(Uuid::new_v4()));
        live(&mut cluster, &faulty, 40, seed).await;
        let timeline = cluster.timeline.clone();
        let overview = timeline.overview().await.unwrap().unwrap();
        let paths = faulty.paths().await;
        let requests = store.counts().requests;
        assert_eq!(
            timeline.verify(&overview).await.unwrap().damage,
            [],
            "seed {seed}"
        );
        assert!(
            store.counts().requests - requests < 3 * paths.len() as u64,
            "seed {seed}"
        );

        for _ in 0..8 {
            let path = &paths[cluster.dice.below(paths.len())];
            let whole = faulty.bytes(path).await;
            let (mut changed, at) = (whole.clone(), cluster.dice.below(whole.len()));
            changed[at] ^= 1;
            let damaged = [None, Some(changed), Some(whole[..at].to_vec())];
            faulty
                .replace(path, damaged[cluster.dice.below(3)].clone())
                .await;
            let verified = timeline.verify(&overview).await.unwrap();
            let context = format!("seed {seed}, {path}: {verified:?}");
            assert!(
                verified
                    .damage
                    .iter()
                    .all(|of| of.object() == Some(path.as_ref())),
                "{context}"
            );
            for number in cluster.promised() {
                let run = verified
                    .runs
                    .iter()
                    .find(|run| run.numbers.contains(&number));
                let named = verified
                    .named
                    .iter()
                    .find(|(of, _)| of.point.number == number);
                let verdict = run.map_or_else(|| named.unwrap().1, |run| run.verdict);
                let expected = match cluster.restore(number).await {
                    Ok(content) => {
                        assert_eq!(content, cluster.expected[&number], "{context}");
                        Verdict::Restorable
                    }
                    Err(error) => {
                        assert_eq!(error.object(), Some(path.as_ref()), "{context}");
                        Verdict::Damaged
                    }
                };
                assert_eq!(verdict, expected, "point {number}, {context}");
                verdicts.push(verdict);
            }
            faulty.replace(path, Some(whole)).await;
        }
    }
    assert!(verdicts.contains(&Verdict::Damaged) && verdicts.contains(&Verdict::Restorable));
}

#[tokio::test]
async fn an_inventory_finds_each_object_without_which_the_newest_point_cannot_be_restored() {
    let mut found = 0;
    for seed in seeds() {
        let (store, faulty) = faulty::store();
        let mut cluster = Cluster::new(seed, store.timeline(Uuid::new_v4()));
        live(&mut cluster, &faulty, 40, seed).await;
        let (timeline, newest) = (cluster.timeline.clone(), cluster.window.newest.unwrap());
        let catalog = timeline.catalog(newest.number).await.unwrap();
        let bases = catalog.heads.iter().filter_map(|(log, head)| {
            let start = if head.has_base { i64::MIN } else { head.start };
            Some((*log, head.base()?, start))
        });
        let needed = Needed {
            catalog: Some(&catalog),
            manifests: bases.collect(),
        };
        let mut inventory = Inventory::new(timeline, None);
        assert_eq!(inventory.check(&needed, &|_| false).await, Ok(vec![]));
        let paths = faulty.paths().await;
        for _ in 0..16 {
            let path = &paths[cluster.dice.below(paths.len())];
            let whole = faulty.bytes(path).await;
            // A listing shows a missing object, and the later time of one that is cut short.
            let is_cut = cluster.dice.one_in(2);
            faulty.replace(path, is_cut.then(|| vec![0])).await;
            let losses = inventory.check(&needed, &|_| false).await.unwrap();
            let is_lost = cluster.restore(newest.number).await.is_err();
            let is_inherited = !path
                .as_ref()
                .starts_with(&cluster.timeline.id().to_string());
            if !(is_cut && is_inherited) {
                assert_eq!(!losses.is_empty(), is_lost, "seed {seed}, {path}");
            }
            found += losses.len();
            faulty.replace(path, Some(whole)).await;
            assert_eq!(inventory.check(&needed, &|_| false).await, Ok(vec![]));
        }
    }
    assert!(found > 0);
}

#[tokio::test]
async fn garbage_goes_after_the_grace_period_and_a_foreign_file_stays() {
    let (store, faulty) = faulty::store();
    let mut cluster = Cluster::new(1, store.timeline(Uuid::new_v4()));
    let orphan = model::archive::ObjectName {
        timeline: cluster.timeline.id(),
        deadline_ms: cluster.now_ms,
        id: Uuid::new_v4(),
    };
    let young = model::archive::ObjectName {
        deadline_ms: i64::MAX,
        ..orphan
    };
    let foreign = format!("{}/objects/1-notes", orphan.timeline).into();
    let planted = [path_of(&orphan), path_of(&young), foreign];
    for path in &planted {
        faulty.replace(path, Some(vec![1])).await;
    }
    for _ in 0..60 {
        cluster.step(WINDOW_MS).await;
    }
    let mut sweeper = Sweeper::new(GRACE);
    for passed_ms in [0, 20 * MINUTE_MS - 1] {
        cluster.now_ms += passed_ms;
        assert_eq!(sweep(&cluster, &mut sweeper).await, Ok(0));
    }
    cluster.now_ms += 1;
    assert!(sweep(&cluster, &mut sweeper).await.unwrap() > 40);
    let left = faulty.paths().await;
    assert_eq!(
        planted.map(|path| left.contains(&path)),
        [false, true, true]
    );
    assert!(!left.contains(&cluster.timeline.path(1)));
}
