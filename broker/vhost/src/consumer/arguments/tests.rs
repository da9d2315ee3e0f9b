use model::{BrokerId, ShardId};

use super::*;

fn queue(kind: QueueKind) -> Queue {
    Queue {
        vhost: "/".into(),
        name: "q".into(),
        id: 1,
        kind,
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: Default::default(),
        overrides: None,
        moving_to: None,
        converting_to: None,
        move_attempt: 0,
    }
}

fn told(kind: QueueKind, value: Value) -> Result<Option<u64>, String> {
    let arguments = Table(vec![(TIMEOUT.into(), value)]);
    let queue = queue(kind);
    check_type(&queue, &arguments)
        .and_then(|()| timeout_ms(&queue, &arguments))
        .map_err(|invalid| invalid.to_string())
}

#[test]
fn a_timeout_is_a_natural_number_and_of_quorum_queues() {
    let quorum = QueueKind::Quorum { shard: ShardId(0) };
    assert_eq!(told(quorum, Value::I32(500)), Ok(Some(500)));
    assert_eq!(told(quorum, Value::I64(0)), Ok(Some(0)));
    assert_eq!(timeout_ms(&queue(quorum), &Table::default()), Ok(None));
    let refused = |why: &str| {
        let text = format!("invalid arg 'x-consumer-timeout' for queue 'q' in vhost '/'{why}");
        Err(text)
    };
    let negative = told(quorum, Value::I32(-5));
    assert_eq!(negative, refused(": {value_negative,-5}"));
    let text = told(quorum, "soon".into());
    assert_eq!(text, refused(": \"expected integer, got longstr\""));
    let classic = QueueKind::Classic { home: BrokerId(0) };
    let classic = told(classic, Value::I32(500));
    assert_eq!(classic, refused(" of queue type rabbit_classic_queue"));
}
