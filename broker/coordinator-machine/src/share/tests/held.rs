mod cleaning;

use super::random::Dice;
use super::*;

fn rules(park: Option<Park>, held_max: usize) -> Rules {
    let handling = Handling {
        tiers: Tiers::new(&[100, 500]),
        is_ordered: true,
        park,
        held_max,
        has_placeholders: true,
        stores_backlogs: true,
    };
    Rules {
        deliveries_max: 3,
        has_dead_letters: true,
        handling: Some(handling),
        ..RULES
    }
}

const PARK: Option<Park> = Some(Park {
    keys_max: 2,
    dead_letters_at_limit: false,
});

/// A share partition with its state store. Each byte of `log` is the key of one record.
struct Group {
    log: Vec<u8>,
    rules: Rules,
    store: StateStore,
    partition: SharePartition,
    writer: (Fence, i32),
    now_ms: i64,
}

impl Group {
    fn new(log: &[u8], rules: Rules) -> Self {
        let fence = Fence {
            state_epoch: 0,
            leader_epoch: model::Epoch(0),
        };
        let partition = SharePartition::load(&Stored::starting_at(0), &rules);
        let mut group = Self {
            log: log.to_vec(),
            rules,
            store: StateStore::default(),
            partition,
            writer: (fence, 0),
            now_ms: 0,
        };
        group.ask(Command::Alter(vec![(place(0), 0)]));
        group.fail_over();
        group
    }

    fn ask(&mut self, command: Command) -> Reply {
        let (records, reply) = self.store.decide(&"g".into(), command, 0);
        records
            .into_iter()
            .for_each(|record| self.store.apply(record));
        reply
    }

    fn fail_over(&mut self) {
        let open = Command::Open {
            partition: place(0),
            leader_epoch: model::Epoch(0),
            topic_partitions: None,
        };
        let (Reply::Opened(fence, stored, _), Reply::Pages(pages)) = (
            self.ask(open),
            self.ask(Command::ReadPages(place(0), i64::MIN)),
        ) else {
            panic!()
        };
        self.writer = (fence, 0);
        self.partition = SharePartition::load(&stored, &self.rules);
        self.partition.load_held(&pages, &self.rules, self.now_ms);
    }

    fn write_pages(&mut self, stored: Option<Stored>, pages: Vec<Page>) {
        self.writer.1 += 1;
        let (fence, sequence) = self.writer;
        assert_eq!(
            self.ask(Command::WritePages {
                partition: place(0),
                fence,
                sequence,
                stored,
                pages
            }),
            Reply::Done
        );
    }

    fn write(&mut self) {
        let pages = self.partition.begin_write();
        self.write_pages(Some(self.partition.stored()), pages);
        self.partition.end_write();
    }

    fn key(&self, offset: i64) -> Key {
        Key::of(Some(&[self.log[offset as usize]]))
    }

    fn fetch(&mut self, member: &str, records_max: usize) -> Vec<i64> {
        self.partition.expire(&self.rules, self.now_ms);
        if let Some(from) = self.partition.next_offset(&self.rules) {
            let read = from..self.log.len() as i64;
            let records: Vec<_> = read
                .clone()
                .map(|offset| (offset, self.key(offset)))
                .collect();
            self.partition.admit(read, &records, &self.rules);
        }
        let taken = self.partition.take(
            &member.into(),
            records_max,
            &self.rules,
            self.now_ms + 1_000,
        );
        taken.into_iter().map(|(offset, _)| offset).collect()
    }

    fn try_answer(&mut self, member: &str, offset: i64, verdict: i8) -> Result<(), Refusal> {
        let acknowledgements =
            Acknowledgements::parse([(offset, offset, &[verdict][..])], false).unwrap();
        self.partition
            .acknowledge(&member.into(), &acknowledgements, &self.rules, self.now_ms)
    }

    fn answer(&mut self, offsets: &[i64], verdict: i8) {
        offsets
            .iter()
            .for_each(|offset| self.try_answer("a", *offset, verdict).unwrap());
        self.write();
    }

    /// Accepts everything that is delivered.
    fn drain(&mut self) -> Vec<i64> {
        let mut done = Vec::new();
        while let offsets @ [_, ..] = &self.fetch("a", 99)[..] {
            self.answer(offsets, ACCEPT);
            done.extend(offsets);
        }
        done
    }

    fn write_letters(&mut self) -> Vec<(i64, Cause)> {
        let due: Vec<_> = self
            .partition
            .dead_letters()
            .map(|due| (due.offsets.start, due.cause))
            .collect();
        self.partition.dead_letters_written(0..i64::MAX);
        self.write();
        due
    }

