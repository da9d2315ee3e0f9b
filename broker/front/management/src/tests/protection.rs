use serde_json::{Value, json};

use super::{Fixture, Method};

const PATH: &str = "/vhosts/v/deletion/protection";
const REFUSED: &str =
    "412 Refusing to delete virtual host 'v' because it is protected from deletion";

#[tokio::test]
async fn a_protected_vhost_stays_whatever_is_said_of_it_until_the_protection_is_lifted() {
    let fixture = Fixture::new().await;
    let (protect, lift) = (format!("POST {PATH}"), format!("DELETE {PATH}"));
    fixture.check(&protect, Value::Null, "404 Not Found").await;
    let first = json!({ "description": "first" });
    fixture.check("PUT /vhosts/v", first, "201").await;
    fixture.check(&protect, Value::Null, "204").await;
    for (said, description) in [
        (json!({}), "first"),
        (json!({ "description": "second" }), "second"),
    ] {
        fixture.check("PUT /vhosts/v", said, "204").await;
        let shown = fixture.get("/vhosts/v").await;
        assert_eq!(shown["metadata"]["protected_from_deletion"], true);
        assert_eq!(shown["description"], description);
        fixture
            .check("DELETE /vhosts/v", Value::Null, REFUSED)
            .await;
    }
    let user = json!({ "password": "p", "tags": "monitoring" });
    fixture.check("PUT /users/m", user, "201").await;
    let asked = fixture.ask_as("m:p", Method::DELETE, PATH, Value::Null);
    assert_eq!(asked.await.1["reason"], "Not administrator user");
    fixture.check(&lift, Value::Null, "204").await;
    fixture.check("DELETE /vhosts/v", Value::Null, "204").await;
}

#[tokio::test]
async fn protection_moves_with_the_definitions() {
    let (from, to) = (Fixture::new().await, Fixture::new().await);
    from.check("PUT /vhosts/v", json!({}), "201").await;
    from.check(&format!("POST {PATH}"), Value::Null, "204")
        .await;
    let vhosts = json!({ "vhosts": from.get("/definitions").await["vhosts"] });
    let (status, answer) = to.ask(Method::POST, "/definitions", vhosts).await;
    assert!(status < 300, "{status} {answer}");
    to.check("DELETE /vhosts/v", Value::Null, REFUSED).await;
}
