use std::collections::BTreeMap;

use super::*;

type Memory = BTreeMap<Key, Entry>;

impl Store for Memory {
    fn get(&mut self, key: &Key) -> Option<Entry> {
        Self::get(self, key).copied()
    }

    fn put(&mut self, key: Key, entry: Option<Entry>) {
        match entry {
            Some(entry) => self.insert(key, entry),
            None => self.remove(&key),
        };
    }
}

fn ledger(is_external: bool, receipts_max: u64) -> (Ledger, Memory) {
    let terms = Terms {
        queue_id: 1,
        revision: 5,
        is_in_force: true,
        consumer: "c@1".to_owned(),
        result_version: 1,
        delivery: Delivery::Http,
        is_external,
        refuses_renamed: false,
        accepts: vec![1, 2],
        keep_ms: 10_240,
        receipts_max,
    };
    (Ledger::new(terms, 0), Memory::new())
}

fn stamp(number: u128) -> Stamp {
    let event = Event {
        key: number.to_be_bytes(),
        version: 1,
        ..Event::default()
    };
    Stamp {
        ledger: 1,
        event,
        verdict: Verdict::Valid,
        record: None,
    }
}

fn handle(ledger: &mut Ledger, store: &mut Memory, number: u128, now_ms: i64) -> Decision {
    ledger.advance(store, now_ms);
    let decision = ledger.decide(store, &stamp(number));
    if decision == Decision::Admitted {
        ledger.admit(store, &stamp(number).event, 7);
        ledger.record(store, &stamp(number).event, now_ms);
    }
    decision
}

#[test]
fn a_receipt_lasts_its_keep_and_at_most_one_span_longer() {
    let (mut ledger, mut store) = ledger(false, 1_000_000);
    for number in 0..100 {
        handle(&mut ledger, &mut store, number, number as i64);
    }
    ledger.advance(&mut store, 10_240 + 49);
    let is_known = |number: u128| {
        ledger
            .entry(&mut store.clone(), &number.to_be_bytes())
            .is_some()
    };
    assert!((50..100).all(is_known) && !(0..39).any(is_known));
    assert_eq!(ledger.next_deadline_ms(), Some(10_240 + 54));
    assert_eq!(
        handle(&mut ledger, &mut store, 0, 10_300),
        Decision::Admitted
    );
}

#[test]
fn a_full_external_ledger_forgets_nothing_and_admits_nothing() {
    let (mut ledger, mut store) = ledger(true, 2);
    let decisions = [0, 1, 2, 0].map(|number| handle(&mut ledger, &mut store, number, 1));
    assert!(matches!(
        decisions,
        [
            Decision::Admitted,
            Decision::Admitted,
            Decision::Full,
            Decision::Known(_)
        ]
    ));
    assert_eq!(
        handle(&mut ledger, &mut store, 2, 20_000),
        Decision::Admitted
    );
}

#[test]
fn pending_and_uncertain_keys_never_expire() {
    let (mut ledger, mut store) = ledger(true, 10);
    ledger.admit(&mut store, &stamp(0).event, 7);
    assert_eq!(
        ledger.claim(&mut store, &stamp(1), 9, 1_000, 0),
        Claimed::Granted
    );
    ledger.advance(&mut store, i64::MAX / 2);
    let states = [0, 1].map(|number| {
        ledger
            .entry(&mut store, &stamp(number).event.key)
            .map(|entry| entry.state)
    });
    assert_eq!(
        states,
        [Some(State::Pending { holder: 7 }), Some(State::Uncertain)]
    );
    assert_eq!(ledger.next_deadline_ms(), None);
}

#[test]
fn a_message_that_was_never_admitted_does_not_free_the_key_of_its_copy() {
    let (mut ledger, mut store) = ledger(false, 10);
    ledger.admit(&mut store, &stamp(0).event, 7);
    assert!(!ledger.free(&mut store, &stamp(0).event, 6));
    assert!(ledger.free(&mut store, &stamp(0).event, 7));
    assert_eq!((ledger.pending, store.len()), (0, 0));
}

#[test]
fn older_terms_are_ignored() {
    let (mut ledger, _) = ledger(false, 10);
    ledger.configure(Terms {
        revision: 4,
        is_in_force: false,
        ..ledger.terms.clone()
    });
    assert!(ledger.terms.is_in_force);
}

#[test]
fn a_journal_that_is_not_written_stops_admission_and_stays_bounded() {
    let (mut ledger, mut store) = ledger(false, 10);
    let event = Event {
        place: "p".repeat(1 << 20),
        ..Event::default()
    };
    for _ in 0..100 {
        ledger.journal.add(Note::new(Outcome::Recorded, &event, 0));
    }
    assert_eq!(
        (ledger.journal.unwritten.len(), ledger.journal.dropped),
        (64, 36)
    );
    assert_eq!(ledger.decide(&mut store, &stamp(0)), Decision::Full);
    ledger.journal.written(40);
    assert_eq!(ledger.decide(&mut store, &stamp(0)), Decision::Admitted);
}

const RETRIES: [u8; 4] = [1; 4];

fn place(topic: [u8; 4], offset: u64) -> Place {
    Place {
        topic,
        partition: 0,
        offset,
    }
}

/// The events 0 to 2 are at the same offsets of the inbox.
fn inbox_ledger() -> (Ledger, Memory, Vec<Event>) {
    let (mut ledger, mut store) = ledger(false, 99);
    ledger.inbox = Inbox::new(1);
    let events = Vec::from_iter((0..3).map(|number| stamp(number).event));
    events
        .iter()
        .for_each(|event| ledger.admit(&mut store, event, 7));
    (ledger, store, events)
}

