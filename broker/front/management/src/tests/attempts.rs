use broker_amqp::testing::client::Client;
use serde_json::{Value, json};

use super::{Fixture, Method};

const PATH: &str = "/auth/attempts/millrace-0@localhost";

fn counted(protocol: &str, succeeded: u64, failed: u64) -> Value {
    json!({
        "protocol": protocol,
        "auth_attempts": succeeded + failed,
        "auth_attempts_failed": failed,
        "auth_attempts_succeeded": succeeded,
    })
}

#[tokio::test]
async fn logins_are_counted_by_protocol_until_they_are_forgotten() {
    let fixture = Fixture::new().await;
    let _clients = (fixture.amqp.client().await, fixture.amqp.client().await);
    let mut refused = Client::log_in(fixture.amqp.address, "wrong", true).await;
    refused.hear().await;
    let wrong = fixture.ask_as("guest:wrong", Method::GET, PATH, Value::Null);
    assert_eq!(wrong.await.0, 401);
    // The request that asks is one of them.
    let all = json!([counted("amqp091", 2, 1), counted("http", 1, 1)]);
    assert_eq!(fixture.get(PATH).await, all);
    fixture
        .check(&format!("DELETE {PATH}"), Value::Null, "204")
        .await;
    assert_eq!(fixture.get(PATH).await, json!([counted("http", 1, 0)]));
    let unknown = "GET /auth/attempts/nobody@localhost";
    fixture.check(unknown, Value::Null, "404 Not Found").await;
}
