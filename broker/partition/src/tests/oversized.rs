use machine::metadata::failure::OWNER;

use super::*;
use crate::leaders::Leaders;

#[tokio::test(flavor = "multi_thread")]
async fn only_a_broker_exceeds_the_size_limit_and_only_in_a_topic_of_a_group() {
    let cluster = Cluster::start(1).await;
    let (id, level) = (BrokerId(1), 9);
    let registrations = vec![(id, cluster.metadata.image().brokers[&id].epoch)];
    let raise = Command::FinalizeLevel {
        level,
        registrations,
    };
    cluster.submit(raise).await;
    let limit = ("max.message.bytes", "1000");
    let (plain, owned) = (
        cluster.topic(&[1], &[limit]).await,
        cluster.topic(&[1], &[limit, (OWNER, "billing")]).await,
    );
    let mesh = cluster.brokers[&1].mesh.clone();
    let leaders = Leaders::start(cluster.metadata.clone(), cluster.roster(1), mesh);
    let large = values(&[&"x".repeat(2_000)]);
    leaders.append(plain, large.clone()).await.unwrap_err();
    let client = cluster.handle(1, owned);
    client
        .append(append(large.clone(), Acks::All))
        .await
        .unwrap_err();
    leaders.append(owned, large).await.unwrap();
    assert_eq!(client.status().log_end, Offset(1));
}
