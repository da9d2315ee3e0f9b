//! The management API, as far as the verbs need it.

use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use api::client::Access;
use api::http::{Tls, Trust};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::header::CONTENT_TYPE;
use reqwest::{Client, Method, RequestBuilder, StatusCode, Url};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::change::Change;
use crate::access::{LOGIN_ADVICE, ROLE_ADVICE, tls_advice, with_scheme};
use crate::container;

/// Time for one request: importing definitions takes long.
const TIMEOUT: Duration = Duration::from_secs(120);
/// A route such as `operator-policies` does not match with its hyphen encoded.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-');

pub(in crate::verb) struct Management {
    http: Client,
    base: Url,
    access: Access,
}

impl Management {
    /// Connects to nothing yet. A login in `access` replaces the one in the address.
    pub(in crate::verb) fn new(address: Option<&str>, mut access: Access) -> Result<Self> {
        let default = if access.tls == Tls::default() {
            "http://guest:guest@localhost:15672"
        } else {
            "https://localhost:15672"
        };
        let is_own_broker =
            address.is_none() && access.tls == Tls::default() && container::is_image();
        let own = is_own_broker.then(container::management_url).flatten();
        let address = with_scheme(address.or(own.as_deref()).unwrap_or(default), &access)?;
        let base = Url::parse(&address).ok();
        let base = base.filter(|url| matches!(url.scheme(), "http" | "https") && url.has_host());
        let mut base = base.with_context(|| {
            let without_password = address.rsplit('@').next().unwrap_or_default();
            format!("'{without_password}' is no address like {default}")
        })?;
        if access.login.is_some() {
            // Neither call can fail for an address with a host.
            base.set_username("").ok();
            base.set_password(None).ok();
        }
        if base.scheme() == "https" && access.tls.trust == Trust::None {
            access.tls.trust = Trust::Public;
        }
        let http = api::http::builder(&access.tls)?
            .no_proxy()
            .timeout(TIMEOUT)
            .build()?;
        Ok(Self { http, base, access })
    }

    fn request(&self, method: Method, path: &[&str]) -> Result<RequestBuilder> {
        let names = path.iter().map(|name| written(name));
        let names = names.collect::<Result<Vec<_>>>()?;
        let mut url = self.base.clone();
        let below = self.base.path().trim_end_matches('/');
        url.set_path(&format!("{below}/api/{}", names.join("/")));
        let request = self.http.request(method, url);
        Ok(match &self.access.login {
            Some(login) => login.add_to(request),
            None => request,
        })
    }

    /// The body, or nothing when there is no such object.
    async fn send(&self, request: RequestBuilder) -> Result<Option<Value>> {
        let response = request
            .send()
            .await
            .map_err(|error| self.unreachable(error))?;
        let status = response.status();
        let text = response.text().await?;
        let body: Value = serde_json::from_str(&text).unwrap_or_default();
        let reason = match &body["reason"] {
            _ if status == StatusCode::NOT_FOUND => return Ok(None),
            _ if status.is_success() => return Ok(Some(body)),
            Value::Null => format!("the management API answered {status}"),
            Value::String(reason) => one_line(reason),
            reason => reason.to_string(),
        };
        let has_login = !self.base.username().is_empty()
            || self.access.login.is_some()
            || self.access.tls.identity.is_some();
        match status {
            StatusCode::UNAUTHORIZED if !has_login => bail!(
                "the address names no user; write it as {}://USER:PASSWORD@HOST:PORT, or {LOGIN_ADVICE}",
                self.base.scheme()
            ),
            // RabbitMQ also answers 401 to a user that lacks a tag or a permission, with this spelling.
            StatusCode::UNAUTHORIZED if body["error"] != "not_authorised" => {
                bail!("{reason}; {LOGIN_ADVICE}")
            }
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => bail!("{reason}; {ROLE_ADVICE}"),
            _ => bail!("{reason}"),
        }
    }

    fn unreachable(&self, error: reqwest::Error) -> anyhow::Error {
        let host = self.base.host_str().unwrap_or_default();
        match tls_advice(&error) {
            Some(advice) => anyhow!("no management API answers at {host}: {advice}"),
            None => anyhow!(error).context(format!(
                "no management API answers at {host}; give its address with --management or MILLRACE_MANAGEMENT, and check that the broker has a MANAGEMENT listener"
            )),
        }
    }

    pub(in crate::verb) async fn find(&self, path: &[&str]) -> Result<Option<Value>> {
        self.send(self.request(Method::GET, path)?).await
    }

