//! The groups and scopes of a token, where no client of `e2e/console/test_sign_on.py` reaches.

use amqp_wire::method::{basic, connection, tx};
use amqp_wire::{Properties, Table, Value};
use broker_runtime::clock::wall_ms;
use kafka_wire::messages::{create_delegation_token, sasl_authenticate, sasl_handshake};
use machine::metadata::image::Listener;
use serde_json::json;

use super::{HERE, Kafka, Secured, closed_with};

/// For `ann`.
fn token(secured: &Secured, claim: &str, value: &[&str]) -> String {
    let claims = json!({"sub": "ann", "iss": "idp", "aud": "it", "exp": wall_ms() / 1_000 + 600, claim: value});
    secured.issuer.sign(&claims)
}

async fn member(secured: &Secured, groups: &[&str]) -> Kafka {
    let token = token(secured, "groups", groups);
    log_in(secured, &token).await.unwrap()
}

async fn log_in(secured: &Secured, token: &str) -> Option<Kafka> {
    let address = secured.address(0, Listener::Kafka);
    let mut client = Kafka(secured.connect(HERE, address, None).await.unwrap());
    let mechanism = "OAUTHBEARER".into();
    client
        .try_call(1, &sasl_handshake::Request { mechanism })
        .await
        .unwrap();
    let auth_bytes = format!("n,,\x01auth=Bearer {token}\x01\x01").into();
    let answer = client
        .try_call(2, &sasl_authenticate::Request { auth_bytes })
        .await;
    let answer = answer.unwrap();
    // A refused token gets a challenge, without an error code.
    (answer.error_code == 0 && answer.auth_bytes.is_empty()).then_some(client)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_cannot_shed_its_groups_by_a_delegation_token() {
    let settings = "sasl.enabled.mechanisms=OAUTHBEARER
                    millrace.oauthbearer.groups.claim=groups
                    delegation.token.secret.key=key
                    super.users=Group:ops";
    let secured = Secured::start_with(1, &[], settings).await;
    for (groups, owner, code) in [
        (&[][..], "ann", 0),
        (&["interns"], "ann", 64),
        (&["interns"], "bob", 65),
        (&["ops"], "bob", 0),
    ] {
        let request = create_delegation_token::Request {
            owner_principal_type: Some("User".into()),
            owner_principal_name: Some(owner.into()),
            ..Default::default()
        };
        let answer = member(&secured, groups).await.try_call(3, &request).await;
        assert_eq!(answer.unwrap().error_code, code, "{groups:?} for {owner}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_without_the_groups_claim_logs_in_only_where_that_is_allowed() {
    let settings = "sasl.enabled.mechanisms=OAUTHBEARER
                    millrace.oauthbearer.scope.prefix=''
                    millrace.oauthbearer.groups.claim=groups
                    listener.name.amqp.millrace.oauthbearer.groups.claim.required=false";
    let secured = Secured::start_with(1, &[], settings).await;
    let token = token(&secured, "scope", &["read:*/*"]);
    assert!(log_in(&secured, &token).await.is_none());
    member(&secured, &[]).await;
    secured.amqp_with(0, "", &token).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_token_must_allow_each_routing_key_of_an_uncommitted_publish() {
    let secured = Secured::start_with(1, &[], "millrace.oauthbearer.scope.prefix=''").await;
    let wide = token(&secured, "scope", &["write:*/amq.topic/*"]);
    let narrow = token(&secured, "scope", &["write:*/amq.topic/kept"]);
    for (key, header, copy, is_allowed) in [
        ("kept", "CC", "kept", true),
        ("lost", "CC", "kept", false),
        ("kept", "CC", "lost", false),
        ("kept", "BCC", "lost", false),
    ] {
        let mut client = secured.amqp_with(0, "", &wide).await;
        client.ask(tx::Select {}).await;
        let publish = basic::Publish {
            exchange: "amq.topic".into(),
            routing_key: key.into(),
            ..Default::default()
        };
        let mut headers = Table::default();
        headers.set(header, Value::Array(vec![copy.into()]));
        let properties = Properties {
            headers: Some(headers),
            ..Default::default()
        };
        client.publish(publish, &properties, b"m").await;
        let update = connection::UpdateSecret {
            new_secret: narrow.clone().into(),
            reason: "renewal".into(),
        };
        client.say(0, update).await;
        assert_eq!(client.hear().await.name(), "connection.update-secret-ok");
        client.say(1, tx::Commit {}).await;
        if is_allowed {
            assert_eq!(client.hear().await.name(), "tx.commit-ok");
        } else {
            assert_eq!(
                closed_with(&mut client).await,
                403,
                "{key}, {header} {copy}"
            );
        }
    }
}
