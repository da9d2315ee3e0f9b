use super::*;

const TIERS_MS: [i64; 2] = [1_000, 5_000];

fn with(mut record: Record, headers: &[(&'static str, &[u8])]) -> Record {
    let added = headers
        .iter()
        .map(|(name, value)| (Bytes::from(*name), Some(Bytes::copy_from_slice(value))));
    record.headers.extend(added);
    record
}

fn order() -> Record {
    with(
        Record {
            key: Some("k".into()),
            value: Some("v".into()),
            ..Record::default()
        },
        &[("trace", b"t1")],
    )
}

fn routed(record: &Record) -> Route {
    route(record, "billing", "billing.inbox", &TIERS_MS, 4, |facts| {
        facts.ordered_in.is_some()
    })
}

fn origin() -> Option<Origin> {
    Some(Origin {
        topic: "orders".to_owned(),
        partition: 2,
        offset: 17,
    })
}

fn from_spring(record: Record, topic: &str, offset: i64) -> Record {
    let headers: [(&str, &[u8]); 5] = [
        ("kafka_dlt-original-topic", topic.as_bytes()),
        ("kafka_dlt-original-partition", &2_i32.to_be_bytes()),
        ("kafka_dlt-original-offset", &offset.to_be_bytes()),
        ("kafka_dlt-original-consumer-group", b"billing"),
        ("kafka_dlt-exception-message", b"Listener failed"),
    ];
    with(record, &headers)
}

#[test]
fn a_record_passes_the_tiers_repeats_the_last_and_keeps_its_origin() {
    let mut record = with(
        order(),
        &[
            ("millrace-source", b"orders:2:17"),
            ("millrace-error", b"first"),
        ],
    );
    let mut delays = Vec::new();
    let letter = loop {
        match routed(&record) {
            Route::Retry(delay_ms, facts) => {
                delays.push(delay_ms);
                record = with(
                    facts.stamp(record),
                    &[
                        ("millrace-source", b"billing.inbox:0:3"),
                        ("millrace-error", b"later"),
                    ],
                );
            }
            Route::DeadLetter(facts) => break facts.stamp(record),
            Route::Ordered => panic!("the record is not ordered"),
        }
    };
    assert_eq!(delays, [1_000, 5_000, 5_000]);
    let expected: [(&str, &[u8]); 7] = [
        (TOPIC, b"orders"),
        (PARTITION, b"2"),
        (OFFSET, b"17"),
        (GROUP, b"billing"),
        (ATTEMPTS, b"4"),
        (MESSAGE, b"later"),
        (REASON, b"delivery_limit"),
    ];
    assert_eq!(letter, with(order(), &expected));
}

#[test]
fn a_permanent_error_skips_the_tiers() {
    let Route::DeadLetter(facts) = routed(&with(
        order(),
        &[
            ("millrace-source", b"orders:2:17"),
            ("millrace-permanent", b"True"),
        ],
    )) else {
        panic!()
    };
    assert_eq!(
        (facts.origin, facts.attempts, facts.cause),
        (origin(), Some(1), Some(Cause::Rejected))
    );
}

#[test]
fn a_report_without_a_readable_origin_becomes_a_dead_letter() {
    let sources: [&[u8]; 7] = [
        b"",
        b"orders",
        b"orders:2",
        b":2:17",
        b"orders:-1:17",
        b"orders:2:\xff",
        b"billing.inbox:0:3",
    ];
    for record in sources
        .map(|source| with(order(), &[("millrace-source", source)]))
        .into_iter()
        .chain([order()])
    {
        let Route::DeadLetter(facts) = routed(&record) else {
            panic!("{record:?}")
        };
        assert_eq!((facts.origin, facts.cause), (None, Some(Cause::Unreadable)));
    }
}

#[test]
fn headers_that_were_copied_to_another_topic_count_no_attempt() {
    let copied = Facts {
        origin: origin(),
        group: Some("billing".into()),
        attempts: Some(3),
        ordered_in: Some("id".into()),
        ..Facts::default()
    }
    .stamp(order());
    let Route::Retry(1_000, facts) = routed(&with(
        copied.clone(),
        &[("millrace-source", b"invoices:0:1")],
    )) else {
        panic!()
    };
    assert_eq!(
        (facts.origin.unwrap().topic.as_str(), facts.attempts),
        ("invoices", Some(1))
    );
    assert_eq!(
        routed(&with(copied, &[("millrace-source", b"billing.inbox:0:1")])),
        Route::Ordered
    );
}

#[test]
fn the_headers_of_spring_are_a_report_and_a_dead_letter() {
    let first = from_spring(order(), "orders", 17);
    let Route::Retry(1_000, facts) = routed(&first) else {
        panic!()
    };
    let Route::Retry(5_000, facts) =
        routed(&from_spring(facts.stamp(first.clone()), "billing.inbox", 0))
    else {
        panic!()
    };
    assert_eq!(
        (facts.origin, facts.error.as_deref()),
        (origin(), Some("Listener failed"))
    );
    let letter = Facts::of(&from_spring(first, "orders-retry", 0));
    assert_eq!(
        (letter.origin, letter.group.as_deref()),
        (origin(), Some("billing"))
    );
}

#[test]
fn the_headers_of_connect_are_a_dead_letter() {
    let headers: [(&str, &[u8]); 5] = [
        ("__connect.errors.topic", b"orders"),
        ("__connect.errors.partition", b"2"),
        ("__connect.errors.offset", b"17"),
        ("__connect.errors.connector.name", b"s3"),
        ("__connect.errors.exception.message", &[0xff; 5_000]),
    ];
    let facts = Facts::of(&with(order(), &headers));
    assert_eq!(
        (facts.origin, facts.group.as_deref()),
        (origin(), Some("connect-s3"))
    );
    assert!(facts.error.unwrap().len() <= ERROR_BYTES_MAX);
}
