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