fn failure(event: &Event, place: Option<Place>, rejection: Option<&str>) -> Failure {
    Failure {
        event: event.clone(),
        place,
        attempt: 0,
        rejection: rejection.map(str::to_owned),
    }
}

fn retry(offset: u64, attempt: u16, event: &Event) -> Retry {
    Retry {
        offset,
        attempt,
        event: event.clone(),
    }
}

/// Receipts, pending events and rejections.
fn totals(ledger: &Ledger) -> [u64; 3] {
    [
        ledger.horizon.receipts(),
        ledger.pending,
        ledger.journal.counts[Outcome::Rejected as usize],
    ]
}

#[test]
fn a_retried_event_gets_its_receipt_with_the_first_delivery_that_is_not_reported() {
    let (mut ledger, mut store, events) = inbox_ledger();
    ledger.fail(
        &mut store,
        &failure(&events[1], Some(place(Place::INBOX, 1)), None),
        0,
    );
    assert!(ledger.commit(&mut store, (0, 0, 3), &events, 0));
    assert_eq!(totals(&ledger), [2, 1, 0]);

    let again = failure(&events[1], Some(place(RETRIES, 0)), None);
    let retries = [0, 1].map(|offset| retry(offset, 1, &events[1]));
    for _repeated in 0..2 {
        ledger.fail(&mut store, &again, 0);
        assert_eq!(
            ledger.commit_retries(&mut store, place(RETRIES, 1), &retries[..1], 0),
            1
        );
        assert_eq!(totals(&ledger), [2, 1, 0]);
    }
    assert_eq!(
        ledger.commit_retries(&mut store, place(RETRIES, 2), &retries, 0),
        2
    );
    assert_eq!(totals(&ledger), [3, 0, 0]);
    assert_eq!(store.len(), 3 + 2, "no failure entry remains");
}

#[test]
fn a_dead_letter_is_rejected_once_and_its_copy_is_admitted() {
    for reported in [Some(place(Place::INBOX, 0)), None] {
        let (mut ledger, mut store, events) = inbox_ledger();
        for _repeated in 0..2 {
            ledger.fail(
                &mut store,
                &failure(&events[0], reported, Some("rejected")),
                0,
            );
        }
        ledger.commit(&mut store, (0, 0, 3), &events, 0);
        assert_eq!(totals(&ledger), [2, 0, 1]);
        assert_eq!(ledger.decide(&mut store, &stamp(0)), Decision::Admitted);

        let replayed = [retry(0, 0, &events[0])];
        ledger.commit_retries(&mut store, place(RETRIES, 1), &replayed, 0);
        assert_eq!(totals(&ledger), [3, 0, 1]);
    }
}

#[test]
fn a_result_lasts_as_long_as_its_receipt() {
    let (mut ledger, mut store) = ledger(false, 99);
    handle(&mut ledger, &mut store, 0, 0);
    let key = stamp(1).event.key;
    ledger.claim(&mut store, &stamp(1), 9, 1_000, 0);
    ledger.confirm(&mut store, &key, 9, Some("7".to_owned()), 0);
    ledger.keep_result(&mut store, &key);
    assert_eq!(ledger.result(&mut store, &stamp(0).event.key), None);
    assert_eq!(
        ledger.result(&mut store, &key),
        Some(KeptResult::Unwritten("7".to_owned()))
    );
    ledger.journal.written(2);
    assert_eq!(
        ledger.result(&mut store, &key),
        Some(KeptResult::Journaled(1))
    );
    ledger.advance(&mut store, 20_000);
    assert_eq!(ledger.result(&mut store, &key), None);
}

#[test]
fn reports_that_all_name_the_first_delivery_give_no_receipt() {
    let (mut ledger, mut store, events) = inbox_ledger();
    let report = |attempt, rejection| Failure {
        attempt,
        ..failure(
            &events[0],
            (attempt == 0).then_some(place(Place::INBOX, 0)),
            rejection,
        )
    };
    for failure in [
        report(0, None),
        report(1, None),
        report(2, Some("delivery_limit")),
    ] {
        ledger.fail(&mut store, &failure, 0);
    }
    ledger.commit(&mut store, (0, 0, 3), &events, 0);
    ledger.fail(&mut store, &report(0, Some("rejected")), 0);
    let retries_and_replay =
        [(0, 1), (1, 2), (2, 0)].map(|(offset, attempt)| retry(offset, attempt, &events[0]));
    ledger.commit_retries(&mut store, place(RETRIES, 3), &retries_and_replay, 0);
    assert_eq!(totals(&ledger), [2, 0, 1]);
}

#[test]
fn a_repeated_rejection_leaves_a_later_copy_pending() {
    let (mut ledger, mut store, events) = inbox_ledger();
    let rejected = failure(&events[0], Some(place(Place::INBOX, 0)), Some("rejected"));
    ledger.fail(&mut store, &rejected, 0);
    ledger.admit(&mut store, &events[0], 8);
    ledger.fail(&mut store, &rejected, 0);
    assert_eq!(totals(&ledger), [0, 3, 1]);
}

#[test]
fn a_dead_letter_leaves_no_entry_that_outlives_the_receipts() {
    let (mut ledger, mut store, events) = inbox_ledger();
    let kept = |ledger: &Ledger, store: &Memory| {
        let entries = store.values();
        entries
            .filter(|entry| !entry.is_below(ledger.horizon.first))
            .count()
    };
    let rejected = failure(&events[0], Some(place(Place::INBOX, 0)), Some("rejected"));
    ledger.fail(&mut store, &rejected, 0);
    ledger.commit(&mut store, (0, 0, events.len() as u64), &events, 0);
    ledger.advance(&mut store, 1_000_000);
    // The mark that the ledger has had failures stays.
    assert_eq!(kept(&ledger, &store), 1);
}
