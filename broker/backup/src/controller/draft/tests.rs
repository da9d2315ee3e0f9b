use archive::{Extent, Piece};
use bytes::Bytes;
use machine::metadata::command::{Assignment, Command};
use machine::metadata::feature::Levels;
use model::TopicId;

use super::*;

static UNBROKEN: BTreeSet<LogKey> = BTreeSet::new();
const BROKER: BrokerId = BrokerId(0);
const ORDERS: LogKey = partition(1);
const LOGS: LogKey = partition(2);

const fn partition(id: u128) -> LogKey {
    let topic = TopicId(Uuid::from_u128(id));
    LogKey::Partition(TopicPartition {
        topic,
        partition: 0,
    })
}

struct Scene {
    image: Image,
    schedule: Schedule,
    catalog: Option<Catalog>,
    /// The system's clock and that of the metadata.
    clocks_ms: (i64, i64),
}

impl Scene {
    /// One broker with the topics `orders` and `logs`. The second is excluded.
    fn new() -> Self {
        let mut image = Image::genesis();
        let register = Command::RegisterBroker {
            id: BROKER,
            incarnation: Uuid::nil(),
            rack: None,
            endpoints: Vec::new(),
            previous_epoch: None,
            last_life: None,
            levels: Levels::BUILD,
        };
        let create = |id, name: &str| Command::CreateTopic {
            name: name.to_owned(),
            id: TopicId(Uuid::from_u128(id)),
            assignment: Assignment::Manual(vec![vec![BROKER]]),
            configs: Vec::new(),
        };
        let unfence = Command::UnfenceBroker {
            id: BROKER,
            epoch: 0,
        };
        for (index, command) in
            (1..).zip([register, unfence, create(1, "orders"), create(2, "logs")])
        {
            image.apply(command, 0, index);
        }
        let settings = [("millrace.backup.exclude".to_owned(), "log*".to_owned())].into();
        Self {
            image,
            schedule: Schedule::read(&settings).unwrap(),
            catalog: None,
            clocks_ms: (0, 0),
        }
    }

    /// Logs with their ends and leader epochs. The metadata are always noted.
    fn draft(&self, ends: &[(LogKey, i64, i32)]) -> Draft<'_> {
        let position = |&(log, end, leader_epoch): &(LogKey, i64, i32)| {
            let position = Position {
                log,
                start: 0,
                end,
                epoch: 0,
                state: Bytes::new(),
                has_base: false,
            };
            (position, Some(Epoch(leader_epoch)))
        };
        let noted = ends.iter().chain(&[(LogKey::Metadata, 5, 0)]).map(position);
        let cut = Cut {
            time_ms: self.clocks_ms.0,
            metadata_ms: self.clocks_ms.1,
            image: Arc::new(self.image.clone()),
            noted: [(BROKER, noted.collect())].into(),
        };
        Draft::new(self.catalog.as_ref(), &UNBROKEN, cut, &self.schedule)
    }

    fn take(&mut self, ends: &[(LogKey, i64, i32)]) -> Finished {
        let mut draft = self.draft(ends);
        let uploaded = upload(&draft.tasks()[&BROKER]);
        draft.add(uploaded);
        let finished = draft.finish(&author(true));
        self.catalog = Some(Catalog::of(self.catalog.take(), finished.point.clone()));
        finished
    }

    fn head(&self, log: LogKey) -> Option<&Head> {
        self.catalog.as_ref()?.heads.get(&log)
    }
}

fn author(is_restorable: bool) -> Author<'static> {
    Author {
        timeline: Uuid::nil(),
        cluster_id: "c",
        writer: Uuid::nil(),
        oldest: None,
        changed_heads: 0,
        is_restorable,
    }
}

fn object() -> ObjectName {
    ObjectName {
        timeline: Uuid::nil(),
        deadline_ms: 0,
        id: Uuid::nil(),
    }
}

