use serde_json::json;

use super::*;
use crate::testing::Issuer;

const NOW: i64 = 1_000_000;

fn verify(issuer: &Issuer, token: &str) -> Result<Token, Rejected> {
    verify_by(&issuer.jwks(), Source::Published, token)
}

fn verify_by(jwks: &str, source: Source, token: &str) -> Result<Token, Rejected> {
    let expected = Expected {
        audiences: vec!["shop".into()],
        issuer: Some("idp".into()),
        name_claim: "sub".into(),
        skew_s: 30,
    };
    KeySet::parse(jwks.as_bytes(), source)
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
fn whole_seconds_from_the_login_never_pass_the_tolerance() {
    for (life_s, skew_s, end_ms) in [(60, 30, 60_900), (60, 0, 60_000), (-29, 30, 1_000)] {
        let expected = Expected {
            audiences: Vec::new(),
            issuer: None,
            name_claim: "sub".into(),
            skew_s,
        };
        let claims = json!({"sub": "ann", "exp": NOW + life_s});
        let token = expected.check(claims.as_object().unwrap(), NOW).unwrap();
        assert_eq!(
            token.end_after_whole_seconds_ms(NOW * 1_000 + 900),
            NOW * 1_000 + end_ms,
            "{life_s} s with a skew of {skew_s} s"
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

fn signed_with_secret(secret: &[u8], algorithm: &str, scheme: hmac::Algorithm) -> String {
    let parts = [json!({"alg": algorithm}), claims()];
    let signed = parts
        .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
        .join(".");
    let tag = hmac::sign(&hmac::Key::new(scheme, secret), signed.as_bytes());
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(tag))
}

#[test]
fn a_secret_counts_only_from_a_file_and_if_it_is_as_long_as_the_hash() {
    use Rejected::{Signature, UnknownKey};
    use Source::{Local, Published};
    use hmac::{HMAC_SHA256, HMAC_SHA384, HMAC_SHA512};
    for (length, source, algorithm, scheme, expected) in [
        (32, Local, "HS256", HMAC_SHA256, Ok(())),
        (48, Local, "HS384", HMAC_SHA384, Ok(())),
        (64, Local, "HS512", HMAC_SHA512, Ok(())),
        (64, Published, "HS256", HMAC_SHA256, Err(UnknownKey)),
        (31, Local, "HS256", HMAC_SHA256, Err(UnknownKey)),
        (63, Local, "HS512", HMAC_SHA512, Err(Signature)),
        (64, Local, "HS512", HMAC_SHA256, Err(Signature)),
        (64, Local, "none", HMAC_SHA256, Err(Signature)),
    ] {
        let secret = vec![7; length];
        let jwks = json!({"keys": [{"kty": "oct", "k": URL_SAFE_NO_PAD.encode(&secret)}]});
        let verify = |secret| {
            let token = signed_with_secret(secret, algorithm, scheme);
            verify_by(&jwks.to_string(), source, &token).map(drop)
        };
        assert_eq!(verify(&secret), expected, "{length} bytes, {algorithm}");
        assert!(verify(&[8; 64]).is_err());
    }
}

#[test]
fn a_secret_for_another_purpose_verifies_nothing() {
    let secret = [7; 32];
    let token = signed_with_secret(&secret, "HS256", hmac::HMAC_SHA256);
    for (field, value, verifies) in [
        ("key_ops", json!(["sign", "verify"]), true),
        ("key_ops", json!(["encrypt"]), false),
        ("key_ops", json!("encrypt"), false),
        ("use", json!("enc"), false),
        ("alg", json!("A256KW"), false),
    ] {
        let key = json!({"kty": "oct", "k": URL_SAFE_NO_PAD.encode(secret), field: value});
        let verified = verify_by(&json!({"keys": [key]}).to_string(), Source::Local, &token);
        assert_eq!(verified.is_ok(), verifies, "{key}");
    }
}

#[test]
fn a_public_key_is_no_secret() {
    let public = [7; 32];
    let jwks =
        json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "x": URL_SAFE_NO_PAD.encode(public)}]});
    let token = signed_with_secret(&public, "HS256", hmac::HMAC_SHA256);
    assert_eq!(
        verify_by(&jwks.to_string(), Source::Local, &token),
        Err(Rejected::Signature)
    );
}
