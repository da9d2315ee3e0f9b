//! Records that retention, compaction or DeleteRecords removes before the group has finished them.

use std::collections::{BTreeMap, BTreeSet};

use super::*;

impl Group {
    /// One read of up to `records_max` records for retention, as the shell makes it.
    fn expire_unread(&mut self, end: i64, records_max: i64) {
        if self.partition.awaits_unread(end) {
            let from = self.partition.next_offset(&self.rules).unwrap();
            let read = from..end.min(from + records_max);
            let records = Vec::from_iter(read.clone().map(|offset| (offset, self.key(offset))));
            self.partition.expire_unread(read, &records, &self.rules);
        }
    }

    /// Runs `between` after each batch of dead letters. Returns the offsets of all letters.
    fn delete_below(&mut self, end: i64, between: impl Fn(&mut Self)) -> Vec<i64> {
        let mut letters = Vec::new();
        while !self.prepare_deletion(end) {
            letters.extend(self.write_letters().into_iter().map(|(offset, _)| offset));
            between(self);
            self.expire_unread(end, 3);
        }
        letters
    }

    fn lost(&mut self) -> u64 {
        self.partition.take_tally().lost
    }

    fn stored_pages(&mut self) -> Vec<Page> {
        let Reply::Pages(pages) = self.ask(Command::ReadPages(place(0), i64::MIN)) else {
            panic!()
        };
        pages
    }
}

/// The first record waits for its retry, and the group holds two records.
fn stopped(log: &[u8]) -> Group {
    let mut group = Group::new(log, rules(None, 2));
    assert_eq!(group.fetch("a", 1), [0]);
    group.answer(&[0], RELEASE);
    group
}

#[test]
fn a_stopped_key_gets_the_same_dead_letters_while_its_group_reads_on_and_leaders_change() {
    let betweens: [fn(&mut Group); 4] = [
        |_| (),
        |group| assert_eq!(group.fetch("a", 9), []),
        Group::fail_over,
        |group| {
            group.fail_over();
            assert_eq!(group.fetch("a", 9), []);
        },
    ];
    for between in betweens {
        let mut group = stopped(&[b'a'; 20]);
        assert_eq!(group.delete_below(20, between), Vec::from_iter(0..20));
        assert_eq!((group.lost(), group.stored_pages()), (0, vec![]));
        group.log.push(b'a');
        assert_eq!(group.drain(), [20]);
    }
}

#[test]
fn the_backlog_of_a_freed_key_is_delivered_or_becomes_dead_letters_at_a_later_deletion() {
    let mut group = stopped(b"aaaaabaa");
    assert_eq!(group.delete_below(3, |_| ()), [0, 1, 2]);
    group.fail_over();
    assert_eq!(group.fetch("a", 1), [3]);
    group.answer(&[3], ACCEPT);
    assert_eq!(group.fetch("a", 1), [4]);
    assert_eq!(
        (group.delete_below(7, |_| ()), group.lost()),
        (vec![4, 6], 1)
    );
    assert_eq!(group.drain(), [7]);

    group.log.push(b'a');
    assert_eq!((group.delete_below(9, |_| ()), group.lost()), (vec![], 1));
    assert_eq!(group.stored_pages(), []);
}

#[test]
fn a_backlog_stays_in_memory_until_every_broker_knows_its_page() {
    let mut group = stopped(&[b'a'; 9]);
    group.rules.handling.as_mut().unwrap().stores_backlogs = false;
    let letters = group.delete_below(9, |group| {
        assert!(group.stored_pages().iter().all(|page| page.first >= 0));
        assert_eq!(group.fetch("a", 9), []);
    });
    assert_eq!(letters, Vec::from_iter(0..9));
}

#[test]
fn the_stored_form_of_a_backlog_is_fixed_and_counts_as_no_record() {
    let mut group = stopped(b"aaaaa");
    assert_eq!(group.delete_below(2, |_| ()), [0, 1]);
    let key = group.key(0).0;
    let page = Page {
        first: ((key >> 54).cast_signed() - 1024) * 256,
        records: 1,
        parked_keys: 0,
        bytes: [key, 2, 5].map(u64::to_be_bytes).concat().into(),
    };
    assert_eq!(group.stored_pages(), [page]);
    assert_eq!(
        (group.ask(Command::CountHeld), group.summary()),
        (Reply::Held(vec![]), (2, 0))
    );
}

