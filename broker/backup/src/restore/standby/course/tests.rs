use machine::metadata::restore::standby::{Following, Order, Primary};
use model::archive::PointRef;

use super::super::super::report::{Progress, Report};
use super::*;

const RING: [BrokerId; 3] = [BrokerId(0), BrokerId(1), BrokerId(2)];
const FRESH: u64 = 99;

fn id(number: u64) -> Uuid {
    Uuid::from_u128(number.into())
}

/// Points are a minute apart.
fn source(number: u64) -> Source {
    let time_ms = number.cast_signed() * 60_000;
    Source {
        timeline: Uuid::nil(),
        point: PointRef { number, time_ms },
        cluster_id: String::new(),
        behind: 0,
        first_behind: Vec::new(),
    }
}

fn step(number: u64) -> Step {
    Step {
        id: id(number),
        source: source(number),
        ring: RING.to_vec(),
        absent: Vec::new(),
        is_final: false,
    }
}

fn aim(number: u64, absent: &[BrokerId]) -> Option<Request> {
    Some(Request::Aim(Box::new(Step {
        id: id(FRESH),
        absent: absent.to_vec(),
        ..step(number)
    })))
}

fn seal(brokers: &[BrokerId]) -> Option<Request> {
    let (step, brokers) = (id(1), brokers.to_vec());
    Some(Request::Seal { step, brokers })
}

struct World {
    standby: Standby,
    reports: Reports,
    lost: Vec<BrokerId>,
    store_view: StoreView,
    is_stuck: bool,
}

impl World {
    /// All brokers hold point 1, which is the newest.
    fn new(start: Option<Start>) -> Self {
        let primary = Primary {
            lineage: Uuid::nil(),
            store: String::new(),
            named: None,
            timeline: Uuid::nil(),
            origin: None,
        };
        let (keys, ring) = (String::new(), RING.to_vec());
        let report = Report {
            keys: Some(String::new()),
            held_steps: Some(HeldSteps {
                held: Some(id(1)),
                time_ms: Some(source(1).point.time_ms),
                ..HeldSteps::default()
            }),
            ..Report::default()
        };
        Self {
            standby: Standby {
                applied: Some(step(1)),
                order: start.map(|start| Order { start, at_ms: 0 }),
                ..Standby::new(Following {
                    primary,
                    keys,
                    ring,
                })
            },
            reports: RING.map(|id| (id, report.clone())).into(),
            lost: Vec::new(),
            store_view: StoreView::Newest(source(1)),
            is_stuck: false,
        }
    }

    fn held_steps(&mut self, broker: i32) -> &mut HeldSteps {
        let report = self.reports.get_mut(&BrokerId(broker)).unwrap();
        report.held_steps.as_mut().unwrap()
    }

    fn decide(&self) -> Option<Request> {
        let course = Course {
            standby: &self.standby,
            reports: &self.reports,
            lost: &self.lost,
            store_view: &self.store_view,
            is_stuck: self.is_stuck,
            fresh: id(FRESH),
        };
        course.decide()
    }
}

#[test]
fn a_step_is_committed_only_when_every_member_has_it() {
    let mut world = World::new(None);
    assert_eq!(world.decide(), None);
    world.store_view = StoreView::Newest(source(2));
    assert_eq!(world.decide(), aim(2, &[]));
    (world.standby.next, world.store_view) = (Some(step(2)), StoreView::Newest(source(3)));
    for broker in 0..3 {
        assert_eq!(world.decide(), None);
        world.held_steps(broker).fetched = Some(id(2));
    }
    let (step, is_final) = (id(2), false);
    assert_eq!(world.decide(), Some(Request::Commit { step, is_final }));
}

#[test]
fn a_step_that_cannot_be_read_is_replaced_by_a_newer_one() {
    let mut world = World::new(None);
    (world.standby.next, world.store_view) = (Some(step(2)), StoreView::Newest(source(2)));
    let failed = Progress {
        has_failed: true,
        ..Progress::default()
    };
    let report = world.reports.get_mut(&RING[0]).unwrap();
    report.work.insert(id(2), failed);
    assert_eq!(world.decide(), None);
    world.store_view = StoreView::Newest(source(3));
    assert_eq!(world.decide(), aim(3, &[]));
}

#[test]
fn a_broker_without_its_disk_is_absent_until_it_has_caught_up() {
    let mut world = World::new(None);
    *world.held_steps(2) = HeldSteps::default();
    assert_eq!(world.decide(), aim(1, &RING[2..]));
    world.standby.applied.as_mut().unwrap().absent = RING[2..].to_vec();
    assert_eq!(world.decide(), None);
    world.held_steps(2).time_ms = Some(source(1).point.time_ms - REJOIN_MS);
    assert_eq!(world.decide(), aim(1, &[]));
}

#[test]
fn a_fail_over_takes_the_newest_point_that_it_can_read() {
    let mut world = World::new(Some(Start::FailOver));
    for (store_view, expected) in [
        (StoreView::Awaited, None),
        (StoreView::Newest(source(2)), aim(2, &[])),
        (StoreView::Newest(source(1)), seal(&RING)),
        (StoreView::Away, seal(&RING)),
    ] {
        world.store_view = store_view;
        assert_eq!(world.decide(), expected);
    }
    (world.standby.next, world.store_view) = (Some(step(2)), StoreView::Newest(source(2)));
    assert_eq!(world.decide(), None);
    world.is_stuck = true;
    assert_eq!(world.decide(), seal(&RING));
    (world.standby.next, world.standby.starting) = (None, Some(RING.to_vec()));
    assert_eq!(world.decide(), None);
}

#[test]
fn a_start_leaves_a_lost_broker_out_and_fetches_the_logs_that_only_it_had() {
    let mut world = World::new(Some(Start::FailOver));
    world.reports.remove(&RING[2]);
    assert_eq!(world.decide(), None);
    world.lost = RING[2..].to_vec();
    assert_eq!(world.decide(), seal(&RING[..2]));
    world.standby.starting = Some(RING[..2].to_vec());
    assert_eq!(world.decide(), None);
    world.held_steps(0).lacks_logs = true;
    assert_eq!(world.decide(), aim(1, &RING[2..]));
    world.store_view = StoreView::Away;
    assert_eq!(world.decide(), None);
}

#[test]
fn a_promotion_starts_only_at_a_final_point_that_is_the_newest() {
    let mut world = World::new(Some(Start::Promote));
    assert_eq!(world.decide(), Some(Request::Withdraw));
    world.standby.applied.as_mut().unwrap().is_final = true;
    for (store_view, expected) in [
        (StoreView::Away, None),
        (StoreView::Newest(source(2)), aim(2, &[])),
        (StoreView::Newest(source(1)), seal(&RING)),
    ] {
        world.store_view = store_view;
        assert_eq!(world.decide(), expected);
    }
}
