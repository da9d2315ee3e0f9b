//! How old the oldest messages are. The model asks the same of every walk.

use super::*;

#[track_caller]
fn check(scene: &Scene, ready: Option<i64>, unacked: Option<i64>) {
    let expected = Oldest {
        ready_ms: ready.map(|after| NOW + after),
        unacked_ms: unacked.map(|after| NOW + after),
    };
    assert_eq!(scene.machine.oldest(), expected);
}

#[test]
fn a_message_that_is_tried_again_behind_all_others_is_still_the_oldest() {
    let unlimited = |config: &mut Config| config.delivery_limit = None;
    let mut scene = Scene::new(Kind::Quorum, unlimited);
    check(&scene, None, None);
    scene.put([1]).attach(1, 1).says("1<1");
    check(&scene, None, Some(0));
    scene.now_ms += 5;
    scene.put([2, 3]);
    check(&scene, Some(5), Some(0));
    scene.settle(1, &[1], Outcome::Requeue).says("1<2");
    check(&scene, Some(0), Some(5));
}

#[test]
fn what_came_back_out_of_order_is_as_old_as_its_oldest() {
    let mut scene = Scene::quorum();
    for position in 1..=4 {
        scene.put([position]);
        scene.now_ms += 10;
    }
    scene.attach(1, 0).cancel(1).says("1<1 1<2 1<3 1<4 -1");
    scene.settle(1, &[3, 1, 4, 2], Outcome::Fail);
    check(&scene, Some(0), None);
    scene.attach(2, 1).says("2<3r1");
    check(&scene, Some(0), Some(20));
    scene.attach(3, 1).says("3<1r1");
    check(&scene, Some(10), Some(0));
}

#[test]
fn one_that_waits_for_others_of_its_key_is_ready_and_one_that_waits_for_its_time_is_not() {
    let mut scene = Scene::classic();
    let arrival = |position, group, delay_ms| Arrival {
        position,
        group,
        delay_ms,
        ..Arrival::default()
    };
    for arrival in [
        arrival(1, 7, None),
        arrival(2, 7, None),
        arrival(3, 0, Some(60)),
        arrival(4, 0, None),
    ] {
        let effects = &mut scene.effects;
        scene.machine.enqueue(scene.now_ms, arrival, effects);
        scene.now_ms += 10;
    }
    scene.attach(1, 0).says("1<1 1<4");
    check(&scene, Some(10), Some(0));
    scene.settle(1, &[1, 4], Outcome::Ack);
    scene.settle(1, &[2], Outcome::Ack);
    check(&scene, None, None);
    scene.cancel(1).tick(NOW + 80);
    check(&scene, Some(20), None);
}

#[test]
fn the_least_position_is_found_amid_a_backlog() {
    let mut scene = Scene::quorum();
    scene.put((10..700).chain([3]).chain(700..2_000));
    assert_eq!(scene.machine.least_position(), Some(3));
}
