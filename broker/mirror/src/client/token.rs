//! Access tokens for OAUTHBEARER, from an identity provider's client credentials grant (RFC 6749, section 4.4).

use std::time::Duration;

use api::secret::Secret;
use broker_outbound::{ClientTls, HttpRequest, HttpResponse, Method, Outbound};
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::Instant;

const RESPONSE_BYTES_MAX: usize = 256 << 10;
/// A token is used for new logins during half of its lifetime, and for at most this long.
const REUSE_MAX: Duration = Duration::from_secs(3_600);

#[derive(Clone)]
pub(super) struct OAuthClient {
    pub(super) url: String,
    pub(super) id: String,
    pub(super) secret: Secret,
    pub(super) scope: Option<String>,
    /// Trusts the Secret's `ca.crt`.
    pub(super) private_tls: Option<ClientTls>,
}

/// The newest token of one source, with the end of its reuse.
#[derive(Default)]
pub(super) struct Tokens(Mutex<Option<(Secret, Instant)>>);

impl Tokens {
    pub(super) async fn get(
        &self,
        client: &OAuthClient,
        outbound: &Outbound,
    ) -> Result<Secret, String> {
        let mut newest = self.0.lock().await;
        if let Some((token, _)) = newest.as_ref().filter(|(_, until)| Instant::now() < *until) {
            return Ok(token.clone());
        }
        let asked = Instant::now();
        let response = client.ask(outbound).await;
        let response =
            response.map_err(|error| format!("there is no token from oauth.token.url: {error}"))?;
        let (token, lifetime) = parse(response.status, &response.body)?;
        *newest = Some((token.clone(), asked + (lifetime / 2).min(REUSE_MAX)));
        Ok(token)
    }

    /// The next login asks for a new token.
    pub(super) async fn forget(&self) {
        *self.0.lock().await = None;
    }
}

impl OAuthClient {
    /// A source with a private CA often has an identity provider with a public certificate, so both are tried.
    async fn ask(&self, outbound: &Outbound) -> Result<HttpResponse, broker_outbound::Error> {
        match outbound.http(self.request(self.private_tls.clone())).await {
            Err(error) if self.private_tls.is_some() && self.url.starts_with("https://") => {
                outbound.http(self.request(None)).await.map_err(|_| error)
            }
            response => response,
        }
    }

    fn request(&self, tls: Option<ClientTls>) -> HttpRequest {
        let mut form = vec![("grant_type".to_owned(), "client_credentials".to_owned())];
        form.extend(self.scope.clone().map(|scope| ("scope".to_owned(), scope)));
        HttpRequest {
            method: Method::POST,
            url: self.url.clone(),
            basic: Some((self.id.clone(), self.secret.clone())),
            form,
            body: None,
            tls,
            bytes_max: RESPONSE_BYTES_MAX,
        }
    }
}

/// The token and its lifetime. A token without a stated lifetime serves one login.
fn parse(status: u16, body: &[u8]) -> Result<(Secret, Duration), String> {
    match status {
        200 => {}
        400 | 401 | 403 => {
            return Err(format!(
                "oauth.token.url answers with status {status}; check oauth.client.id, oauth.client.secret and oauth.scope in the link's Secret"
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
