//! The groups of a token, where no client of `e2e/console/test_sign_on.py` reaches.

use broker_runtime::clock::wall_ms;
use kafka_wire::messages::{create_delegation_token, sasl_authenticate, sasl_handshake};
use machine::metadata::image::Listener;
use serde_json::json;

use super::{HERE, Kafka, Secured};

async fn member(secured: &Secured, groups: &[&str]) -> Kafka {
    let claims = json!({"sub": "ann", "iss": "idp", "aud": "it", "exp": wall_ms() / 1_000 + 600, "groups": groups});
    let address = secured.address(0, Listener::Kafka);
    let mut client = Kafka(secured.connect(HERE, address, None).await.unwrap());
    let mechanism = "OAUTHBEARER".into();
    client
        .try_call(1, &sasl_handshake::Request { mechanism })
        .await
        .unwrap();
    let auth_bytes = format!(
        "n,,\x01auth=Bearer {}\x01\x01",
        secured.issuer.sign(&claims)
    )
    .into();
    let answer = client
        .try_call(2, &sasl_authenticate::Request { auth_bytes })
        .await;
    assert_eq!(answer.unwrap().error_code, 0);
    client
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
