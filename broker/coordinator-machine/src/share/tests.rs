mod delivery;
mod held;
mod random;
mod session;
mod store;

use std::ops::Range;

use model::TopicPartition;

use super::*;

const RULES: Rules = Rules {
    lock_ms: 1_000,
    deliveries_max: 5,
    in_flight_max: 100,
    may_renew: true,
    has_dead_letters: false,
    handling: None,
};

const GAP: i8 = 0;
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;
const RENEW: i8 = 4;

fn place(partition: i32) -> TopicPartition {
    TopicPartition {
        partition,
        ..TopicPartition::default()
    }
}

fn batch(offsets: Range<i64>) -> Extent {
    Extent {
        offsets,
        is_deliverable: true,
    }
}

/// Reads as the shell does: from the next offset on, in whole batches.
fn fetch(
    partition: &mut SharePartition,
    log: &[Extent],
    ask: &Acquire,
    rules: &Rules,
    now_ms: i64,
) -> Vec<Acquired> {
    let Some(from) = partition.next_offset(rules) else {
        return Vec::new();
    };
    let first = log.partition_point(|batch| batch.offsets.end <= from);
    partition.acquire(ask, from, &log[first..], rules, now_ms)
}

#[test]
fn offset_reset_is_read_as_kafka_reads_it() {
    let table = [
        ("earliest", Some(Reset::Earliest)),
        ("latest", Some(Reset::Latest)),
        ("by_duration:PT1H", Some(Reset::ByDuration(3_600_000))),
        (
            "by_duration:P1DT2M3.5S",
            Some(Reset::ByDuration(86_523_500)),
        ),
        ("by_duration:p2d", Some(Reset::ByDuration(172_800_000))),
        (
            "by_duration:P9223372036854775807D",
            Some(Reset::ByDuration(i64::MAX)),
        ),
        ("by_duration:PT", None),
        ("by_duration:P1M", None),
        ("by_duration:PT-1H", None),
        ("by_duration:PT1S1H", None),
        ("by_duration:PT1.5H", None),
        ("none", None),
    ];
    for (text, expected) in table {
        assert_eq!(Reset::parse(text), expected, "{text}");
    }
}
