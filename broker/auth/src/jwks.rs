//! The keys of an identity provider, fetched from the configured address. A token never names an address.
//!
//! A fetch that fails keeps the last keys, so an outage of the provider locks no client out.

use std::sync::Arc;
use std::time::Duration;

use api::http::{self, Tls, Trust};
use broker_runtime::clock::wall_ms;
use tokio::io::AsyncReadExt as _;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

use super::jwt::{KeySet, Rejected, Source, Token};
use super::settings::OAuth;

const BYTES_MAX: usize = 1 << 20;
const FETCH_TIMEOUT: Duration = Duration::from_secs(10);
/// Least time between two fetches, however many tokens name unknown keys.
const FETCH_INTERVAL_MIN: Duration = Duration::from_secs(2);
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// How long a token with an unknown key waits for a fetch.
const KEY_WAIT: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(crate) struct Provider {
    pub(crate) settings: OAuth,
    keys: watch::Sender<Arc<KeySet>>,
    wanted: Notify,
}

type Failure = Box<dyn std::error::Error + Send + Sync>;

impl Provider {
    pub(crate) fn new(settings: OAuth) -> Self {
        Self {
            settings,
            keys: watch::Sender::default(),
            wanted: Notify::new(),
        }
    }

    /// Each fetch that succeeds gives another allocation.
    pub(crate) fn current_keys(&self) -> Arc<KeySet> {
        self.keys.borrow().clone()
    }

    pub(crate) async fn verify(&self, token: &[u8]) -> Result<Token, Rejected> {
        let verify =
            |keys: Arc<KeySet>| keys.verify(token, &self.settings.expected, wall_ms() / 1_000);
        let mut keys = self.keys.subscribe();
        let known = keys.borrow().clone();
        let verified = verify(known);
        if !verified.as_ref().is_err_and(|why| why.lacks_key()) {
            return verified;
        }
        self.wanted.notify_one();
        let _fetched = timeout(KEY_WAIT, keys.changed()).await;
        let fetched = keys.borrow().clone();
        verify(fetched)
    }

    /// Fetches the keys for as long as it is polled.
    pub(crate) async fn follow(&self) {
        let mut has_failed = false;
        loop {
            let fetched = timeout(FETCH_TIMEOUT, self.fetch())
                .await
                .unwrap_or_else(|late| Err(late.into()));
            match fetched {
                Ok(keys) => {
                    if keys.is_empty() && !has_failed {
                        tracing::warn!(
                            "sasl.oauthbearer.jwks.endpoint.url has no RSA, P-256, P-384 or Ed25519 key for signatures, and no usable secret (at least 32 bytes, from a file only); all tokens are refused"
                        );
                    }
                    has_failed = keys.is_empty();
                    self.keys.send_replace(Arc::new(keys));
                }
                Err(error) => {
                    if !std::mem::replace(&mut has_failed, true) {
                        let causes = std::iter::successors(
                            Some(&*error as &dyn std::error::Error),
                            |error| error.source(),
                        );
                        let error = causes.last().map(ToString::to_string);
                        tracing::warn!(
                            error,
                            "cannot fetch sasl.oauthbearer.jwks.endpoint.url; the last keys stay in use"
                        );
                    }
                    // Ends the wait of the tokens that asked for this fetch.
                    self.keys.send_modify(|_| {});
                }
            }
            sleep(FETCH_INTERVAL_MIN).await;
            let interval = if has_failed {
                RETRY_INTERVAL
            } else {
                self.settings.refresh
            };
            let _due = timeout(
                interval.saturating_sub(FETCH_INTERVAL_MIN),
                self.wanted.notified(),
            )
            .await;
        }
    }

    async fn fetch(&self) -> Result<KeySet, Failure> {
        let url = reqwest::Url::parse(&self.settings.jwks_url)?;
        let mut json = Vec::new();
        let source = if url.scheme() == "file" {
            Source::Local
        } else {
            Source::Published
        };
        if source == Source::Local {
            let path = url
                .to_file_path()
                .map_err(|()| "the address names no local file")?;
            tokio::fs::File::open(path)
                .await?
                .take(BYTES_MAX as u64)
                .read_to_end(&mut json)
                .await?;
        } else {
            let trust = match &self.settings.truststore {
                Some(path) => Trust::Pem(tokio::fs::read_to_string(path).await?),
                None => Trust::Public,
            };
            let builder = tokio::task::spawn_blocking(|| {
                http::builder(&Tls {
                    trust,
                    identity: None,
                })
            })
            .await??;
            // The address may hold a password, and is left out of errors.
            let sent = builder
                .build()?
                .get(url)
                .send()
                .await
                .and_then(reqwest::Response::error_for_status);
            let mut response = sent.map_err(reqwest::Error::without_url)?;
            while let Some(chunk) = response
                .chunk()
                .await
                .map_err(reqwest::Error::without_url)?
            {
                json.extend_from_slice(&chunk);
                if json.len() > BYTES_MAX {
                    return Err("the answer is larger than 1 MiB".into());
                }
            }
        }
        Ok(KeySet::parse(&json, source)
            .ok_or("the answer is no JSON object with a list of keys")?)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::grants::GrantSettings;
    use crate::jwt::Expected;
    use crate::testing::Issuer;

    #[tokio::test]
    async fn a_new_key_under_the_old_id_is_fetched_and_a_withdrawn_one_ends() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("jwks.json");
        let provider = Provider::new(OAuth {
            jwks_url: format!("file://{}", file.display()),
            truststore: None,
            refresh: Duration::from_secs(3_600),
            expected: Expected {
                issuer: None,
                audiences: Vec::new(),
                name_claim: "sub".to_owned(),
                skew_s: 0,
            },
            grants: GrantSettings::default(),
        });
        let (old, new) = (Issuer::new("k"), Issuer::new("k"));
        let verify = async |issuer: &Issuer| {
            let token = issuer.sign(&json!({"sub": "ann", "exp": i32::MAX}));
            provider.verify(token.as_bytes()).await.map(drop)
        };
        // The token that asks for the fetch may stop waiting before it ends.
        let publish = async |keys: &str, asking: &Issuer| {
            let mut fetched = provider.keys.subscribe();
            std::fs::write(&file, keys).unwrap();
            let _asked = verify(asking).await;
            timeout(Duration::from_secs(60), fetched.changed())
                .await
                .unwrap()
                .unwrap();
        };
        let steps = async {
            provider
                .keys
                .subscribe()
                .wait_for(|keys| !keys.is_empty())
                .await
                .unwrap();
            assert_eq!(verify(&old).await, Ok(()));
            publish(&new.jwks(), &new).await;
            assert_eq!(verify(&new).await, Ok(()));
            publish("<html>", &old).await;
            assert_eq!(verify(&new).await, Ok(()));
            publish(r#"{"keys":[]}"#, &old).await;
            assert_eq!(verify(&new).await, Err(Rejected::UnknownKey));
        };
        std::fs::write(&file, old.jwks()).unwrap();
        tokio::select! {
            () = provider.follow() => {}
            () = steps => {}
        }
    }
}
