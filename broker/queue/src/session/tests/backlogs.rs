//! A backlog of large messages comes into memory a part at a time.

use crate::Message;
use crate::testing::Broker;

#[tokio::test(flavor = "multi_thread")]
async fn a_backlog_waits_for_memory_and_then_for_its_consumer() {
    let broker = Broker::new();
    let classic = broker.declare("classic", true, &[]).await;
    let quorum = broker.declare_quorum("quorum", &[]).await;
    for queue in [classic, quorum] {
        let mut client = broker.client();
        for number in 0..12 {
            let message = Message {
                body: vec![number; 1 << 20].into(),
                ..Message::default()
            };
            assert!(client.put(&queue, message).await);
        }
        let of_others = broker.queues.links.budget().deliveries.count(1 << 50);
        client.consume(&queue, 0).await;
        assert_eq!(client.session.stats(&queue).await.unwrap().unacked, 0);
        assert!(
            !broker.queues.needs_memory(),
            "a waiting backlog evicts no busy consumer"
        );

        drop(of_others);
        let mut unacked = 0;
        while unacked == 0 {
            unacked = client.session.stats(&queue).await.unwrap().unacked;
        }
        assert_eq!(unacked, 8, "the window has 8 MiB");

        client.hear(|client| client.deliveries.len() == 12).await;
        let numbers = client.deliveries.iter().map(|d| d.message.unpack().body[0]);
        assert!(numbers.eq(0..12));
    }
}
