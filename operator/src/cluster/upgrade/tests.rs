use serde_json::{Value, json};

use super::*;
use crate::cluster::build::statefulset;
use crate::cluster::validated::tests::{validated, with_storage};

fn turn(image: &str) -> Upgrade {
    Upgrade {
        image: image.to_owned(),
        phase: UpgradePhase::Rolling,
        waiting_for: None,
        blocks_others: true,
    }
}

/// A sound cluster that runs `old`.
fn outdated<'a>() -> World<'a> {
    World {
        wanted: "new",
        deployed: "old",
        record: None,
        is_rolled: true,
        is_sound: true,
        is_starting: false,
        window: None,
        holder: None,
    }
}

/// At midnight.
fn decide<'a>(world: &World<'a>) -> (&'a str, Option<Upgrade>) {
    next(world, Timestamp::UNIX_EPOCH)
}

#[test]
fn the_turn_is_recorded_before_the_image_changes_and_lasts_until_the_roll_has_ended() {
    let (mut world, record) = (outdated(), turn("new"));
    assert_eq!(decide(&world), ("old", Some(turn("new"))));
    world.record = Some(&record);
    assert_eq!(decide(&world), ("new", Some(turn("new"))));
    (world.deployed, world.is_rolled) = ("new", false);
    assert_eq!(decide(&world), ("new", Some(turn("new"))));
    world.is_rolled = true;
    assert_eq!(decide(&world), ("new", None));
}

#[test]
fn a_cluster_keeps_its_image_until_its_window_and_its_turn() {
    let (open, closed) = (
        "23:00-01:00".parse().unwrap(),
        "02:00-04:00".parse().unwrap(),
    );
    let unused = turn("new");
    for (window, holder, is_starting, expected) in [
        (Some(&closed), None, false, "the window 02:00-04:00 UTC"),
        (
            Some(&open),
            Some("shop/other"),
            false,
            "the upgrade of shop/other",
        ),
        (None, None, true, "the start of the brokers"),
    ] {
        for record in [None, Some(&unused)] {
            let holder = holder.map(str::to_owned);
            let world = World {
                record,
                is_starting,
                window,
                holder,
                ..outdated()
            };
            let (image, Some(record)) = decide(&world) else {
                panic!("no record");
            };
            assert_eq!((image, record.phase), ("old", UpgradePhase::Waiting));
            assert_eq!(record.waiting_for.as_deref(), Some(expected));
            assert!(!record.blocks_others);
        }
    }
}

#[test]
fn a_roll_under_way_outlasts_its_window_and_follows_the_operator_back() {
    let (closed, record) = ("02:00-04:00".parse().unwrap(), turn("new"));
    for wanted in ["new", "old"] {
        let world = World {
            wanted,
            deployed: "new",
            record: Some(&record),
            is_rolled: false,
            is_sound: false,
            window: Some(&closed),
            ..outdated()
        };
        assert_eq!(decide(&world), (wanted, Some(turn(wanted))));
    }
}

#[test]
fn a_cluster_that_was_broken_before_keeps_no_other_waiting() {
    let world = World {
        is_sound: false,
        ..outdated()
    };
    let record = decide(&world).1.unwrap();
    assert!(is_rolling(&record) && !record.blocks_others);
}

#[test]
fn only_another_cluster_that_rolls_by_itself_holds_the_turn() {
    let asking = with_storage(json!({}));
    let found = |uid: &str, spec: Value, record: Option<Upgrade>, granted| {
        let mut other = with_storage(spec);
        other.metadata.uid = Some(uid.to_owned());
        other.status.get_or_insert_default().upgrade = record;
        let all = [Arc::new(Parsed::Valid(Box::new(other)))];
        holder(&all, &asking, granted).is_some()
    };
    let rolling = || Some(turn("new"));
    assert!(found("u-2", json!({}), rolling(), None));
    assert!(found("u-2", json!({}), None, Some("u-2")));
    assert!(!found("u-2", json!({}), None, Some("deleted")));
    assert!(!found("u-1", json!({}), rolling(), Some("u-1")));
    for spec in [
        json!({ "stopped": true }),
        json!({ "update": { "strategy": "Paused" } }),
        json!({ "update": { "strategy": "Supervised" } }),
    ] {
        assert!(!found("u-2", spec, rolling(), Some("u-2")));
    }
}

#[test]
fn a_roll_that_is_paused_gives_its_turn_up_and_a_blocked_one_keeps_it() {
    let asking = with_storage(json!({}));
    let holds = |phase: &str, is_paused: bool| {
        let mut other = with_storage(json!({}));
        other.metadata.uid = Some("u-2".to_owned());
        let pause = crds::condition::PAUSE.to_owned();
        other.annotations_mut().insert(pause, is_paused.to_string());
        let roll = json!({ "target": "t", "phase": phase, "done": 1, "total": 3 });
        let status = json!({ "upgrade": turn("new"), "roll": roll });
        other.status = serde_json::from_value(status).unwrap();
        holder(&[Arc::new(Parsed::Valid(Box::new(other)))], &asking, None).is_some()
    };
    assert!(holds("Rolling", false) && holds("Blocked", false));
    assert!(!holds("Paused", false) && !holds("Rolling", true));
}

#[test]
fn with_the_crds_of_0_2_0_a_cluster_upgrades_at_once_or_with_a_window_never() {
    let always = "00:00-00:00".parse().unwrap();
    assert_eq!(without_turns("new", "old", None), "new");
    assert_eq!(without_turns("new", "old", Some(&always)), "old");
}

#[test]
fn the_stateful_set_tells_a_followed_image_from_a_pinned_one() {
    let build = |spec| statefulset::build(&validated(spec)).unwrap();
    let followed = |set: &_| Deployed::of(set).followed_image;
    assert_eq!(followed(&build(json!({ "image": "own" }))), None);
    let mut set = build(json!({}));
    assert_eq!(followed(&set).as_deref(), Some("img"));
    // As an earlier operator made it.
    set.metadata.annotations = None;
    assert_eq!(followed(&set).as_deref(), Some("img"));
}