    fn prepare_deletion(&mut self, end: i64) -> bool {
        let needed = self.partition.keys_needed(end, &self.rules).into_iter();
        let names = needed.map(|offset| (offset, vec![self.log[offset as usize]]));
        let log_end = self.log.len() as i64;
        let is_ready = self.partition.prepare_deletion(
            Deletion { end, log_end },
            &names.collect(),
            &self.rules,
        );
        self.write();
        is_ready
    }

    fn summary(&mut self) -> (i64, i64) {
        let Reply::Partitions(summaries) = self.ask(Command::Describe) else {
            panic!()
        };
        (summaries[0].start, summaries[0].complete)
    }
}

#[test]
fn the_next_record_of_a_key_waits_until_the_end_of_the_first_is_written() {
    let mut group = Group::new(b"aab", rules(None, 99));
    assert_eq!(group.fetch("a", 9), [0, 2]);
    group.try_answer("a", 0, ACCEPT).unwrap();
    assert_eq!(group.fetch("a", 9), []);
    group.write();
    assert_eq!(group.fetch("a", 9), [1]);
}

#[test]
fn a_released_record_waits_each_tier_also_under_a_new_leader_and_then_becomes_a_dead_letter() {
    let mut group = Group::new(b"aab", rules(None, 99));
    assert_eq!(group.fetch("a", 1), [0]);
    for delay_ms in [100, 500] {
        group.answer(&[0], RELEASE);
        group.fail_over();
        group.now_ms += delay_ms - 1;
        assert!(!group.drain().contains(&0));
        assert_eq!(group.summary(), (0, 1));
        group.now_ms += 1;
        assert_eq!(group.fetch("a", 9), [0]);
    }
    group.answer(&[0], RELEASE);
    assert_eq!(group.drain(), []);
    assert_eq!(group.write_letters(), [(0, Cause::DeliveryLimit)]);
    assert_eq!((group.drain(), group.summary()), (vec![1], (3, 0)));
}

#[test]
fn a_waiting_record_does_not_hold_up_records_far_behind_it() {
    let mut log = vec![b'b'; 1_000];
    log[0] = b'a';
    let mut group = Group::new(&log, rules(None, 10));
    group.fetch("a", 1);
    group.answer(&[0], RELEASE);
    assert_eq!((group.drain().len(), group.summary()), (999, (0, 999)));
}

#[test]
fn each_resolution_of_a_parked_key_keeps_its_order() {
    let cases = [
        (Resolution::Release, vec![], vec![0, 2, 3]),
        (Resolution::Skip, vec![(0, Cause::Rejected)], vec![2, 3]),
        (
            Resolution::Discard,
            vec![
                (0, Cause::Rejected),
                (2, Cause::Discarded),
                (3, Cause::Discarded),
            ],
            vec![],
        ),
    ];
    for (resolution, letters, delivered) in cases {
        let mut group = Group::new(b"abaab", rules(PARK, 99));
        group.fetch("a", 1);
        group.answer(&[0], REJECT);
        group.fail_over();
        assert_eq!(group.drain(), [1, 4]);
        assert_eq!(
            group.partition.resolve(Some(group.key(1)), resolution),
            (0, 0)
        );
        assert_eq!(
            group.partition.resolve(Some(group.key(0)), resolution),
            (1, 3)
        );
        assert_eq!((group.write_letters(), group.drain()), (letters, delivered));
    }
}

#[test]
fn at_the_limit_of_records_a_partition_blocks_or_discards_its_oldest_key() {
    for (dead_letters_at_limit, letters, delivered) in [(false, 0, vec![]), (true, 3, vec![3, 4])] {
        let mut group = Group::new(
            b"aaabb",
            rules(
                Some(Park {
                    keys_max: 9,
                    dead_letters_at_limit,
                }),
                3,
            ),
        );
        group.fetch("a", 1);
        group.answer(&[0], REJECT);
        assert_eq!(group.drain(), []);
        assert_eq!(
            (group.write_letters().len(), group.drain()),
            (letters, delivered)
        );
    }
}

#[test]
fn at_the_limit_of_keys_a_partition_blocks_or_writes_a_dead_letter() {
    for (dead_letters_at_limit, letters, delivered) in [
        (false, vec![], vec![]),
        (true, vec![(1, Cause::Rejected)], vec![2]),
    ] {
        let mut group = Group::new(
            b"ab",
            rules(
                Some(Park {
                    keys_max: 1,
                    dead_letters_at_limit,
                }),
                99,
            ),
        );
        group.fetch("a", 2);
        group.answer(&[0, 1], REJECT);
        group.log.push(b'c');
        assert_eq!((group.write_letters(), group.drain()), (letters, delivered));
    }
}

