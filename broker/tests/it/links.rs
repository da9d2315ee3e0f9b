//! Both kinds of link have one controller, so they behave alike without it.

use api::admin::{KafkaSource, LinkRequest, LinkSpec, LinkState, RabbitSource};
use api::client::Admin;
use tokio::net::TcpListener;

use crate::cluster::Cluster;

#[tokio::test(flavor = "multi_thread")]
async fn the_state_of_both_kinds_of_link_is_unknown_without_a_controller() {
    let mut cluster = Cluster::start_with(3, &[0, 1], &[]).await;
    cluster.controller_is(0).await;
    let admin = Admin::new([cluster.admin(2)]).unwrap();
    // The allow list is empty, so no link connects to it.
    let source = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = source.local_addr().unwrap();
    let mut kafka = KafkaSource::default();
    kafka.bootstrap.push(address.to_string());
    kafka.topics.include.push("*".to_owned());
    let rabbit = RabbitSource {
        url: format!("amqp://{address}"),
        management: format!("http://{address}"),
        ..RabbitSource::default()
    };
    for (name, kafka, rabbitmq) in [("kafka", Some(kafka), None), ("rabbit", None, Some(rabbit))] {
        let request = LinkRequest {
            spec: LinkSpec { kafka, rabbitmq },
            credentials: None,
        };
        let created = admin.put_link(name, &request).await.unwrap();
        assert_ne!(created.object.status.state, LinkState::Unknown, "{name}");
    }

    cluster.kill_broker(1);
    cluster.kill_broker(0);
    for name in ["kafka", "rabbit"] {
        let status = admin.link(name).await.unwrap().status;
        let expected = (LinkState::Unknown, "The controller has not answered.");
        assert_eq!((status.state, &*status.message), expected, "{name}");
    }
}
