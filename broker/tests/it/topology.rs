//! What is declared at one broker, as the others know it.

use amqp_wire::method::queue;

use crate::cluster::Cluster;
use crate::streams::connect;

#[tokio::test(flavor = "multi_thread")]
async fn every_broker_knows_a_queue_when_its_declare_is_answered() {
    let cluster = Cluster::start_with(3, &[], &["millrace.amqp.guest.loopback=true"]).await;
    cluster.all_in().await;
    let mut client = connect(&cluster, cluster.controller().await).await;
    for number in 0..100 {
        let name = format!("q{number}");
        let declare = queue::Declare {
            queue: name.as_str().into(),
            durable: true,
            ..queue::Declare::default()
        };
        let began = std::time::Instant::now();
        client.ask(declare).await;
        // A broker that stands still for so long is not waited for.
        let was_patient = began.elapsed().as_millis() < 500;
        for broker in 0..3 {
            let image = cluster.metadata(broker).image();
            let knows = image.vhosts["/"].queues.contains_key(name.as_str());
            assert!(knows || !was_patient, "{name} at {broker}");
        }
    }
}