fn upload(tasks: &[Task]) -> Uploaded {
    let (mut covered, mut pieces) = (Vec::new(), Vec::new());
    for task in tasks {
        let (log, to) = (task.position.log, task.position.end);
        let from = task.head.as_ref().map_or(0, |head| head.end);
        let extent = Extent {
            at: 0,
            len: 10,
            crc: 0,
        };
        pieces.push(Piece {
            log,
            from,
            to,
            extent,
        });
        let continues = task.head.is_some();
        covered.push((
            log,
            Covered {
                from,
                continues,
                trusts_manifest: true,
            },
        ));
    }
    Uploaded {
        parcels: vec![Parcel {
            object: object(),
            pieces,
        }],
        covered,
        problem: None,
    }
}

#[test]
fn a_point_has_only_the_heads_that_changed() {
    let mut scene = Scene::new();
    let first = scene.take(&[(ORDERS, 3, 0), (LOGS, 9, 0)]).point;
    assert!(first.summary.is_whole());
    assert_eq!(first.body.heads.len(), 3);

    let second = scene.take(&[(ORDERS, 7, 0), (LOGS, 9, 0)]).point;
    let changed: Vec<_> = second.body.heads.iter().map(|(log, _)| *log).collect();
    assert_eq!(changed, [ORDERS]);
    assert_eq!(
        (second.summary.first_needed, second.summary.point.time_ms),
        (1, 1)
    );
}

#[test]
fn an_excluded_topic_keeps_its_end_offset_and_is_never_behind() {
    let mut scene = Scene::new();
    let finished = scene.take(&[(ORDERS, 3, 0), (LOGS, 9, 0)]);
    let head = scene.head(LOGS).unwrap();
    assert_eq!((head.start, head.end, head.bytes), (9, 9, 0));
    assert!(finished.outcomes[&BROKER].stored.contains(&(LOGS, 9)));
    assert!(!scene.draft(&[(ORDERS, 3, 0)]).has_fallen_behind());
}

#[test]
fn the_position_of_another_leader_epoch_does_not_count() {
    let mut scene = Scene::new();
    scene.take(&[(ORDERS, 3, 0)]);
    assert!(scene.draft(&[(ORDERS, 7, 1)]).has_fallen_behind());

    let point = scene.take(&[(ORDERS, 7, 1)]).point;
    assert_eq!(
        point.body.behind,
        [(ORDERS, "partition orders-0".to_owned())]
    );
    assert!(point.summary.is_restorable() && !point.summary.is_whole());
    assert_eq!(scene.head(ORDERS).unwrap().end, 3);
    assert!(
        !scene.draft(&[]).has_fallen_behind(),
        "the last point has accepted it"
    );
}

#[test]
fn a_failed_upload_leaves_its_log_behind() {
    let scene = Scene::new();
    let mut draft = scene.draft(&[(ORDERS, 3, 0)]);
    assert!(!draft.has_fallen_behind());
    let tasks = draft.tasks().remove(&BROKER).unwrap();
    assert!(!draft.has_metadata());
    draft.add(upload(&tasks[..1]));
    assert!(draft.has_metadata() && draft.has_fallen_behind());

    let point = draft.finish(&author(false)).point;
    assert!(!point.summary.is_restorable());
    assert_eq!(point.body.window.newest, None);
}

#[test]
fn a_manifest_is_reserved_while_its_log_is_behind_and_withdrawn_with_its_topic() {
    let mut scene = Scene::new();
    scene.take(&[(ORDERS, 3, 0)]);
    let manifest = ManifestRef {
        object: object(),
        start: 0,
        end: 3,
        epoch: 0,
        bytes: 1,
        inherited: 0,
        waits_from: None,
    };
    scene.image.archive.manifests.insert(ORDERS, manifest);
    assert_eq!(scene.take(&[]).point.body.reserved, [manifest]);
    assert_eq!(scene.take(&[(ORDERS, 3, 0)]).point.body.reserved, []);

    let id = TopicId(Uuid::from_u128(1));
    scene.image.apply(Command::DeleteTopic { id }, 0, 9);
    assert_eq!(scene.take(&[]).withdrawn, []);
    assert_eq!(scene.head(ORDERS), None);
}

