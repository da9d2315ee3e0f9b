use uuid::Uuid;

use super::*;
use crate::record;

fn held(partitions: &[(u128, i32, i32)]) -> BTreeMap<TopicPartition, i32> {
    let one = |&(topic, partition, epoch)| {
        let topic = model::TopicId(Uuid::from_u128(topic));
        (TopicPartition { topic, partition }, epoch)
    };
    partitions.iter().map(one).collect()
}

#[test]
fn every_record_has_kafkas_number_and_is_read_as_written() {
    let id = || Arc::<str>::from("m");
    let shared = Profile {
        rack: Some("a".into()),
        client_id: "c".into(),
        client_host: "/h".into(),
        topics: Arc::new(["t".into(), "u".into()].into()),
        ..Profile::default()
    };
    let consumer = Profile {
        instance_id: Some("i".into()),
        pattern: Some("t.*".into()),
        rebalance_timeout_ms: 7,
        assignor: Some("range".into()),
        ..shared.clone()
    };
    let classic = Profile {
        classic: Some(ClassicProfile {
            session_timeout_ms: 9,
            protocols: [Protocol {
                name: "range".into(),
                metadata: "bytes".into(),
            }]
            .into(),
        }),
        ..shared.clone()
    };
    let stable = Current {
        epoch: 5,
        previous_epoch: 4,
        assigned: held(&[(1, 0, 0), (2, 3, 0)]),
        ..Current::default()
    };
    let revoking = Current {
        progress: Progress::Revoking,
        assigned: held(&[(1, 0, 2), (1, 1, 3), (2, 0, 4)]),
        revoking: held(&[(2, 1, 5)]),
        ..stable
    };
    let waiting = Current {
        progress: Progress::Waiting,
        ..stable.clone()
    };
    let epoch = Entry::Epoch(Some(GroupEpoch {
        epoch: 3,
        topics_hash: -8,
    }));
    let target_epoch = Entry::TargetEpoch(Some(TargetEpoch {
        epoch: 3,
        assigned_ms: 99,
    }));
    let target = Entry::Target(id(), Some(revoking.assigned.keys().copied().collect()));
    let resolution = Resolution {
        topics: ["t".into()].into(),
        version: 4,
        resolved_ms: 6,
    };
    for (number, entry) in [
        (3, epoch.clone()),
        (3, Entry::Epoch(None)),
        (5, Entry::Profile(id(), Some(consumer))),
        (5, Entry::Profile(id(), Some(classic))),
        (6, target_epoch.clone()),
        (7, target.clone()),
        (8, Entry::Current(id(), Some(revoking))),
        (8, Entry::Current(id(), Some(waiting))),
        (10, Entry::Profile(id(), Some(shared))),
        (10, Entry::Profile(id(), None)),
        (11, epoch),
        (12, target_epoch),
        (13, target),
        (14, Entry::Current(id(), Some(stable))),
        (16, Entry::Pattern("t.*".into(), Some(resolution))),
    ] {
        let kind = if (10..=14).contains(&number) {
            GroupKind::Share
        } else {
            GroupKind::Consumer
        };
        let written = Record::Modern {
            group: "g".into(),
            kind,
            entry,
        };
        let (key, value) = record::encode(&written).unwrap();
        assert_eq!(key[..5], [0, number, 0, 1, b'g']);
        let read = record::decode(Some(&key), value.as_ref()).unwrap();
        assert_eq!(read, Some(written));
    }
}