#[test]
fn overdue_compaction_makes_dead_letters_of_held_records_and_leaves_the_unread_ones() {
    let mut group = stopped(b"aaaab");
    let names = BTreeMap::new();
    assert!(!group.partition.expire_failed(5, &names, &group.rules));
    assert_eq!(
        group.write_letters(),
        [(0, Cause::Expired), (1, Cause::Expired)]
    );
    assert!(group.partition.expire_failed(5, &names, &group.rules));
    assert_eq!((group.drain(), group.lost()), (vec![2, 3, 4], 0));
}

#[test]
fn records_that_are_gone_without_notice_are_counted_once() {
    let mut group = stopped(b"aabbb");
    for lost in [3, 0] {
        group.partition.follow_log_start(3, &group.rules);
        assert_eq!(group.lost(), lost);
    }
    assert_eq!(group.fetch("a", 1), [3]);
    group.partition.lose("a", 3);
    group.write();
    assert_eq!((group.lost(), group.drain()), (1, vec![4]));
}

#[test]
fn no_seed_lets_retention_take_a_record_of_a_stopped_key_or_any_record_uncounted() {
    for seed in crate::seeded::seeds(100) {
        let mut random = Dice(seed);
        let log: Vec<u8> = (0..600).map(|_| random.number(5) as u8).collect();
        let park = Some(Park {
            keys_max: 3,
            dead_letters_at_limit: false,
        });
        let held_max = 5 + random.number(300) as usize;
        let mut group = Group::new(&log, rules(park.filter(|_| seed % 3 == 0), held_max));
        let (mut out, mut ended, mut lost) = (Vec::new(), BTreeSet::new(), 0);
        // The records of each key from its first expired one on. None of them may be lost.
        let mut stopped_from: BTreeMap<u8, i64> = BTreeMap::new();
        let (mut start, mut end) = (0, 0);
        for step in 0.. {
            assert!(step < 100_000, "seed {seed} does not finish");
            match random.number(20) {
                0 => {
                    let mut pages = group.partition.begin_write();
                    pages.truncate(random.number(4) as usize);
                    group.write_pages(None, pages);
                    group.fail_over();
                    out.clear();
                }
                1 if start == end => end = (end + 1 + random.number(200)).min(600),
                1..4 if start < end => {
                    if group.prepare_deletion(end) {
                        start = end;
                    }
                }
                4..6 => group.expire_unread(end, 1 + random.number(100)),
                6..9 => {
                    group.write();
                    for (offset, cause) in group.write_letters() {
                        assert!(
                            offset >= start,
                            "seed {seed}: the letter of {offset} is empty"
                        );
                        if cause == Cause::Expired {
                            stopped_from.entry(log[offset as usize]).or_insert(offset);
                        }
                        ended.insert(offset);
                    }
                }
                9 => drop(group.partition.resolve(None, Resolution::Release)),
                10..15 => {
                    group.now_ms += random.number(30);
                    out.extend(group.fetch("a", 2));
                }
                verdict => {
                    let verdict = if verdict < 17 { RELEASE } else { ACCEPT };
                    if let Some(offset) = out.pop()
                        && offset >= start
                        && group.try_answer("a", offset, verdict).is_ok()
                        && verdict == ACCEPT
                    {
                        ended.insert(offset);
                    }
                }
            }
            lost += group.lost();
            if start == 600 {
                break;
            }
        }
        let missing = Vec::from_iter((0..600).filter(|offset| !ended.contains(offset)));
        assert!(
            missing.len() as u64 <= lost,
            "seed {seed}: a loss is not counted"
        );
        for offset in missing {
            let from = stopped_from.get(&log[offset as usize]);
            assert!(
                from.is_none_or(|from| offset < *from),
                "seed {seed}: {offset} is lost"
            );
        }
    }
}
