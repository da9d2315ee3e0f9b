//! Parcels and slabs of several parts.

use bytes::Bytes;
use model::archive::LogKey;
use uuid::Uuid;

use super::faulty;
use crate::store::path_of;
use crate::upload::{DEADLINE_MS, PART_BYTES};
use crate::{Chunk, Location, Manifest, Store, read};

fn chunk(number: i64, len: usize) -> Chunk {
    Chunk {
        from: number,
        to: number + 1,
        max_time_ms: 100 - number,
        bytes: vec![number as u8; len].into(),
    }
}

fn folder(path: &std::path::Path) -> Store {
    let settings = [("url".to_owned(), format!("file://{}", path.display()))];
    Store::open(&Location::read(&settings.into(), "").unwrap().unwrap()).unwrap()
}

#[tokio::test]
async fn a_slab_of_several_parts_is_read_by_blocks_in_memory_and_in_a_folder() {
    let directory = tempfile::tempdir().unwrap();
    for store in [
        Store::in_memory(),
        folder(&directory.path().join("new folder")),
    ] {
        assert_eq!(store.timelines().await, Ok(vec![]));
        assert_eq!(store.probe(Uuid::max()).await, Ok(()));
        let slabs = store.timeline(Uuid::max()).slabs(0);
        let sizes = [5, 0, PART_BYTES - 5, 2 * PART_BYTES + 1, 9];
        let chunks: Vec<Chunk> = (3..)
            .zip(sizes)
            .map(|(number, len)| chunk(number, len))
            .collect();
        let mut writer = slabs.begin();
        for chunk in &chunks {
            writer.put(chunk.clone()).await.unwrap();
        }
        let slab = writer.finish(7, "extra".into()).await.unwrap();
        assert_eq!((slab.from, slab.to, slab.max_time_ms), (3, 8, 97));
        let manifest = Manifest {
            log: LogKey::Metadata,
            slabs: vec![slab],
        };
        let reference = slabs.manifest(&manifest).await.unwrap();
        assert_eq!(
            (reference.epoch, reference.bytes),
            (7, 3 * PART_BYTES as u64 + 10)
        );
        assert_eq!(store.manifest(&reference).await, Ok(manifest));

        let footer = store.footer(&slab).await.unwrap();
        assert_eq!((footer.blocks.len(), &footer.extra[..]), (5, &b"extra"[..]));
        for (block, chunk) in footer.blocks.iter().zip(&chunks) {
            assert!(store.block(&slab, block).await.unwrap() == *chunk);
        }
        assert_eq!(store.timelines().await, Ok(vec![Uuid::max()]));

        let path = path_of(&slab.object);
        store
            .bucket
            .put(&path, Bytes::from_static(b"cut"))
            .await
            .unwrap();
        assert!(store.footer(&slab).await.unwrap_err().is_damage());
        store.bucket.delete(vec![path.clone(), path]).await.unwrap();
        assert_eq!(store.footer(&slab).await.unwrap_err().finding(), "missing");
    }
}

#[tokio::test]
async fn parcels_are_split_and_small_pieces_share_a_request() {
    let store = Store::in_memory();
    let mut parcels = store.timeline(Uuid::nil()).parcels(0);
    let sizes = [40 << 20, 24 << 20, 0, 10, 20];
    for (number, len) in (0..).zip(sizes) {
        parcels
            .put(LogKey::Metadata, chunk(number, len))
            .await
            .unwrap();
    }
    let parcels = parcels.finish().await.unwrap();
    let pieces = parcels.iter().map(|parcel| parcel.pieces.len());
    assert_eq!(pieces.collect::<Vec<_>>(), [2, 2]);

    let extents = parcels[1]
        .pieces
        .iter()
        .map(|piece| (piece.extent, piece.from));
    let mut reads = read::plan(parcels[1].object, extents);
    let fetched = reads.remove(0).fetch(store).await.unwrap();
    assert_eq!(
        fetched,
        [(3, Ok(chunk(3, 10).bytes)), (4, Ok(chunk(4, 20).bytes))]
    );
}

#[tokio::test]
async fn parcels_without_a_chunk_make_no_request() {
    let store = Store::in_memory();
    assert_eq!(
        store.timeline(Uuid::nil()).parcels(0).finish().await,
        Ok(vec![])
    );
    assert_eq!(store.counts().requests, 0);
}

#[tokio::test]
async fn after_a_failed_part_nothing_is_finished() {
    let (store, faulty) = faulty::store();
    let timeline = store.timeline(Uuid::nil());
    let (mut parcels, mut slab) = (timeline.parcels(0), timeline.slabs(0).begin());
    slab.put(chunk(0, 1)).await.unwrap();
    faulty.faults.lock().refuses_writes = true;
    let large = chunk(1, PART_BYTES + 1);
    assert!(parcels.put(LogKey::Metadata, large.clone()).await.is_err());
    assert!(slab.put(large).await.is_err());

    faulty.faults.lock().refuses_writes = false;
    assert!(parcels.put(LogKey::Metadata, chunk(2, 1)).await.is_err());
    assert!(parcels.finish().await.is_err());
    assert!(slab.finish(0, Bytes::new()).await.is_err());
    assert!(faulty.paths().await.is_empty());
}

#[test]
fn a_job_ends_with_the_deadline_of_its_first_object() {
    let slabs = Store::in_memory().timeline(Uuid::nil()).slabs(5);
    slabs.allow_for(2_000_000);
    drop(slabs.begin());
    slabs.allow_for(1_000_000);
    assert_eq!(slabs.deadline_ms(), 5 + DEADLINE_MS + 2_000);
}
