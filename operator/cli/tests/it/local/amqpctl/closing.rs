//! `close_all_connections`.

use std::net::SocketAddr;

use broker_amqp::testing::client::Client;

use super::{Broker, refused};

#[tokio::test]
async fn no_more_connections_are_closed_than_the_limit_says() {
    let broker = Broker::start();
    let address = SocketAddr::from(([127, 0, 0, 1], 5672 + broker.offset.offset));
    let mut clients = Vec::new();
    for _ in 0..3 {
        clients.push(Client::connect(address).await);
    }
    let close = |limit| ["amqpctl", "close_all_connections", "--limit", limit, "why"];
    let text = refused(&mut broker.verb(&close("one")));
    assert!(text.contains("--limit takes a whole number"), "{text}");
    broker.printed(&close("1"));

    let mut open = 0;
    for client in &mut clients {
        client
            .say(2, amqp_wire::method::channel::Open::default())
            .await;
        let answer = client.hear().await;
        open += usize::from(matches!(answer, amqp_wire::method::Method::Channel(_)));
    }
    assert_eq!(open, 2);
}
