//! The input as a SASL message, as a token, as a key set and as the claims behind a right signature.
#![no_main]

use std::sync::LazyLock;

use libfuzzer_sys::fuzz_target;

#[path = "../../src/jwt.rs"]
#[allow(dead_code)]
mod jwt;
#[path = "../../src/sasl/message.rs"]
mod message;

const NOW: i64 = 1_000_000;
/// The public key of RFC 8037, appendix A.
const JWKS: &str = r#"{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"k","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}"#;
/// `{"alg":"RS256"}.{}` with a short signature.
const TOKEN: &[u8] = b"eyJhbGciOiJSUzI1NiJ9.e30.AAAA";

static KEYS: LazyLock<jwt::KeySet> =
    LazyLock::new(|| jwt::KeySet::parse(JWKS.as_bytes(), jwt::Source::Published).unwrap());

fuzz_target!(|data: &[u8]| {
    let expected = jwt::Expected {
        audiences: vec!["a".into()],
        issuer: Some("i".into()),
        name_claim: "sub".into(),
        skew_s: 30,
    };
    if let Some((_, password)) = message::plain(data) {
        assert!(!password.is_empty());
    }
    let token = message::bearer(data).map_or(data, |(_, token)| token.as_bytes());
    assert!(KEYS.verify(token, &expected, NOW).is_err());
    if let Some(keys) = jwt::KeySet::parse(data, jwt::Source::Local) {
        assert!(keys.verify(TOKEN, &expected, NOW).is_err());
    }
    if let Ok(claims) = serde_json::from_slice(data)
        && let Ok(token) = expected.check(&claims, NOW)
    {
        assert!(token.valid_until_s > NOW && claims["iss"] == "i");
    }
});
