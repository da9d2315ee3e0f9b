use super::*;

fn id(number: u128) -> Uuid {
    Uuid::from_u128(number)
}

fn point(time_ms: i64) -> PointRef {
    let number = time_ms.unsigned_abs();
    PointRef { number, time_ms }
}

/// The timeline `number` of a cluster, with points over that period.
fn timeline(number: u128, cluster: u128, period: std::ops::Range<i64>) -> Lineage {
    Lineage {
        timeline: id(number),
        origin: Some(id(cluster)),
        began_ms: period.start,
        newest_ms: period.end,
        ..Lineage::default()
    }
}

impl Lineage {
    fn restored(self, parent: u128, time_ms: i64) -> Self {
        let parent = Some((id(parent), point(time_ms)));
        Self { parent, ..self }
    }

    fn promoted(self, parent: u128, time_ms: i64) -> Self {
        Self {
            was_promoted: true,
            ..self.restored(parent, time_ms)
        }
    }

    fn handed_over(self) -> Self {
        Self {
            has_handed_over: true,
            ..self
        }
    }
}

fn ahead(start: u128, source: &[Lineage], own: &[Lineage]) -> Option<u128> {
    ahead_of(id(start), source, own).map(|lineage| lineage.timeline.as_u128())
}

#[test]
fn one_history_has_one_head() {
    let first = timeline(1, 1, 0..10);
    let second = timeline(2, 2, 20..30).restored(1, 10);
    let renewed = timeline(3, 2, 30..40).restored(1, 10);
    let blank = Lineage {
        is_blank: true,
        ..timeline(9, 9, 50..60)
    };
    let all = [first, second, renewed, blank];
    assert_eq!(head(&all[..1]), Some(id(1)));
    assert_eq!(head(&all[..2]), Some(id(2)));
    assert_eq!(head(&all), Some(id(3)));
    assert_eq!(head(&all[3..]), None);
    let promoted = timeline(2, 2, 5..9).promoted(1, 5);
    assert_eq!(head(&[all[0].clone().handed_over(), promoted]), Some(id(2)));
}

#[test]
fn timelines_that_ran_side_by_side_or_are_unrelated_have_no_head() {
    let primary = timeline(1, 1, 0..30);
    let drill = timeline(2, 2, 20..40).restored(1, 10);
    let copy = timeline(2, 1, 20..40);
    let stranger = timeline(2, 2, 40..50);
    let damaged = Lineage::new(id(2), 50, None);
    for other in [drill, copy, stranger, damaged] {
        assert_eq!(head(&[primary.clone(), other.clone()]), None, "{other:?}");
    }
}

#[test]
fn a_chosen_point_is_spent_once_a_timeline_has_begun_from_it() {
    let own = [
        timeline(1, 1, 0..10),
        timeline(2, 2, 20..30).restored(1, 5),
        timeline(3, 3, 40..50).restored(2, 30),
    ];
    let grown = |time_ms, own| grown_from((id(1), point(time_ms)), own).map(|of| of.timeline);
    assert_eq!(grown(5, &own[..1]), None);
    assert_eq!(grown(5, &own), Some(id(3)));
    assert_eq!(grown(4, &own), None);
}

#[test]
fn the_newest_point_is_behind_a_descendant_with_newer_points() {
    let own = [timeline(2, 2, 20..30).restored(1, 10)];
    assert_eq!(ahead(1, &[timeline(1, 1, 0..10)], &own), Some(2));
    // The source has served since that drill.
    assert_eq!(ahead(1, &[timeline(1, 1, 0..40)], &own), None);
    let stranger = [timeline(2, 2, 20..30)];
    assert_eq!(ahead(1, &[timeline(1, 1, 0..10)], &stranger), None);
}

#[test]
fn a_primary_that_has_handed_over_is_behind_although_it_takes_points() {
    let own = [timeline(2, 2, 20..30).promoted(1, 15)];
    let primary = timeline(1, 1, 0..40).handed_over();
    let renewed = timeline(3, 1, 40..50).handed_over();
    let source = [primary, renewed];
    assert_eq!(ahead(1, &source[..1], &own), Some(2));
    assert_eq!(ahead(3, &source, &own), Some(2));
}

#[test]
fn a_site_follows_the_cluster_that_has_taken_over_from_it() {
    let east = [
        timeline(1, 1, 0..20).handed_over(),
        timeline(3, 1, 40..60).promoted(2, 35).handed_over(),
    ];
    let west = [timeline(2, 2, 10..70).promoted(1, 10).handed_over()];
    assert_eq!(ahead(3, &east, &west), None);
    assert_eq!(ahead(2, &west, &east[..1]), None);
    assert_eq!(ahead(2, &west, &east), Some(3));
}

#[test]
fn a_newer_timeline_with_damaged_metadata_may_descend_from_the_start() {
    let own = [Lineage::new(Uuid::max(), 20, None)];
    assert_eq!(undecided(Uuid::nil(), 10, &own), own.first());
    assert_eq!(undecided(Uuid::nil(), 30, &own), None);
    assert_eq!(undecided(Uuid::max(), 10, &own), None);
    assert_eq!(damaged_last(&own), Some(Uuid::max()));
}

#[test]
fn a_history_keeps_its_head_through_damage_a_removal_and_a_wrong_clock() {
    for all in [
        [Lineage::new(id(1), 10, None), timeline(2, 1, 20..30)],
        [
            timeline(1, 1, 0..10),
            timeline(2, 3, 20..30).restored(9, 15),
        ],
        [
            timeline(1, 1, 0..100),
            timeline(2, 2, 20..30).restored(1, 100),
        ],
    ] {
        assert_eq!(head(&all), Some(id(2)), "{all:?}");
    }
}
