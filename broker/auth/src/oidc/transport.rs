//! Requests to the provider, bounded in time and size.

use std::time::Duration;

use api::http::{self, Tls, Trust};
use reqwest::{RequestBuilder, StatusCode, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::Error;

const ANSWER_BYTES_MAX: usize = 256 << 10;
const TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Deserialize)]
struct Refusal {
    error: String,
    error_description: Option<String>,
}

pub(super) fn protected_url(address: &str) -> Result<Url, Error> {
    api::oauth::protected_url(address).ok_or_else(|| {
        Error::Invalid(format!(
            "{address:?} is no https address; an identity provider needs TLS, except on loopback"
        ))
    })
}

pub(super) async fn client(trust: Trust) -> Result<reqwest::Client, Error> {
    let invalid = |error: &dyn std::fmt::Display| {
        Error::Invalid(format!("cannot verify the identity provider: {error}"))
    };
    let builder = tokio::task::spawn_blocking(|| {
        http::builder(&Tls {
            trust,
            identity: None,
        })
    });
    let builder = builder
        .await
        .map_err(|error| invalid(&error))?
        .map_err(|error| invalid(&error))?;
    builder
        .timeout(TIMEOUT)
        .build()
        .map_err(|error| invalid(&error))
}

pub(super) async fn json<T: DeserializeOwned>(request: RequestBuilder) -> Result<T, Error> {
    // The parser's error could quote a token.
    serde_json::from_slice(&bytes(request).await?).map_err(|_| {
        Error::Invalid("the identity provider's answer is not that of OpenID Connect; check the issuer's address".into())
    })
}

pub(super) async fn bytes(request: RequestBuilder) -> Result<Vec<u8>, Error> {
    let mut response = request
        .header("accept", "application/json")
        .send()
        .await
        .map_err(unreachable)?;
    let (status, mut body) = (response.status(), Vec::new());
    while let Some(chunk) = response.chunk().await.map_err(unreachable)? {
        if body.len() + chunk.len() > ANSWER_BYTES_MAX {
            return Err(Error::Invalid(
                "the identity provider's answer is too large; check the issuer's address".into(),
            ));
        }
        body.extend_from_slice(&chunk);
    }
    if status.is_success() {
        return Ok(body);
    }
    let is_final = status.is_client_error() && status != StatusCode::TOO_MANY_REQUESTS;
    Err(match serde_json::from_slice::<Refusal>(&body) {
        Ok(refusal) if is_final => Error::Refused {
            code: refusal.error,
            description: refusal.error_description.unwrap_or_default(),
        },
        _ => Error::Unreachable(format!("status {status}")),
    })
}

fn unreachable(error: reqwest::Error) -> Error {
    let error = error.without_url();
    let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |cause| {
        cause.source()
    });
    Error::Unreachable(causes.last().map(ToString::to_string).unwrap_or_default())
}