#[test]
fn only_the_record_that_crashes_its_consumers_becomes_a_dead_letter() {
    let mut group = Group::new(
        b"abc",
        Rules {
            deliveries_max: 1,
            ..rules(None, 99)
        },
    );
    while let offsets @ [_, ..] = &group.fetch("a", 9)[..] {
        match offsets.contains(&1) {
            true => group.partition.release_member("a", &group.rules),
            false => group.answer(offsets, ACCEPT),
        }
    }
    assert_eq!(group.write_letters(), [(1, Cause::DeliveryLimit)]);
}

#[test]
fn an_answer_after_the_end_of_its_lock_is_refused_below_the_start_of_the_runs() {
    let mut group = Group::new(b"a", rules(None, 99));
    group.fetch("a", 1);
    group.now_ms = 1_000;
    assert_eq!(group.fetch("b", 1), [0]);
    assert_eq!(group.try_answer("a", 0, ACCEPT), Err(Refusal::NotHeld(0)));
}

#[test]
fn a_replay_waits_for_the_dead_letter_and_for_the_record_of_its_key_in_flight() {
    let mut group = Group::new(b"aaa", rules(None, 99));
    group.fetch("a", 1);
    group.answer(&[0], REJECT);
    let replayed = [(0, group.key(0))];
    assert_eq!(group.partition.reopen(&replayed, &group.rules), Err(Busy));
    group.write_letters();
    assert_eq!(group.fetch("a", 9), [1]);
    group.partition.reopen(&replayed, &group.rules).unwrap();
    group.partition.reopen(&replayed, &group.rules).unwrap();
    assert_eq!(group.fetch("a", 9), []);
    group.answer(&[1], ACCEPT);
    assert_eq!(group.drain(), [0, 2]);
}

#[test]
fn altering_the_start_offset_removes_the_pages() {
    let mut group = Group::new(b"aa", rules(PARK, 99));
    group.fetch("a", 1);
    group.answer(&[0], REJECT);
    assert_eq!(
        group.ask(Command::CountHeld),
        Reply::Held(vec![HeldCount {
            partition: place(0),
            records: 2,
            parked_keys: 1
        }])
    );
    group.ask(Command::Alter(vec![(place(0), 2)]));
    assert_eq!(
        (group.ask(Command::CountHeld), group.summary()),
        (Reply::Held(vec![]), (2, 0))
    );
}

#[test]
fn under_random_failures_and_torn_writes_no_key_goes_back_and_no_record_is_lost() {
    for seed in crate::seeded::seeds(20) {
        let mut random = Dice(seed);
        let log: Vec<u8> = (0..700).map(|_| random.number(12) as u8).collect();
        let mut group = Group::new(
            &log,
            rules(
                Some(Park {
                    keys_max: 3,
                    dead_letters_at_limit: seed % 2 == 0,
                }),
                300,
            ),
        );
        let (mut newest, mut out, mut ended) =
            ([-1; 12], Vec::<i64>::new(), vec![false; log.len()]);
        for step in 0.. {
            assert!(step < 200_000, "seed {seed} does not finish");
            match random.number(40) {
                0 => {
                    let mut pages = group.partition.begin_write();
                    pages.truncate(random.number(3) as usize);
                    group.write_pages(None, pages);
                    group.fail_over();
                    out.clear();
                }
                1 => {
                    group.partition.release_member("a", &group.rules);
                    out.clear();
                }
                2 => drop(group.partition.resolve(
                    None,
                    [Resolution::Release, Resolution::Skip, Resolution::Discard]
                        [random.number(3) as usize],
                )),
                3..8 => group
                    .write_letters()
                    .into_iter()
                    .for_each(|(offset, _)| ended[offset as usize] = true),
                8..20 => {
                    group.now_ms += if out.is_empty() { 100 } else { 0 };
                    for offset in group.fetch("a", 4) {
                        let key = log[offset as usize];
                        assert!(
                            out.iter().all(|other| log[*other as usize] != key),
                            "seed {seed}: two of a key are out"
                        );
                        assert!(
                            offset >= std::mem::replace(&mut newest[usize::from(key)], offset),
                            "seed {seed}: a key went back"
                        );
                        assert!(
                            (0..offset as usize)
                                .all(|earlier| log[earlier] != key || ended[earlier]),
                            "seed {seed}: {offset} overtook"
                        );
                        out.push(offset);
                    }
                }
                verdict => {
                    if let Some(offset) = out.pop() {
                        let verdict = match verdict {
                            20 => REJECT,
                            21..25 => RELEASE,
                            _ => ACCEPT,
                        };
                        group.try_answer("a", offset, verdict).unwrap();
                        ended[offset as usize] |= verdict == ACCEPT;
                    }
                }
            }
            if group.summary().0 == 700 {
                break;
            }
        }
        assert!(ended.iter().all(|ended| *ended), "seed {seed}");
    }
}

