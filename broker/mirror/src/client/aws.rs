//! The token of Amazon MSK's IAM login: a URL that is signed with AWS Signature Version 4, in Base64.
//!
//! The keys come only from the link's Secret. The broker never asks its environment or a metadata service, because the
//! author of a link would then act with the broker's role.

use api::secret::Secret;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::{digest, hmac};

const SERVICE: &str = "kafka-cluster";
const ALGORITHM: &str = "AWS4-HMAC-SHA256";
const LIFETIME_SECONDS: &str = "900";
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

#[derive(Clone)]
pub(super) struct AwsKeys {
    pub(super) region: String,
    pub(super) id: String,
    pub(super) secret: Secret,
    pub(super) session_token: Option<Secret>,
}

impl AwsKeys {
    pub(super) fn token(&self, now_ms: i64) -> String {
        URL_SAFE_NO_PAD.encode(format!("{}&User-Agent=millrace", self.signed_url(now_ms)))
    }

    fn signed_url(&self, now_ms: i64) -> String {
        let now = jiff::Timestamp::from_millisecond(now_ms).unwrap_or_default();
        let time = now.strftime("%Y%m%dT%H%M%SZ").to_string();
        let day = now.strftime("%Y%m%d").to_string();
        let scope = [day.as_str(), &self.region, SERVICE, "aws4_request"];
        let host = format!("kafka.{}.amazonaws.com", self.region);
        let query = self.query(&time, &scope.join("/"));
        let request = format!("GET\n/\n{query}\nhost:{host}\n\nhost\n{}", sha256(""));
        let signed = format!(
            "{ALGORITHM}\n{time}\n{}\n{}",
            scope.join("/"),
            sha256(&request)
        );
        // The key is derived from each part of the scope in turn, and then signs the text.
        let secret = format!("AWS4{}", self.secret.expose()).into_bytes();
        let signature = scope
            .into_iter()
            .chain([signed.as_str()])
            .fold(secret, |key, text| {
                let key = hmac::Key::new(hmac::HMAC_SHA256, &key);
                hmac::sign(&key, text.as_bytes()).as_ref().to_vec()
            });
        format!(
            "https://{host}/?{query}&X-Amz-Signature={}",
            hex(&signature)
        )
    }

    /// The parameters are sorted by name, as the signature requires.
    fn query(&self, time: &str, scope: &str) -> String {
        let credential = format!("{}/{scope}", self.id);
        let parameters = [
            ("Action", Some("kafka-cluster:Connect")),
            ("X-Amz-Algorithm", Some(ALGORITHM)),
            ("X-Amz-Credential", Some(credential.as_str())),
            ("X-Amz-Date", Some(time)),
            ("X-Amz-Expires", Some(LIFETIME_SECONDS)),
            (
                "X-Amz-Security-Token",
                self.session_token.as_ref().map(Secret::expose),
            ),
            ("X-Amz-SignedHeaders", Some("host")),
        ];
        let pair = |(name, value): (&str, Option<&str>)| {
            Some(format!("{name}={}", utf8_percent_encode(value?, RESERVED)))
        };
        parameters
            .into_iter()
            .filter_map(pair)
            .collect::<Vec<_>>()
            .join("&")
    }
}

fn sha256(text: &str) -> String {
    hex(digest::digest(&digest::SHA256, text.as_bytes()).as_ref())
}

fn hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits
        .filter_map(|digit| char::from_digit(u32::from(digit), 16))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected signature is that of botocore's `SigV4QueryAuth`, which Amazon's signer for MSK uses.
    #[test]
    fn the_signature_is_that_of_amazons_signer() {
        let keys = AwsKeys {
            region: "eu-west-1".to_owned(),
            id: "AKIDEXAMPLE".to_owned(),
            secret: Secret::new("example/secret"),
            session_token: Some(Secret::new("a+b/c=")),
        };
        let url = keys.signed_url(1_700_000_000_000);
        assert!(
            url.starts_with(
                "https://kafka.eu-west-1.amazonaws.com/?Action=kafka-cluster%3AConnect&"
            )
        );
        assert!(
            url.ends_with(
                "&X-Amz-Signature=39ef22ea73d50af0d62f0c7e6d8d54ec54b8d9cffd48a83315e09a110211924e"
            ),
            "{url}"
        );
    }
}
