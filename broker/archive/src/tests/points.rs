//! Writing, finding and selecting points.

use std::sync::Arc;

use futures::TryStreamExt;
use model::archive::{LogKey, NamedPoint, PointRef, Window};
use model::{TopicId, TopicPartition};
use uuid::Uuid;

use super::faulty;
use crate::{
    At, Body, Chunk, Head, Inventory, Manifest, Needed, Point, Selector, Store, Summary, Timeline,
    Verdict, Written,
};

fn at(number: u64) -> PointRef {
    let time_ms = number as i64 * 1_000;
    PointRef { number, time_ms }
}

/// The window begins at point 2, and point 1 is named. Each fifth point cannot be restored.
fn point(timeline: &Timeline, number: u64) -> Point {
    let incomplete = u64::from(number.is_multiple_of(5));
    let summary = Summary {
        timeline: timeline.id(),
        cluster_id: "c".to_owned(),
        point: at(number),
        writer: Uuid::nil(),
        level: 10,
        checkpoint: number,
        first_needed: number,
        incomplete,
        behind: 0,
    };
    let named = NamedPoint {
        name: format!("of-{}", timeline.id().as_u128()),
        asked: 0,
        point: at(1),
        keep_until_ms: None,
    };
    let window = Window {
        oldest: Some(at(number.min(2))),
        newest: Some(at(number - incomplete)),
        named: vec![named],
        ..Window::default()
    };
    let body = Body {
        window,
        ..Body::default()
    };
    Point { summary, body }
}

async fn filled(store: &Store, id: u128, points: u64) -> Timeline {
    let timeline = store.timeline(Uuid::from_u128(id));
    for number in 1..=points {
        timeline.write(&point(&timeline, number)).await.unwrap();
    }
    timeline
}

async fn select(store: &Store, timeline: Option<u128>, at: At) -> Result<(u128, u64), String> {
    let timeline = timeline.map(Uuid::from_u128);
    let selected = store.select(&Selector { timeline, at }).await;
    let summary = selected.map_err(|error| error.to_string())?.summary;
    Ok((summary.timeline.as_u128(), summary.point.number))
}

#[tokio::test]
async fn a_point_is_written_once_also_if_the_answer_is_lost() {
    let (store, faulty) = faulty::store();
    let timeline = store.timeline(Uuid::nil());
    let first = point(&timeline, 1);
    faulty.faults.lock().refuses_writes = true;
    let error = timeline.write(&first).await.unwrap_err();
    assert_eq!(
        (error.is_damage(), store.last_failure()),
        (false, Some(error))
    );

    faulty.faults.lock().refuses_writes = false;
    let mut other = first.clone();
    other.summary.writer = Uuid::max();
    for loses_answers in [true, false] {
        faulty.faults.lock().loses_answers = loses_answers;
        assert_eq!(timeline.write(&first).await, Ok(Written::Created));
        assert_eq!(
            timeline.write(&other).await,
            Ok(Written::Taken(first.summary.clone()))
        );
    }
    assert_eq!(store.last_failure(), None);
}

#[tokio::test]
async fn the_probe_finds_a_store_that_overwrites_and_leaves_nothing() {
    let (store, faulty) = faulty::store();
    assert_eq!(store.probe(Uuid::nil()).await, Ok(()));
    faulty.faults.lock().ignores_conditions = true;
    let error = store.probe(Uuid::nil()).await.unwrap_err();
    assert!(error.to_string().contains("ignores create-if-absent"));
    assert!(faulty.paths().await.is_empty());
}

#[tokio::test]
async fn the_newest_point_is_found_behind_a_missing_one() {
    let (store, faulty) = faulty::store();
    let timeline = filled(&store, 1, 9).await;
    faulty.replace(&timeline.path(4), None).await;
    for known in [0, 3, 9, 12] {
        let newest = timeline.newest(known).await.unwrap();
        assert_eq!(newest.map(|summary| summary.point), Some(at(9)));
    }
    assert_eq!(store.timeline(Uuid::max()).newest(3).await, Ok(None));
}

#[tokio::test]
async fn a_time_selects_the_newest_restorable_point_at_or_before_it() {
    let store = Store::in_memory();
    assert!(
        select(&store, None, At::Newest)
            .await
            .unwrap_err()
            .contains("has no backup")
    );
    filled(&store, 1, 10).await;
    for (at, number) in [
        (At::Newest, 9),
        (At::Time(2_000), 2),
        (At::Time(3_999), 3),
        (At::Time(5_500), 4),
        (At::Time(9_000), 9),
        (At::Backup("of-1".to_owned()), 1),
        (At::Number(7), 7),
    ] {
        assert_eq!(select(&store, None, at).await, Ok((1, number)));
    }
    let window = "1970-01-01T00:00:02.000Z to 1970-01-01T00:00:09.000Z";
    for (at, part) in [
        (At::Time(1_999), window),
        (At::Time(9_001), window),
        (At::Backup("other".to_owned()), "use one of of-1"),
        (At::Number(5), "use a later point"),
        (At::Number(0), "is missing"),
    ] {
        let refusal = select(&store, None, at).await.unwrap_err();
        assert!(refusal.contains(part), "{refusal}");
    }
}