#[test]
fn a_replay_waits_while_the_partition_holds_twice_its_limit() {
    let mut group = Group::new(b"abc", rules(None, 1));
    assert_eq!(group.drain(), [0, 1, 2]);
    let replies = [0, 1, 2].map(|offset| {
        group
            .partition
            .reopen(&[(offset, group.key(offset))], &group.rules)
    });
    assert_eq!(replies, [Ok(()), Ok(()), Err(Busy)]);
    assert_eq!(group.drain(), [0, 1]);
}

#[test]
fn a_failure_that_is_reported_late_waits_and_counts_as_an_attempt() {
    let mut group = Group::new(b"ab", rules(None, 99));
    assert_eq!(group.drain(), [0, 1]);
    for (offset, deliveries) in [(0, 1), (1, 3)] {
        group.partition.fail_late(
            (offset, group.key(offset)),
            deliveries,
            Failure::default(),
            &group.rules,
            0,
        );
    }
    assert_eq!(group.write_letters(), [(1, Cause::DeliveryLimit)]);
    assert_eq!(group.fetch("a", 9), []);
    group.now_ms = 100;
    assert_eq!(group.fetch("a", 9), [0]);
}

#[test]
fn a_group_reads_on_while_retention_waits_for_another() {
    let mut group = Group::new(b"abc", rules(PARK, 99));
    let names = std::collections::BTreeMap::new();
    assert!(group.partition.expire_failed(3, &names, &group.rules));
    assert_eq!(group.drain(), [0, 1, 2]);
}

#[test]
fn parked_records_become_dead_letters_before_retention_and_their_key_stays_parked() {
    let cases = [
        (Resolution::Release, vec![], vec![3]),
        (Resolution::Skip, vec![], vec![3]),
        (Resolution::Discard, vec![(3, Cause::Discarded)], vec![]),
    ];
    for (resolution, letters, delivered) in cases {
        let mut group = Group::new(b"aba", rules(PARK, 99));
        group.fetch("a", 1);
        group.answer(&[0], REJECT);
        assert_eq!(group.drain(), [1]);
        assert!(!group.prepare_deletion(3));
        group.fail_over();
        assert!(!group.prepare_deletion(3));
        assert_eq!(
            group.write_letters(),
            [(0, Cause::Rejected), (2, Cause::Expired)]
        );
        assert!(group.prepare_deletion(3));
        assert_eq!(
            (group.summary(), group.partition.first_unfinished()),
            ((3, 0), 3)
        );

        group.log.extend(b"ab");
        group.fail_over();
        assert_eq!(group.drain(), [4]);
        let parked: Vec<_> = group.partition.parked(None).collect();
        let shown: Vec<_> = parked
            .iter()
            .map(|key| (key.offset, key.name.as_deref(), key.records))
            .collect();
        assert_eq!(shown, [(0, Some(&b"a"[..]), 1)]);
        assert_eq!(
            group.partition.resolve(Some(group.key(0)), resolution),
            (1, 1)
        );
        assert_eq!(group.write_letters(), letters);
        assert_eq!(group.drain(), delivered);
        group.fail_over();
        assert_eq!(
            (group.partition.parked(None).count(), group.summary()),
            (0, (5, 0))
        );
    }
}

#[test]
fn a_waiting_record_expires_with_the_records_behind_it_but_not_with_other_keys() {
    for (park, later) in [(None, vec![4]), (PARK, vec![])] {
        let mut group = Group::new(b"aabba", rules(park, 99));
        group.fetch("a", 1);
        group.answer(&[0], RELEASE);
        assert!(!group.prepare_deletion(4));
        assert_eq!(
            group.write_letters(),
            [(0, Cause::Expired), (1, Cause::Expired)]
        );
        assert!(group.prepare_deletion(4));
        assert_eq!(group.drain(), later);
    }
}

#[test]
fn a_key_stays_parked_when_its_records_are_deleted_without_notice() {
    for (has_placeholders, later) in [(true, vec![]), (false, vec![1])] {
        let mut group = Group::new(b"aa", rules(PARK, 99));
        group.rules.handling.as_mut().unwrap().has_placeholders = has_placeholders;
        group.fetch("a", 1);
        group.answer(&[0], REJECT);
        group.partition.follow_log_start(1, &group.rules);
        group.write();
        group.fail_over();
        assert_eq!(group.drain(), later);
    }
}
