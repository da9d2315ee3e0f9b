//! Deliveries to a broker that becomes unreachable.

use super::*;

#[tokio::test]
async fn they_count_as_acquired_from_level_9_on_and_never_as_failed() {
    let broker = Broker::new();
    for (level, acquired) in [(8, 0), (9, 1)] {
        let mut shard = shard(&broker);
        let commands = vec![
            Command::Adopt { level }.encode(),
            declare(),
            batch(1, 1, vec![publish(1), consume(1, 1)]),
            Command::Gone {
                broker: BrokerId(2),
            }
            .encode(),
        ];
        apply(&mut shard, &entry(1, commands));
        let replies = apply(&mut shard, &entry(2, vec![batch(1, 2, vec![get(1)])]));
        let responses = responses(replies);
        let [
            Response::Called {
                reply: Reply::Got(Some((again, _))),
                ..
            },
        ] = &responses[..]
        else {
            panic!("expected a message, got {responses:?}");
        };
        let counts = (
            again.redelivered,
            again.acquired_count,
            again.delivery_count,
        );
        assert_eq!(counts, (true, acquired, 0), "level {level}");
    }
}
