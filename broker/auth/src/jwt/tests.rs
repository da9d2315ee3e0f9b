use serde_json::json;

use super::*;
use crate::testing::Issuer;

const NOW: i64 = 1_000_000;

fn verify(issuer: &Issuer, token: &str) -> Result<Token, Rejected> {
    let expected = Expected {
        audiences: vec!["shop".into()],
        issuer: Some("idp".into()),
        name_claim: "sub".into(),
        skew_s: 30,
    };
    KeySet::parse(issuer.jwks().as_bytes())
        .unwrap()
        .verify(token.as_bytes(), &expected, NOW)
}

fn claims() -> Value {
    json!({"sub": "ann", "iss": "idp", "aud": ["other", "shop"], "exp": NOW + 60})
}

#[test]
fn each_claim_is_checked() {
    let issuer = Issuer::new("k1");
    for (claim, value, expected) in [
        ("aud", json!("shop"), Ok(NOW + 60)),
        ("aud", json!(["other"]), Err(Rejected::Audience)),
        ("iss", Value::Null, Err(Rejected::Issuer)),
        ("exp", json!(NOW - 10), Ok(NOW + 20)),
        ("exp", json!(NOW - 30), Err(Rejected::Expired)),
        ("exp", json!("never"), Err(Rejected::Expired)),
        ("exp", json!(1e300), Ok(i64::MAX)),
        ("nbf", json!(NOW + 30), Ok(NOW + 60)),
        ("nbf", json!(NOW + 31), Err(Rejected::NotYetValid)),
        ("nbf", json!("0"), Err(Rejected::NotYetValid)),
        ("sub", json!(" "), Err(Rejected::NoUser)),
    ] {
        let mut claims = claims();
        claims[claim] = value;
        assert_eq!(
            verify(&issuer, &issuer.sign(&claims)).map(|token| token.valid_until_s),
            expected,
            "{claims}"
        );
    }
}

#[test]
fn only_a_signature_by_a_known_key_counts() {
    let issuer = Issuer::new("k1");
    assert_eq!(
        verify(&issuer, &Issuer::new("k1").sign(&claims())),
        Err(Rejected::Signature)
    );
    assert_eq!(
        verify(&issuer, &Issuer::new("k2").sign(&claims())),
        Err(Rejected::UnknownKey)
    );
    for algorithm in ["none", "HS256"] {
        let part = |json: Value| URL_SAFE_NO_PAD.encode(json.to_string());
        let unsigned = format!(
            "{}.{}.",
            part(json!({"alg": algorithm, "kid": "k1"})),
            part(claims())
        );
        assert_eq!(verify(&issuer, &unsigned), Err(Rejected::Signature));
    }
}