#[test]
fn a_log_that_is_lost_during_its_first_upload_is_named_as_empty_and_stops_no_point() {
    let mut scene = Scene::new();
    scene.take(&[(ORDERS, 3, 0)]);
    let heads = &mut scene.catalog.as_mut().unwrap().heads;
    heads.get_mut(&ORDERS).unwrap().from = 3;

    let point = scene.take(&[]).point;
    assert!(point.summary.is_restorable());
    assert_eq!(
        point.body.behind[0].1,
        "partition orders-0 (not uploaded yet, so it is empty)"
    );
    assert_eq!(scene.head(ORDERS), None);
}

#[test]
fn a_tiered_log_has_the_start_and_the_slabs_of_the_metadata_at_the_cut() {
    let mut scene = Scene::new();
    let LogKey::Partition(orders) = ORDERS else {
        unreachable!();
    };
    let manifest = ManifestRef {
        object: object(),
        start: 0,
        end: 6,
        epoch: 4,
        bytes: 1,
        inherited: 0,
        waits_from: None,
    };
    scene.image.archive.manifests.insert(ORDERS, manifest);
    scene.image.archive.tiers.insert(orders, model::Offset(2));
    assert!(scene.draft(&[(ORDERS, 5, 0)]).has_fallen_behind());

    let tasks = scene.draft(&[(ORDERS, 6, 0)]).tasks();
    let task = tasks[&BROKER].last().unwrap();
    assert_eq!((task.position.start, task.position.epoch), (2, 4));
    assert!(task.is_tiered);
    assert_eq!(scene.take(&[(ORDERS, 6, 0)]).withdrawn, []);
}

#[test]
fn a_point_needs_the_slabs_of_a_tiered_log_although_its_pieces_repeat_them() {
    let LogKey::Partition(orders) = ORDERS else {
        unreachable!();
    };
    let manifest = ManifestRef {
        object: object(),
        start: 0,
        end: 2,
        epoch: 0,
        bytes: 1,
        inherited: 0,
        waits_from: None,
    };
    for is_tiered in [false, true] {
        let mut scene = Scene::new();
        scene.take(&[(ORDERS, 6, 0)]);
        let archive = &mut scene.image.archive;
        archive.manifests.insert(ORDERS, manifest);
        if is_tiered {
            archive.tiers.insert(orders, model::Offset(0));
        }
        for end in [8, 8] {
            scene.take(&[(ORDERS, end, 0)]);
            let base = scene.head(ORDERS).unwrap().base();
            assert_eq!(base, is_tiered.then_some(manifest));
        }
        // The tiering begins while the partition has no leader.
        scene.image.archive.tiers.insert(orders, model::Offset(0));
        scene.take(&[]);
        assert_eq!(scene.head(ORDERS).unwrap().base(), Some(manifest));
    }
}

#[test]
fn points_follow_the_clock_back_and_deadlines_stay_with_the_metadata() {
    const DAY_MS: i64 = 86_400_000;
    let mut scene = Scene::new();
    scene.image.level = BREAKS_LEVEL;
    for (clocks_ms, time_ms, is_break) in [
        ((10_000, 10_000), 10_000, false),
        ((9_000, 10_000), 10_001, false),
        ((600_000, 600_000), 600_000, false),
        ((DAY_MS, DAY_MS), DAY_MS, true),
        ((700_000, DAY_MS + 1), 700_000, true),
        ((710_000, DAY_MS + 2), 710_000, false),
    ] {
        scene.clocks_ms = clocks_ms;
        let draft = scene.draft(&[]);
        assert_eq!(
            (draft.point().time_ms, draft.is_break()),
            (time_ms, is_break)
        );
        let finished = draft.finish(&Author {
            timeline: Uuid::nil(),
            cluster_id: "",
            writer: Uuid::nil(),
            oldest: None,
            changed_heads: 0,
            is_restorable: true,
        });
        assert!(finished.outcomes[&BROKER].now_ms >= clocks_ms.1);
        scene.catalog = Some(Catalog::of(scene.catalog.take(), finished.point));
    }
    scene.image.level.0 -= 1;
    let draft = scene.draft(&[]);
    assert_eq!(
        (draft.point().time_ms, draft.is_break()),
        (DAY_MS + 2, false)
    );
}
