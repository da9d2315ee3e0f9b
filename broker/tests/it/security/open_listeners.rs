//! A Kafka listener that checks no ACL must not hand out access to anything else.

use kafka_wire::messages::alter_user_scram_credentials::{Request, ScramCredentialUpsertion};
use kafka_wire::messages::create_acls;

use super::*;

async fn set_password(client: &mut Kafka, user: &str) -> i16 {
    let upsertion = ScramCredentialUpsertion {
        name: user.into(),
        mechanism: 1,
        iterations: 4_096,
        salt: "salt".into(),
        salted_password: vec![0; 32].into(),
    };
    let request = Request {
        deletions: Vec::new(),
        upsertions: vec![upsertion],
    };
    client.call(0, &request).await.results[0].error_code
}

#[tokio::test(flavor = "multi_thread")]
async fn without_an_authorizer_a_client_cannot_take_over_a_user_of_amqp() {
    let cluster = Cluster::start_with(1, &[], &["millrace.amqp.guest.loopback=true"]).await;
    let admin = Admin::new([cluster.address(0, Listener::Admin)]).unwrap();
    let spec = json!({"password": PASSWORD, "grants": {"tags": ["administrator"]}});
    admin
        .put_user("boss", &serde_json::from_value(spec).unwrap())
        .await
        .unwrap();
    let mut client = Kafka::connect(&cluster, 0).await;
    for (user, code) in [("boss", 31), ("guest", 31), ("new", 0), ("new", 0)] {
        assert_eq!(set_password(&mut client, user).await, code, "{user}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exempt_listener_serves_topics_and_grants_nothing() {
    let settings = [
        "authorizer.class.name=StandardAuthorizer",
        "millrace.authorizer.exempt.listeners=KAFKA",
    ];
    let cluster = Cluster::start_with(1, &[], &settings).await;
    crate::kafka::create(&cluster, "t", 1, 1, &[]).await;
    let mut client = Kafka::connect(&cluster, 0).await;
    assert_eq!(
        client
            .produce("t", crate::kafka::batch(&["a"]))
            .await
            .error_code,
        0
    );
    assert_eq!(set_password(&mut client, "new").await, 31);
    let request = create_acls::Request {
        creations: vec![create_acls::AclCreation::default()],
    };
    assert_eq!(client.call(3, &request).await.results[0].error_code, 31);
}
