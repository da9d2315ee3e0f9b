//! The order of eviction, and the life of a demand.

use super::*;
use crate::tier::cache::{Cache, Claim, Key, Stage};
use crate::tier::demands::{Asked, Demands};
use crate::tier::piece::{Contents, Piece};

const MIB: usize = 1 << 20;
const SECOND: Duration = Duration::from_secs(1);

/// A cache in which each block takes one MiB. Blocks differ by their partition.
struct Scene {
    cache: Cache,
    piece: Arc<Piece>,
}

impl Scene {
    async fn new(blocks: usize) -> Self {
        let store = Store::in_memory();
        let slab = slab(&store, vec![block(0)], &[]).await;
        let blocks_of_slab = store.footer(&slab).await.unwrap().blocks;
        let contents = Contents::new(blocks_of_slab, Extra::default());
        let place = contents.place(&slab, &contents.blocks[0]);
        Self {
            cache: Cache::new(blocks * MIB),
            piece: Arc::new(Piece::check(place, block(0).bytes).unwrap()),
        }
    }

    fn key(&self, number: i32) -> Key {
        Key::of(log(number), &self.piece.place.block)
    }

    fn load(&mut self, number: i32, stage: Stage, now: Instant) -> bool {
        let claim = Claim {
            key: self.key(number),
            bytes: MIB,
            stage,
            depth: 0,
        };
        let has_room = self.cache.reserve(claim, now).is_some();
        if has_room {
            self.cache
                .arrived(&claim.key, Some(self.piece.clone()), now);
        }
        has_room
    }

    fn read(&mut self, number: i32, is_to_end: bool, now: Instant) {
        self.cache.was_read(&self.key(number), is_to_end, now);
    }

    fn kept(&self) -> Vec<i32> {
        let is_kept = |number: &i32| self.cache.find(log(*number), Offset(0)).is_some();
        (0..10).filter(is_kept).collect()
    }
}

fn log(number: i32) -> Log {
    let mut log = LOG;
    log.partition.partition = number;
    log
}

#[tokio::test]
async fn a_block_stays_for_its_reader_but_not_for_ever() {
    let (mut scene, start) = (Scene::new(1).await, Instant::now());
    assert!(scene.load(0, Stage::Awaited, start));
    assert!(!scene.load(1, Stage::Awaited, start + SECOND));
    // A reader that takes one batch at a time.
    for tenth in 10..30 {
        let now = start + SECOND * tenth / 10;
        scene.read(0, false, now);
        assert!(!scene.load(1, Stage::Awaited, now));
    }
    scene.read(0, false, start + 3 * SECOND);
    assert!(scene.load(1, Stage::Awaited, start + 3 * SECOND));
    // Its reader has left.
    assert!(scene.load(2, Stage::Awaited, start + 5 * SECOND));
}

#[tokio::test]
async fn reading_ahead_takes_only_spare_room_and_gives_way() {
    let (mut scene, now) = (Scene::new(4).await, Instant::now());
    assert!((0..3).all(|number| scene.load(number, Stage::Ahead, now)));
    assert!(!scene.load(3, Stage::Ahead, now));
    assert!(scene.load(4, Stage::Awaited, now));
    scene.read(0, false, now);
    assert!(!scene.load(3, Stage::Ahead, now));
    scene.read(4, true, now);
    assert!(scene.load(5, Stage::Awaited, now));
    assert_eq!(scene.kept(), [0, 1, 2, 5]);
    assert!(scene.load(6, Stage::Awaited, now) && scene.load(7, Stage::Awaited, now));
    assert_eq!(scene.kept(), [0, 5, 6, 7]);
}

#[test]
fn a_failure_is_told_and_then_tried_again() {
    let (mut demands, wanted, start) = (Demands::default(), (LOG, Offset(0)), Instant::now());
    assert_eq!(demands.ask(wanted, start), Asked::New);
    assert_eq!(demands.ask(wanted, start + SECOND), Asked::Pending);
    assert!(!demands.is_abandoned(&wanted, start + 3 * SECOND));
    assert!(demands.is_abandoned(&wanted, start + 4 * SECOND));
    demands.ended(wanted, Some("why".into()), start);
    let late = start + 10 * SECOND;
    demands.sweep(late);
    assert_eq!(demands.ask(wanted, late), Asked::Failed("why".into()));
    assert_eq!(demands.ask(wanted, late), Asked::New);
}