#[tokio::test]
async fn several_timelines_that_fit_are_named() {
    let store = Store::in_memory();
    filled(&store, 1, 4).await;
    filled(&store, 2, 9).await;
    for at in [At::Newest, At::Time(3_000)] {
        let refusal = select(&store, None, at).await.unwrap_err();
        for id in [1, 2] {
            assert!(
                refusal.contains(&Uuid::from_u128(id).to_string()),
                "{refusal}"
            );
        }
    }
    assert_eq!(select(&store, None, At::Time(7_000)).await, Ok((2, 7)));
    assert_eq!(
        select(&store, None, At::Backup("of-1".to_owned())).await,
        Ok((1, 1))
    );
    assert_eq!(select(&store, Some(1), At::Newest).await, Ok((1, 4)));
    assert!(
        select(&store, Some(3), At::Newest)
            .await
            .unwrap_err()
            .contains("no timeline")
    );
}

#[tokio::test]
async fn a_damaged_point_is_never_skipped_and_hides_no_other() {
    for damaged in 2..=9 {
        let (store, faulty) = faulty::store();
        let path = filled(&store, 1, 9).await.path(damaged);
        faulty.replace(&path, Some(Vec::new())).await;
        let names_it = |selected: Result<_, String>| {
            selected.is_err_and(|error| error.contains(path.as_ref()))
        };
        for number in [2, 3, 4, 6, 7, 8] {
            let exact = select(&store, None, At::Time(at(number).time_ms)).await;
            let later = select(&store, None, At::Time(at(number).time_ms + 1)).await;
            if number == damaged {
                assert!(names_it(exact) && names_it(later), "{number}");
            } else {
                assert_eq!(exact, Ok((1, number)), "{damaged}");
            }
        }
        assert_eq!(
            names_it(select(&store, None, At::Newest).await),
            damaged == 9
        );
    }
}

#[tokio::test]
async fn a_head_whose_pieces_are_absent_is_damage() {
    let store = Store::in_memory();
    let timeline = filled(&store, 1, 2).await;
    let head = Head {
        start: 0,
        end: 5,
        epoch: 0,
        state: Default::default(),
        has_base: false,
        manifest: None,
        from: 0,
        since: Some(at(3)),
        bytes: 50,
        wanted: None,
    };
    let mut third = point(&timeline, 3);
    third.body.heads.push((LogKey::Metadata, Some(head)));
    timeline.write(&third).await.unwrap();

    let catalog = Arc::new(timeline.catalog(3).await.unwrap());
    let replay = timeline.replay(catalog, [LogKey::Metadata].into());
    let error = replay.try_collect::<Vec<_>>().await.unwrap_err();
    let overview = timeline.overview().await.unwrap().unwrap();
    let verified = timeline.verify(&overview).await.unwrap();
    let verdicts: Vec<_> = verified.runs.iter().map(|run| run.verdict).collect();
    assert_eq!(verdicts, [Verdict::Restorable, Verdict::Damaged]);
    assert_eq!(verified.damage, [error]);
}

#[tokio::test]
async fn a_point_of_level_10_needs_the_slabs_of_a_partition_although_its_pieces_repeat_them() {
    for (level, verdict) in [(10, Verdict::Damaged), (11, Verdict::Restorable)] {
        let (store, faulty) = faulty::store();
        let timeline = store.timeline(Uuid::max());
        let log = LogKey::Partition(TopicPartition {
            topic: TopicId(Uuid::max()),
            partition: 0,
        });
        let chunk = Chunk {
            from: 0,
            to: 5,
            max_time_ms: 0,
            bytes: vec![1; 50].into(),
        };
        let job = timeline.slabs(0);
        let mut slab = job.begin();
        slab.put(chunk.clone()).await.unwrap();
        let slabs = vec![slab.finish(0, Default::default()).await.unwrap()];
        let slab_path = faulty.paths().await.remove(0);
        let manifest = job.manifest(&Manifest { log, slabs }).await.unwrap();
        let mut parcels = timeline.parcels(0);
        parcels.put(log, chunk).await.unwrap();
        let head = Head {
            start: 0,
            end: 5,
            epoch: 0,
            state: Default::default(),
            has_base: false,
            manifest: Some(manifest),
            from: 0,
            since: Some(at(1)),
            bytes: 50,
            wanted: None,
        };
        let mut first = point(&timeline, 1);
        first.summary.level = level;
        first.body.heads.push((log, Some(head)));
        first.body.parcels = parcels.finish().await.unwrap();
        timeline.write(&first).await.unwrap();
        faulty.replace(&slab_path, None).await;

        let overview = timeline.overview().await.unwrap().unwrap();
        let verified = timeline.verify(&overview).await.unwrap();
        assert_eq!(verified.runs[0].verdict, verdict);
        let catalog = timeline.catalog(1).await.unwrap();
        let needed = Needed::by_point(Some(&catalog));
        let mut inventory = Inventory::new(timeline, None);
        let losses = inventory.check(&needed, &|_| false).await.unwrap();
        assert_eq!(losses.is_empty(), verdict == Verdict::Restorable);
    }
}
