//! Annotations in the replicated state, and replies that depend on level 10.

use super::*;
use crate::protocol::{EncodedAnnotation, Modification, Refusal};

fn modify(consumer: u32) -> Op {
    let annotation = EncodedAnnotation {
        name: format!("x-{consumer}"),
        value: Bytes::from_static(b"v"),
        header: Bytes::new(),
    };
    Op::Modify {
        consumer,
        position: 0,
        outcome: Ends::Requeue,
        modification: Box::new(Modification {
            annotations: vec![annotation],
            retry_at_ms: None,
        }),
    }
}

#[tokio::test]
async fn the_annotations_of_the_holder_are_in_snapshots_and_go_with_their_message() {
    let broker = Broker::new();
    let ops = vec![
        publish(1),
        consume(1, 1),
        modify(2),
        Op::Cancel { consumer: 1 },
        modify(1),
    ];
    let (mut original, mut restored) = (shard(&broker), shard(&broker));
    let commands = vec![
        Command::Adopt { level: 10 }.encode(),
        declare(),
        batch(1, 1, ops),
    ];
    apply(&mut original, &entry(1, commands));
    restored.restore(&mut &*bytes_of(&original)).unwrap();
    assert!(!restored.state.is_held);
    assert_eq!(
        restored.state.annotated.bytes(),
        original.state.annotated.bytes()
    );
    for shard in [&mut original, &mut restored] {
        let annotations = shard.body(0).unwrap().annotations().unwrap();
        assert_eq!(Vec::from_iter(annotations.keys()), ["x-1"]);
        apply(shard, &entry(2, vec![batch(1, 2, vec![get(1)])]));
        assert!(shard.state.annotated.is_empty());
        assert_eq!(shard.state.annotated.bytes(), 0);
    }
}

#[tokio::test]
async fn a_refusal_has_its_reason_only_where_every_broker_reads_it() {
    let broker = Broker::new();
    for (level, by) in [(9, None), (10, Some((7, Refusal::MaxLen)))] {
        let arguments = Table::from([
            ("x-max-length".to_owned(), Value::Int(0)),
            (
                "x-overflow".to_owned(),
                Value::String("reject-publish".to_owned()),
            ),
        ]);
        let (mut shard, full) = (
            shard(&broker),
            Command::Configure {
                queue: 7,
                arguments,
            },
        );
        apply(
            &mut shard,
            &entry(
                1,
                vec![Command::Adopt { level }.encode(), declare(), full.encode()],
            ),
        );
        let replies = apply(&mut shard, &entry(2, vec![batch(1, 1, vec![publish(1)])]));
        assert_eq!(
            responses(replies),
            [Response::Refused {
                publishes: vec![1],
                by
            }]
        );
    }
}