    pub(in crate::verb) async fn get(&self, path: &[&str]) -> Result<Value> {
        let found = self.find(path).await?;
        found.with_context(|| format!("there is no {}", path.join(" ")))
    }

    pub(in crate::verb) async fn put(&self, path: &[&str], body: &Value) -> Result<()> {
        let done = self.send(self.request(Method::PUT, path)?.json(body));
        done.await?.context("there is no such virtual host")?;
        Ok(())
    }

    pub(in crate::verb) async fn post(&self, path: &[&str], json: String) -> Result<Value> {
        let request = self.request(Method::POST, path)?;
        let answer = self.send(request.header(CONTENT_TYPE, "application/json").body(json));
        answer.await?.context("the management API has no such path")
    }

    /// The address without its login.
    pub(in crate::verb) fn origin(&self) -> String {
        self.base.origin().ascii_serialization()
    }

    pub(in crate::verb) async fn read<T: DeserializeOwned>(
        &self,
        path: &[&str],
    ) -> Result<Option<T>> {
        let found = self.find(path).await?.map(serde_json::from_value);
        found
            .transpose()
            .with_context(|| format!("{} does not answer as a management API does", self.origin()))
    }

    pub(in crate::verb) async fn list<T: DeserializeOwned>(&self, path: &[&str]) -> Result<Vec<T>> {
        self.read(path).await?.with_context(|| match path {
            [_, vhost] => format!("there is no vhost '{vhost}'; see millrace vhost list"),
            _ => format!("{} is no management API; check --management", self.origin()),
        })
    }

    /// The answer to a POST, or nothing when there is no such object.
    pub(in crate::verb) async fn submit(
        &self,
        path: &[&str],
        body: &Value,
    ) -> Result<Option<Value>> {
        self.send(self.request(Method::POST, path)?.json(body))
            .await
    }

    /// An object that is gone counts as deleted.
    pub(in crate::verb) async fn delete(&self, path: &[&str]) -> Result<()> {
        self.send(self.request(Method::DELETE, path)?)
            .await
            .map(drop)
    }

    pub(super) async fn carry_out(&self, change: Change<'_>) -> Result<()> {
        let missing = match change.method {
            Method::PUT => "there is no such vhost".to_owned(),
            _ => format!("{} does not exist", change.object),
        };
        let mut request = self.request(change.method, &change.path)?;
        if let Some(reason) = change.reason {
            request = request.header("X-Reason", reason);
        }
        if let Some(body) = change.body {
            request = request.json(&body);
        }
        for flag in change.flags {
            request = request.query(&[(flag, "true")]);
        }
        self.send(request).await?.context(missing)?;
        Ok(())
    }

    /// Closes a connection; one that is gone is closed.
    pub(in crate::verb) async fn close(&self, name: &str, reason: &str) -> Result<()> {
        let request = self.request(Method::DELETE, &["connections", name])?;
        self.send(request.header("X-Reason", reason)).await?;
        Ok(())
    }
}

/// RabbitMQ's refusals have a heading and several lines.
fn one_line(reason: &str) -> String {
    match reason.strip_prefix("Validation failed\n") {
        Some(why) => {
            let words: Vec<&str> = why.split_whitespace().collect();
            format!("Validation failed: {}", words.join(" "))
        }
        None => reason.to_owned(),
    }
}

/// A name as one part of a path. Left to [`Url`] it would lose what a path cannot have, and mean something else.
fn written(name: &str) -> Result<String> {
    ensure!(
        !matches!(name, "" | "." | ".."),
        "HTTP has no way to say '{name}'; use an AMQP client for what is called so"
    );
    Ok(utf8_percent_encode(name, ENCODED).to_string())
}

#[cfg(test)]
mod tests {
    use super::{Access, Management, Method};

    #[test]
    fn a_name_is_one_part_of_a_path_or_refused() {
        let management =
            Management::new(Some("http://u:p@host:1/below/"), Access::default()).unwrap();
        let purge = |name| {
            let request = management.request(Method::DELETE, &["queues", "/", name, "contents"]);
            request.map(|request| request.build().unwrap().url().path().to_owned())
        };
        for (name, written) in [
            ("a b/c%?", "a%20b%2Fc%25%3F"),
            ("a-b", "a-b"),
            ("a\tb\n", "a%09b%0A"),
        ] {
            let expected = format!("/below/api/queues/%2F/{written}/contents");
            assert_eq!(purge(name).unwrap(), expected);
        }
        for name in ["", ".", ".."] {
            assert!(purge(name).is_err(), "{name}");
        }
    }
}
