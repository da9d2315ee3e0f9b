//! Access tokens for OAUTHBEARER, from an identity provider's client credentials grant (RFC 6749, section 4.4).

use std::time::Duration;

use api::secret::Secret;
use broker_outbound::{ClientTls, HttpRequest, HttpResponse, Method, Outbound};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::Instant;

const RESPONSE_BYTES_MAX: usize = 256 << 10;
/// A token is used for new logins during half of its lifetime, and for at most this long.
const REUSE_MAX: Duration = Duration::from_secs(3_600);
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

#[derive(Clone)]
pub(super) struct OAuthClient {
    pub(super) url: String,
    pub(super) id: String,
    pub(super) secret: Secret,
    pub(super) scope: Option<String>,
    pub(super) audience: Option<String>,
    /// They go to the source's brokers with the token.
    pub(super) extensions: Vec<(String, String)>,
    /// Trusts the Secret's `ca.crt`.
    pub(super) private_tls: Option<ClientTls>,
}

/// The tokens of one source.
#[derive(Default)]
pub(super) struct Tokens(Mutex<State>);

#[derive(Default)]
struct State {
    /// With the end of its reuse.
    newest: Option<(Secret, Instant)>,
    /// The provider has accepted the id and the secret without encoding. Repeated refusals could lock the client out.
    prefers_plain: bool,
}

impl Tokens {
    pub(super) async fn get(
        &self,
        client: &OAuthClient,
        outbound: &Outbound,
    ) -> Result<Secret, String> {
        let mut state = self.0.lock().await;
        if let Some((token, _)) = state
            .newest
            .as_ref()
            .filter(|(_, until)| Instant::now() < *until)
        {
            return Ok(token.clone());
        }
        let asked = Instant::now();
        let failed = |error| format!("there is no token from oauth.token.url: {error}");
        let (first, second) = (
            client.basic(state.prefers_plain),
            client.basic(!state.prefers_plain),
        );
        let mut response = client.ask(outbound, &first).await.map_err(failed)?;
        if is_refusal(response.status) && first != second {
            response = client.ask(outbound, &second).await.map_err(failed)?;
            if response.status == 200 {
                state.prefers_plain = !state.prefers_plain;
            }
        }
        let (token, lifetime) = parse(response.status, &response.body)?;
        state.newest = Some((token.clone(), asked + (lifetime / 2).min(REUSE_MAX)));
        Ok(token)
    }

    /// The next login asks for a new token.
    pub(super) async fn forget(&self) {
        self.0.lock().await.newest = None;
    }
}

impl OAuthClient {
    /// RFC 6749, section 2.3.1, encodes the id and the secret for the Basic header. Some providers do not decode them.
    fn basic(&self, is_plain: bool) -> (String, Secret) {
        let written = |text: &str| match is_plain {
            true => text.to_owned(),
            false => utf8_percent_encode(text, ESCAPED).to_string(),
        };
        (
            written(&self.id),
            Secret::new(written(self.secret.expose())),
        )
    }

    /// A source with a private CA often has an identity provider with a public certificate, so both are tried.
    async fn ask(
        &self,
        outbound: &Outbound,
        basic: &(String, Secret),
    ) -> Result<HttpResponse, broker_outbound::Error> {
        match outbound
            .http(self.request(basic, self.private_tls.clone()))
            .await
        {
            Err(error) if self.private_tls.is_some() && self.url.starts_with("https://") => {
                outbound
                    .http(self.request(basic, None))
                    .await
                    .map_err(|_| error)
            }
            response => response,
        }
    }

    fn request(&self, basic: &(String, Secret), tls: Option<ClientTls>) -> HttpRequest {
        let mut form = vec![("grant_type".to_owned(), "client_credentials".to_owned())];
        for (name, value) in [("scope", &self.scope), ("audience", &self.audience)] {
            form.extend(value.clone().map(|value| (name.to_owned(), value)));
        }
        HttpRequest {
            method: Method::POST,
            url: self.url.clone(),
            basic: Some(basic.clone()),
            form,
            body: None,
            tls,
            bytes_max: RESPONSE_BYTES_MAX,
        }
    }
}

fn is_refusal(status: u16) -> bool {
    matches!(status, 400 | 401 | 403)
}

/// The token and its lifetime. A token without a stated lifetime serves one login.
fn parse(status: u16, body: &[u8]) -> Result<(Secret, Duration), String> {
    match status {
        200 => {}
        _ if is_refusal(status) => {
            return Err(format!(
                "oauth.token.url answers with status {status}; check oauth.client.id, oauth.client.secret, oauth.scope and oauth.audience in the link's Secret"
            ));
        }
        _ => return Err(format!("oauth.token.url answers with status {status}")),
    }
    let json: Value = serde_json::from_slice(body).unwrap_or_default();
    let token = json.get("access_token").and_then(Value::as_str);
    let token = token
        .filter(|token| !token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic()));
    let token = token.ok_or("the answer of oauth.token.url has no access_token")?;
    // Some providers send the number as text.
    let seconds = json
        .get("expires_in")
        .and_then(|value| value.as_u64().or_else(|| value.as_str()?.parse().ok()));
    Ok((
        Secret::new(token),
        Duration::from_secs(seconds.unwrap_or_default()),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_needs_a_token_and_an_error_quotes_no_body() {
        let parsed = parse(200, br#"{"access_token": "a.b.c", "expires_in": "60"}"#);
        assert_eq!(parsed, Ok((Secret::new("a.b.c"), Duration::from_secs(60))));
        assert!(parse(200, br#"{"access_token": "a\u0001b"}"#).is_err());
        assert!(!parse(401, b"hunter2").unwrap_err().contains("hunter2"));
        assert!(!parse(200, b"hunter2").unwrap_err().contains("hunter2"));
    }
}
