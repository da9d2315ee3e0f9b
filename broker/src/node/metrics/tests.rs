use std::sync::Arc;

use machine::metadata::feature::Levels;
use machine::metadata::image::{Broker, RestartPermit};
use machine::metadata::shard::Shard;
use model::{BrokerId, ShardId};
use uuid::Uuid;

use super::*;

/// Five brokers, of which the first `up` are not fenced.
fn image(up: i32) -> Image {
    let mut image = Image::genesis();
    for id in 0..5 {
        let broker = Broker {
            id: BrokerId(id),
            epoch: 1,
            incarnation: Uuid::nil(),
            rack: None,
            endpoints: Vec::new(),
            fenced: id >= up,
            in_controlled_shutdown: false,
            levels: Levels::BUILD,
        };
        image.brokers.insert(broker.id, Arc::new(broker));
    }
    image
}

fn has_line(image: Image, line: &str) -> bool {
    let telemetry = Telemetry::default();
    register(&telemetry, &metadata::Handle::in_memory(BrokerId(0), image));
    telemetry.encode().lines().any(|found| found == line)
}

#[test]
fn a_quorum_is_critical_when_it_misses_a_member_and_has_none_to_spare() {
    for (up, members, critical) in [
        (1, 1, 0),
        (2, 2, 0),
        (3, 3, 0),
        (2, 3, 1),
        (1, 3, 0),
        (3, 4, 1),
        (4, 5, 0),
        (3, 5, 1),
    ] {
        let mut image = image(up);
        let members: Vec<_> = (0..members).map(BrokerId).collect();
        let shard = Shard::new(ShardId(0), members.clone(), BrokerId(0));
        image.shards.insert(shard.id, Arc::new(shard));
        let line = format!("millrace_quorums_critical {critical}");
        assert!(has_line(image, &line), "{up} of {members:?}");
    }
}

#[test]
fn a_permit_counts_for_its_broker_until_it_expires() {
    for (expires_at_ms, broker, held) in [(i64::MAX, 1, 1), (i64::MAX, 2, 0), (1, 1, 0)] {
        let mut image = image(5);
        image.restart_permit = Some(Arc::new(RestartPermit {
            token: Uuid::nil(),
            broker: BrokerId(1),
            holder: "test".into(),
            expires_at_ms,
        }));
        let line = format!(r#"millrace_broker_restart_permitted{{broker="{broker}"}} {held}"#);
        assert!(has_line(image, &line), "{line}");
    }
}
