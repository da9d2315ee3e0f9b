use super::*;

const ALL: [Cleaning; CLEANINGS] = [
    Cleaning::Retention,
    Cleaning::LocalRetention,
    Cleaning::Compaction,
    Cleaning::Purge,
    Cleaning::DeleteRecords,
];

/// One word for each cleaning, with one letter for enough room, a tight disk and an exhausted one.
/// `S` stops at the need, `D` is delayed, and `-` goes on.
const TABLE: [(Need, &str); 15] = [
    (Need::NotYetVisible, "SSS SSS SSS SSS SSS"),
    (Need::OpenTransaction, "--- --- SSS --- ---"),
    (Need::DelayedRecord, "SSS SSS SSS SSS SSS"),
    (Need::DelayedBatch, "--- --- SSS --- ---"),
    (Need::TieredDelayedRecord, "SSS SSS --- --- ---"),
    (Need::FailedRecord, "SS- --- SS- --- ---"),
    (Need::FedQueue, "S-- --- --- --- ---"),
    (Need::Backup, "S-- --- S-- --- ---"),
    (Need::Upload, "--- S-- --- --- ---"),
    (Need::OnlyCopy, "--- SSS --- --- ---"),
    (Need::Tiered, "--- --- SSS --- ---"),
    (Need::HeldRestore, "SSS --- --- SSS ---"),
    (Need::CopyingReplica, "--- --- --- SS- ---"),
    (Need::CatchingUp, "--- S-- --- --- ---"),
    (Need::AbsentReplica, "--- --- --- D-- ---"),
];

#[test]
fn each_kind_of_cleaning_treats_each_need_as_the_table_says() {
    for (index, (need, row)) in TABLE.into_iter().enumerate() {
        assert_eq!(need as usize, index, "the table lacks a need");
        let words = ALL.map(|cleaning| {
            let letters = [Room::Enough, Room::Tight, Room::Exhausted].map(|room| {
                let needs = Needs::new(room).with(need, Offset(7));
                match (needs.limit(cleaning).0, needs.delays(cleaning)) {
                    (7, false) => 'S',
                    (i64::MAX, true) => 'D',
                    (i64::MAX, false) => '-',
                    _ => '?',
                }
            });
            String::from_iter(letters)
        });
        assert_eq!(words.join(" "), row, "{need:?}");
    }
}

#[test]
fn cleaning_stops_at_the_lowest_need_that_it_obeys() {
    let needs = |room| {
        Needs::new(room)
            .with(Need::NotYetVisible, Offset(40))
            .with(Need::FailedRecord, Offset(30))
            .with(Need::Backup, Offset(20))
            .with(Need::Backup, Offset(25))
            .with(Need::Backup, None)
            .with(Need::OpenTransaction, Offset(10))
    };
    let limits = |room| ALL.map(|cleaning| needs(room).limit(cleaning).0);
    assert_eq!(limits(Room::Enough), [20, 40, 10, 40, 40]);
    assert_eq!(limits(Room::Tight), [30, 40, 10, 40, 40]);
    assert_eq!(limits(Room::Exhausted), [40, 40, 10, 40, 40]);
}
