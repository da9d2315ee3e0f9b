//! An external ledger at the default of `maxReceipts`. Events would take hours to fill it, so it starts as a member's copy does.

use std::sync::Arc;

use machine::ledger::{Decision, Delivery, Entry, Event, Ledger, Stamp, State, Terms, Verdict};
use serde_json::json;
use tempfile::TempDir;

use super::super::changes::Changes;
use super::super::receipts::Receipts;
use super::super::tree::Resources;
use super::LEDGER;

const RECEIPTS_MAX: u64 = 100_000_000;
const COPIED: u64 = RECEIPTS_MAX - 200_000;
const GENERATION: u64 = 20_000;
/// `millrace.queue.memory.bytes` of a broker with 512 MiB.
const QUEUE_MEMORY_BYTES: usize = (512 << 20) / 5;
const PEAK_BYTES_MAX: u64 = 256 << 20;

/// The copied keys ascend with their numbers. The later ones fall between them, all over the tree.
fn key(number: u64) -> [u8; 16] {
    let (place, is_later) = match number.checked_sub(COPIED) {
        None => (number, 0),
        Some(later) => (later * 48_271_003 % COPIED, 1),
    };
    (u128::from(place) * (u128::MAX / u128::from(COPIED)) + is_later).to_be_bytes()
}

fn stamp(number: u64) -> Stamp {
    Stamp {
        ledger: LEDGER,
        event: Event {
            key: key(number),
            version: 1,
            ..Event::default()
        },
        verdict: Verdict::Valid,
        record: None,
    }
}

fn copied_ledger(receipts: &Receipts) -> Ledger {
    let entry = |number| Entry {
        identity: 0,
        version: 1,
        state: State::Recorded {
            number,
            at_ms: 1 << 40,
            token: 0,
        },
    };
    let keys = (0..COPIED).map(|number| Ok((key(number), Some(entry(number)))));
    receipts.fill(1, keys).unwrap();
    receipts.resume(1, 1, Changes::new()).unwrap();
    let terms = Terms {
        queue_id: LEDGER,
        revision: 1,
        is_in_force: true,
        consumer: "c@1".to_owned(),
        result_version: 1,
        delivery: Delivery::Http,
        is_external: true,
        refuses_renamed: false,
        accepts: vec![1],
        keep_ms: 1 << 40,
        receipts_max: RECEIPTS_MAX,
    };
    let mut ledger = Ledger::new(terms, 0);
    let span = json!({"start": 0, "end": COPIED, "first_ms": 0, "last_ms": 0});
    let horizon = json!({"first": 0, "next": COPIED, "began_ms": 0, "spans": [span]});
    ledger.horizon = serde_json::from_value(horizon).unwrap();
    ledger
}

fn peak_bytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let mut words = status
        .split_whitespace()
        .skip_while(|word| *word != "VmHWM:");
    words.nth(1).unwrap().parse::<u64>().unwrap() << 10
}

#[test]
#[ignore = "takes minutes and 7 GB of TMPDIR: see docs/testing.md"]
fn the_default_of_100_million_receipts_fits_a_small_broker() {
    let dir = TempDir::new().unwrap();
    let resources = Arc::new(Resources::new(QUEUE_MEMORY_BYTES));
    let receipts = Arc::new(Receipts::new(dir.path().join("a/b/c/d"), resources));
    let mut ledger = copied_ledger(&receipts);
    let mut lost = None;
    let mut store = receipts.access(&mut lost);
    for number in COPIED..RECEIPTS_MAX {
        let stamp = stamp(number);
        assert_eq!(ledger.decide(&mut store, &stamp), Decision::Admitted);
        ledger.admit(&mut store, &stamp.event, number);
        ledger.record(&mut store, &stamp.event, 0);
        if (number + 1).is_multiple_of(GENERATION) {
            ledger.journal = machine::ledger::Journal::default();
            receipts.flush(receipts.end_generation(0)).unwrap();
        }
    }
    assert_eq!(ledger.horizon.receipts(), RECEIPTS_MAX);
    assert_eq!(
        ledger.decide(&mut store, &stamp(RECEIPTS_MAX)),
        Decision::Full
    );
    for number in (0..RECEIPTS_MAX).step_by(997) {
        let decision = ledger.decide(&mut store, &stamp(number));
        assert!(matches!(decision, Decision::Known(_)), "{number}");
    }
    assert!(lost.is_none(), "{lost:?}");
    println!("peak {} MiB", peak_bytes() >> 20);
    assert!(peak_bytes() < PEAK_BYTES_MAX);
}
